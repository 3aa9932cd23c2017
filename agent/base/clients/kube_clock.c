#include "agent/base/clients/kube_clock.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/common/wait.h"
#include <math.h>
#include <openssl/ssl.h>
#include <sys/param.h>

/* A load balancer may lead to the one master whose clock is wrong, hence several connections. The header has
 * whole seconds, so further requests find the moment at which it changes. */
enum { CONNECTIONS = 3, REFINE_US = 1500000, PAUSE_MS = 20 };
constexpr long REQUEST_MS = 2000;
constexpr double EXACT_S = 0.05;

struct bounds { /* of the local clock minus the server's */
        double low_s, high_s;
};

static double wall_s(void) {
        struct timespec t;

        clock_gettime(CLOCK_REALTIME, &t);
        return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static CURLcode ignore_dates(CURL *easy, void *context, void *userdata) {
        (void)easy, (void)userdata;
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_NO_CHECK_TIME);
        return CURLE_OK;
}

static size_t on_header(char *data, size_t size, size_t n, void *userdata) {
        char line[64];

        snprintf(line, sizeof line, "%.*s", (int)MIN(size * n, sizeof line - 1), data);
        if (!strncasecmp(line, "Date:", 5))
                *(time_t *)userdata = curl_getdate(line + 5, NULL);
        return size * n;
}

/* Narrows the bounds by one request. Returns false without a date, or if it contradicts the earlier ones. */
static bool narrow(struct kube *k, bool connect, struct bounds *b) {
        struct curl_slist *headers = NULL;
        const double sent_s = wall_s();
        time_t date = -1;

        if (kube_prepare_stream(k, "/version", &headers) == 0) {
                curl_set(k->easy, CURLOPT_TIMEOUT_MS, REQUEST_MS);
                curl_set(k->easy, CURLOPT_FRESH_CONNECT, (long)connect);
                curl_set(k->easy, CURLOPT_SSL_CTX_FUNCTION, ignore_dates);
                curl_set(k->easy, CURLOPT_WRITEFUNCTION, curl_discard);
                curl_set(k->easy, CURLOPT_HEADERFUNCTION, on_header);
                curl_set(k->easy, CURLOPT_HEADERDATA, &date);
                (void)curl_easy_perform(k->easy);
        }
        curl_slist_free_all(headers);
        if (date < 0)
                return false;
        b->low_s = MAX(b->low_s, sent_s - (double)date - 1);
        b->high_s = MIN(b->high_s, wall_s() - (double)date);
        return b->low_s <= b->high_s + EXACT_S;
}

bool kube_clock_differs(struct kube *k, double limit_s, double *ret_ahead_s) {
        struct bounds b = { -INFINITY, INFINITY };
        struct waiting w;

        for (int i = 0; i < CONNECTIONS; i++)
                if (!narrow(k, true, &b) || (b.low_s <= limit_s && b.high_s >= -limit_s))
                        return false;
        w = wait_begin(REFINE_US, PAUSE_MS);
        while (b.high_s - b.low_s > EXACT_S && wait_more(&w))
                if (!narrow(k, false, &b))
                        return false;
        *ret_ahead_s = (b.low_s + b.high_s) / 2;
        return true;
}
