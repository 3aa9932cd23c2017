#include "agent/machine/bundle/manifest.h"
#include "agent/base/common/jread.h"
#include "agent/state/manifests/set.h"
#include <errno.h>

/* The files without which a bundle cannot set up a bare machine. */
static const struct {
        const char *component, *name;
} required[] = {
        { BUNDLE_KUBELET, "kubelet" },
        { BUNDLE_KUBECTL, "kubectl" },
        { BUNDLE_CONTAINERD, "containerd" },
        { BUNDLE_CONTAINERD, "containerd-shim-runc-v2" },
        { BUNDLE_RUNC, "runc" },
        { BUNDLE_CNI, "loopback" },
        { BUNDLE_IMAGES, BUNDLE_IMAGES_TAR },
};

const struct runtime_names runtime_parts[RUNTIME_PARTS] = {
        { BUNDLE_CONTAINERD, "containerd", "containerd" },
        { BUNDLE_RUNC, "runc", "runc" },
        { BUNDLE_CNI, "CNI plugins", "loopback" },
};

void runtime_version_find(const char *text, char ret[RUNTIME_VERSION]) {
        for (const char *word = text; *word && *word != '\n'; word += strspn(word, " -")) {
                int n = 0;

                word += *word == 'v';
                (void)sscanf(word, "%*4[0-9].%*4[0-9].%*4[0-9]%n", &n);
                if (n > 0) {
                        snprintf(ret, RUNTIME_VERSION, "%.*s", n, word);
                        return;
                }
                word += strcspn(word, " -\n");
        }
}

void bundle_done(struct bundle *b) {
        json_decref(TAKE_PTR(b->images));
        json_decref(TAKE_PTR(b->application_images));
        free(TAKE_PTR(b->text));
}

bool bundle_name_valid(const char *name) {
        size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._+-");

        return n > 0 && n < BUNDLE_NAME && !name[n] && *name != '.' && *name != '-';
}

const struct bundle_file *bundle_find(const struct bundle *b, const char *component, const char *name) {
        for (const struct bundle_file *f = b->files; f < b->files + b->n_files; f++)
                if (!strcmp(f->component, component) && (!name || !strcmp(f->name, name)))
                        return f;
        return NULL;
}

bool bundle_has_image(const struct bundle *b, const char *name) {
        for (size_t i = 0; i < json_array_size(b->images); i++)
                if (!strcmp(json_string_value(json_array_get(b->images, i)), name))
                        return true;
        return false;
}

static bool has_tag(const struct bundle *b, enum tmpl_tag i, const char *wanted) {
        for (size_t k = 0; k < json_array_size(b->images); k++) {
                const char *tag = tmpl_tag_in(json_string_value(json_array_get(b->images, k)), i);

                if (tag && !strcmp(tag, wanted))
                        return true;
        }
        return false;
}

void bundle_choose_tags(const struct bundle *b, struct tmpl_tags *tags) {
        const struct tmpl_tags own = tmpl_tags_resolve(&b->tags, b->version);

        for (enum tmpl_tag i = 0; i < TMPL_TAGS; i++)
                if (!has_tag(b, i, tags->of[i]) && has_tag(b, i, own.of[i]))
                        memcpy(tags->of[i], own.of[i], sizeof own.of[i]);
}

uint64_t bundle_size(const struct bundle *b) {
        uint64_t size = 0;

        for (size_t i = 0; i < b->n_files; i++)
                size += b->files[i].size;
        return size;
}

static int invalid(const char *what, const char *field, const char *value, struct error *e) {
        return error_file(e, -EBADMSG, what,
                          BUNDLE_MANIFEST " has an invalid %s%s%.100s. Create the bundle again with `triarch "
                                          "bundle create`",
                          field, *value ? ": " : "", value);
}

