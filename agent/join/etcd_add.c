/* How this machine becomes a learner of etcd, also a second time. */
#include "agent/base/clean.h"
#include "agent/base/paths.h"
#include "agent/base/rootpath.h"
#include "agent/join/etcd.h"
#include "agent/join/learner_cause.h"
#include "agent/join/reset.h"
#include "agent/preflight/checks.h"
#include "agent/render/static_pod.h"
#include "agent/util/file.h"
#include <inttypes.h>

enum { PATIENCE_MIN_US = 10000000, RESTART_S = 90, IN_LINE_MS = 800 };

int join_initial_cluster(const struct etcd_members *m, const char *name, const char *peer_url, char *out,
                         size_t size) {
        size_t at = 0;

        *out = '\0';
        for (size_t i = 0; i < m->n; i++) {
                const struct etcd_member *v = &m->v[i];
                bool own = !strcmp(v->peer_url, peer_url);
                char id[17];
                int n;

                /* A member that has not started has no name yet: etcd compares URLs, any name will do. */
                snprintf(id, sizeof id, "%" PRIx64, v->id);
                n = snprintf(out + at, size - at, "%s%s=%s", i ? "," : "",
                             own        ? name
                             : *v->name ? v->name
                                        : id,
                             v->peer_url);
                if (n < 0 || (size_t)n >= size - at)
                        return -E2BIG;
                at += (size_t)n;
        }
        return 0;
}

/* The pod's manifest names the members it found when it was made; until this member has started, the list
 * has to be the current one. */
static int note_cluster(struct join *j, const struct etcd_members *m, const char *url, bool started,
                        struct error *e) {
        char list[sizeof j->state.initial_cluster], path[PATH_MAX];
        int r;

        if (started && *j->state.initial_cluster)
                return 0;
        if ((r = join_initial_cluster(m, j->state.node_name, url, list, sizeof list)) < 0)
                return error_set(e, EXIT_FAILED, "etcd has too many members for its command line");
        if (*j->state.initial_cluster && strcmp(j->state.initial_cluster, list) != 0 &&
            phase_path(&j->ctx, KUBE_ETCD_MANIFEST, path) && (r = file_remove(path)) < 0) {
                return error_errno(e, r, NULL, "cannot replace %s", path);
        }
        memcpy(j->state.initial_cluster, list, sizeof list);
        return join_state_save(j->root, &j->state, e);
}

/* "3.6" of "3.6.8" or "v3.6.8-0"; 0: it is no such version. */
static unsigned minor_version(const char *text) {
        unsigned major, minor;

        return sscanf(text + (*text == 'v'), "%3u.%3u", &major, &minor) == 2 ? major * 1000 + minor : 0;
}

/* An etcd refuses to start beside members that are all of a newer minor version. Once it is added, nobody
 * else can join. -EPROTONOSUPPORT with *e; a version that cannot be asked or read is no obstacle. */
static int check_version(const struct join *j, const struct etcd_client *client, struct error *e) {
        struct static_pod_image image;
        struct etcd_version v;
        struct error unused;

        if (phase_image_named(&j->ctx, "etcd", &image) < 0 || !minor_version(image.tag) ||
            etcd_version(client, &v, &unused) < 0 || minor_version(v.cluster) <= minor_version(image.tag))
                return 0;
        error_set(e, EXIT_FAILED,
                  "the cluster's etcd is %s, and this machine's would be %s (%s/etcd), which cannot join it: "
                  "the "
                  "master that let this machine in sent an older configuration than runs there; upgrade "
                  "triarch "
                  "there, then `triarch join --undo` and join here again",
                  v.server, image.tag, image.repository);
        return -EPROTONOSUPPORT;
}

static bool has_data(const struct join *j) {
        return root_has_below(j->root, j->config->etcd_data_dir, "member");
}

/* A kubelet holds a container that has often ended back for up to five minutes, unless it is new itself. */
static int end_back_off(const struct join *j, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if (*j->root || !join_state_has(&j->state, "kubelet"))
                return 0;
        return (r = unit_bus_open(&b, e)) < 0 ? r : unit_restart(b, UNIT_KUBELET, RESTART_S, e);
}

/* etcd does not start with the data of a removed member. A learner's data is a copy, and nothing is lost. */
static int drop_learner(struct join *j, struct error *e) {
        CLEANUP(reset_done) struct reset r = { 0 };
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int k;

        puts("[etcd] this machine's learner was removed from the cluster: it begins anew");
        if ((k = reset_load(j->root, NULL, &r, e)) < 0 || (k = join_found_load(j->root, &r.found, e)) < 0 ||
            (k = reset_manifests(&r, true, e)) < 0 || (!*j->root && (k = unit_bus_open(&b, e)) < 0))
                return k;
        if (b)
                reset_wait_for_pods(&r, b, true);
        return (k = reset_etcd_data(&r, e)) < 0 ? k : end_back_off(j, e);
}

static int back_to_add(struct join *j, struct error *e) {
        bool later = false;

        for (const struct join_step *step = join_steps(j->state.role); step->word; step++)
                if ((later |= !strcmp(step->word, "etcd-add")))
                        join_state_drop(&j->state, step->word);
        return join_state_save(j->root, &j->state, e);
}

