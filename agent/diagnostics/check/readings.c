/* The termination message of a probe pod. */
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/diagnostics/check/probe.h"
#include <errno.h>

char *check_readings_format(const struct check_probe *v, size_t n) {
        CLEANUP(jread_decref) json_t *all = json_array();

        for (size_t i = 0; i < n; i++) {
                struct check_reading r = v[i].reading;

                clean_blank(r.detail);
                if (json_array_append_new(all, json_pack("[iiiis]", (int)r.outcome, r.values[0], r.values[1],
                                                         r.values[2], r.detail)) < 0)
                        return NULL;
        }
        return json_dumps(all, JSON_COMPACT);
}

static bool parse_reading(json_t *entry, struct check_reading *r) {
        const char *detail;
        int outcome;

        if (json_unpack(entry, "[iiiis]", &outcome, &r->values[0], &r->values[1], &r->values[2], &detail) <
                    0 ||
            outcome < 0 || outcome > CHECK_ERROR)
                return false;
        r->outcome = (enum check_outcome)outcome;
        snprintf(r->detail, sizeof r->detail, "%s", detail);
        return r->values[0] >= 0 && r->values[1] >= 0 && r->values[2] >= 0;
}

int check_readings_parse(const char *text, struct check_probe *v, size_t n) {
        CLEANUP(jread_decref) json_t *all = jread_parse(text, strlen(text));
        bool valid = json_is_array(all) && json_array_size(all) == n;

        for (size_t i = 0; valid && i < n; i++)
                valid = parse_reading(json_array_get(all, i), &v[i].reading);
        for (size_t i = 0; !valid && i < n; i++)
                v[i].reading = (struct check_reading){ 0 };
        return valid ? 0 : -EBADMSG;
}
