/* The probes that read a master's metrics. etcd times its own fsync calls, so the pod needs no access to
 * the data directory, and does not compete with etcd for the disk. */
#include "agent/base/clients/http_fetch.h"
#include "agent/base/common/wait.h"
#include "agent/diagnostics/check/probe.h"

#define FSYNC "\netcd_disk_wal_fsync_duration_seconds"
enum { FETCH_MS = 8000, OBSERVE_MS = 3000 };
constexpr int RECENT_WRITES = 3;
constexpr double LONGEST_S = 1000;

static size_t write_to_stream(char *data, size_t size, size_t n, void *stream) {
        return fwrite(data, size, n, stream);
}

static char *fetch(const char *base) {
        CLEANUP(freep) char *text = NULL;
        char url[400];
        size_t size;
        FILE *f = open_memstream(&text, &size);
        const struct http_fetch request = { .url = url,
                                            .protocols = "http",
                                            .timeout_ms = FETCH_MS,
                                            .on_data = write_to_stream,
                                            .userdata = f };
        CURLcode code;

        if (!f)
                return NULL;
        snprintf(url, sizeof url, "%s/metrics", base);
        code = http_fetch(&request).code;
        return fclose(f) == 0 && code == CURLE_OK ? TAKE_PTR(text) : NULL;
}

/* Returns the value of the first sample that begins with `prefix`, or -1. */
static double sample(const char *text, const char *prefix) {
        const char *line = strstr(text, prefix), *blank = line ? strchr(line, ' ') : NULL;

        return blank ? strtod(blank, NULL) : -1;
}

static int microseconds(double seconds) {
        return seconds > 0 ? (int)((seconds < LONGEST_S ? seconds : LONGEST_S) * 1e6) : 0;
}

static int percentile_99_us(const char *text, double count) {
        static const char bucket[] = FSYNC "_bucket{le=\"";

        for (; (text = strstr(text, bucket)); text++)
                if (sample(text, bucket) >= 0.99 * count)
                        return microseconds(strtod(text + strlen(bucket), NULL));
        return 0;
}

struct check_reading check_fsync_reading(const char *before, const char *after) {
        double count = sample(after, FSYNC "_count "), sum = sample(after, FSYNC "_sum ");
        double old_count = sample(before, FSYNC "_count "), old_sum = sample(before, FSYNC "_sum ");
        struct check_reading r = { 0 };

        if (!(count >= 1 && sum >= 0) || !(r.fsync.p99_us = percentile_99_us(after, count)))
                return r;
        r.outcome = CHECK_OK;
        r.fsync.mean_us = microseconds(sum / count);
        if (old_count >= 0 && old_sum >= 0 && count - old_count >= RECENT_WRITES)
                r.fsync.recent_us = microseconds((sum - old_sum) / (count - old_count));
        return r;
}

void check_fsync(struct check_probe *p) {
        CLEANUP(freep) char *before = fetch(p->target), *after = NULL;

        if (!before)
                return;
        wait_pause(OBSERVE_MS);
        if ((after = fetch(p->target)))
                p->reading = check_fsync_reading(before, after);
}

void check_session(struct check_probe *p) {
        struct waiting w = wait_begin((uint64_t)OBSERVE_MS * 1000, 500);
        char base[32], series[400];

        snprintf(base, sizeof base, "http://127.0.0.1:%u", p->port);
        snprintf(series, sizeof series, "\ntriarch_member_session{member=\"%s\"", p->target);
        do {
                CLEANUP(freep) char *text = fetch(base);
                double value = text ? sample(text, series) : -1;

                if (value >= 0)
                        p->reading.outcome = value > 0 ? CHECK_OK : CHECK_TIMEOUT;
        } while (p->reading.outcome != CHECK_OK && wait_more(&w));
}
