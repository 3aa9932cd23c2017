#include "agent/diagnostics/logs/wire.h"
#include "agent/base/common/jread.h"
#include <endian.h>
#include <errno.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@"

enum { ITEM_NAME_MAX = 400, COMPONENTS_MAX = 64 };

void log_put_frame(FILE *out, enum log_frame_type type, const void *head, size_t head_size, const void *data,
                   size_t size) {
        uint32_t length = htobe32((uint32_t)(head_size + size));

        fputc((int)type, out);
        fwrite(&length, sizeof length, 1, out);
        fwrite(head, 1, head_size, out);
        fwrite(data, 1, size, out);
}

void log_put_number(FILE *out, enum log_frame_type type, int64_t number) {
        uint64_t bytes = htobe64((uint64_t)number);

        log_put_frame(out, type, &bytes, sizeof bytes, "", 0);
}

void log_put_line(FILE *out, const struct log_line *line) {
        char head[LOG_NUMBER + LOG_COMPONENT_SIZE];
        uint64_t time = htobe64((uint64_t)line->time_ns);
        size_t name_size = strlen(line->component) + 1;

        memcpy(head, &time, LOG_NUMBER);
        memcpy(head + LOG_NUMBER, line->component, name_size);
        log_put_frame(out, LOG_FRAME_LINE, head, LOG_NUMBER + name_size, line->text, line->size);
}

/* The search text is sent in hex, because it need not be valid UTF-8. */
static json_t *query_json(const struct log_query *q) {
        char grep[2 * LOG_GREP_MAX + 1];
        json_t *names = json_array();

        hex_encode(q->grep, strlen(q->grep), grep);
        for (const struct log_component *c = log_components; c->name; c++)
                if (q->components & log_component_bit(c))
                        json_array_append_new(names, json_string(c->name));
        return json_pack("{s:s, s:I, s:I, s:o, s:s, s:b}", "type", "logs", "sinceNs", (json_int_t)q->since_ns,
                         "untilNs", (json_int_t)q->until_ns, "components", names, "grep", grep, "scan",
                         q->scan);
}

int log_put_request(FILE *out, const struct log_request *request) {
        CLEANUP(jread_decref)
        json_t *o = request->move ? json_pack("{s:s}", "type", "move")
                    : request->report_lines
                            ? json_pack("{s:s, s:i}", "type", "report", "lines", (int)request->report_lines)
                            : query_json(&request->query);
        char text[LOG_REQUEST_MAX];
        size_t size = o ? json_dumpb(o, text, sizeof text, JSON_COMPACT) : 0;

        if (size == 0 || size > sizeof text)
                return -ENOMEM;
        log_put_frame(out, LOG_FRAME_REQUEST, "", 0, text, size);
        return 0;
}

struct log_frame log_get_header(const uint8_t header[LOG_HEADER]) {
        uint32_t length;

        memcpy(&length, header + 1, sizeof length);
        return (struct log_frame){ header[0], NULL, be32toh(length) };
}

int log_get_number(const struct log_frame *f, int64_t *ret) {
        uint64_t bytes;

        if (f->size < LOG_NUMBER)
                return -EBADMSG;
        memcpy(&bytes, f->data, sizeof bytes);
        if (be64toh(bytes) > LOG_FOREVER)
                return -EBADMSG;
        *ret = (int64_t)be64toh(bytes);
        return 0;
}

/* Returns the length of the NUL-terminated name at s, or 0 if it is not a valid name. */
static size_t name_length(const char *s, size_t size, size_t max, const char *characters) {
        size_t n = strnlen(s, size);

        return n < size && n < max && strspn(s, characters) == n ? n : 0;
}

int log_get_line(const struct log_frame *f, struct log_line *ret) {
        size_t n;

        if (log_get_number(f, &ret->time_ns) < 0 ||
            !(n = name_length(f->data + LOG_NUMBER, f->size - LOG_NUMBER, LOG_COMPONENT_SIZE,
                              NAME_CHARACTERS)))
                return -EBADMSG;
        ret->component = f->data + LOG_NUMBER;
        ret->text = ret->component + n + 1;
        ret->size = f->size - LOG_NUMBER - n - 1;
        return 0;
}

int log_get_item(const struct log_frame *f, const char **ret_name, const char **ret_data, size_t *ret_size) {
        size_t n = name_length(f->data, f->size, ITEM_NAME_MAX, NAME_CHARACTERS "/");

        if (n == 0 || *f->data == '/' || strstr(f->data, ".."))
                return -EBADMSG;
        *ret_name = f->data;
        *ret_data = f->data + n + 1;
        *ret_size = f->size - n - 1;
        return 0;
}

static int get_query(const json_t *o, struct log_query *q, struct log_notes *notes) {
        const char *grep;
        json_t *names;
        const struct jread_field fields[] = {
                JFIELD_INT("sinceNs", &q->since_ns, 0, LOG_FOREVER),
                JFIELD_INT("untilNs", &q->until_ns, 0, LOG_FOREVER),
                JFIELD_ARRAY("components", &names, COMPONENTS_MAX),
                JFIELD_TEXT("grep", &grep, (size_t)2 * LOG_GREP_MAX),
                JFIELD_BOOL("scan", &q->scan),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0 || (r = hex_decode(grep, q->grep, strlen(grep) / 2)) < 0)
                return r;
        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_string_value(json_array_get(names, i));
                const struct log_component *c = name ? log_component_find(name) : NULL;

                if (!name)
                        return -EBADMSG;
                if (c)
                        q->components |= log_component_bit(c);
                else
                        log_note(notes, false, "this release of triarch does not know %.60s", name);
        }
        return json_array_size(names) > 0 && !q->components ? -EPROTO : 0;
}

int log_get_request(const struct log_frame *f, struct log_request *ret, struct log_notes *notes) {
        CLEANUP(jread_decref) json_t *o = f->type == LOG_FRAME_REQUEST ? jread_parse(f->data, f->size) : NULL;
        int64_t lines;
        const struct jread_field report[] = { JFIELD_INT("lines", &lines, 1, LOG_REPORT_LINES_MAX), { 0 } };
        int r;

        *ret = (struct log_request){ 0 };
        if (!json_is_object(o))
                return -EBADMSG;
        if (!strcmp(json_text(o, "type"), "logs"))
                return get_query(o, &ret->query, notes);
        if ((ret->move = !strcmp(json_text(o, "type"), "move")))
                return 0;
        if (strcmp(json_text(o, "type"), "report") != 0)
                return -EPROTO;
        if ((r = jread_object(o, report, NULL)) == 0)
                ret->report_lines = (unsigned)lines;
        return r;
}
