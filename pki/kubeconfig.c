#include "pki/kubeconfig.h"
#include "agent/base/util/file.h"
#include "pki/base64.h"
#include "pki/key.h"
#include "pki/yaml_cost.h"
#include <errno.h>
#include <yaml.h>

DEFINE_CLEANUP(yaml_document_t *, yaml_document_delete)
DEFINE_CLEANUP(yaml_parser_t *, yaml_parser_delete)
DEFINE_CLEANUP(yaml_emitter_t *, yaml_emitter_delete)

void pki_kubeconfig_done(struct pki_kubeconfig *k) {
        free(k->cluster);
        free(k->user);
        free(k->server);
        free(k->ca_pem);
        free(k->ca_file);
        free(k->crt_pem);
        secret_free(k->key_pem);
        free(k->crt_file);
        free(k->key_file);
        secret_free(k->token);
        *k = (struct pki_kubeconfig){ 0 };
}

/* The rendering helpers return a node ID, or 0 if memory ran out or an argument was 0. A chain of calls
 * therefore needs only one check at its end. */

static int scalar(yaml_document_t *doc, const char *text, yaml_scalar_style_t style) {
        if (!text)
                return 0;
        return yaml_document_add_scalar(doc, NULL, (yaml_char_t *)text, (int)strlen(text), style);
}

static int map_put(yaml_document_t *doc, int map, const char *key, int value) {
        int k = scalar(doc, key, YAML_PLAIN_SCALAR_STYLE);

        return map && k && value && yaml_document_append_mapping_pair(doc, map, k, value) ? map : 0;
}

/* Adds a quoted value, so that a name like "yes" or "007" is a string for every parser. */
static int map_put_text(yaml_document_t *doc, int map, const char *key, const char *value) {
        return map_put(doc, map, key, scalar(doc, value, YAML_DOUBLE_QUOTED_SCALAR_STYLE));
}

static int map_put_word(yaml_document_t *doc, int map, const char *key, const char *value) {
        return map_put(doc, map, key, scalar(doc, value, YAML_PLAIN_SCALAR_STYLE));
}

static int map_put_base64(yaml_document_t *doc, int map, const char *key, const char *value) {
        CLEANUP(secret_freep) char *text = pki_base64_encode(value);

        return map_put_word(doc, map, key, text);
}

static int map_new(yaml_document_t *doc) {
        return yaml_document_add_mapping(doc, NULL, YAML_BLOCK_MAPPING_STYLE);
}

/* Builds a list with one entry:
 *   - KEY: value
 *     name: NAME */
static int list_of_one(yaml_document_t *doc, const char *key, int value, const char *name) {
        int list = yaml_document_add_sequence(doc, NULL, YAML_BLOCK_SEQUENCE_STYLE);
        int entry = map_put_text(doc, map_put(doc, map_new(doc), key, value), "name", name);

        return list && entry && yaml_document_append_sequence_item(doc, list, entry) ? list : 0;
}

static int user_of(yaml_document_t *doc, const struct pki_kubeconfig *k) {
        int map = map_new(doc);

        if (k->crt_file) {
                map = map_put_text(doc, map, "client-certificate", k->crt_file);
                return map_put_text(doc, map, "client-key", k->key_file);
        }
        if (!k->key_pem)
                return map_put_text(doc, map, "token", k->token);
        if (k->crt_pem)
                map = map_put_base64(doc, map, "client-certificate-data", k->crt_pem);
        return map_put_base64(doc, map, "client-key-data", k->key_pem);
}

static bool fill(yaml_document_t *doc, const struct pki_kubeconfig *k, const char *context) {
        int root = map_new(doc); /* the first node is the document's root */
        int cluster, ctx;

        cluster = map_put_base64(doc, map_new(doc), "certificate-authority-data", k->ca_pem);
        cluster = map_put_text(doc, cluster, "server", k->server);
        ctx = map_put_text(doc, map_put_text(doc, map_new(doc), "cluster", k->cluster), "user", k->user);
        root = map_put_word(doc, root, "apiVersion", "v1");
        root = map_put(doc, root, "clusters", list_of_one(doc, "cluster", cluster, k->cluster));
        root = map_put(doc, root, "contexts", list_of_one(doc, "context", ctx, context));
        root = map_put_text(doc, root, "current-context", context);
        root = map_put_word(doc, root, "kind", "Config");
        return map_put(doc, root, "users", list_of_one(doc, "user", user_of(doc, k), k->user)) != 0;
}

