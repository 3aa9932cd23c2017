#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/base/config/image_tags.h"
#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/lifecycle/rollout/core/rendered.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/live_config.h"
#include "templates/releases.h"
#include <errno.h>

int route_add(const struct record *rec, json_t *route, const struct config *c, json_t *patches,
              struct error *e) {
        const struct tmpl_tags current = config_tags_recorded(generation_text(rec->current_gen));
        struct config next = *c; /* a shallow copy */
        json_t *g = NULL;
        int r;

        if (json_array_size(route) == RECORD_ROUTE)
                return error_set(e, EXIT_INPUT,
                                 "this change needs more than %d generations. Split it into smaller changes",
                                 RECORD_ROUTE);
        /* COMPAT(0.7.0): its masters refuse a rollback without a record of the tags. */
        if (tmpl_tags_are_set(&current))
                next.image_tags = config_tags(c);
        r = generation_new(rec->last + 1 + (int64_t)json_array_size(route), &next, patches, &g, e);
        return r < 0 ? r : json_array_append_new(route, g) < 0 ? error_memory(e) : 0;
}

int route_replace_goal(const struct record *rec, json_t *route, const struct config *c, struct error *e) {
        CLEANUP(jread_decref) json_t *patches = json_incref(generation_patches(route_goal(route)));

        json_array_remove(route, json_array_size(route) - 1);
        return route_add(rec, route, c, patches, e);
}

bool route_changes(const json_t *from, const json_t *route, const char *field) {
        const char *const fields[] = { field, NULL };

        for (size_t i = 0; i < json_array_size(route); i++)
                if (fields_differ_in(generation_text(from), generation_text(json_array_get(route, i)),
                                     fields))
                        return true;
        return false;
}

/* ---- changing the VIP or endpoint ---- */

static int add_san(struct config *c, const char *name) {
        return str_list_has(&c->cert_sans, name) ? 0 : str_list_add(&c->cert_sans, name);
}

static int add_address(struct vip_config *v, const struct vip_address *a) {
        struct vip_address *grown;

        if (config_is_vip(v, &a->ip))
                return 0;
        if (!(grown = reallocarray(v->addresses, v->n_addresses + 1, sizeof *grown)))
                return -ENOMEM;
        v->addresses = grown;
        grown[v->n_addresses++] = *a;
        return 0;
}

/* Makes both addresses valid. *before becomes the intermediate configuration, and *after keeps what
 * existing clients need. */
static int overlap(struct config *before, struct config *after) {
        int r = 0;

        if (before->vips.n && after->vips.n) {
                struct vip_config *old = &before->vips.items[0], *new = &after->vips.items[0];

                if ((r = add_address(new, &old->addresses[0])) == 0)
                        r = add_address(old, &new->addresses[0]);
        }
        if (r < 0 || !strcmp(before->endpoint_host, after->endpoint_host))
                return r;
        r = add_san(before, after->endpoint_host);
        return r < 0 ? r : add_san(after, before->endpoint_host);
}

static bool first_moves(const struct config *a, const struct config *b) {
        return a->vips.n && b->vips.n &&
               !vrrp_ip_equal(&a->vips.items[0].addresses[0].ip, &b->vips.items[0].addresses[0].ip);
}

static void report_overlap(const struct config *before, const struct config *after, json_t *findings) {
        if (first_moves(before, after))
                finding_add(
                        findings, FINDING_NOTE,
                        "%s will still be served in addition to %s. When no client needs it any more, remove "
                        "it from vip.address%s in the output of `triarch config show`, and apply the result",
                        vrrp_ip_text(&before->vips.items[0].addresses[0].ip).v,
                        vrrp_ip_text(&after->vips.items[0].addresses[0].ip).v,
                        strcmp(before->endpoint_host, after->endpoint_host) ? " and certSANs" : "");
        else
                finding_add(findings, FINDING_NOTE, "%s stays in certSANs for clients that still use it",
                            before->endpoint_host);
}

static bool differs(const struct config *a, json_t *patches_a, const struct config *b, json_t *patches_b) {
        CLEANUP(jread_decref) json_t *x = NULL, *y = NULL;

        return generation_new(1, a, patches_a, &x, NULL) < 0 ||
               generation_new(1, b, patches_b, &y, NULL) < 0 || !generation_same(x, y);
}

int route_to_config(const struct record *rec, const struct config *own, struct proposal_config *pc,
                    json_t **ret, json_t *findings, struct error *e) {
        CLEANUP(config_freep) struct config *now = NULL, *between = NULL;
        CLEANUP(jread_decref) json_t *route = json_array();
        json_t *patches = generation_patches(rec->current_gen);
        int r;

        if ((r = generation_config(rec->current_gen, own, &now, e)) < 0 ||
            (r = generation_config(rec->current_gen, own, &between, e)) < 0)
                return r;
        if (first_moves(now, pc->config) || strcmp(now->endpoint_host, pc->config->endpoint_host) != 0) {
                if (overlap(between, pc->config) < 0)
                        return error_memory(e);
                report_overlap(now, pc->config, findings);
                if (differs(now, patches, between, patches) &&
                    (r = route_add(rec, route, between, patches, e)) < 0)
                        return r;
        }
        if ((r = FEATURE_TRY(route_before, rec, now, pc, route, e)) < 0)
                return r;
        if (differs(now, patches, pc->config, pc->patches) &&
            (r = route_add(rec, route, pc->config, pc->patches, e)) < 0)
                return r;
        *ret = TAKE_PTR(route);
        return 0;
}

/* ---- changing the version ---- */

