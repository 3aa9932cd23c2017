/* The digests that files and images are verified against without asking any server: those of the operator's
 * file (--digests), and those of known releases, which are compiled in. Each line of the operator's file is
 * either verified or named in a warning. Calls return 0, or a negative errno with *e. */
#ifndef AGENT_BUNDLE_DIGESTS_H
#define AGENT_BUNDLE_DIGESTS_H

#include "agent/machine/bundle/manifest.h"

/* The releases that a downloaded bundle contains by default. known_digests.c must have their digests. */
#define BUNDLE_CONTAINERD_VERSION "2.3.9"
#define BUNDLE_RUNC_VERSION       "1.4.5"
#define BUNDLE_CNI_VERSION        "1.9.1"

/* Looks up a release of a component for this machine's architecture. `version` has no leading "v". */
bool digests_known(const char *component, const char *version, char ret[OCI_DIGEST]);

enum { DIGEST_VERSION = 24 };
struct digest_line {
        char digest[OCI_DIGEST];
        char name[OCI_NAME];       /* a full image name, a file name without its directory, or "" */
        char first_word[OCI_NAME]; /* the same for the name's first word, in case the rest is a remark */
        const char *component;     /* containerd, runc or CNI, if the line names a release file; else NULL */
        char version[DIGEST_VERSION]; /* of that release */
        unsigned number;
        bool verified;
};
struct digests {          /* all zero: an empty list */
        const char *file; /* borrowed */
        struct digest_line *lines;
        size_t n;
};
void digests_done(struct digests *d);

/* Parses lines of the forms "DIGEST NAME" (sha256sum), "SHA256 (NAME) = DIGEST" (BSD, OpenSSL) and
 * "IMAGE@DIGEST". NAME is an image name, or a file's path or URL. A digest without a name in X.sha256 is that
 * of X. Blank lines and comments are skipped. *ret needs digests_done() in every case. */
[[nodiscard]] int digests_parse(const char *text, const char *file, struct digests *ret, struct error *e);
[[nodiscard]] int digests_load(const char *file, struct digests *ret, struct error *e);
bool digests_find(const struct digests *d, const char *name, char ret[OCI_DIGEST]);
/* Returns the newest release of a component that the lines name for this machine's architecture, or `least`
 * if none is newer. The result is borrowed. */
const char *digests_release(const struct digests *d, const char *component, const char *least);

/* Marks the lines with this digest as verified, whatever their names are. */
void digests_confirm(struct digests *d, const char *actual);
/* Does the same, but returns -EBADMSG if a line has another digest for the name. */
[[nodiscard]] int digests_verify(struct digests *d, const char *name, const char *actual, struct error *e);
[[nodiscard]] int digests_verify_file(struct digests *d, const char *path, struct error *e);
/* Verifies the programs that the manifest lists. */
[[nodiscard]] int digests_verify_bundle(struct digests *d, const struct bundle *b, struct error *e);
/* Prints a warning for each line that was not verified. `b` is NULL unless its images were compared. */
void digests_warn_unused(const struct digests *d, const struct bundle *b);

#endif
