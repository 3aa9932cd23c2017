#include "agent/lifecycle/rollout/survey.h"
#include "agent/base/common/clean.h"
#include "agent/lifecycle/rollout/addons.h"
#include "agent/lifecycle/rollout/bundle.h"
#include "agent/lifecycle/rollout/desired.h"
#include "agent/lifecycle/rollout/inspect.h"
#include "agent/lifecycle/rollout/pool.h"
#include "agent/lifecycle/rollout/profile.h"
#include "agent/machine/runtime/images.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/generation/fields.h"
#include "agent/state/render/addon.h"
#include "agent/state/render/live_config.h"
#include "vrrp/link/address.h"
#include "vrrp/link/neighbour.h"
#include <errno.h>

enum { PROBE_MS = 1000 };

void survey_done(struct survey *s) {
        free(s->addons);
        json_decref(s->workers);
}

static bool same_text(const char *a, const char *b) {
        return a && b ? !strcmp(a, b) : a == b;
}

/* ---- workers ---- */

static int list_nodes(struct kube *k, json_t **ret, struct error *e) {
        return kube_list(k, &(struct kube_ref){ .api_version = "v1", .kind = "Node" }, ret, e);
}

json_t *survey_workers_due(const struct session *s) {
        CLEANUP(config_freep) struct config *from = NULL, *to = NULL;
        CLEANUP(jread_decref) json_t *nodes = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        const struct declared *d = &s->declared;
        struct error e;

        if (generation_config(d->previous, s->own, &from, &e) == 0 &&
            generation_config(d->current_gen, s->own, &to, &e) == 0 && rendered_kube(s->own, &k, &e) == 0 &&
            list_nodes(k, &nodes, &e) == 0)
                return survey_workers(nodes, from, to, NULL);
        clean_line(stderr, "warning: failed to check the workers: %s", e.message);
        return NULL;
}

/* Warns about add-on images: add-ons also run on workers, but the archive is loaded only on masters. */
static void warn_worker_images(const struct config *to, json_t *findings) {
        CLEANUP(images_list_done) struct str_list images = { 0 };
        struct error unused;

        (void)images_list(to, &images, &unused);
        for (size_t i = 0; i < images.n; i++)
                if (strstr(images.items[i], "/kube-proxy:") || strstr(images.items[i], "/coredns:"))
                        finding_add(findings, FINDING_WARNING,
                                    "the workers will need image %s. If they cannot reach a registry, first "
                                    "run `triarch config images load FILE` on each",
                                    images.items[i]);
}

/* Workers that sync get their images from a bundle, but not from an image archive. */
static void warn_worker_settings(const struct preview_request *q, const struct rendered *from,
                                 const struct rendered *to, const struct survey *s) {
        static const char *const of_join[] = { "registryMirrors", "registries", "timeSync.servers", NULL };
        bool manual = survey_count_synced(s->workers) < json_array_size(s->workers);

        if (manual && fields_differ_in(from->text, to->text, of_join))
                finding_add(
                        s->findings, FINDING_WARNING,
                        "workers that do not follow the cluster keep their registries and time servers. Run "
                        "`triarch node enable` on each of them");
        if (q->kind == DECLARED_UPGRADE && (manual || !rollout_bundle_is_reference(q->archive)) &&
            (*q->archive || to->config->image_pull_policy == IMAGE_PULL_NEVER))
                warn_worker_images(to->config, s->findings);
}

/* ---- webhooks ---- */

/* Returns true if the webhook matches resources that a drain, a kubelet or the new generation writes. */
static bool affects_upgrade(const json_t *webhook) {
        static const char *const resources[] = { "*",          "*/*",           "pods",
                                                 "pods/*",     "pods/eviction", "nodes",
                                                 "leases",     "configmaps",    "daemonsets",
                                                 "deployments" };
        const json_t *rule;
        size_t i;

        json_array_foreach(json_object_get(webhook, "rules"), i, rule) {
                const json_t *list = json_object_get(rule, "resources");

                for (size_t k = 0; k < json_array_size(list); k++)
                        for (size_t n = 0; n < ARRAY_SIZE(resources); n++)
                                if (same_text(json_string_value(json_array_get(list, k)), resources[n]))
                                        return true;
        }
        return false;
}

void survey_webhooks(const json_t *list, const char *kind, json_t *findings) {
        const json_t *one, *webhook;
        size_t i, k;

        json_array_foreach(list, i, one) {
                json_array_foreach(json_object_get(one, "webhooks"), k, webhook) {
                        if (strcmp(json_text(webhook, "failurePolicy"), "Ignore") != 0 &&
                            affects_upgrade(webhook))
                                finding_add(findings, FINDING_WARNING,
                                            "webhook %s in %s %s fails closed, so drained pods cannot be "
                                            "recreated while it is down. Run it on two nodes, or set "
                                            "failurePolicy: Ignore during the upgrade",
                                            json_text(webhook, "name"), kind,
                                            json_text(json_object_get(one, "metadata"), "name"));
                }
        }
}

