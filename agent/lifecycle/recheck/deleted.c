#include "agent/lifecycle/recheck/deleted.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/setup/init/pod_network.h"
#include "agent/setup/preflight/again.h"
#include "agent/state/members/list.h"
#include "agent/state/render/addon.h"
#include "agent/state/render/object_list.h"
#include "pki/table.h"

#define SILENCE      "add the line %s to " PREFLIGHT_IGNORED_FILE
#define ADMIN_REMEDY "triarch init phase upload-config kubeadm"
#define ADMIN_REFUSED                                                                                        \
        "the API server refuses " KUBE_ADMIN_CONF " (Forbidden), so rollouts, node failover and the checks " \
        "of the cluster fail. It needs the ClusterRoleBinding kubeadm:cluster-admins and the ClusterRole "   \
        "cluster-admin"

enum {
        SEEN_SIZE = 512,
        CHECK_SIZE = 64,
        AGAIN_US = 2000000, /* a script may run `status` in a loop */
};

void deleted_done(struct deleted *d) {
        node_findings_done(&d->cluster);
        node_findings_done(&d->own);
}

static bool is_silenced(const struct config *c, const char *check) {
        return preflight_is_silenced(&(struct phase_ctx){ .config = c, .root = "" }, check);
}

/* ---- what this master has seen ---- */

struct round {
        struct kube *kube;
        const struct config *config;
        bool is_complete; /* `now` may replace `before` */
        char before[SEEN_SIZE], now[SEEN_SIZE];
};

static struct kube_ref own_node(const struct round *x) {
        return (struct kube_ref){ "v1", "Node", NULL, x->config->node_name };
}

static int seen_load(struct round *x, struct error *e) {
        CLEANUP(jread_decref) json_t *node = NULL;
        const struct kube_ref ref = own_node(x);
        const int r = kube_get(x->kube, &ref, &node, e);

        x->is_complete = r == 0;
        snprintf(x->before, sizeof x->before, "%s",
                 json_text(json_at(node, "metadata", "annotations"), SEEN_KEY));
        return r == -ENOENT ? 0 : r;
}

static bool has_word(const char *words, const char *word) {
        const size_t n = strlen(word);

        for (const char *s = words; (s = strstr(s, word)); s++)
                if ((s == words || s[-1] == ' ') && (!s[n] || s[n] == ' '))
                        return true;
        return false;
}

static void seen_add(struct round *x, const char *word) {
        text_append(x->now, sizeof x->now, "%s%s", *x->now ? " " : "", word);
}

/* The next round repeats a write that fails. */
static void seen_store(const struct round *x) {
        CLEANUP(jread_decref)
        json_t *patch = json_pack("{s:{s:{s:s}}}", "metadata", "annotations", SEEN_KEY, x->now);
        const struct kube_ref ref = own_node(x);
        struct error unused;

        if (x->is_complete && patch && strcmp(x->before, x->now) != 0)
                (void)kube_patch(x->kube, &ref, KUBE_PATCH_MERGE, patch, NULL, &unused);
}

/* ---- one group of objects ---- */

struct survey {
        bool expected; /* the cluster has had the group */
        size_t n_missing;
        char missing[320]; /* their names */
        bool lacks_account, lacks_workload;
        struct listed_object workload;
        char replacement[128]; /* the name of what may do a missing workload's job; "": none */
};

static int note_replacement(void *userdata, const json_t *object, bool deleted) {
        struct survey *s = userdata;

        if (!deleted)
                snprintf(s->replacement, sizeof s->replacement, "%s",
                         json_text(json_object_get(object, "metadata"), "name"));
        return 0;
}

/* Other DNS servers keep the label that the Service kube-dns selects, or have that of CoreDNS's chart. */
static int find_other_dns(struct kube *k, struct survey *s, struct error *e) {
        static const char *const kinds[] = { "Deployment", "DaemonSet" };
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(kinds) && r == 0; i++)
                r = kube_query_each(k,
                                    &(struct kube_query){ .ref = { "apps/v1", kinds[i], "kube-system", NULL },
                                                          .label = "k8s-app%20in%20(kube-dns,coredns)",
                                                          .fields = "metadata{name}" },
                                    note_replacement, s, NULL, e);
        return r;
}

/* Cilium, Calico and others can replace kube-proxy, and only their own settings tell whether they do. */
static int find_other_network(struct kube *k, struct survey *s, struct error *e) {
        CLEANUP(jread_decref) json_t *list = NULL;
        const int r = pod_network_list(k, &list, e);

        for (size_t i = 0; i < json_array_size(list); i++)
                if (!strstr(json_text(json_object_get(json_array_get(list, i), "metadata"), "name"),
                            "flannel"))
                        (void)note_replacement(s, json_array_get(list, i), false);
        return r;
}

static void note_missing(struct survey *s, const struct kube_ref *ref) {
        char subject[KUBE_SUBJECT_SIZE];

        kube_subject(ref, subject);
        text_append(s->missing, sizeof s->missing, "%s%s", s->n_missing++ ? ", " : "", subject);
        s->lacks_account |= !strcmp(ref->kind, "ServiceAccount");
}

