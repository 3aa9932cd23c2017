#include "agent/base/config/image_tags.h"
#include "agent/base/config/fields.h"
#include <sys/param.h>

constexpr size_t RECORD_MAX = 2048; /* leaves room for the names of later releases */

struct tmpl_tags config_tags(const struct config *c) {
        return tmpl_tags_resolve(&c->image_tags, c->kubernetes_version);
}

/* Returns the operator's tag, "" if the cluster does not have the image, or NULL for the default. */
static const char *configured_tag(const struct config *c, enum tmpl_tag i) {
        switch (i) {
        case TMPL_TAG_ETCD:
                return c->etcd_external.endpoints.n ? "" : c->etcd_image_tag;
        case TMPL_TAG_COREDNS:
                return c->dns_disabled ? "" : c->dns_image_tag;
        case TMPL_TAG_FLANNEL:
        case TMPL_TAG_FLANNEL_CNI:
                return c->cni == CNI_NONE || !c->pod_subnet ? "" : NULL;
        case TMPL_TAG_POLICIES:
                return c->network_policies ? configured_tag(c, TMPL_TAG_FLANNEL) : "";
        default:
                return NULL;
        }
}

const char *config_tag_in_use(const struct config *c, enum tmpl_tag i, char out[CONFIG_TAG_SIZE]) {
        const struct tmpl_tags defaults = config_tags(c);
        const char *configured = configured_tag(c, i);

        snprintf(out, CONFIG_TAG_SIZE, "%.*s", CONFIG_TAG_SIZE - 1, configured ? configured : defaults.of[i]);
        return out;
}

/* Copies what follows the last mark in its line. Returns the number of that line, or 0. */
static unsigned find_record(const char *text, size_t size, char ret[RECORD_MAX]) {
        const size_t n_mark = strlen(CONFIG_TAGS_MARK);
        unsigned line = 1, found = 0;

        for (size_t at = 0; at < size; line++) {
                const char *start = text + at, *end = memchr(start, '\n', size - at);
                const size_t n = end ? (size_t)(end - start) : size - at;

                if (n >= n_mark && !memcmp(start, CONFIG_TAGS_MARK, n_mark)) {
                        const size_t length = MIN(n - n_mark, RECORD_MAX - 1);

                        memcpy(ret, start + n_mark, length);
                        ret[length] = '\0';
                        found = line;
                }
                at += n + 1;
        }
        return found;
}

struct tmpl_tags config_tags_recorded(const char *text) {
        struct tmpl_tags t = { 0 };
        char record[RECORD_MAX];

        if (find_record(text, strlen(text), record))
                (void)tmpl_tags_parse(record, &t); /* config_parse() reports an invalid one */
        return t;
}

const char *config_tags_line(const struct tmpl_tags *t, char out[CONFIG_TAGS_LINE]) {
        char record[TMPL_TAGS_TEXT];

        *out = '\0';
        if (tmpl_tags_are_set(t))
                snprintf(out, CONFIG_TAGS_LINE, CONFIG_TAGS_MARK "%s\n", tmpl_tags_format(t, record));
        return out;
}

int config_read_tags(struct config_reader *r, const char *text, size_t size, bool stored) {
        struct config *c = r->c;
        char record[RECORD_MAX];
        const unsigned line = find_record(text, size, record);

        if (!c->cluster)
                return 0;
        if (line && !tmpl_tags_parse(record, &c->image_tags))
                return error_at(r->e, r->file, line, 1,
                                "\"%.300s\" is not a valid record of the cluster's image tags. Restore this "
                                "line from the output of `triarch config show`",
                                record);
        if (!stored && strcmp(c->image_tags.kubernetes, c->kubernetes_version) != 0)
                c->image_tags = tmpl_tags_default(c->kubernetes_version);
        return 0;
}