static int read_file(const json_t *o, const char *what, struct bundle *b, struct error *e) {
        struct bundle_file *f = &b->files[b->n_files];
        int64_t size;
        const struct jread_field fields[] = {
                { .name = "component", .type = JREAD_STRING, .target = f->component, .size = BUNDLE_NAME },
                { .name = "name", .type = JREAD_STRING, .target = f->name, .size = BUNDLE_NAME },
                { .name = "digest", .type = JREAD_STRING, .target = f->digest, .size = OCI_DIGEST },
                JFIELD_INT("size", &size, 1, BUNDLE_MAX_FILE_SIZE),
                { 0 },
        };
        const char *bad = "";

        if (jread_object(o, fields, &bad) < 0)
                return invalid(what, "field in a file entry", bad, e);
        if (!bundle_name_valid(f->component))
                return invalid(what, "component", f->component, e);
        if (!bundle_name_valid(f->name) || bundle_find(b, f->component, f->name))
                return invalid(what, "or repeated file name", f->name, e);
        if (!oci_digest_valid(f->digest))
                return invalid(what, "digest", f->digest, e);
        f->size = (uint64_t)size;
        b->n_files++;
        return 0;
}

/* Also corrects the image names of older releases. The text, and so the ID, stays the same. */
static int check_contents(struct bundle *b, const char *what, struct error *e) {
        char full[OCI_NAME];

        if (!bundle_name_valid(b->version) || *b->version != 'v')
                return invalid(what, "kubernetesVersion", b->version, e);
        for (size_t i = 0; i < json_array_size(b->images); i++) {
                const char *name = json_string_value(json_array_get(b->images, i));

                if (!name || !oci_name_stored(name, full))
                        return invalid(what, "image name", name ? name : "", e);
                if (json_string_set(json_array_get(b->images, i), full) < 0)
                        return error_memory(e);
        }
        for (size_t i = 0; i < ARRAY_SIZE(required); i++)
                if (!bundle_find(b, required[i].component, required[i].name))
                        return error_file(e, -EBADMSG, what, "the bundle is incomplete: %s/%s is missing",
                                          required[i].component, required[i].name);
        return 0;
}

static int digest_of(const void *data, size_t size, char ret[OCI_DIGEST], struct error *e) {
        CLEANUP(oci_hash_freep) struct oci_hash *hash = NULL;

        if (oci_hash_new(&hash) < 0)
                return error_memory(e);
        oci_hash_feed(hash, data, size);
        oci_hash_end(hash, ret);
        return 0;
}

static int set_id(struct bundle *b, struct error *e) {
        return b->text ? digest_of(b->text, strlen(b->text), b->id, e) : error_memory(e);
}

static const struct bundle_file manifests_member = { .component = "manifests", .name = "set" };

int bundle_set_manifests(struct bundle *b, const void *data, size_t size, struct error *e) {
        b->manifests = manifests_member;
        b->manifests.size = size;
        return digest_of(data, size, b->manifests.digest, e);
}

static int read_manifests(const json_t *o, const char *what, struct bundle *b, struct error *e) {
        int64_t size;
        const struct jread_field fields[] = {
                JFIELD_STRING("digest", b->manifests.digest),
                JFIELD_INT("size", &size, 1, MANIFESTS_PACKED),
                { 0 },
        };

        if (!o)
                return 0;
        b->manifests = manifests_member;
        if (jread_object(o, fields, NULL) < 0 || !oci_digest_valid(b->manifests.digest))
                return invalid(what, "field", "manifests", e);
        b->manifests.size = (uint64_t)size;
        return 0;
}

