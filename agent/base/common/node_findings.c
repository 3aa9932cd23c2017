#include "agent/base/common/node_findings.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/release.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

#define UNCHECKED "not checked since "

enum { NODES_SHOWN = 8, ENTRY_MAX = 2 * sizeof(struct node_finding) };

void node_findings_done(struct node_findings *all) {
        free(all->v);
        *all = (struct node_findings){ 0 };
}

static bool is_same(const struct node_finding *a, const struct node_finding *b) {
        return !strcmp(a->check, b->check) && !strcmp(a->message, b->message);
}

static bool accepts(const struct node_findings *all, const struct node_finding *f) {
        size_t of_node = 0;

        for (size_t i = 0; i < all->n; i++) {
                if (strcmp(all->v[i].node, f->node) != 0)
                        continue;
                if (is_same(&all->v[i], f))
                        return false;
                of_node++;
        }
        return *f->message && of_node < NODE_FINDINGS_EACH && all->n < NODE_FINDINGS_MAX;
}

void node_findings_copy(struct node_findings *all, const struct node_finding *f) {
        struct node_finding *grown = accepts(all, f) ? reallocarray(all->v, all->n + 1, sizeof *f) : NULL;

        all->dropped = !grown;
        if (!grown)
                return;
        all->v = grown;
        all->v[all->n++] = *f;
}

static void copy_word(char *out, size_t size, const char *text) {
        text = text ?: "";
        snprintf(out, size, "%.*s", (int)strspn(text, LETTERS), text);
}

void node_findings_add(struct node_findings *all, const char *fmt, ...) {
        struct node_finding f = { 0 };
        va_list ap;

        copy_word(f.node, sizeof f.node, all->node);
        copy_word(f.check, sizeof f.check, all->check);
        va_start(ap, fmt);
        vsnprintf(f.message, sizeof f.message, fmt, ap);
        va_end(ap);
        clean_blank(f.message);
        node_findings_copy(all, &f);
}

/* A truncated or cleaned command could act on another file. */
void node_findings_remedy(struct node_findings *all, const char *fmt, ...) {
        char command[NODE_FINDING_TEXT] = "", cleaned[NODE_FINDING_TEXT];
        va_list ap;
        int n;

        va_start(ap, fmt);
        n = vsnprintf(command, sizeof command, fmt, ap);
        va_end(ap);
        memcpy(cleaned, command, sizeof cleaned);
        clean_blank(cleaned);
        if (all && all->n > 0 && !all->dropped && n < NODE_FINDING_TEXT && !strcmp(command, cleaned))
                memcpy(all->v[all->n - 1].command, command, sizeof command);
}

struct shell_word shell_word(const char *text) {
        const char *quote = !*text || text[strspn(text, LETTERS "/:@,")] ? "'" : "";
        struct shell_word word = { "" };

        text_append(word.v, sizeof word.v, "%s", quote);
        for (; *text; text++)
                text_append(word.v, sizeof word.v, "%s%c", *text == '\'' ? "'\\'" : "", *text);
        text_append(word.v, sizeof word.v, "%s", quote);
        return word;
}

bool node_findings_nodes(const struct node_findings *all, size_t i, char out[NODE_FINDING_TEXT]) {
        size_t n = 0;

        *out = '\0';
        for (size_t k = 0; k < all->n; k++) {
                /* The commands must match too, or one node could choose the command for another. */
                if (!is_same(&all->v[k], &all->v[i]) || strcmp(all->v[k].command, all->v[i].command) != 0)
                        continue;
                if (k < i)
                        return false;
                if (n++ < NODES_SHOWN)
                        text_append(out, NODE_FINDING_TEXT, "%s%s", *out ? ", " : "", all->v[k].node);
        }
        if (n > NODES_SHOWN)
                text_append(out, NODE_FINDING_TEXT, " and %zu more", n - NODES_SHOWN);
        return true;
}

/* ---- the stored form ---- */

json_t *node_findings_json(const struct node_findings *all) {
        json_t *list = json_array();

        for (size_t i = 0; i < all->n; i++) {
                const struct node_finding *f = &all->v[i];

                json_array_append_new(list,
                                      json_pack("{s:s, s:s, s:s, s:s}", "node", f->node, "check", f->check,
                                                "message", f->message, "command", f->command));
        }
        return list;
}

