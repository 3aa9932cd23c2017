/* The parsers of `triarch logs`: container logs, typed times, component names and the messages between
 * masters. */
#include "agent/diagnostics/logs/cri_format.h"
#include "agent/diagnostics/logs/text.h"
#include "agent/diagnostics/logs/window.h"
#include "agent/diagnostics/logs/wire.h"
#include "tests/fuzz/exact.h"

static int on_line(void *userdata, const struct log_line *line) {
        log_text_print(userdata, line->text, line->size);
        return 0;
}

/* Feeds the parser through a small buffer, so that lines cross its end. */
static void parse_log(const char *data, size_t size) {
        CLEANUP(freep) char *text = NULL;
        size_t text_size, used;
        FILE *out = open_memstream(&text, &text_size);
        struct cri_parser p = { .on_line = on_line, .userdata = out };

        if (!out)
                return;
        for (size_t at = 0; at < size; at += used)
                if (cri_parser_feed(&p, data + at, size - at < 80 ? size - at : 80, true, &used) < 0 ||
                    used == 0)
                        abort();
        cri_parser_flush(&p);
        cri_parser_done(&p);
        fclose(out);
        if (strcspn(text, "\n\r\033\177") != text_size)
                abort();
}

static void parse_words(const char *data, size_t size) {
        CLEANUP(freep) char *since = strndup(data, size);
        char *until = since ? strchr(since, '\n') : NULL;
        struct log_query q = { 0 };
        struct error e;

        if (!since)
                return;
        if (until)
                *until++ = '\0';
        if (log_window_parse(since, until, 1795440600 * LOG_SECOND, &q, &e) == 0 &&
            (q.since_ns < 0 || q.since_ns >= q.until_ns || q.until_ns > LOG_FOREVER))
                abort();
        (void)log_components_parse(since, &q.components, &e);
}

static void parse_frame(const struct log_frame *f) {
        CLEANUP(log_notes_done) struct log_notes notes = { 0 };
        struct log_request request;
        const char *name, *content;
        struct log_line line;
        size_t size;

        (void)log_get_request(f, &request, &notes);
        if ((log_get_line(f, &line) == 0 && line.text + line.size != f->data + f->size) ||
            (log_get_item(f, &name, &content, &size) == 0 && content + size != f->data + f->size))
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *copy = (char *)exact_copy(data, size);

        if (!copy)
                return 0;
        parse_log(copy, size);
        parse_words(copy, size);
        parse_frame(&(struct log_frame){ LOG_FRAME_REQUEST, copy, size });
        return 0;
}