static int to_bio(void *bio, unsigned char *data, size_t size) {
        return BIO_write(bio, data, (int)size) == (int)size;
}

/* Emits the document. yaml_emitter_dump() takes ownership of it, even when it fails. */
static bool dump(yaml_document_t *doc, BIO *bio) {
        yaml_emitter_t emitter;
        CLEANUP(yaml_emitter_deletep) yaml_emitter_t *em = &emitter;

        if (!yaml_emitter_initialize(em)) {
                em = NULL;
                yaml_document_delete(doc);
                return false;
        }
        yaml_emitter_set_output(em, to_bio, bio);
        yaml_emitter_set_width(em, -1);
        yaml_emitter_set_unicode(em, 1);
        return yaml_emitter_open(em) && yaml_emitter_dump(em, doc) && yaml_emitter_close(em);
}

int pki_kubeconfig_render(const struct pki_kubeconfig *k, char **ret) {
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());
        CLEANUP(freep) char *context = NULL;
        yaml_document_t doc;
        bool files = k->crt_file && k->key_file, data = !k->crt_file && k->key_pem;

        if (!files && !data && !(k->token && !k->crt_file && !k->crt_pem))
                return -EINVAL;
        if (!bio || asprintf(&context, "%s@%s", k->user, k->cluster) < 0)
                return -ENOMEM;
        if (!yaml_document_initialize(&doc, NULL, NULL, NULL, 1, 1))
                return -ENOMEM;
        if (!fill(&doc, k, context)) {
                yaml_document_delete(&doc);
                return -ENOMEM;
        }
        if (!dump(&doc, bio))
                return -ENOMEM;
        return pki_bio_text(bio, ret);
}

/* Returns the text of a scalar, or NULL if the node is not a scalar or contains a NUL byte. */
static const char *text_of(const yaml_node_t *node) {
        const char *text;

        if (!node || node->type != YAML_SCALAR_NODE)
                return NULL;
        text = (const char *)node->data.scalar.value;
        return strlen(text) == node->data.scalar.length ? text : NULL;
}

static yaml_node_t *get(yaml_document_t *doc, const yaml_node_t *map, const char *key) {
        if (!map || map->type != YAML_MAPPING_NODE)
                return NULL;
        for (yaml_node_pair_t *p = map->data.mapping.pairs.start; p < map->data.mapping.pairs.top; p++) {
                const char *k = text_of(yaml_document_get_node(doc, p->key));

                if (k && strcmp(k, key) == 0)
                        return yaml_document_get_node(doc, p->value);
        }
        return NULL;
}

/* Finds the entry called `name` in the list ROOT[list], and returns the value of its `key`. */
static yaml_node_t *find(yaml_document_t *doc, const yaml_node_t *root, const char *list, const char *name,
                         const char *key) {
        const yaml_node_t *seq = get(doc, root, list);

        if (!seq || seq->type != YAML_SEQUENCE_NODE)
                return NULL;
        for (yaml_node_item_t *i = seq->data.sequence.items.start; i < seq->data.sequence.items.top; i++) {
                yaml_node_t *entry = yaml_document_get_node(doc, *i);
                const char *n = text_of(get(doc, entry, "name"));

                if (n && strcmp(n, name) == 0)
                        return get(doc, entry, key);
        }
        return NULL;
}

static int fail_missing(char why[200], const char *what, const char *name) {
        snprintf(why, 200, "the kubeconfig has no %s%s%.100s", what, *name ? " " : "", name);
        return -EINVAL;
}

/* Reads an optional field, as plain text or as base64. */
static int read_field(yaml_document_t *doc, const yaml_node_t *map, const char *key, bool base64, char **ret,
                      char why[200]) {
        const char *text = text_of(get(doc, map, key));
        int r;

        if (!text || !*text)
                return 0;
        if (!base64) {
                if (!(*ret = strdup(text)))
                        return -ENOMEM;
                return 0;
        }
        r = pki_base64_decode(text, ret);
        if (r == -EINVAL)
                snprintf(why, 200, "%s is not valid base64", key);
        if (r == 0 && !**ret) { /* treat an empty value as absent */
                free(*ret);
                *ret = NULL;
        }
        return r;
}

