/* The manifest of a bundle, which lists the programs and images of one Kubernetes version for one
 * architecture. It is a JSON object, and the member bundle.json of the bundle's tar file:
 *
 *      {"kubernetesVersion": "v1.36.2", "architecture": "amd64", "images": [NAME, ...],
 *       "files": [{"component": "kubelet", "name": "kubelet", "size": N, "digest": "sha256:HEX"}, ...]}
 *
 * Each file is the member COMPONENT/NAME. The optional field "manifests": {"size": N, "digest": ...}
 * describes the member manifests/set (agent/state/manifests/set.h). It may contain Secrets, so it never
 * enters a store. A newer release may add fields and components; files of an unknown component are verified
 * and distributed, but not installed. signature.h describes the optional signatures.
 *
 * The optional field "applicationImages" lists those of the images that the application names.
 * Releases up to 0.4.0 wrote neither "imageTags", the record of templates/tags.h, nor "versions", which maps
 * the components of the runtime to their versions, as far as they are known. Pure. */
#ifndef AGENT_BUNDLE_MANIFEST_H
#define AGENT_BUNDLE_MANIFEST_H

#include "agent/machine/runtime/oci.h"
#include "templates/tags.h"
#include "templates/versions.h"
#include <jansson.h>

#define BUNDLE_MANIFEST   "bundle.json"
#define BUNDLE_KUBELET    "kubelet"
#define BUNDLE_KUBECTL    "kubectl"
#define BUNDLE_CONTAINERD "containerd"
#define BUNDLE_RUNC       "runc"
#define BUNDLE_CNI        "cni"
#define BUNDLE_IMAGES     "images"
#define BUNDLE_IMAGES_TAR "images.tar" /* agent/machine/runtime/image_archive.h */

constexpr int64_t BUNDLE_MAX_FILE_SIZE = INT64_C(1) << 40;
enum { BUNDLE_NAME = 64, BUNDLE_MAX_FILES = 96, BUNDLE_MAX_MANIFEST = 256 << 10 };

enum runtime_part { RUNTIME_PART_CONTAINERD, RUNTIME_PART_RUNC, RUNTIME_PART_CNI, RUNTIME_PARTS };
struct runtime_names {
        const char *component, *title;
        const char *program; /* a file of the component that prints its version */
};
extern const struct runtime_names runtime_parts[RUNTIME_PARTS];

enum { RUNTIME_VERSION = 24 };
struct runtime_versions {
        char of[RUNTIME_PARTS][RUNTIME_VERSION]; /* "2.0.1", or "" if it is unknown */
};
/* Finds the first word of the first line that is a version, and drops its "v" and any suffix. Leaves `ret`
 * unchanged if there is none. */
void runtime_version_find(const char *text, char ret[RUNTIME_VERSION]);
/* Returns the field "versions", or NULL if out of memory. */
json_t *runtime_versions_json(const struct runtime_versions *v);

struct bundle_file {
        char component[BUNDLE_NAME], name[BUNDLE_NAME]; /* see bundle_name_valid() */
        char digest[OCI_DIGEST];
        uint64_t size;
};
struct bundle {
        char version[TMPL_VERSION_SIZE], arch[32];
        struct bundle_file files[BUNDLE_MAX_FILES];
        size_t n_files;
        struct bundle_file manifests; /* its size is 0 if there are none */
        struct tmpl_tags tags;        /* as recorded */
        struct runtime_versions runtime;
        json_t *images;             /* owned; an array of full image names */
        json_t *application_images; /* the same, or NULL */
        char *text;                 /* owned; the JSON, from bundle_parse() or bundle_render() */
        char id[OCI_DIGEST];        /* the digest of `text`, which identifies the bundle */
};
void bundle_done(struct bundle *b);

/* Tests whether the text is safe as a file name: letters, digits and "._+-", not beginning with "." or "-".
 */
bool bundle_name_valid(const char *name);
/* Parses a manifest. `what` names its origin in messages. Returns 0, or -EBADMSG with *e. *ret needs
 * bundle_done() in every case. */
[[nodiscard]] int bundle_parse(const char *text, size_t size, const char *what, struct bundle *ret,
                               struct error *e);
/* Sets b->text and b->id from the other fields. */
[[nodiscard]] int bundle_render(struct bundle *b, struct error *e);
/* Fails unless the bundle is for this machine's architecture. */
[[nodiscard]] int bundle_check_arch(const struct bundle *b, const char *what, struct error *e);

/* Sets b->manifests from the packed set. */
[[nodiscard]] int bundle_set_manifests(struct bundle *b, const void *data, size_t size, struct error *e);

/* Finds a file. A NULL name matches the component's first file. Returns NULL if there is none. */
const struct bundle_file *bundle_find(const struct bundle *b, const char *component, const char *name);
bool bundle_has_image(const struct bundle *b, const char *name);
/* Replaces each tag whose image the bundle lacks with the tag that the bundle was created with, if it has
 * that image. */
void bundle_choose_tags(const struct bundle *b, struct tmpl_tags *tags);
uint64_t bundle_size(const struct bundle *b);

#endif
