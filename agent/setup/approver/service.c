#include "agent/setup/approver/service.h"
#include "agent/base/clients/curl.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/config/profile.h"
#include "agent/base/config/service_loop.h"
#include "agent/base/util/file.h"
#include "agent/setup/approver/addresses.h"
#include "agent/setup/approver/review.h"
#include "agent/state/members/self.h"
#include "pki/kubeconfig.h"
#include <errno.h>
#include <time.h>

enum { WATCH_MS = 60000, RETRY_MS = 1000, KUBECONFIG_MAX = 1 << 20 };

static const struct kube_ref requests = { .api_version = "certificates.k8s.io/v1",
                                          .kind = "CertificateSigningRequest" };

/* The state of one set of watches. */
struct approver {
        const struct config *config;
        struct kube *kube;
        json_t *record;
        json_t *reported; /* {NODE: its last request that has caused an Event} */
        bool pending;     /* a request was left pending */
        bool recorded;    /* the record has changed since the requests were listed */
        bool again;       /* the requests are being listed again, and were reported before */
        int failure;      /* of an approval, with `error` */
        struct error error;
};

static void approver_done(struct approver *a) {
        kube_free(a->kube);
        json_decref(a->record);
        json_decref(a->reported);
}

static const char *name_of(const json_t *object) {
        return json_text(json_object_get(object, "metadata"), "name");
}

/* The name is fixed, so a node causes at most one Event. */
static const char *event_name(const char *node, char out[PKI_SERVING_NAME_SIZE]) {
        snprintf(out, PKI_SERVING_NAME_SIZE, "%.200s.serving-certificate", node);
        return out;
}

/* Creates the Event that `kubectl describe node` shows. */
static void create_event(const struct approver *a, const char *node, const char *text) {
        CLEANUP(jread_decref) json_t *event = NULL;
        char name[PKI_SERVING_NAME_SIZE], now[32];
        time_t t = time(NULL);
        struct tm tm;

        event_name(node, name);
        strftime(now, sizeof now, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&t, &tm));
        event = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s, s:s}, s:s, s:s, s:s, s:{s:s}, s:s, s:s}",
                          "apiVersion", "v1", "kind", "Event", "metadata", "namespace", "default", "name",
                          name, "involvedObject", "kind", "Node", "name", node, "uid", node, "type",
                          "Warning", "reason", "ServingCertificatePending", "message", text, "source",
                          "component", "triarch-approver", "firstTimestamp", now, "lastTimestamp", now);
        if (event)
                (void)kube_create(a->kube, event, NULL, NULL);
}

static void delete_event(const struct approver *a, const char *node) {
        char name[PKI_SERVING_NAME_SIZE];
        struct error unused;

        (void)kube_delete(a->kube, &(struct kube_ref){ "v1", "Event", "default", event_name(node, name) },
                          &unused);
}

static void approve(struct approver *a, const json_t *csr, const struct review *review) {
        int r = kube_approve(a->kube, csr, "TriarchApproved", "triarch has verified the node's addresses",
                             &a->error);

        if (r == 0) {
                delete_event(a, review->node);
                clean_line(stdout, "approved the serving certificate of %s (%s)", review->node, name_of(csr));
        } else if (r == -EINVAL) /* one node's request must not block the others */
                clean_line(stdout, "failed to approve the serving certificate of %s: %s", review->node,
                           a->error.message);
        else if (r != -EBUSY && r != -ENOENT) /* otherwise another master was first, or it was deleted */
                a->failure = r;
}

/* Another master reports its own requests, because only it knows its addresses. */
static void report(const struct approver *a, const json_t *csr, const struct review *review) {
        const struct kube_ref ref = { .api_version = "v1", .kind = "Node", .name = review->node };
        CLEANUP(jread_decref) json_t *node = NULL;
        bool unknown = review->verdict == REVIEW_UNKNOWN;
        char text[2048];

        if (strcmp(review->node, a->config->node_name) != 0 && kube_get(a->kube, &ref, &node, NULL) == 0 &&
            review_is_master(node))
                return;
        snprintf(text, sizeof text, "the serving certificate of %s (%.253s) is not approved: %s%s%s%s",
                 review->node, name_of(csr), review->why, unknown ? ". Run `triarch node approve " : "",
                 unknown ? review->node : "", unknown ? "` on a master" : "");
        clean_line(stdout, "%s", text);
        create_event(a, review->node, text);
        json_object_set_new(a->reported, review->node, json_string(name_of(csr)));
}

/* The operator may approve a request, and so may a joining master, whose Node has no role yet. */
static void withdraw_report(const struct approver *a, const json_t *csr) {
        const char *node = review_sender(csr);

        if (!node || strcmp(json_text(a->reported, node), name_of(csr)) != 0 ||
            !kube_condition(csr, "Approved"))
                return;
        delete_event(a, node);
        json_object_del(a->reported, node);
}