static int read_cluster(yaml_document_t *doc, const yaml_node_t *root, struct pki_kubeconfig *ret,
                        char why[200]) {
        const yaml_node_t *cluster = find(doc, root, "clusters", ret->cluster, "cluster");
        int r;

        if (!cluster)
                return fail_missing(why, "cluster", ret->cluster);
        if ((r = read_field(doc, cluster, "server", false, &ret->server, why)) < 0 ||
            (r = read_field(doc, cluster, "certificate-authority", false, &ret->ca_file, why)) < 0 ||
            (r = read_field(doc, cluster, "certificate-authority-data", true, &ret->ca_pem, why)) < 0)
                return r;
        return ret->server ? 0 : fail_missing(why, "server for its cluster", "");
}

static int read_user(yaml_document_t *doc, const yaml_node_t *root, struct pki_kubeconfig *ret,
                     char why[200]) {
        const struct {
                const char *key;
                bool base64;
                char **to;
        } fields[] = {
                { "client-certificate-data", true, &ret->crt_pem },
                { "client-key-data", true, &ret->key_pem },
                { "client-certificate", false, &ret->crt_file },
                { "client-key", false, &ret->key_file },
                { "token", false, &ret->token },
        };
        const yaml_node_t *user = find(doc, root, "users", ret->user, "user");
        int r = 0;

        if (!user)
                return fail_missing(why, "user", ret->user);
        for (size_t i = 0; i < ARRAY_SIZE(fields) && r == 0; i++)
                r = read_field(doc, user, fields[i].key, fields[i].base64, fields[i].to, why);
        return r;
}

/* Returns the i-th context, or NULL past the end of the list. */
static const yaml_node_t *context_at(yaml_document_t *doc, const yaml_node_t *root, int i) {
        const yaml_node_t *seq = get(doc, root, "contexts");

        if (!seq || seq->type != YAML_SEQUENCE_NODE ||
            i >= seq->data.sequence.items.top - seq->data.sequence.items.start)
                return NULL;
        return yaml_document_get_node(doc, seq->data.sequence.items.start[i]);
}

static int read_context(yaml_document_t *doc, int index, struct pki_kubeconfig *ret, char why[200]) {
        const yaml_node_t *root = yaml_document_get_root_node(doc), *context;
        const yaml_node_t *entry = index == PKI_CURRENT_CONTEXT ? NULL : context_at(doc, root, index);
        const char *current = text_of(entry ? get(doc, entry, "name") : get(doc, root, "current-context"));
        const char *cluster, *user;
        int r;

        if (index != PKI_CURRENT_CONTEXT && !entry)
                return -ENOENT;
        if (!current)
                return fail_missing(why, "current-context", "");
        context = find(doc, root, "contexts", current, "context");
        cluster = text_of(get(doc, context, "cluster"));
        user = text_of(get(doc, context, "user"));
        if (!cluster || !user)
                return fail_missing(why, "cluster or no user in context", current);
        if (!(ret->cluster = strdup(cluster)) || !(ret->user = strdup(user)))
                return -ENOMEM;
        r = read_cluster(doc, root, ret, why);
        if (r < 0)
                return r;
        return read_user(doc, root, ret, why);
}

static int load(const char *text, size_t size, yaml_document_t *ret, char why[200]) {
        yaml_parser_t parser = { 0 };
        CLEANUP(yaml_parser_deletep) yaml_parser_t *p = &parser;
        struct yaml_excess excess;
        const int r = yaml_cost_add(text, size, &yaml_limits_small, &(struct yaml_cost){ 0 }, &excess);

        if (r == -E2BIG) {
                snprintf(why, 200, "line %u: %s", excess.line, excess.why);
                return -EINVAL;
        }
        if (r < 0 || !yaml_parser_initialize(p))
                return -ENOMEM;
        yaml_parser_set_input_string(p, (const unsigned char *)text, size);
        if (yaml_parser_load(p, ret))
                return 0;
        snprintf(why, 200, "invalid YAML at line %zu: %s", p->problem_mark.line + 1,
                 p->problem ? p->problem : "unknown problem");
        return -EINVAL;
}