static void check_webhooks(struct kube *k, json_t *findings) {
        static const char *const kinds[] = { "MutatingWebhookConfiguration",
                                             "ValidatingWebhookConfiguration" };

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
                CLEANUP(jread_decref) json_t *list = NULL;
                struct error e;

                if (kube_list(k,
                              &(struct kube_ref){ .api_version = "admissionregistration.k8s.io/v1",
                                                  .kind = kinds[i] },
                              &list, &e) < 0)
                        finding_add(findings, FINDING_WARNING, "failed to check the webhooks: %s", e.message);
                survey_webhooks(list, kinds[i], findings);
        }
}

/* ---- other checks ---- */

static int note_path(void *userdata, const struct field_difference *d) {
        snprintf(userdata, 2UL * FIELD_PATH, "%s: %s", d->kind, d->path);
        return 1;
}

/* Checks the ConfigMaps for drift, because they are about to be overwritten (rule 9). */
static void check_drift(const struct session *s, const struct preview_request *q, struct kube *k,
                        json_t *findings) {
        CLEANUP(config_freep) struct config *c = NULL, *now = NULL;
        CLEANUP(freep) char *ours = NULL, *theirs = NULL;
        char path[2 * FIELD_PATH];
        struct error e;
        size_t size;

        if (generation_config(q->from, s->own, &c, &e) < 0 || live_config_by(c, "", k, &now, &e) < 0) {
                finding_add_error(findings, &e);
                return;
        }
        if (!now || config_render(c, true, &ours, &size) < 0 ||
            config_render(now, true, &theirs, &size) < 0 ||
            fields_differing(ours, theirs, note_path, path) <= 0)
                return;
        if (live_config_compare(now->kubernetes_version, c->kubernetes_version) > 0)
                finding_add(findings, FINDING_ERROR,
                            "the cluster was upgraded to %s outside triarch. Run `triarch config accept` to "
                            "adopt that version",
                            now->kubernetes_version);
        else
                finding_add(findings,
                            q->overwrite || !json_array_size(q->route) ? FINDING_WARNING : FINDING_ERROR,
                            "the running configuration, or the ConfigMap kubeadm-config or kubelet-config, "
                            "was changed externally (%s). Run `triarch config accept` to keep the change, or "
                            "use --overwrite to discard it",
                            path);
}

/* Checks kube-proxy's live ConfigMap, because operators usually change it with `kubectl edit`, and the new
 * image will read it. */
static void check_proxy(struct kube *k, const struct config *to, json_t *findings) {
        const struct kube_ref ref = { "v1", "ConfigMap", "kube-system", "kube-proxy" };
        CLEANUP(jread_decref) json_t *map = NULL;
        struct error unused;

        if (!addon_unwanted(to, "kube-proxy") && kube_get(k, &ref, &map, &unused) == 0)
                inspect_gates(
                        "ConfigMap kube-system/kube-proxy: ", kube_string(map, "data", "config.conf", NULL),
                        to->kubernetes_version, "", findings);
}

static void check_external_etcd(const struct session *s, const struct config *to, json_t *findings) {
        const struct str_list *endpoints = &to->etcd_external.endpoints;
        struct etcd_client client = s->etcd.client;
        struct etcd_version version;
        const char *least;
        struct error e;

        for (size_t i = 0; i < endpoints->n; i++) {
                client.endpoint = endpoints->items[i];
                if (etcd_version(&client, &version, &e) < 0)
                        finding_add(findings, FINDING_WARNING, "%s", e.message);
                else if (!preflight_etcd_version(version.server, to->kubernetes_version, &least))
                        finding_add(findings, FINDING_ERROR,
                                    "etcd at %s has version %s, but Kubernetes %s requires %s. Upgrade etcd "
                                    "first",
                                    client.endpoint, version.server, to->kubernetes_version, least);
        }
        if (endpoints->n)
                finding_add(findings, FINDING_WARNING,
                            "etcd is external. Ask its administrator to take a snapshot first");
}

static void check_addresses(const struct config *from, const struct config *to, json_t *findings) {
        for (size_t g = 0; g < to->vips.n && g < from->vips.n; g++)
                for (size_t i = 0; i < to->vips.items[g].n_addresses; i++) {
                        const struct vrrp_ip *ip = &to->vips.items[g].addresses[i].ip;
                        const char *interface = from->vips.items[g].interface;
                        uint8_t mac[6];

                        if (!config_is_vip(&from->vips.items[g], ip) && interface &&
                            (vrrp_address_is_here(ip) ||
                             vrrp_neighbour_probe(interface, ip, PROBE_MS, mac) > 0))
                                finding_add(findings, FINDING_ERROR,
                                            "vip.address: %s is already in use. Choose a free address",
                                            vrrp_ip_text(ip).v);
                }
}