int route_version(const char *given, char out[ROUTE_VERSION], struct error *e) {
        const char *s = given + strspn(given, " ");
        int n;

        s += *s == 'v' || *s == 'V';
        n = snprintf(out, ROUTE_VERSION - 12, "v%.*s", (int)strcspn(s, " \r\n"), s);
        if (n < ROUTE_VERSION - 12 && strchr(out, '.') && strchr(out, '.') == strrchr(out, '.'))
                snprintf(out + n, ROUTE_VERSION - (size_t)n, ".%u", tmpl_patch_newest(rendered_minor(out)));
        if (tmpl_version_find(out))
                return 0;
        return error_set(e, EXIT_INPUT,
                         "\"%.60s\" is not a supported Kubernetes release. Use a version from v1.%u.0 on, "
                         "such as v1.%u.%u",
                         given, tmpl_minor_first(), tmpl_minor_last(), tmpl_patch_newest(tmpl_minor_last()));
}

static int check_step(const char *now, const char *goal, struct error *e) {
        if (live_config_compare(goal, now) == 0)
                return error_set(e, EXIT_INPUT, "the cluster already runs %s", now);
        if (live_config_compare(goal, now) < 0)
                return error_set(e, EXIT_INPUT,
                                 "%s is older than the cluster's version %s. Run `triarch upgrade undo` to "
                                 "roll back the last upgrade",
                                 goal, now);
        if (rendered_minor(goal) > rendered_minor(now) + 1)
                return error_set(
                        e, EXIT_INPUT,
                        "minor versions cannot be skipped. Upgrade from %s to 1.%u before upgrading to %s",
                        now, rendered_minor(now) + 1, goal);
        return 0;
}

/* Adds the intermediate etcd versions: each minor version can only be upgraded from a certain patch
 * release. */
static int add_intermediate_versions(const struct record *rec, struct config *c, const char *goal,
                                     const char *given, json_t *route, struct error *e) {
        char now[RENDERED_TAG];
        int r = 0;

        rendered_etcd_tag(c, now);
        for (unsigned minor = rendered_minor(now); minor < rendered_minor(goal) && r == 0; minor++) {
                const char *intermediate = tmpl_etcd_intermediate(minor);

                if (given && rendered_minor(given) == minor && intermediate &&
                    live_config_compare(given, intermediate) < 0)
                        return error_set(e, EXIT_INPUT,
                                         "--etcd-bridge: %s is older than %s, the intermediate version that "
                                         "etcd requires",
                                         given, intermediate);
                if (given && rendered_minor(given) == minor)
                        intermediate = given;
                if (!intermediate || live_config_compare(now, intermediate) >= 0)
                        continue;
                r = config_set_text(&c->etcd_image_tag, intermediate) < 0
                            ? error_memory(e)
                            : route_add(rec, route, c, generation_patches(rec->current_gen), e);
        }
        return r;
}

const char *route_etcd_after(const char *now, const struct tmpl_tags *goal) {
        const char *usual = goal->of[TMPL_TAG_ETCD];

        return live_config_compare(now, usual) > 0 ? now : usual;
}

int route_to_version(const struct record *rec, const struct config *own, const struct tmpl_tags *goal,
                     const char *intermediate, json_t **ret, json_t *findings, struct error *e) {
        CLEANUP(jread_decref) json_t *route = json_array();
        CLEANUP(config_freep) struct config *c = NULL;
        const char *version = goal->kubernetes, *usual = goal->of[TMPL_TAG_ETCD], *tag = NULL;
        char now[RENDERED_TAG], untested[256];
        int r;

        if ((r = generation_config(rec->current_gen, own, &c, e)) < 0 ||
            (r = check_step(c->kubernetes_version, version, e)) < 0)
                return r;
        if (tmpl_version_untested(version, untested, sizeof untested))
                finding_add(findings, FINDING_WARNING, "%s", untested);
        if (*rendered_etcd_tag(c, now) && rendered_minor(now) == 0)
                return error_set(e, EXIT_INPUT,
                                 "etcd.local.imageTag \"%s\" does not contain a version. Apply a "
                                 "configuration with a versioned tag first",
                                 now);
        if (strcmp(route_etcd_after(now, goal), usual) != 0)
                tag = now;
        else if (c->etcd_image_tag)
                finding_add(findings, FINDING_NOTE,
                            "etcd.local.imageTag %s will be removed, because Kubernetes %s uses etcd %s", now,
                            version, usual);
        if (c->dns_image_tag)
                finding_add(findings, FINDING_NOTE, "CoreDNS stays at dns.imageTag %s", c->dns_image_tag);
        /* The health check of etcd 3.4 writes v2 API requests to the WAL, and 3.6 exits when it replays
         * one. */
        if (*now && rendered_minor(now) < 5 && rendered_minor(usual) > 5)
                finding_add(findings, FINDING_WARNING,
                            "etcd 3.6 does not start while its log has recent entries from 3.4, and is then "
                            "rolled back. If that happens, repeat the command after the intermediate version "
                            "has handled 10000 writes (its --snapshot-count)");
        if (*now && !tag && (r = add_intermediate_versions(rec, c, usual, intermediate, route, e)) < 0)
                return r;
        c->image_tags = *goal;
        if (config_set_text(&c->etcd_image_tag, tag) < 0 ||
            config_set_text(&c->kubernetes_version, version) < 0)
                return error_memory(e);
        if ((r = route_add(rec, route, c, generation_patches(rec->current_gen), e)) < 0)
                return r;
        *ret = TAKE_PTR(route);
        return 0;
}
