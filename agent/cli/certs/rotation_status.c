#include "agent/cli/certs/rotation_status.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/time_text.h"
#include "agent/cli/change/summary.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/table.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/rotation/route.h"
#include "agent/lifecycle/rollout/control/rollout_status.h"
#include "agent/state/generation/keys.h"
#include "pki/install.h"
#include "pki/probe.h"

enum { NAMES_SHOWN = 20 };

/* ---- what depends on the old keys ---- */

static const char *const headings[USER_TYPES] = {
        [USER_WORKER] = "These workers do not have the current CAs and certificates. Run `triarch node list` "
                        "to see why:",
        [USER_POD] = "These pods started before a cluster CA was last added. Restart them before the "
                     "previous CA expires, and before another CA issues:",
        [USER_FRESH_TOKENS] = "Pods may still have tokens of the other service account key until:",
        [USER_STALE_TOKENS] =
                "The API servers on these masters got tokens that their pods have not reloaded. The audit "
                "annotation authentication.k8s.io/stale-token names the pods. Restart them:",
        [USER_TOKEN_SECRET] =
                "These Secrets hold tokens of the other service account key. Remove the field `token` from "
                "each to get a new token, and give that to its user:",
        [USER_CA_BUNDLE] = "These objects have the other cluster CA in a caBundle field. Give their servers "
                           "new certificates, and replace the field:",
        [USER_TOKEN_FILE] = "These files of CNI plugins hold tokens of the other service account key, and "
                            "new pods would get no network. Restart each plugin with `kubectl rollout "
                            "restart daemonset`, or delete the file if its plugin was removed:",
        [USER_TOKEN_POD] =
                "These pods may keep a token of the other service account key for hours or longer, for "
                "example in a CNI plugin's file on their node. Replace them with `kubectl rollout restart`:",
        [USER_TOKEN_COPY] = "These Secrets contain a copy of a token of the other service account key. Put a "
                            "new token into each:",
};

void rotation_users_print(const struct users *u, FILE *f) {
        for (enum user_type type = 0; type < USER_TYPES; type++) {
                const size_t n = users_count(u, type);
                size_t shown = 0;

                if (n == 0)
                        continue;
                fprintf(f, "%s\n", headings[type]);
                for (const struct user *x = u->v; x < u->v + u->n && shown < NAMES_SHOWN; x++)
                        if (x->type == type) {
                                clean_line(f, "    %s", x->name);
                                shown++;
                        }
                if (n > shown)
                        fprintf(f, "    and %zu more, which `triarch certs rotate-ca status -o json` lists\n",
                                n - shown);
        }
}

json_t *rotation_users_json(const struct users *u) {
        json_t *list = json_array();

        for (size_t i = 0; i < u->n; i++)
                json_array_append_new(list, json_pack("{s:s, s:o}", "type", users_type_word(u->v[i].type),
                                                      "name", finding_string(u->v[i].name)));
        return list;
}

static bool any_at(const struct rotations *all, enum rotation_stage stage) {
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (all->v[k].stage == stage)
                        return true;
        return false;
}

const char *rotation_advice(const struct rotations *now) {
        if (any_at(now, ROTATION_TRUST))
                return "the new CA has no cross certificate. Restart all pods and add the CA to every "
                       "kubeconfig, then run `triarch certs rotate-ca` for the same CA again, without --cert";
        if (any_at(now, ROTATION_ACCEPT))
                return "the new keys are accepted, but do not issue yet. Repeat the command to continue, or "
                       "run `triarch certs rotate-ca undo`";
        if (any_at(now, ROTATION_UNDONE))
                return "the old keys issue again, and the new keys are still accepted. Run `triarch certs "
                       "rotate-ca finish` to drop the new keys";
        if (any_at(now, ROTATION_ISSUE) || any_at(now, ROTATION_REOPENED))
                return "the new keys issue, and the old keys are still accepted. Run `triarch certs "
                       "rotate-ca finish` to drop the old keys";
        return "no rotation is in progress, and only the current keys are accepted";
}

/* ---- the report ---- */

struct row {
        struct pki_id issuer; /* "": this cluster does not have the key */
        time_t ends;          /* 0: it does not expire */
        bool external, damaged;
};

struct report {
        struct rotations now;
        struct row rows[PKI_KINDS];
        struct users users;
        bool changing;
};

static void report_done(struct report *r) {
        users_done(&r->users);
}

