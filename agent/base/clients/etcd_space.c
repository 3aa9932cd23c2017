#include "agent/base/clients/etcd_space.h"
#include <stdlib.h>
#include <string.h>

enum { NEAR_PERCENT = 80, FULL_PERCENT = 95 };
constexpr uint64_t MIN_RECLAIM_BYTES = UINT64_C(100) << 20;

/* Parses a number as Go writes it, such as "2.147483648e+09". A disabled quota is negative. */
static bool number(const char *text, size_t size, double scale, uint64_t *ret) {
        char word[32] = "", *end;
        double v;

        if (size == 0 || size >= sizeof word)
                return false;
        memcpy(word, text, size);
        v = scale * strtod(word, &end);
        if (end != word + size || !(v <= (double)ETCD_SPACE_MAX))
                return false;
        *ret = v > 0 ? (uint64_t)v : 0;
        return true;
}

static bool scaled_gauge(const char *text, size_t size, const char *name, double scale, uint64_t *ret) {
        size_t n = strlen(name);
        const char *nl;

        for (size_t at = 0; at < size && (nl = memchr(text + at, '\n', size - at));
             at = (size_t)(nl - text) + 1) {
                size_t length = (size_t)(nl - text) - at;

                if (length >= n && !memcmp(text + at, name, n))
                        return number(text + at + n, length - n, scale, ret);
        }
        return false;
}

bool etcd_gauge(const char *text, size_t size, const char *name, uint64_t *ret) {
        return scaled_gauge(text, size, name, 1, ret);
}

bool etcd_gauge_us(const char *text, size_t size, const char *name, uint64_t *ret) {
        return scaled_gauge(text, size, name, 1e6, ret);
}

/* Adds up the samples of a metric whose labels contain `label`. `name` ends with the opening brace. */
static uint64_t sum_samples(const char *text, size_t size, const char *name, const char *label) {
        uint64_t sum = 0, value;

        for (const char *nl; size && (nl = memchr(text, '\n', size));
             size -= (size_t)(nl + 1 - text), text = nl + 1) {
                size_t length = (size_t)(nl - text);
                const char *blank = memrchr(text, ' ', length);

                if (blank && length > strlen(name) && !memcmp(text, name, strlen(name)) &&
                    memmem(text, length, label, strlen(label)) &&
                    number(blank + 1, (size_t)(nl - blank - 1), 1, &value))
                        sum += value;
        }
        return sum;
}

bool etcd_space_is_sending(const char *text, size_t size) {
        static const char method[] = "grpc_method=\"Snapshot\"";

        return sum_samples(text, size, "grpc_server_started_total{", method) >
                       sum_samples(text, size, "grpc_server_handled_total{", method) ||
               sum_samples(text, size, "etcd_network_snapshot_send_inflights_total{", "To=") > 0;
}

struct etcd_space etcd_space_parse(const char *text, size_t size) {
        struct etcd_space s;

        if (etcd_gauge(text, size, "etcd_mvcc_db_total_size_in_bytes ", &s.size) &&
            etcd_gauge(text, size, "etcd_mvcc_db_total_size_in_use_in_bytes ", &s.in_use) &&
            etcd_gauge(text, size, "etcd_server_quota_backend_bytes ", &s.quota))
                return s;
        return (struct etcd_space){ 0 };
}

static bool reaches(const struct etcd_space *s, uint64_t bytes, unsigned percent) {
        return s->quota && bytes * 100 >= s->quota * percent;
}

bool etcd_space_has_room(const struct etcd_space *s) {
        return s->size && !reaches(s, s->size, FULL_PERCENT);
}

bool etcd_space_is_low(const struct etcd_space *s) {
        return reaches(s, s->size, NEAR_PERCENT);
}

bool etcd_space_is_wasted(const struct etcd_space *s) {
        uint64_t unused = s->size > s->in_use ? s->size - s->in_use : 0;

        return (unused >= MIN_RECLAIM_BYTES && unused >= s->in_use) ||
               (reaches(s, s->size, NEAR_PERCENT) && reaches(s, unused, 10));
}

json_t *etcd_space_json(const char *name, const struct etcd_space *s) {
        const char *warning = !etcd_space_is_low(s)                                             ? ""
                              : etcd_space_is_wasted(s) && !reaches(s, s->in_use, NEAR_PERCENT) ? "file"
                                                                                                : "data";

        return json_pack("{s:s, s:I, s:I, s:o, s:s}", "name", name, "sizeBytes", (json_int_t)s->size,
                         "inUseBytes", (json_int_t)s->in_use, "quotaBytes",
                         s->quota ? json_integer((json_int_t)s->quota) : json_null(), "warning", warning);
}
