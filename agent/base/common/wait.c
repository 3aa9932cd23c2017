#include "agent/base/common/wait.h"
#include "agent/base/common/monotonic.h"

enum { PROGRESS_US = 10 * 1000000 };

struct waiting wait_begin(uint64_t limit_us, unsigned pause_ms) {
        int64_t now = monotonic_us();

        return (struct waiting){ .begun_us = now, .end_us = now + (int64_t)limit_us, .pause_ms = pause_ms };
}

bool wait_is_over(const struct waiting *w) {
        return monotonic_us() >= w->end_us;
}

void wait_pause(unsigned ms) {
        nanosleep(&(struct timespec){ .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L }, NULL);
}

bool wait_more(const struct waiting *w) {
        if (wait_is_over(w))
                return false;
        wait_pause(w->pause_ms);
        return true;
}

bool wait_should_report(struct waiting *w) {
        int64_t now = monotonic_us();

        if (w->told_us && now - w->told_us <= PROGRESS_US)
                return false;
        w->told_us = now;
        return true;
}

double wait_seconds(const struct waiting *w) {
        return (double)(monotonic_us() - w->begun_us) / 1e6;
}

unsigned wait_left_s(const struct waiting *w) {
        int64_t left = w->end_us - monotonic_us();

        return left > 0 ? (unsigned)(left / 1000000) : 0;
}
