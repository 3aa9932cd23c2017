#include "agent/failover/health/identity_probe.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/kube.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/failover/health/identity.h"
#include "agent/state/members/minority.h"
#include "agent/state/render/etcd_data.h"
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

/* While something does not answer, the rounds are short: the result must come before the API server on a new
 * etcd has passed its health check. */
enum { EVERY_MS = 2000, SOON_MS = 500, CALL_MS = 2000, RELOAD_US = 10000000, UID_SIZE = 64 };

struct identity_probe {
        pthread_t thread;
        atomic_bool stop;
        struct waiting reload;
        struct config *config;
        char key[PATH_MAX]; /* of the Namespace in the local etcd; "": it is stored elsewhere */
        char uid[UID_SIZE]; /* as recorded, or "" */
        struct kept_connection connection;
        struct kube *kube;
        bool api_due, members_agree;
        struct etcd_dirs dirs;
        struct identity_facts facts;
};

static bool has_local_etcd(const struct identity_probe *p) {
        return p->config->etcd_external.endpoints.n == 0;
}

/* ---- this machine's files ---- */

static void find_key(struct identity_probe *p) {
        CLEANUP(static_pod_done) struct static_pod api = { 0 };
        char key[PATH_MAX];
        const char *prefix;
        int n;

        if (static_pod_load("", "kube-apiserver", &api, NULL) < 0)
                return;
        prefix = static_pod_flag(&api, "etcd-prefix") ?: "registry";
        prefix += strspn(prefix, "/");
        for (n = (int)strlen(prefix); n > 0 && prefix[n - 1] == '/';)
                n--;
        snprintf(key, sizeof key, "%s%.*s/namespaces/kube-system", n ? "/" : "", n, prefix);
        if (strstr(static_pod_flag(&api, "etcd-servers-overrides") ?: "", "/namespaces#"))
                *key = '\0';
        if (!strcmp(key, p->key))
                return;
        snprintf(p->key, sizeof p->key, "%s", key);
        p->facts.etcd = IDENTITY_NO_ANSWER;
        p->facts.key_confirmed = false;
}

static void wake_guard(void) {
        CLEANUP(static_pod_done) struct static_pod etcd = { 0 };

        if (static_pod_load("", "etcd", &etcd, NULL) == 0 && !etcd_pod_is_guarded(&etcd))
                unit_wake(UNIT_ETCD_GUARD, 0);
}

static void reload(struct identity_probe *p) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct error unused;

        if (config_load(TRIARCH_CONFIG_FILE, NULL, &c, &unused) == 0 &&
            (c->advertise_address || config_resolve(c, &unused) >= 0)) {
                config_free(p->config);
                p->config = TAKE_PTR(c);
        }
        find_key(p);
        if (p->config && has_local_etcd(p))
                wake_guard();
        p->api_due = true;
        p->reload = wait_begin(RELOAD_US, 0);
}

/* A recovery or the operator removes the record to accept the present data, which voids earlier answers. */
static void load_record(struct identity_probe *p) {
        CLEANUP(freep) char *text = NULL;
        char uid[UID_SIZE] = "";
        const int r = file_read(TRIARCH_CLUSTER_UID, UID_SIZE, &text, NULL);

        if (r < 0 && r != -ENOENT)
                return;
        if (text)
                (void)sscanf(text, "%63s", uid);
        if (!strcmp(uid, p->uid))
                return;
        memcpy(p->uid, uid, sizeof uid);
        p->facts = (struct identity_facts){ .recorded = *uid != '\0' };
        p->api_due = true;
}

static void store_record(struct identity_probe *p, const char *uid) {
        char line[UID_SIZE + 1];

        snprintf(line, sizeof line, "%s\n", uid);
        (void)file_write_text(TRIARCH_CLUSTER_UID, 0644, line); /* repeated with the next answer */
        load_record(p);
}

/* ---- etcd ---- */

/* A short member list alone is no fault: the operator may have rebuilt etcd with its own tools. It is one if
 * the larger cluster still runs, even without a quorum. */
static void find_larger_cluster(struct identity_probe *p, struct etcd_client client) {
        char url[CONFIG_URL_SIZE];
        struct etcd_members theirs;
        struct vrrp_list masters;
        struct error unused;

        client.endpoint = url;
        minority_load_list("", &masters);
        for (const struct vrrp_list_member *m = masters.v; m < masters.v + masters.n; m++) {
                config_url(vrrp_ip_text(&m->address).v, PORT_ETCD_CLIENTS, url);
                if (strcmp(m->name, p->config->node_name) != 0 &&
                    etcd_member_list_local(&client, &theirs, &unused) == 0 &&
                    !minority_by_count(theirs.n, masters.n)) {
                        memcpy(p->facts.apart_from, m->name, sizeof m->name);
                        return;
                }
        }
}

/* Returns false if etcd does not answer. The reads are linearizable, so a member that is still catching up
 * gives no answer instead of a wrong one. */