static int survey_group(const struct round *x, const struct object_group *g, struct survey *ret,
                        struct error *e) {
        struct listed_object o;
        bool taken_over = false;

        *ret = (struct survey){ .expected = g->on_vip || has_word(x->before, g->name) ||
                                            (g->created_with && has_word(x->now, g->created_with)) };
        for (size_t i = 0; object_group_at(g, i, &o); i++) {
                CLEANUP(jread_decref) json_t *live = NULL;
                const struct kube_ref ref = listed_object_ref(&o);
                const int r = kube_get(x->kube, &ref, &live, e);

                if (r < 0 && r != -ENOENT)
                        return r;
                if (r < 0)
                        note_missing(ret, &ref);
                ret->expected |= r == 0;
                ret->workload = o;
                ret->lacks_workload = g->setting && r < 0;
                taken_over = g->setting &&
                             kube_string(live, "metadata", "labels", "app.kubernetes.io/managed-by", NULL);
        }
        /* A chart has the same workload, but other names for the rest. */
        ret->expected &= !taken_over;
        if (!ret->expected || !ret->lacks_workload || !strcmp(g->name, ADDON_POLICIES))
                return 0;
        return (!strcmp(g->name, "coredns") ? find_other_dns : find_other_network)(x->kube, ret, e);
}

static const char *check_of(const struct object_group *g, char out[CHECK_SIZE]) {
        snprintf(out, CHECK_SIZE, "Object-%s", g->name);
        return out;
}

static void report_group(const struct object_group *g, const struct survey *s, struct node_findings *out) {
        const char *verb = s->n_missing > 1 ? "are" : "is";
        char phase[128] = "", accept[128] = "";

        text_append(phase, sizeof phase, "triarch init phase %s%s%s", g->phase, *g->sub ? " " : "", g->sub);
        if (g->setting)
                text_append(accept, sizeof accept, "set `%s` with `triarch config apply`", g->setting);
        else
                text_append(accept, sizeof accept, SILENCE " on each master", out->check);
        if (*s->replacement) { /* no command to paste, because two of them would break each other */
                node_findings_add(out, "%s %s missing. If %s replaces %s, %s. Only if it does not, run `%s`",
                                  s->missing, verb, s->replacement, g->name, accept, phase);
                return;
        }
        node_findings_add(out, "%s %s missing, so %s. If that is intended, %s", s->missing, verb, g->effect,
                          accept);
        if (s->lacks_account && !s->lacks_workload) /* the pods' tokens belong to the deleted account */
                node_findings_remedy(
                        out, "%s && kubectl --kubeconfig " KUBE_ADMIN_CONF " -n %s rollout restart %s/%s",
                        phase, s->workload.namespace, s->workload.kind, s->workload.name);
        else
                node_findings_remedy(out, "%s", phase);
}

static int check_groups(struct round *x, struct node_findings *out, struct error *e) {
        char check[CHECK_SIZE];
        struct survey s;
        int r = 0;

        for (const struct object_group *g = object_groups; g->name; g++) {
                if (!object_group_is_wanted(g, x->config) || is_silenced(x->config, check_of(g, check)))
                        continue;
                if ((r = survey_group(x, g, &s, e)) < 0)
                        break;
                if (!s.expected)
                        continue;
                seen_add(x, g->name);
                out->check = check;
                if (s.n_missing > 0)
                        report_group(g, &s, out);
        }
        out->check = NULL;
        return r;
}

struct fact deleted_addon(struct kube *k, const struct config *c, const char *addon) {
        const struct object_group *g = object_group_find(addon);
        struct round x = { .kube = k, .config = c };
        char check[CHECK_SIZE];
        struct survey s;
        struct error e;

        if (!object_group_is_wanted(g, c) || is_silenced(c, check_of(g, check)))
                return fact_skipped(FACT_DISABLED);
        if (seen_load(&x, &e) < 0 || survey_group(&x, g, &s, &e) < 0)
                return fact_unknown(FACT_FAILED, "%s", e.message);
        if (!s.expected || *s.replacement)
                return fact_skipped(FACT_DISABLED);
        if (!s.lacks_workload)
                return fact_good();
        return fact_bad("%s %s/%s is missing. Restore it with `triarch init phase addon %s`, or set `%s`",
                        s.workload.kind, s.workload.namespace, s.workload.name, addon, g->setting);
}

/* ---- the keys of the CAs ---- */

