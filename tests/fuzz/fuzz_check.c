/* What `triarch check` reads from a node: a pod's termination message and status, and etcd's metrics. */
#include "agent/base/common/jread.h"
#include "agent/diagnostics/check/survey.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static struct check_pod pod = { .n_probes = 2 };
        CLEANUP(freep) char *text = strndup((const char *)data, size), *again = NULL;
        CLEANUP(jread_decref) json_t *object = jread_parse(data, size);
        struct check_reading r;

        if (!text)
                return 0;
        if (check_readings_parse(text, pod.probes, pod.n_probes) == 0 &&
            (!(again = check_readings_format(pod.probes, pod.n_probes)) ||
             check_readings_parse(again, pod.probes, pod.n_probes) < 0))
                abort();
        check_read_pod(&pod, object);
        r = check_fsync_reading(text + strlen(text) / 2, text);
        if (r.fsync.mean_us < 0 || r.fsync.p99_us < 0 || r.fsync.recent_us < 0)
                abort();
        return 0;
}