static bool ask_etcd(struct identity_probe *p) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct etcd_members members;
        struct etcd_client client;
        struct etcd_files files;
        struct error unused;
        int r;

        p->members_agree = false;
        if (etcd_own_client(p->config, "", CALL_MS, &files, &client, &unused) < 0)
                return false;
        client.kept = &p->connection;
        r = minority_list_checked("", &client, &members, &unused);
        if (r < 0 && r != -ENOLINK)
                return false;
        if (*p->uid && *p->key && etcd_get(&client, p->key, &v, &unused) == 0) {
                p->facts.etcd = identity_of_stored(v.data, v.size, v.at, p->uid);
                p->facts.key_confirmed |= v.data && p->facts.etcd != IDENTITY_DIFFERENT;
        }
        p->members_agree = r == 0;
        if (p->members_agree)
                *p->facts.apart_from = '\0';
        else if (!*p->facts.apart_from && identity_judge(&p->facts).state != IDENTITY_OTHER_ETCD)
                find_larger_cluster(p, client);
        return true;
}

/* ---- the API server ---- */

static int get_uid(struct identity_probe *p, const char *kubeconfig, char out[UID_SIZE]) {
        static const struct kube_ref ref = { "v1", "Namespace", NULL, "kube-system" };
        char server[CONFIG_URL_SIZE];
        json_t *namespace = NULL;
        struct error unused;
        int r;

        if (!p->kube && kube_open(kubeconfig, config_api_url(p->config, server), &p->kube, NULL) < 0)
                return -EACCES;
        kube_limits(p->kube, CALL_MS, 0);
        if ((r = kube_get(p->kube, &ref, &namespace, &unused)) < 0) {
                kube_free(TAKE_PTR(p->kube)); /* the kubeconfig may have been renewed */
                return r;
        }
        snprintf(out, UID_SIZE, "%s", kube_string(namespace, "metadata", "uid", NULL) ?: "");
        json_decref(namespace);
        return *out ? 0 : -EBADMSG;
}

static void ask_api_server(struct identity_probe *p) {
        char uid[UID_SIZE];
        int r = get_uid(p, KUBE_ADMIN_CONF, uid);

        /* An empty cluster has no role binding for admin.conf, but every cluster has the scheduler's. */
        if (r == -EPERM || r == -EACCES)
                r = get_uid(p, KUBE_DIR "/scheduler.conf", uid);
        p->api_due = r < 0;
        if (r < 0)
                return;
        /* A master that was emptied under an earlier release must not record the empty cluster. */
        if (!*p->uid && (p->members_agree || !has_local_etcd(p)))
                store_record(p, uid);
        if (*p->uid)
                p->facts.api_server = strcmp(uid, p->uid) ? IDENTITY_DIFFERENT : IDENTITY_SAME;
}

/* ---- the rounds ---- */

static void publish(const struct identity_probe *p) {
        const struct identity now = identity_judge(&p->facts);
        struct identity before;

        if (!identity_read("", &before) || before.state != now.state)
                (void)identity_write(&now);
}

static bool has_certain_fault(const struct identity_probe *p) {
        const enum identity_state state = identity_judge(&p->facts).state;

        return state == IDENTITY_OTHER_ETCD ? p->facts.key_confirmed : identity_is_fault(state);
}

/* Returns the pause before the next round. */
static unsigned run_round(struct identity_probe *p) {
        bool etcd_answers = true;

        if (wait_is_over(&p->reload))
                reload(p);
        if (!p->config)
                return EVERY_MS;
        load_record(p);
        if (has_local_etcd(p)) {
                etcd_answers = ask_etcd(p);
                p->facts.missing_from =
                        !etcd_answers && etcd_data_find_missing("", &p->dirs) ? p->dirs.data : NULL;
        }
        if (p->config->witness || has_certain_fault(p))
                publish(p); /* without waiting for the API server */
        if (p->config->witness)
                return EVERY_MS;
        /* While etcd confirms the identity, the API server is asked only after each reload. */
        if (p->api_due || p->facts.etcd != IDENTITY_SAME || p->facts.api_server != IDENTITY_SAME)
                ask_api_server(p);
        publish(p);
        return etcd_answers && !p->api_due ? EVERY_MS : SOON_MS;
}

static void *run(void *arg) {
        struct identity_probe *p = arg;

        while (!p->stop)
                wait_pause(run_round(p));
        return NULL;
}

int identity_probe_start(struct identity_probe **ret, struct error *e) {
        CLEANUP(freep) struct identity_probe *p = calloc(1, sizeof *p);
        int r;

        if (!p)
                return error_memory(e);
        p->reload = wait_begin(0, 0);
        if ((r = pthread_create(&p->thread, NULL, run, p)) != 0)
                return error_errno(e, -r, NULL, "failed to start the cluster identity check");
        *ret = TAKE_PTR(p);
        return 0;
}

void identity_probe_stop(struct identity_probe *p) {
        if (!p)
                return;
        p->stop = true;
        pthread_join(p->thread, NULL);
        kube_free(p->kube);
        kept_connection_done(&p->connection);
        config_free(p->config);
        free(p);
}