void node_findings_parse(const char *text, const char *node, struct node_findings *all) {
        const size_t entries = node ? NODE_FINDINGS_EACH : NODE_FINDINGS_MAX;
        CLEANUP(jread_decref) json_t *list = NULL;

        if (!text || strlen(text) > entries * ENTRY_MAX)
                return;
        list = jread_parse(text, strlen(text));
        for (size_t i = 0; i < json_array_size(list) && i < entries; i++) {
                const json_t *o = json_array_get(list, i);

                all->node = node ?: json_text(o, "node");
                all->check = json_text(o, "check");
                node_findings_add(all, "%s", json_text(o, "message"));
                node_findings_remedy(all, "%s", json_text(o, "command"));
        }
        all->node = all->check = NULL;
}

static char *read_file(void) {
        char *text = NULL;

        return file_read(NODE_FINDINGS_FILE, (size_t)NODE_FINDINGS_MAX * ENTRY_MAX, &text, NULL) < 0 ? NULL
                                                                                                     : text;
}

static void check_stamp(const char *text, struct node_findings *all) {
        struct node_stamp stamp;

        if (node_stamp_parse(text, &stamp) && monotonic_us() / 1000000 > stamp.uptime_s + stamp.valid_s)
                node_findings_add_unchecked(all, stamp.node, stamp.worker, stamp.checked_s);
}

void node_findings_load(struct node_findings *all) {
        CLEANUP(freep) char *text = read_file();

        check_stamp(text, all);
        node_findings_parse(text, NULL, all);
}

void node_findings_load_expiry(struct node_findings *all) {
        CLEANUP(freep) char *text = read_file();

        check_stamp(text, all);
}

json_t *node_findings_patch(const char *text) {
        CLEANUP(node_findings_done) struct node_findings all = { 0 };

        node_findings_parse(text, NULL, &all);
        return json_pack("{s:{s:{s:s?}, s:{s:s?}}}", "metadata", "annotations", NODE_FINDINGS_KEY, text,
                         "labels", NODE_FINDINGS_KEY, all.n ? "true" : NULL);
}

/* ---- the stamp ---- */

json_t *node_stamp_json(const struct node_stamp *stamp) {
        return json_pack("{s:s, s:b, s:I, s:I, s:I}", "node", stamp->node, "worker", stamp->worker, "checked",
                         (json_int_t)stamp->checked_s, "uptime", (json_int_t)stamp->uptime_s, "validSeconds",
                         (json_int_t)stamp->valid_s);
}

bool node_stamp_parse(const char *text, struct node_stamp *ret) {
        CLEANUP(jread_decref) json_t *list = text ? jread_parse(text, strlen(text)) : NULL;
        const size_t n = json_array_size(list);
        const struct jread_field fields[] = {
                JFIELD_STRING("node", ret->node),
                JFIELD_BOOL("worker", &ret->worker),
                JFIELD_INT("checked", &ret->checked_s, 0, INT64_C(1) << 36),
                JFIELD_INT("uptime", &ret->uptime_s, 0, INT32_MAX),
                JFIELD_INT("validSeconds", &ret->valid_s, 0, INT32_MAX),
                { 0 },
        };

        return n > 0 && jread_object(json_array_get(list, n - 1), fields, NULL) == 0;
}

void node_findings_add_unchecked(struct node_findings *all, const char *node, bool worker, int64_t since_s) {
        const char *unit = worker ? "triarch-node-sync.timer" : "triarch-watch.service";
        char since[TIME_TEXT_SIZE];

        all->node = node;
        all->check = worker ? "Service-triarch-node-sync" : "Service-triarch-watch";
        node_findings_add(all,
                          UNCHECKED "%.19sZ, so warnings may be missing or out of date. %s is "
                                    "stopped, or its checks hang or fail",
                          time_text((struct timespec){ .tv_sec = since_s }, since), unit);
        node_findings_remedy(all, "systemctl restart %s", unit);
        all->node = all->check = NULL;
}

bool node_finding_is_unchecked(const struct node_finding *f) {
        return !strncmp(f->message, UNCHECKED, strlen(UNCHECKED));
}

void node_findings_check_release(struct node_findings *all, const char *node, const char *version) {
        if (release_support_of(version) != RELEASE_TOO_OLD)
                return;
        all->node = node;
        all->check = "Release";
        node_findings_add(all, "triarch %s is too old. " RELEASE_ADVICE, version);
        all->node = NULL; /* it is borrowed only for this call */
}
