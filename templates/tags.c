#include "templates/tags.h"
#include "templates/versions.h"
#include <stdio.h>
#include <string.h>

/* All Kubernetes versions use one release of flannel, with the CNI plugin from its own manifest. */
#define FLANNEL_TAG     "v0.28.11"
#define FLANNEL_CNI_TAG "v1.10.0-flannel1"

#define POLICIES_TAG       "v1.2.0"
#define POLICIES_FIRST_TAG "v1.2.0" /* part of the record's format; never changes */

#define MAJOR       "v1."
#define TAG_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

const char *tmpl_tag_name(enum tmpl_tag i) {
        static const char *const names[TMPL_TAGS] = {
                "etcd", "coredns", "pause", "flannel", "flannel-cni-plugin", "kube-network-policies"
        };

        return names[i];
}

const char *tmpl_tag_in(const char *image, enum tmpl_tag i) {
        const char *slash = strrchr(image, '/'), *name = slash ? slash + 1 : image;
        const size_t n = strlen(tmpl_tag_name(i));

        return !strncmp(name, tmpl_tag_name(i), n) && name[n] == ':' ? name + n + 1 : NULL;
}

static struct tmpl_tags tags_of_row(const char *version, const struct tmpl_version *row) {
        const char *const tags[TMPL_TAGS] = { row->etcd,   row->coredns,    row->pause,
                                              FLANNEL_TAG, FLANNEL_CNI_TAG, POLICIES_TAG };
        struct tmpl_tags t = { 0 };

        snprintf(t.kubernetes, sizeof t.kubernetes, "%s", version);
        for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++)
                snprintf(t.of[i], sizeof t.of[i], "%.*s", TMPL_TAG_SIZE - 1, tags[i]);
        return t;
}

struct tmpl_tags tmpl_tags_default(const char *version) {
        const struct tmpl_version *row = tmpl_version_find(version);

        return row ? tags_of_row(version, row) : (struct tmpl_tags){ 0 };
}

struct tmpl_tags tmpl_tags_resolve(const struct tmpl_tags *recorded, const char *version) {
        struct tmpl_tags t = tmpl_tags_default(version);

        if (!tmpl_tags_are_set(&t))
                return t;
        if (!tmpl_tags_are_set(recorded))
                return tmpl_tags_unrecorded(version);
        if (!strcmp(recorded->kubernetes, version))
                return *recorded;
        /* kubeadm has changed the version. It uses the tags of our table, and leaves the others alone. */
        for (enum tmpl_tag i = TMPL_TAG_FLANNEL; i < TMPL_TAGS; i++)
                memcpy(t.of[i], recorded->of[i], TMPL_TAG_SIZE);
        return t;
}

/* An absent name leaves `ret` unchanged, and is valid if that has a default. */
static bool read_value(const char *line, const char *name, const char *letters, char ret[TMPL_TAG_SIZE]) {
        const size_t n_name = strlen(name);
        const char *word = line;
        size_t n;

        while (strncmp(word, name, n_name) != 0 || word[n_name] != '=') {
                word += strcspn(word, " \r\n");
                if (*word++ != ' ')
                        return *ret != '\0';
        }
        word += n_name + 1;
        n = strcspn(word, " \r\n");
        if (n == 0 || n >= TMPL_TAG_SIZE || strspn(word, letters) != n || *word == '.' || *word == '-')
                return false;
        snprintf(ret, TMPL_TAG_SIZE, "%.*s", (int)n, word);
        return true;
}

bool tmpl_tags_parse(const char *text, struct tmpl_tags *ret) {
        struct tmpl_tags t = { .of[TMPL_TAG_POLICIES] = POLICIES_FIRST_TAG };
        char minor[TMPL_TAG_SIZE] = "", patch[TMPL_TAG_SIZE] = "";

        if (!read_value(text, "minor", "0123456789", minor) ||
            !read_value(text, "patch", TAG_LETTERS "+", patch))
                return false;
        if (snprintf(t.kubernetes, sizeof t.kubernetes, MAJOR "%s.%s", minor, patch) >=
            (int)sizeof t.kubernetes)
                return false;
        for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++)
                if (!read_value(text, tmpl_tag_name(i), TAG_LETTERS, t.of[i]))
                        return false;
        *ret = t;
        return true;
}

const char *tmpl_tags_format(const struct tmpl_tags *t, char out[TMPL_TAGS_TEXT]) {
        const char *minor = t->kubernetes + strlen(MAJOR);
        const int digits = (int)strcspn(minor, ".");
        size_t n = (size_t)snprintf(out, TMPL_TAGS_TEXT, "minor=%.*s patch=%s", digits, minor,
                                    minor + digits + 1);

        for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++)
                if (i != TMPL_TAG_POLICIES || strcmp(t->of[i], POLICIES_FIRST_TAG) != 0)
                        n += (size_t)snprintf(out + n, TMPL_TAGS_TEXT - n, " %s=%s", tmpl_tag_name(i),
                                              t->of[i]);
        return out;
}