static int on_request(void *userdata, const json_t *csr, bool deleted) {
        struct approver *a = userdata;
        struct review review;

        if (deleted || a->failure < 0)
                return 0;
        withdraw_report(a, csr);
        review_request(a->config, a->record, csr, &review);
        if (review.verdict == REVIEW_APPROVED)
                approve(a, csr, &review);
        else if (review.verdict != REVIEW_IGNORED) {
                a->pending = true;
                if (!a->again)
                        report(a, csr, &review);
        }
        return 0;
}

static int on_record(void *userdata, const json_t *record, bool deleted) {
        struct approver *a = userdata;

        json_decref(a->record);
        a->record = deleted ? NULL : json_incref((json_t *)record);
        a->recorded = true;
        return 0;
}

/* Takes this master's node IP from any node that had it before, because the API server's certificate has it
 * too. */
static int record_self(const struct approver *a, struct error *e) {
        CLEANUP(jread_decref) json_t *change = json_object();
        char address[PKI_SERVING_NAME_SIZE];

        if (!pki_serving_name(a->config->advertise_address, address) ||
            !strcmp(addresses_owner(a->record, address), a->config->node_name))
                return 0;
        return addresses_assign(change, address, a->config->node_name) < 0
                       ? error_memory(e)
                       : addresses_store(a->kube, change, e);
}

static int review_pending(struct approver *a, struct error *e) {
        bool due = a->recorded && a->pending;
        int r;

        a->recorded = false;
        if (!due)
                return 0;
        a->pending = false;
        a->again = true;
        r = kube_each(a->kube, &requests, on_request, a, NULL, e);
        a->again = false;
        return r;
}

/* Serves until a request fails or a watch ends. */
static int watch(const struct config *c, const struct kube_identity *who, struct error *e) {
        CLEANUP(approver_done) struct approver a = { .config = c, .reported = json_object() };
        CLEANUP(kube_watch_freep) struct kube_watch *w = NULL;
        int r;

        if ((r = kube_new(who, &a.kube, e)) < 0 || (r = kube_watch_new(who, &a, &w, e)) < 0)
                return r;
        kube_limits(a.kube, ADMISSION_TIMEOUT_MS, 0);
        if ((r = kube_watch_add(w, &addresses_ref, on_record, e)) < 0 || (r = record_self(&a, e)) < 0 ||
            (r = kube_watch_add(w, &requests, on_request, e)) < 0)
                return r;
        while (a.failure == 0)
                if ((r = kube_watch_run(w, WATCH_MS, e)) < 0 || (r = review_pending(&a, e)) < 0)
                        return r;
        *e = a.error;
        return a.failure;
}

static int serve(struct config *c, struct error *e) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig admin = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        char server[CONFIG_URL_SIZE], why[200] = "";
        size_t size;
        int r;

        if ((r = config_resolve(c, e)) < 0)
                return r;
        if ((r = self_require(c, e)) < 0)
                return r;
        if ((r = file_read(KUBE_ADMIN_CONF, KUBECONFIG_MAX, &text, &size)) < 0 ||
            (r = pki_kubeconfig_parse(text, size, &admin, why)) < 0)
                return error_set(e, EXIT_FAILED, "failed to read " KUBE_ADMIN_CONF ": %s",
                                 *why ? why : strerror(-r));
        return watch(c,
                     &(struct kube_identity){ .server = config_api_url(c, server),
                                              .ca_pem = admin.ca_pem,
                                              .crt_pem = admin.crt_pem,
                                              .key_pem = admin.key_pem,
                                              .crt_file = admin.crt_pem ? NULL : admin.crt_file,
                                              .key_file = admin.crt_pem ? NULL : admin.key_file,
                                              .token = admin.token },
                     e);
}

static int attempt(struct config *c, void *userdata, struct error *e) {
        char *logged = userdata;

        if (!profile_signs_kubelets(c))
                return SERVICE_LOOP_EXIT;
        /* -EAGAIN is the normal end of a watch, or a restart of the API server, which `status` reports. */
        if (serve(c, e) == -EAGAIN && !admission_has_blocked(e))
                return RETRY_MS;
        if (strcmp(logged, e->message) != 0) {
                clean_line(stdout, "%s; trying again", e->message);
                memcpy(logged, e->message, sizeof e->message);
        }
        return RETRY_MS;
}

int approver_run(struct error *e) {
        char logged[sizeof e->message] = "";

        setvbuf(stdout, NULL, _IOLBF, 0);
        curl_global_init(CURL_GLOBAL_DEFAULT);
        return service_loop_run(attempt, logged, e);
}
