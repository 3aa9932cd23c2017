#include "agent/state/manifests/image_search.h"
#include "agent/base/common/jread.h"
#include <ctype.h>
#include <strings.h>

#define LOWER      "abcdefghijklmnopqrstuvwxyz"
#define DIGITS     "0123456789"
#define PATH_CHARS LOWER DIGITS "._-/"
#define WORD_CHARS PATH_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZ:@"

enum { WORD_SIZE = 400 };

/* What the preceding key, variable name or option says about a word. */
enum hint { HINT_NONE, HINT_MENTIONS_IMAGE, HINT_IS_IMAGE };

struct search {
        const struct manifest *in;
        image_use_fn fn;
        void *userdata;
        bool defaults_only; /* the rest of a CustomResourceDefinition is documentation */
};

struct place {
        const char *key; /* of the node, or of the list that has it */
        enum hint hint;
        const char *pull_policy;
};

static enum hint hint_of(const char *label) {
        const size_t n = strcspn(label, ":="), length = strlen("image");

        if (n >= length && !strncasecmp(label + n - length, "image", length))
                return HINT_IS_IMAGE;
        return strcasestr(label, "image") ? HINT_MENTIONS_IMAGE : HINT_NONE;
}

/* Tells images from their lookalikes: URLs, paths, HOST:PORT, label keys, API versions and RBAC names. */
static bool looks_like_image(const char *word, enum hint hint) {
        const char *slash = strchr(word, '/'), *path = slash ? slash + 1 : word;
        const char *suffix = path + strspn(path, PATH_CHARS);
        const bool has_host = slash && word + strcspn(word, ".:") < slash;

        if (!isalnum((unsigned char)*word) || !isalnum((unsigned char)*path) || !strpbrk(path, LOWER) ||
            strchr(suffix, '/'))
                return false;
        if (slash && word + strcspn(word, "@") < slash) /* USER:PASSWORD@HOST/DATABASE */
                return false;
        if (!*suffix)
                return hint == HINT_IS_IMAGE && slash;
        if (!strncmp(suffix, "@sha256:", strlen("@sha256:")))
                return true;
        if (*suffix != ':' || !isalnum((unsigned char)suffix[1]))
                return false;
        if (hint != HINT_NONE || has_host)
                return true;
        return slash && (!strcmp(suffix, ":latest") || (strchr(suffix, '.') && strpbrk(suffix, DIGITS)));
}

static int found(const struct search *q, const char *name, bool likely, const char *pull_policy) {
        return q->fn(q->userdata, &(struct image_use){ q->in, name, likely, pull_policy });
}

/* Tests for a name such as busybox, which needs more evidence than any other. */
static bool is_bare_name(const char *word) {
        return islower((unsigned char)*word) && !word[strspn(word, LOWER DIGITS "-")] &&
               strcmp(word, "true") != 0 && strcmp(word, "false") != 0 && strcmp(word, "null") != 0;
}

/* The text may be one name, an option, or a whole configuration file. */
static int search_text(const struct search *q, const char *text, struct place at) {
        bool follows_key = false;
        char word[WORD_SIZE];
        int r = 0;

        if (at.hint == HINT_IS_IMAGE && is_bare_name(text))
                return found(q, text, true, at.pull_policy);
        for (text = strpbrk(text, WORD_CHARS); r >= 0 && text; text = strpbrk(text, WORD_CHARS)) {
                const size_t n = strspn(text, WORD_CHARS);

                snprintf(word, sizeof word, "%.*s", n < sizeof word ? (int)n : 0, text);
                text += n;
                if (looks_like_image(word, at.hint) ||
                    (follows_key && strchr("\"'\n", *text) && is_bare_name(word)))
                        r = found(q, word, true, at.pull_policy);
                else if (strcmp(word, ":") != 0) /* as after a key in JSON */
                        at.hint = hint_of(word);
                follows_key = !strcmp(word, "image:");
        }
        return r;
}

static const char *either(const json_t *map, const char *key, const char *other) {
        return *json_text(map, key) ? json_text(map, key) : json_text(map, other);
}

/* Joins a name that is split as in Helm values. Returns the key that has its repository, or NULL. */
static const char *join_name(const json_t *map, char out[WORD_SIZE]) {
        static const char *const keys[] = { "image", "baseImage", "repository" };
        const char *tag = either(map, "tag", "version");

        for (size_t i = 0; *tag && i < ARRAY_SIZE(keys); i++) {
                const char *name = json_text(map, keys[i]);
                const char *prefix =
                        i == 0 ? either(map, "registry", "repository") : json_text(map, "registry");

                if (!*name)
                        continue;
                if (strpbrk(strchr(name, '/') ? strchr(name, '/') : name, ":@"))
                        return NULL;
                snprintf(out, WORD_SIZE, "%s%s%s:%s", prefix, *prefix ? "/" : "", name, tag);
                return keys[i];
        }
        return NULL;
}

static int search_node(const struct search *q, json_t *node, struct place at);

/* Reports the image that the map describes as a whole, and sets *ret_key to the key that this has consumed.
 */
static int search_described(const struct search *q, const json_t *map, struct place at,
                            const char **ret_key) {
        char joined[WORD_SIZE];

        if (!strcmp(at.key, "containers") || !strcmp(at.key, "initContainers"))
                *ret_key = "image";
        else
                *ret_key = strcmp(at.key, "image") ? NULL : "reference";
        if (*ret_key && *json_text(map, *ret_key))
                return found(q, json_text(map, *ret_key), false, at.pull_policy);
        if (!(*ret_key = join_name(map, joined)))
                return 0;
        if (at.hint == HINT_NONE)
                at.hint = hint_of(*ret_key);
        return search_text(q, joined, at);
}

static int search_map(const struct search *q, json_t *map, struct place at) {
        const char *key, *consumed;
        json_t *child;
        int r;

        at.pull_policy = either(map, "imagePullPolicy", "pullPolicy");
        if ((r = search_described(q, map, at, &consumed)) < 0)
                return r;
        json_object_foreach(map, key, child) {
                struct place below = { key, hint_of(strcmp(key, "value") ? key : json_text(map, "name")),
                                       at.pull_policy };

                if ((consumed && !strcmp(key, consumed)) ||
                    !strcmp(key, "kubectl.kubernetes.io/last-applied-configuration"))
                        continue;
                if (below.hint == HINT_NONE && hint_of(at.key) != HINT_NONE)
                        below.hint = HINT_MENTIONS_IMAGE;
                if ((r = search_node(q, child, below)) < 0)
                        return r;
        }
        return 0;
}

static int search_node(const struct search *q, json_t *node, struct place at) {
        const char *previous = NULL;
        int r = 0;

        if (json_is_object(node))
                return search_map(q, node, at);
        if (json_is_string(node) && (!q->defaults_only || !strcmp(at.key, "default")))
                return search_text(q, json_string_value(node), at);
        for (size_t i = 0; r >= 0 && i < json_array_size(node); i++) {
                const bool follows_option = previous && *previous == '-' && !strchr(previous, '=');

                r = search_node(q, json_array_get(node, i),
                                (struct place){ at.key, follows_option ? hint_of(previous) : at.hint, "" });
                previous = json_string_value(json_array_get(node, i));
        }
        return r;
}

int image_search(const struct manifest *m, image_use_fn fn, void *userdata) {
        const struct search q = {
                m, fn, userdata, manifest_ref_is(&m->ref, "apiextensions.k8s.io", "CustomResourceDefinition")
        };

        if (manifest_ref_is(&m->ref, "", "Secret"))
                return 0;
        return search_node(&q, m->object, (struct place){ "", HINT_NONE, "" });
}