void deleted_advise_copy(const struct config *c, const char *root, const char *file,
                         struct node_findings *out) {
        struct vrrp_list list;
        char path[PATH_MAX];

        if (root_path(path, root, TRIARCH_MEMBERS_FILE) < 0 || members_load(path, &list, NULL) < 0)
                return;
        for (const struct vrrp_list_member *m = list.v; m < list.v + list.n; m++) {
                const bool v6 = m->address.family == AF_INET6;
                char source[NODE_FINDING_TEXT] = "";

                if (members_is(m, c->node_name))
                        continue;
                text_append(source, sizeof source, "root@%s%s%s:%s", v6 ? "[" : "",
                            vrrp_ip_text(&m->address).v, v6 ? "]" : "", file);
                node_findings_remedy(out, "test -e %s || scp -p %s %s", shell_word(file).v,
                                     shell_word(source).v, shell_word(file).v);
                return;
        }
}

/* The word has the CA's ID, because a rotation may replace the CA with an external one. */
static void check_ca_key(struct round *x, const struct pki_params *p, const struct pki_row *row,
                         struct node_findings *out) {
        char crt[PATH_MAX], key[PATH_MAX], id[PKI_CLUSTER_ID_SIZE], word[CHECK_SIZE] = "";
        struct pki_error unused;

        if (pki_row_path(row, p, "crt", crt) < 0 || pki_row_path(row, p, "key", key) < 0)
                return;
        text_append(word, sizeof word, "%s:", row->name);
        if (pki_cluster_id(crt, id, &unused) < 0) { /* another check reports that file */
                x->is_complete = false;
                return;
        }
        text_append(word, sizeof word, "%.8s", id);
        const bool is_lost = access(key, F_OK) < 0 && errno == ENOENT;

        if (is_lost && !has_word(x->before, word))
                return;
        seen_add(x, word);
        if (!is_lost || is_silenced(x->config, out->check))
                return;
        node_findings_add(out,
                          "%s is missing, so this master cannot renew that CA's certificates, or let a node "
                          "join. Restore the file. If you keep it elsewhere on purpose, " SILENCE,
                          key, out->check);
        deleted_advise_copy(x->config, "", key, out);
}

static void check_ca_keys(struct round *x, struct node_findings *out) {
        const struct pki_params p = leaves_params("", x->config);

        out->check = "CAKey";
        for (const struct pki_row *row = pki_rows; row < pki_rows + PKI_ROWS; row++)
                if (row->form == PKI_PAIR && !row->signer && pki_row_needed(row, &p))
                        check_ca_key(x, &p, row, out);
}

/* ---- the permissions of admin.conf ---- */

struct fact deleted_admin_access(struct kube *k, const struct config *c) {
        CLEANUP(freep) char *body = NULL;
        const struct kube_ref node = { "v1", "Node", NULL, c->node_name };
        struct error e;

        if (is_silenced(c, CHECK_ADMIN_ACCESS))
                return fact_skipped(FACT_DISABLED);
        /* An API server refuses everyone until it has read the bindings, which it may have done just now. */
        if (kube_get_raw(k, "/readyz", &body, &e) < 0 || kube_get(k, &node, NULL, &e) != -EPERM)
                return fact_skipped(FACT_STARTING);
        return fact_bad(ADMIN_REFUSED
                        ". Unless you have revoked its copies on purpose, restore them with `" ADMIN_REMEDY
                        "`");
}

static void report_refusal(struct deleted *d, struct kube *k, const struct config *c) {
        const struct fact access = deleted_admin_access(k, c);

        if (access.state != FACT_BAD && access.cause != FACT_DISABLED)
                return;
        node_findings_done(&d->cluster);
        if (access.state != FACT_BAD)
                return;
        d->cluster = (struct node_findings){ .node = c->node_name, .check = CHECK_ADMIN_ACCESS };
        node_findings_add(&d->cluster,
                          ADMIN_REFUSED
                          ". The remedy also makes all copies of admin.conf valid again. If you "
                          "have revoked them on purpose, give the masters another admin.conf, "
                          "or " SILENCE,
                          CHECK_ADMIN_ACCESS);
        node_findings_remedy(&d->cluster, ADMIN_REMEDY);
}

/* ---- one round ---- */

static bool is_refused(const struct deleted *d) {
        return d->cluster.n > 0 && !strcmp(d->cluster.v->check, CHECK_ADMIN_ACCESS);
}

void deleted_update(struct deleted *d, struct kube *k, const struct config *c, bool in_rollout) {
        CLEANUP(deleted_done) struct deleted now = { .cluster.node = c->node_name, .own.node = c->node_name };
        struct round x = { .kube = k, .config = c };
        struct error e;
        int r;

        if (d->cluster.n + d->own.n == 0 && monotonic_us() < d->checked_us + AGAIN_US)
                return;
        d->checked_us = monotonic_us();
        if ((r = seen_load(&x, &e)) == -EPERM)
                report_refusal(d, k, c);
        if (r == 0 && is_refused(d))
                node_findings_done(&d->cluster);
        if (r < 0 || in_rollout || check_groups(&x, &now.cluster, &e) < 0)
                return;
        check_ca_keys(&x, &now.own);
        seen_store(&x);
        deleted_done(d);
        *d = (struct deleted){ now.cluster, now.own, d->checked_us };
        now = (struct deleted){};
}
