/* Simulated workers w1 to wN for a real API server, each in DIR/NAME. Run it on a master.
 *
 *      simworkers create DIR N     their files, certificates, Nodes and Leases, as after `kubeadm join`
 *      simworkers kubelets DIR N   renews a worker's Lease after its kubelet configuration has changed, as a
 *                                  restarted kubelet does, unless the file DIR/NAME/broken exists
 *      simworkers once DIR N       runs the code of `triarch node sync` once for each
 *      simworkers watches DIR N    runs the code of triarch-node-images.service, in a thread for each
 *      simworkers timers DIR N     runs it as triarch-node-sync.timer does, in a thread for each, and
 *                                  prints "NAME has run" after each run */
#include "agent/base/clients/curl.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/time_text.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/node/spec.h"
#include "agent/lifecycle/node/sync.h"
#include "agent/state/render/values.h"
#include "pki/kubeconfig.h"
#include "pki/node.h"
#include <pthread.h>
#include <sys/stat.h>

enum { IMAGES = 20, RENEWALS = 8 };

struct simulated {
        char name[16], root[256];
        unsigned number, count;
        struct timespec written; /* its kubelet configuration */
        unsigned renewals;
};

static void must(int r, const struct error *e) {
        if (r < 0)
                exit(e ? error_print(e) : 1);
}

static void put(const struct simulated *w, const char *file, const char *text) {
        char path[PATH_MAX];

        snprintf(path, sizeof path, "%s%.*s", w->root, (int)(strrchr(file, '/') - file), file);
        must(file_mkdir_p(path, 0755), NULL);
        snprintf(path, sizeof path, "%s%s", w->root, file);
        must(file_write(path, 0600, (gid_t)-1, text, strlen(text), 0), NULL);
}

static void put_kubeconfig(const struct simulated *w, const struct config *c, char *ca) {
        CLEANUP(freep) char *key = NULL, *csr = NULL, *crt = NULL, *text = NULL;
        char server[CONFIG_URL_SIZE], name[] = "default";
        struct pki_error unused;
        struct pki_params p;
        struct error e;

        must(render_pki_params(&(struct phase_ctx){ .config = c, .root = "" }, &p, &e), &e);
        must(pki_node_key(&key), NULL);
        must(pki_node_request(key, &csr), NULL);
        must(pki_node_issue(&p, csr, w->name, &crt, &unused), NULL);
        config_api_url(c, server);
        must(pki_kubeconfig_render(&(struct pki_kubeconfig){ .cluster = name,
                                                             .user = name,
                                                             .server = server,
                                                             .ca_pem = ca,
                                                             .crt_pem = crt,
                                                             .key_pem = key },
                                   &text),
             NULL);
        put(w, KUBE_KUBELET_CONF, text);
}

/* The images give the Node its usual size. */
static void put_objects(struct kube *k, const struct simulated *w, const char *version) {
        CLEANUP(jread_decref) json_t *images = json_array(), *node = NULL, *lease = NULL;
        struct error e;

        for (int i = 0; i < IMAGES; i++)
                json_array_append_new(images,
                                      json_pack("{s:[o, o], s:i}", "names",
                                                json_sprintf("registry.example/app%d@sha256:%064d", i, i),
                                                json_sprintf("registry.example/app%d:v1", i), "sizeBytes",
                                                50000000));
        node = json_pack("{s:s, s:s, s:{s:s}, s:{s:O, s:{s:s}, s:[{s:s, s:s}], s:[{s:s, s:o}]}}",
                         "apiVersion", "v1", "kind", "Node", "metadata", "name", w->name, "status", "images",
                         images, "nodeInfo", "kubeletVersion", version, "conditions", "type", "Ready",
                         "status", "True", "addresses", "type", "InternalIP", "address",
                         json_sprintf("10.8.%u.%u", w->number / 200, 1 + w->number % 200));
        lease = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s}}", "apiVersion", "coordination.k8s.io/v1", "kind",
                          "Lease", "metadata", "namespace", "kube-node-lease", "name", w->name, "spec",
                          "renewTime", "2020-01-01T00:00:00.000000Z");
        must(kube_create(k, node, NULL, &e), &e);
        must(kube_create(k, lease, NULL, &e), &e);
}

