#include "agent/machine/runtime/meter.h"
#include "agent/machine/runtime/images.h"

enum { STEP = 4 << 20 }; /* limits the output on a slow serial console */

struct meter meter_begin(const char *phase, const char *what, uint64_t total) {
        return (struct meter){
                .progress.phase = phase, .since = wait_begin(0, 0), .what = what, .total = total
        };
}

void meter_add(struct meter *m, uint64_t bytes) {
        char text[160], done[24], total[24];

        m->done += bytes;
        if (!m->what || m->done - m->shown < STEP)
                return;
        m->shown = m->done;
        snprintf(text, sizeof text, "%s, %s%s%s", m->what, images_size(m->done, done), m->total ? " of " : "",
                 m->total ? images_size(m->total, total) : "");
        progress_update(&m->progress, &m->since, text, NULL);
}

void meter_end(struct meter *m) {
        if (m->what)
                progress_clear();
        m->what = NULL;
}
