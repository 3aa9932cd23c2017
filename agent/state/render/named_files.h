/* The files that a master's programs need in order to start: those that flags name, those that these files
 * name in turn, and hostPath volumes that the kubelet does not create. Each is traced through the pod's
 * volumes to the host. Reads the host and writes nothing. Files that triarch creates itself are not listed.
 */
#ifndef AGENT_RENDER_NAMED_FILES_H
#define AGENT_RENDER_NAMED_FILES_H

#include "agent/state/render/file_set.h"
#include "agent/state/render/values.h"

enum named_state {
        NAMED_PRESENT,
        NAMED_UNKNOWN, /* this process lacks permission to check */
        NAMED_MISSING,
        NAMED_DIRECTORY, /* a directory where a file is needed */
        NAMED_UNMOUNTED, /* not in any volume of the pod */
};

struct named_file {
        const char *program; /* "kube-apiserver", "kubelet", "containerd"; borrowed */
        char *by;            /* "--audit-policy-file", a field, a volume, or the file that names it */
        char *path;          /* as the program sees it */
        char *host;          /* on the host, without the root; NULL if it is in no volume */
        char *target;        /* if `host` is a symbolic link: where it leads in the container; else NULL */
        enum named_state state;
        char digest[FILE_DIGEST_SIZE]; /* "" unless it is present and should be equal on all masters */
        bool optional;                 /* the program may never read it */
        bool shared;                   /* below FILE_SET_MOUNT */
        bool volume;                   /* a hostPath volume itself */
};

struct named_files {
        const char *root; /* these three are set by the caller and borrowed; the rest starts as zeros */
        const struct config *config;
        const struct file_set *set; /* stands in for config->files_dir; NULL: read that directory */
        struct named_file *v;
        size_t n;
        bool failed; /* out of memory: the list is incomplete */
};
void named_files_done(struct named_files *f);

/* Adds the files of a pod's first container. */
void named_files_add_pod(struct named_files *f, const char *program, const struct static_pod *pod);
/* Adds the files of the kubelet and of the registries. */
void named_files_add_host(struct named_files *f);
/* Adds all files of the manifests that are on this machine, and those of the host. */
void named_files_add_running(struct named_files *f);
/* Initializes *ret with all files of the manifests that ctx->config gives, and those of the host. */
[[nodiscard]] int named_files_of_config(const struct phase_ctx *ctx, struct named_files *ret,
                                        struct error *e);

/* Describes why the program cannot use the file, and the remedy. Returns false if there is no problem. */
enum { NAMED_TEXT_SIZE = 1000 };
bool named_file_problem(const struct named_file *f, char out[NAMED_TEXT_SIZE]);
/* Tells whether it is the API server's encryption configuration. Masters with different keys cannot read each
 * other's Secrets. */
bool named_file_is_encryption(const struct named_file *f);
/* Returns {HOST PATH: DIGEST} for the comparison between masters, without the shared files. */
json_t *named_files_digests(const struct named_files *f);

#endif