static void read_row(const struct config *own, enum pki_kind kind, struct row *ret) {
        CLEANUP(pki_authority_done) struct pki_authority a = { 0 };
        const struct pki_params p = leaves_params("", own);

        if ((kind == PKI_KIND_ETCD && p.external_etcd) ||
            pki_authority_current(&p, kind, false, &a, NULL) < 0)
                return;
        *ret = (struct row){ a.id, pki_probe_end(a.public), !a.key, pki_install_is_damaged(&p, kind) };
}

static int gather(const struct session *s, struct report *r, struct error *e) {
        int k = generation_rotations(s->record.current_gen, s->own, &r->now, e);

        for (enum pki_kind kind = 0; kind < PKI_KINDS; kind++)
                read_row(s->own, kind, &r->rows[kind]);
        r->changing = route_changes(s->record.current_gen, s->record.route, ROTATION_FIELD);
        return k < 0 || r->changing || !rotations_exist(&r->now) ? k
                                                                 : rotation_users_of(s, NULL, &r->users, e);
}

/* Returns the key that is accepted besides the issuing one, or NULL. During a rollout, this master's files
 * may be one stage ahead of the current generation. */
static const char *also_accepted(const struct pki_trust_set *v, const struct row *x) {
        if (!v->both)
                return NULL;
        return strcmp(v->other.v, x->issuer.v) == 0 ? v->issuer.v : v->other.v;
}

static json_t *report_to_json(const struct report *r) {
        json_t *keys = json_array();
        char text[TIME_TEXT_SIZE];

        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const struct pki_trust_set v = rotation_trust(&r->now.v[k]);
                const struct row *x = &r->rows[k];

                if (*x->issuer.v)
                        json_array_append_new(
                                keys,
                                json_pack("{s:s, s:s, s:s, s:s?, s:s?, s:b, s:b}", "name", pki_kind_word(k),
                                          "stage", rotation_stage_word(r->now.v[k].stage), "issuer",
                                          x->issuer.v, "alsoAccepted", also_accepted(&v, x), "notAfter",
                                          x->ends ? time_text((struct timespec){ .tv_sec = x->ends }, text)
                                                  : NULL,
                                          "external", x->external, "lacksCross", x->damaged));
        }
        return json_pack("{s:b, s:o, s:o}", "changing", r->changing, "keys", keys, "dependents",
                         rotation_users_json(&r->users));
}

static void print_table(const struct report *r) {
        char text[TIME_TEXT_SIZE];
        struct table t = { .columns = 5 };

        TABLE_CELLS(&t, "KEY", "STAGE", "ISSUES", "ALSO ACCEPTED", "EXPIRES");
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                const struct pki_trust_set v = rotation_trust(&r->now.v[k]);
                const struct row *x = &r->rows[k];
                const char *other = also_accepted(&v, x);

                if (!*x->issuer.v)
                        continue;
                TABLE_CELLS(&t, pki_kind_word(k), rotation_stage_word(r->now.v[k].stage), x->issuer.v,
                            other ? other : "");
                table_cell(&t, "%.10s%s",
                           x->ends ? time_text((struct timespec){ .tv_sec = x->ends }, text) : "-",
                           x->external ? " (external)" : "");
        }
        table_flush(&t, stdout);
}

static const char *closing_note(const struct report *r) {
        if (r->users.n == 0 || any_at(&r->now, ROTATION_TRUST) || any_at(&r->now, ROTATION_ACCEPT))
                return rotation_advice(&r->now);
        for (enum pki_kind k = 0; k < PKI_KINDS; k++) {
                struct rotation next;

                if (rotation_finish(&r->now.v[k], &next))
                        return "the rotation cannot be finished yet, and both keys are still accepted. "
                               "Resolve "
                               "the items above, then run `triarch certs rotate-ca status` again";
        }
        return rotation_advice(&r->now);
}

static void print_text(const struct session *s, const struct report *r) {

        print_table(r);
        putchar('\n');
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (r->rows[k].damaged)
                        printf("A certificate of the %s lacks its cross certificate on this master. Run "
                               "`triarch certs renew --due` to add it.\n",
                               pki_kind_title(k));
        if (!r->changing) {
                rotation_users_print(&r->users, stdout);
                printf("note: %s\n", closing_note(r));
                return;
        }
        change_summary_show(s, "");
}

int rotation_status(const struct session *s, bool json, struct error *e) {
        CLEANUP(report_done) struct report r = { 0 };
        int k = gather(s, &r, e);

        if (k < 0)
                return k;
        if (json)
                return print_json(report_to_json(&r), e);
        print_text(s, &r);
        return 0;
}
