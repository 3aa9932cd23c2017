#include "agent/machine/runtime/meter.h"
#include "agent/base/util/text.h"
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

const char *meter_describe(const struct meter_item *item, const char *name, char out[METER_TEXT]) {
        const double mib = 1 << 20;

        snprintf(out, METER_TEXT, "for ");
        if (item->kind)
                text_append(out, METER_TEXT, "%s %zu/%zu, ", item->kind, item->number, item->count);
        else
                text_append(out, METER_TEXT, "data, ");
        text_append(out, METER_TEXT, "%.1f", (double)item->done / mib);
        if (item->total > 0)
                text_append(out, METER_TEXT, " of %.1f", (double)item->total / mib);
        text_append(out, METER_TEXT, " MiB: %s", item->kind ? basename(name) : name);
        return out;
}