/* The members, after a removal of this machine's learner that was announced and not carried out. */
static bool list_settled(struct join_etcd *x) {
        struct learner_note note;

        if (!join_etcd_list(x))
                return false;
        if (!x->own || !x->own->learner)
                return true;
        if (learner_note_get(&x->client, x->own, &note, &x->why) < 0)
                return false;
        return !*note.removed_by ||
               (etcd_member_remove(&x->client, x->own->id, &x->why) == 0 && join_etcd_list(x));
}

/* An etcd without data starts only with the members as they are now. */
static bool list_is_stale(const struct join_etcd *x) {
        const struct join_state *s = &x->join->state;
        size_t n = 1;

        for (const char *c = s->initial_cluster; *c; c++)
                n += *c == ',';
        for (size_t i = 0; i < x->members.n; i++)
                if (!strstr(s->initial_cluster, x->members.v[i].peer_url))
                        return true;
        return n != x->members.n;
}

int join_etcd_resume(struct join *j, struct error *e) {
        char said[LOG_TAIL_SIZE];
        struct join_etcd x;
        int r;

        if (join_etcd_is_external(j) || !join_state_has(&j->state, "etcd-add"))
                return 0;
        if ((r = join_etcd_begin(&x, j, "for etcd's members", j->config->timeouts.etcd_call_us, e)) < 0)
                return r;
        /* The quorum may need this machine's vote, and the next steps may be what brings it back. */
        if (!list_settled(&x))
                return 0;
        if (!x.own && join_state_has(&j->state, "etcd-promote"))
                return error_set(e, EXIT_FAILED,
                                 "this machine had a vote in etcd and was removed from the cluster; run "
                                 "`triarch join --undo`, then join with a new token");
        if (!x.own)
                return (r = drop_learner(j, e)) < 0 ? r : back_to_add(j, e);
        /* An API server ends again and again beside a learner. */
        if (x.own->learner && root_has(j->root, tmpl_path("kube-apiserver", NULL)) &&
            (r = end_back_off(j, e)) < 0)
                return r;
        if (!x.own->learner || learner_is_called())
                return 0;
        log_tail_of_pod(j->root, "etcd", 0, said);
        if (*said && (r = end_back_off(j, e)) < 0)
                return r;
        return (*x.own->name ? !has_data(j) : list_is_stale(&x)) ? back_to_add(j, e) : 0;
}

static void wait_in_line(struct join_etcd *x, struct learner_watch *watch) {
        for (const struct etcd_member *m = x->members.v; m < x->members.v + x->members.n; m++)
                if (m->learner) {
                        if (learner_watch(watch, &x->client, &x->members, m, &x->why))
                                join_etcd_moved(x);
                        return;
                }
}

/* 1: this machine is a member; 0: not yet, x->why says why; negative with *e: for good. */
static int try_add(struct join_etcd *x, struct learner_watch *watch, struct error *e) {
        struct join *j = x->join;
        struct etcd_members with;
        uint64_t id;
        int r;

        if (!list_settled(x)) {
                watch->id = 0; /* no learner is to blame for such a time */
                return 0;
        }
        if ((r = join_mark(j->root, JOIN_MEMBER, e)) < 0)
                return r;
        if (x->own && *x->own->name && !has_data(j)) {
                clean_line(stdout, "[etcd] the member %s at %s lost its data: removing it to add it anew",
                           x->own->name, x->peer_url);
                if ((r = etcd_member_remove(&x->client, x->own->id, &x->why)) < 0 && r != -ENOENT)
                        return 0;
                x->own = NULL;
        }
        if (x->own)
                return 1;
        if ((r = check_version(j, &x->client, e)) < 0)
                return r;
        if ((r = etcd_member_add_learner(&x->client, x->peer_url, &id, &with, &x->why)) == 0) {
                printf("[etcd] added %s as a learner, id %" PRIx64 "\n", x->peer_url, id);
                fflush(stdout);
                x->members = with;
                return 1;
        }
        /* While a voter is away etcd adds nobody, and the place would be of no use. */
        if (r == -EAGAIN && strstr(x->why.message, "too many learner"))
                wait_in_line(x, watch);
        return 0; /* -EEXIST: the next list shows it */
}

int join_etcd_add(struct join *j, struct error *e) {
        const struct timeouts *t = &j->config->timeouts;
        struct learner_watch watch = { .name = j->state.node_name,
                                       .patience_us = t->etcd_call_us > PATIENCE_MIN_US ? t->etcd_call_us
                                                                                        : PATIENCE_MIN_US };
        struct join_etcd x;
        int r;

        if (join_etcd_is_external(j))
                return *j->root ? 0 : preflight_run_external_etcd(&j->ctx, e);
        if ((r = join_etcd_begin(&x, j, "to become a learner of etcd",
                                 watch.patience_us + t->control_plane_us, e)) < 0)
                return r;
        (void)learner_peer_files(j->root, j->config->cert_dir, &watch.peer); /* shorter than x.files */
        while ((r = try_add(&x, &watch, e)) == 0 && (r = join_etcd_pause(&x, e)) == 0)
                if (watch.id)
                        wait_pause(IN_LINE_MS); /* each refusal is an entry in etcd's log */
        return r < 0 ? r : note_cluster(j, &x.members, x.peer_url, x.own && *x.own->name, e);
}