int bundle_parse(const char *text, size_t size, const char *what, struct bundle *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = size <= BUNDLE_MAX_MANIFEST ? jread_parse(text, size) : NULL;
        json_t *files = NULL, *images = NULL;
        const struct jread_field fields[] = {
                JFIELD_STRING("kubernetesVersion", ret->version),
                JFIELD_STRING("architecture", ret->arch),
                JFIELD_ARRAY("files", &files, BUNDLE_MAX_FILES),
                JFIELD_ARRAY("images", &images, OCI_MAX_ENTRIES),
                { 0 },
        };
        const char *bad = "";
        int r;

        *ret = (struct bundle){ 0 };
        if ((r = jread_object(o, fields, &bad)) == -EPROTO)
                return error_file(e, -EBADMSG, what,
                                  "a newer release of triarch created this bundle. Update triarch");
        if (r < 0)
                return invalid(what, *bad ? "field" : "JSON syntax", bad, e);
        ret->images = json_incref(images);
        ret->application_images = json_incref(json_object_get(o, "applicationImages"));
        for (size_t i = 0; i < json_array_size(files); i++)
                if ((r = read_file(json_array_get(files, i), what, ret, e)) < 0)
                        return r;
        if ((r = read_manifests(json_object_get(o, "manifests"), what, ret, e)) < 0 ||
            (r = check_contents(ret, what, e)) < 0)
                return r;
        if (json_object_get(o, "imageTags") && !tmpl_tags_parse(json_text(o, "imageTags"), &ret->tags))
                return invalid(what, "field", "imageTags", e);
        for (enum runtime_part p = 0; p < RUNTIME_PARTS; p++)
                runtime_version_find(json_text(json_object_get(o, "versions"), runtime_parts[p].component),
                                     ret->runtime.of[p]);
        ret->text = strndup(text, size);
        return set_id(ret, e);
}

json_t *runtime_versions_json(const struct runtime_versions *v) {
        CLEANUP(jread_decref) json_t *o = json_object();

        for (enum runtime_part p = 0; p < RUNTIME_PARTS; p++)
                if (*v->of[p] &&
                    json_object_set_new(o, runtime_parts[p].component, json_string(v->of[p])) < 0)
                        return NULL;
        return TAKE_PTR(o);
}

int bundle_render(struct bundle *b, struct error *e) {
        CLEANUP(jread_decref) json_t *files = json_array(), *o = NULL;
        char tags[TMPL_TAGS_TEXT];
        int r = check_contents(b, NULL, e);

        if (r < 0)
                return r;
        for (const struct bundle_file *f = b->files; f < b->files + b->n_files; f++)
                if (json_array_append_new(files, json_pack("{s:s, s:s, s:I, s:s}", "component", f->component,
                                                           "name", f->name, "size", (json_int_t)f->size,
                                                           "digest", f->digest)) < 0)
                        return error_memory(e);
        o = json_pack("{s:s, s:s, s:O, s:O}", "kubernetesVersion", b->version, "architecture", b->arch,
                      "images", b->images, "files", files);
        if (b->manifests.size &&
            json_object_set_new(o, "manifests",
                                json_pack("{s:I, s:s}", "size", (json_int_t)b->manifests.size, "digest",
                                          b->manifests.digest)) < 0)
                return error_memory(e);
        if (json_array_size(b->application_images) &&
            json_object_set(o, "applicationImages", b->application_images) < 0)
                return error_memory(e);
        if (tmpl_tags_are_set(&b->tags) &&
            json_object_set_new(o, "imageTags", json_string(tmpl_tags_format(&b->tags, tags))) < 0)
                return error_memory(e);
        if (json_object_set_new(o, "versions", runtime_versions_json(&b->runtime)) < 0)
                return error_memory(e);
        free(b->text);
        b->text = o ? json_dumps(o, JSON_INDENT(2)) : NULL;
        return set_id(b, e);
}

int bundle_check_arch(const struct bundle *b, const char *what, struct error *e) {
        if (!strcmp(b->arch, oci_arch()))
                return 0;
        return error_file(e, -ENOEXEC, what,
                          "the bundle is for the %s architecture, but this machine is %s. Create a bundle on "
                          "an %s machine",
                          b->arch, oci_arch(), oci_arch());
}
