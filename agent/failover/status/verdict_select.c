/* The helpers with which the rules of the verdict select masters and write about them. */
#include "agent/failover/status/verdict_priv.h"
#include <stdarg.h>
#include <stdio.h>

void verdict_append(char line[STATUS_LINE_SIZE], const char *format, ...) {
        size_t used = strlen(line);
        va_list ap;

        va_start(ap, format);
        vsnprintf(line + used, STATUS_LINE_SIZE - used, format, ap);
        va_end(ap);
}

size_t verdict_count(const struct status_cluster *c, master_filter *filter) {
        size_t n = 0;

        for (size_t i = 0; i < c->n; i++)
                n += filter(&c->masters[i]);
        return n;
}

struct names verdict_names(const struct status_cluster *c, master_filter *filter, const char *separator) {
        struct names s = { "" };

        for (size_t i = 0, used = 0; i < c->n && used < sizeof s.v; i++)
                if (filter(&c->masters[i]))
                        used += (size_t)snprintf(s.v + used, sizeof s.v - used, "%s%s", used ? separator : "",
                                                 status_master_name(&c->masters[i]));
        return s;
}

bool verdict_is_planned(const struct status_cluster *c, master_filter *filter) {
        for (const struct status_master *m = c->masters; m < c->masters + c->n; m++)
                if (filter(m) && !m->maintenance &&
                    !(c->lock_holder && *m->name && !strcmp(m->name, c->lock_holder)))
                        return false;
        return verdict_count(c, filter) > 0 && !c->lock_halted && !c->rollout_halted;
}