int pki_kubeconfig_parse_context(const char *text, size_t size, int context, struct pki_kubeconfig *ret,
                                 char why[200]) {
        yaml_document_t document;
        CLEANUP(yaml_document_deletep) yaml_document_t *doc = NULL;
        int r;

        *ret = (struct pki_kubeconfig){ 0 };
        if ((r = load(text, size, &document, why)) < 0)
                return r;
        doc = &document;
        return read_context(doc, context, ret, why);
}

int pki_kubeconfig_parse(const char *text, size_t size, struct pki_kubeconfig *ret, char why[200]) {
        int r = pki_kubeconfig_parse_context(text, size, PKI_CURRENT_CONTEXT, ret, why);

        return r < 0 || ret->ca_pem ? r : fail_missing(why, "certificate-authority-data", "");
}

/* Converts libyaml's character index, which starts after a byte-order mark, to a byte offset. */

static size_t byte_of(const char *text, size_t size, size_t index) {
        size_t i = size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;

        for (; i < size; i++)
                if (((unsigned char)text[i] & 0xc0) != 0x80 && index-- == 0)
                        break;
        return i;
}

/* Replaces a scalar with the base64 of `pem`. A block scalar ends after its line break, which stays. */
static int splice(const char *text, size_t size, const yaml_node_t *node, const char *pem, char **ret) {
        CLEANUP(secret_freep) char *value = pki_base64_encode(pem);
        size_t from = byte_of(text, size, node->start_mark.index);
        size_t to = byte_of(text, size, node->end_mark.index);
        char *end;

        while (to > from && (text[to - 1] == '\n' || text[to - 1] == '\r'))
                to--;
        if (!value)
                return -ENOMEM;
        /* One allocation of the final size leaves no copy of a key behind. */
        if (!(*ret = malloc(size + strlen(value) + 1)))
                return -ENOMEM;
        end = stpcpy(mempcpy(*ret, text, from), value);
        *(char *)mempcpy(end, text + to, size - to) = '\0';
        return 0;
}

/* Replaces one field of an entry of "clusters" or "users" in *text. */
static int replace_field(char **text, const char *list, const char *name, const char *field, const char *pem,
                         char why[200]) {
        CLEANUP(yaml_document_deletep) yaml_document_t *doc = NULL;
        const char *key = strcmp(list, "users") == 0 ? "user" : "cluster";
        yaml_document_t document;
        const yaml_node_t *node;
        char *next;
        int r;

        if (!pem)
                return 0;
        if ((r = load(*text, strlen(*text), &document, why)) < 0)
                return r;
        doc = &document;
        node = get(doc, find(doc, yaml_document_get_root_node(doc), list, name, key), field);
        if (!text_of(node))
                return fail_missing(why, field, "");
        if ((r = splice(*text, strlen(*text), node, pem, &next)) < 0)
                return r;
        secret_free(*text);
        *text = next;
        return 0;
}

static bool is_replaced(const char *found, const char *wanted) {
        return !wanted || (found && strcmp(found, wanted) == 0);
}

/* Parses the result again, because YAML has more ways to write a field than splice() knows. */
static int check_replaced(const char *text, const struct pki_kubeconfig_edit *edit, char why[200]) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        int r = pki_kubeconfig_parse_context(text, strlen(text), edit->context, &k, why);

        if (r < 0 || (is_replaced(k.ca_pem, edit->ca_pem) && is_replaced(k.crt_pem, edit->crt_pem) &&
                      is_replaced(k.key_pem, edit->key_pem)))
                return r;
        return fail_missing(why, "embedded certificate that can be replaced", "");
}

int pki_kubeconfig_replace(const char *text, size_t size, const struct pki_kubeconfig_edit *edit, char **ret,
                           char why[200]) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        CLEANUP(secret_freep) char *out = strndup(text, size);
        int r;

        if (!out)
                return -ENOMEM;
        if ((r = pki_kubeconfig_parse_context(text, size, edit->context, &k, why)) < 0 ||
            (r = replace_field(&out, "clusters", k.cluster, "certificate-authority-data", edit->ca_pem,
                               why)) < 0 ||
            (r = replace_field(&out, "users", k.user, "client-certificate-data", edit->crt_pem, why)) < 0 ||
            (r = replace_field(&out, "users", k.user, "client-key-data", edit->key_pem, why)) < 0 ||
            (r = check_replaced(out, edit, why)) < 0)
                return r;
        *ret = TAKE_PTR(out);
        return 0;
}