static void create(struct kube *k, struct simulated *all, unsigned n) {
        CLEANUP(node_spec_done) struct node_spec spec = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(freep) char *ca = NULL;
        struct error e;
        size_t size;

        must(config_load(TRIARCH_CONFIG_FILE, NULL, &c, &e), &e);
        must(node_spec_make(c, &spec, &e), &e);
        must(file_read(KUBE_CA_CRT, 65536, &ca, &size), NULL);
        for (const struct simulated *w = all; w < all + n; w++) {
                put(w, KUBELET_CONFIG_FILE, spec.kubelet);
                put_kubeconfig(w, c, ca);
                put_objects(k, w, c->kubernetes_version);
        }
}

static void renew(struct kube *k, struct simulated *w) {
        CLEANUP(jread_decref) json_t *patch = NULL;
        char path[PATH_MAX], now[TIME_TEXT_SIZE];
        struct timespec t;
        struct error e;
        struct stat st;

        snprintf(path, sizeof path, "%s" KUBELET_CONFIG_FILE, w->root);
        must(stat(path, &st), NULL);
        if (w->written.tv_sec &&
            (w->written.tv_sec != st.st_mtim.tv_sec || w->written.tv_nsec != st.st_mtim.tv_nsec))
                w->renewals = RENEWALS;
        w->written = st.st_mtim;
        snprintf(path, sizeof path, "%s/broken", w->root);
        if (w->renewals == 0 || access(path, F_OK) == 0)
                return;
        w->renewals--;
        clock_gettime(CLOCK_REALTIME, &t);
        patch = json_pack("{s:{s:o}}", "spec", "renewTime", json_sprintf("%.23s000Z", time_text(t, now)));
        must(kube_patch(k,
                        &(struct kube_ref){ "coordination.k8s.io/v1", "Lease", "kube-node-lease", w->name },
                        KUBE_PATCH_MERGE, patch, NULL, &e),
             &e);
}

/* The workers' timers are spread evenly over a minute. */
static void *run_timer(void *userdata) {
        const struct simulated *w = userdata;
        struct error e;

        for (wait_pause(60000 * w->number / w->count);; wait_pause(55000 + w->number * 7919 % 10000))
                if (node_sync(w->root, SYNC_WAIT, &e) < 0)
                        error_print(&e);
                else
                        dprintf(STDOUT_FILENO, "%s has run\n", w->name);
        return NULL;
}

static void *run_watch(void *userdata) {
        const struct simulated *w = userdata;
        struct error e;

        put(w, "/run/triarch-node-images/started", "");
        wait_pause(20 * w->number);
        must(node_watch(w->root, &e), &e);
        return NULL;
}

int main(int argc, char **argv) {
        unsigned n = argc == 4 ? (unsigned)strtoul(argv[3], NULL, 10) : 0;
        CLEANUP(freep) struct simulated *all = calloc(n + 1, sizeof *all);
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct error e;
        pthread_t thread;

        if (n == 0 || !all)
                return 2;
        curl_global_init(CURL_GLOBAL_DEFAULT);
        json_object_seed(0);
        must(kube_open(KUBE_ADMIN_CONF, NULL, &k, &e), &e);
        for (unsigned i = 0; i < n; i++) {
                all[i] = (struct simulated){ .number = i, .count = n };
                snprintf(all[i].name, sizeof all[i].name, "w%u", i + 1);
                snprintf(all[i].root, sizeof all[i].root, "%.200s/w%u", argv[2], i + 1);
                if (!strcmp(argv[1], "once"))
                        must(node_sync(all[i].root, SYNC_ONCE, &e), &e);
                if (!strcmp(argv[1], "timers"))
                        must(-pthread_create(&thread, NULL, run_timer, &all[i]), NULL);
                if (!strcmp(argv[1], "watches"))
                        must(-pthread_create(&thread, NULL, run_watch, &all[i]), NULL);
        }
        if (!strcmp(argv[1], "watches"))
                pause();
        if (!strcmp(argv[1], "create"))
                create(k, all, n);
        while (!strcmp(argv[1], "kubelets") || !strcmp(argv[1], "timers")) {
                for (unsigned i = 0; i < n; i++)
                        renew(k, &all[i]);
                wait_pause(500);
        }
        return 0;
}