static bool flag_changes(const struct config *from, const struct config *to, const char *flag) {
        return !same_text(config_argument(&from->api_server.extra_args, flag),
                          config_argument(&to->api_server.extra_args, flag));
}

/* Warns about storage flags, whose mistakes a healthy API server does not reveal. */
static void check_storage(const struct config *from, const struct config *to, json_t *findings) {
        static const char flag[] = "encryption-provider-config";

        if (flag_changes(from, to, "etcd-servers"))
                finding_add(findings, FINDING_WARNING,
                            "--etcd-servers changes. Make sure that all servers are members of the same etcd "
                            "cluster, or the API server will find none of its objects");
        if (flag_changes(from, to, flag))
                finding_add(findings, FINDING_WARNING,
                            "--%s changes. A master without the key cannot read data that another master has "
                            "encrypted with it, and after `undo` no master can. Add a new key as the "
                            "*second* provider first",
                            flag);
}

static void keep_warning(void *list, const char *text) {
        json_array_append_new(list, finding_string(text));
}

/* Reports the warnings of `config validate` that the change introduces. */
static void check_warnings(const struct config *from, const struct config *to, json_t *findings) {
        CLEANUP(jread_decref) json_t *before = json_array(), *after = json_array();
        const json_t *text;
        size_t i;

        config_warnings(from, keep_warning, before);
        config_warnings(to, keep_warning, after);
        json_array_foreach(after, i, text) {
                if (!names_have(before, json_string_value(text)))
                        finding_add(findings, FINDING_WARNING, "%s", json_string_value(text));
        }
}

static int ask_cluster(const struct session *s, const struct preview_request *q, const struct config *from,
                       const struct config *to, struct survey *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        size_t size;
        FILE *f;
        int r;

        if ((r = rendered_kube(s->own, &k, e)) < 0 || (r = list_nodes(k, &nodes, e)) < 0)
                return r;
        ret->workers = survey_workers(nodes, from, to, ret->findings);
        if (q->kind != DECLARED_ADOPT)
                check_drift(s, q, k, ret->findings);
        if (q->kind == DECLARED_UPGRADE) {
                check_webhooks(k, ret->findings);
                check_proxy(k, to, ret->findings);
        }
        if (!(f = open_memstream(&ret->addons, &size)))
                return error_memory(e);
        r = addons_change(k, from, to, f, ret->findings, e);
        fclose(f);
        if (q->kind == DECLARED_UPGRADE)
                survey_cgroups(k, nodes, to, ret->findings);
        return r;
}

/* Renders the new configuration. If it is invalid, the masters report all the reasons, and the old
 * configuration with the new version is good enough here. */
static int render_new(const struct hop *l, struct rendered *ret, struct error *e) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const char *text = generation_text(l->to);
        int r = rendered_after(l, ret, e);

        if (r == 0 || l->kind != DECLARED_UPGRADE)
                return r;
        rendered_done(ret);
        if ((r = rendered_before(l, ret, e)) < 0 || (r = ydocs_parse(text, strlen(text), "", &docs, e)) < 0)
                return r;
        text = field_text(fields_value(fields_document(&docs, "ClusterConfiguration"), "kubernetesVersion"));
        return desired_set(&ret->config->kubernetes_version, text) < 0 ? error_memory(e) : 0;
}

void survey_make(const struct session *s, const struct preview_request *q, struct survey *ret) {
        const json_t *last = json_array_get(q->route, json_array_size(q->route) - 1);
        const struct hop l = { s->own, q->from, last ? last : q->from, q->kind, q->overwrite, NULL };
        CLEANUP(rendered_done) struct rendered from = { 0 }, to = { 0 };
        struct error e;

        if (rendered_before(&l, &from, &e) < 0 || render_new(&l, &to, &e) < 0) {
                finding_add_error(ret->findings, &e);
                return;
        }
        check_addresses(from.config, to.config, ret->findings);
        if (q->kind == DECLARED_CONFIG || q->kind == DECLARED_ADOPT)
                check_warnings(from.config, to.config, ret->findings);
        pool_survey(s->own, from.config, to.config, ret->findings);
        profile_survey(s->own, from.config, to.config, ret->findings);
        check_storage(from.config, to.config, ret->findings);
        if (q->kind == DECLARED_UPGRADE)
                check_external_etcd(s, to.config, ret->findings);
        /* A configuration change may be exactly what fixes a broken API server. */
        if (ask_cluster(s, q, from.config, to.config, ret, &e) < 0)
                finding_add(ret->findings, q->kind == DECLARED_CONFIG ? FINDING_WARNING : FINDING_ERROR,
                            "failed to check the cluster's objects: %s", e.message);
        if (json_array_size(ret->workers) > 0)
                warn_worker_settings(q, &from, &to, ret);
}
