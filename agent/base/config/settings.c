/* Loading of the configuration struct from text and flags. */
#include "agent/base/common/paths.h"
#include "agent/base/config/appended.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/image_tags.h"
#include "agent/base/util/file.h"
#include "agent/base/util/text.h"
#include "pki/text.h"
#include <errno.h>

static void reader_done(struct config_reader *r) {
        free(r->places);
        config_free(r->c);
}

void config_free(struct config *c) {
        if (!c)
                return;
        config_fields_done(fields_agent, c);
        config_fields_done(fields_cluster, c);
        config_fields_done(fields_init, c);
        config_fields_done(fields_join, c);
        for (const struct config_kind *k = config_kinds; k->kind; k++)
                if (k->text)
                        free(*(char **)((char *)c + k->text));
        free(c->service_ip);
        free(c->cluster_dns);
        free(c);
}

static int read_defaults(struct config_reader *r) {
        struct health_config *h = &r->c->health;
        int k = config_read_defaults(r, fields_agent, r->c);

        if (k < 0 || !r->c->cluster)
                return k;
        h->api_server.enabled = h->etcd.enabled = h->kubelet.enabled = h->clock.enabled = true;
        r->c->token_ttl_s = 2 * 3600;
        if ((k = config_read_defaults(r, fields_cluster, r->c)) < 0)
                return k;
        return config_read_defaults(r, fields_init, r->c);
}

/* Rejects a JoinConfiguration without cluster documents: it is meant for a joining machine, which must not
 * become a second cluster. Next to cluster documents, it is ignored, as in kubeadm. */
static int refuse_join(struct config_reader *r, const struct ydocs *docs,
                       const struct config_kind *const *kinds) {
        const struct ynode *join = NULL;

        for (size_t i = 0; i < docs->n; i++) {
                if (kinds[i] && kinds[i]->cluster)
                        return 0;
                if (kinds[i] && kinds[i]->join)
                        join = ynode_get(docs->items[i], "kind");
        }
        return !join ? 0
                     : config_fail(r, join,
                                   "a JoinConfiguration is only for `triarch join --config`. To create a "
                                   "cluster, use a ClusterConfiguration or an InitConfiguration");
}

/* Recognizes the machine's own configuration file, also in a tree under --root. */
static bool is_standard(const char *file) {
        return text_has_suffix(file, TRIARCH_CONFIG_FILE);
}

static int read_all(struct config_reader *r, const char *text, size_t size, struct ydocs *docs,
                    const struct config_flags *flags) {
        CLEANUP(freep) const struct config_kind **kinds = calloc(docs->n + 1, sizeof(*kinds));
        int k;

        if (!kinds)
                return config_no_memory(r);
        r->c->cluster = flags && flags->cluster;
        r->any_address = flags && flags->any_address;
        r->join = flags && flags->join;
        r->before_enrollment = r->join && flags->cluster;
        r->judge = flags && ((flags->cluster && !flags->join && !flags->in_use) || flags->judge);
        /* A stored configuration keeps its meaning. */
        if (r->judge && !is_standard(r->file) && appended_resolve(docs) < 0)
                return config_no_memory(r);
        if ((r->judge || r->before_enrollment) && !is_standard(r->file) &&
            (k = ydocs_check_size(docs, r->file, r->e)) < 0)
                return k;
        if ((k = config_survey(r, docs, kinds)) < 0 || (k = read_defaults(r)) < 0 ||
            (k = config_read_documents(r, docs, kinds, flags)) < 0 ||
            (flags && flags->cluster && !flags->join && (k = refuse_join(r, docs, kinds)) < 0))
                return k;
        if (flags && flags->join_alone && config_only_join(docs, kinds))
                return 0;
        if ((k = config_read_flags(r, flags)) < 0 || (k = config_derive(r)) < 0)
                return k;
        if ((k = config_read_tags(r, text, size, !r->judge || is_standard(r->file))) < 0)
                return k;
        return config_check(r);
}

int config_parse_detailed(const char *text, size_t size, const char *name, const struct config_flags *flags,
                          struct config **ret, bool *ret_needs_cluster, struct error *e) {
        CLEANUP(reader_done) struct config_reader r = { .file = name, .e = e };
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        int k = ydocs_parse(text, size, name, &docs, e);

        *ret_needs_cluster = false;
        if (k < 0)
                return k;
        r.c = calloc(1, sizeof *r.c);
        if (!r.c)
                return config_no_memory(&r);
        if ((k = read_all(&r, text, size, &docs, flags)) < 0) {
                *ret_needs_cluster = r.needs_cluster;
                return k;
        }
        *ret = TAKE_PTR(r.c);
        return 0;
}

int config_parse(const char *text, size_t size, const char *name, const struct config_flags *flags,
                 struct config **ret, struct error *e) {
        bool unused;

        return config_parse_detailed(text, size, name, flags, ret, &unused, e);
}

const char *config_file_name(const char *file) {
        return strcmp(file, "-") != 0 ? file : "standard input";
}

int config_read_file(const char *file, char **ret, size_t *ret_size, struct error *e) {
        int k = pki_text_read_given(file, YAML_MAX_SIZE, ret, ret_size);

        file = config_file_name(file);
        if (k == -EFBIG)
                return error_at(e, file, 0, 0, "the configuration is too large: the limit is %d bytes",
                                YAML_MAX_SIZE);
        if (k < 0)
                return error_at(e, file, 0, 0, "failed to read: %s%s", pki_text_strerror(k),
                                k != -ENOENT ? ""
                                : is_standard(file)
                                        ? ". `triarch init` and `triarch join` create this file"
                                        : ". Run `triarch config print-defaults` for a file to start from");
        return 0;
}

int config_load(const char *file, const struct config_flags *flags, struct config **ret, struct error *e) {
        char *text = NULL;
        size_t size = 0;
        int k;

        if (!file)
                return config_parse("", 0, "", flags, ret, e);
        if ((k = config_read_file(file, &text, &size, e)) < 0)
                return k;
        k = config_parse(text, size, config_file_name(file), flags, ret, e);
        secret_free(text); /* it may contain tokens */
        return k;
}
