/* The steps from a configuration file to the checked input of init's phases. They write nothing. `init` and
 * `config validate` both run them, so a check that is added here applies to both commands. */
#ifndef AGENT_CLI_SETUP_INIT_INPUT_H
#define AGENT_CLI_SETUP_INIT_INPUT_H

#include "agent/machine/bundle/source.h"
#include "agent/setup/init/phase.h"
#include "agent/state/manifests/set.h"
#include "agent/state/render/encryption.h"
#include "agent/state/render/file_set.h"

/* What a run of init works on. Only INIT_NEW_CLUSTER gets the defaults of init_defaults.h. */
enum init_target {
        INIT_STORED_CLUSTER, /* the stored configuration decides */
        /* The API server's manifest decides. It is from kubeadm, a single phase, or an interrupted init of
         * any release, which writes it before the configuration. */
        INIT_EXISTING_MANIFEST,
        INIT_SOME_PHASES,   /* a single phase, or an init that skips the API server's manifest */
        INIT_EXISTING_DATA, /* etcd's data directory has a database, such as a restored backup */
        INIT_NEW_CLUSTER,
};

struct init_input {
        /* Set by the caller */
        struct phase_ctx
                ctx; /* root, bundle, needs_no_address, one_phase and guess; the steps add the rest */
        void (*warn)(void *userdata, const char *text);
        void *userdata;

        /* Owned */
        struct config *config;
        struct config *stored;          /* this machine's configuration file, or NULL */
        const char *unmanaged_kubelets; /* why a new cluster lacks that default; static, or NULL */
        struct file_set files;
        struct manifest_set manifests;
        struct keyring ring;

        /* Set by init_input_import() */
        enum init_target target;
        const char *ignored_policies; /* why a new cluster gets no policy controller, or NULL; static */
        const char *not_encrypted;    /* why Secrets are not encrypted by default, or NULL; static */
};

/* The steps, in their order. Each returns 0, or a negative errno with *e. */

/* Parses the text as config_parse() does, and adds the defaults that the bundle, the installed kubelet and an
 * earlier init determine. */
[[nodiscard]] int init_input_parse(struct init_input *in, const char *text, size_t size, const char *name,
                                   const struct config_flags *flags, struct error *e);
/* Finds the interface and the node IP on this machine. The node IP of an earlier init stays. */
[[nodiscard]] int init_input_resolve(struct init_input *in, struct error *e);
/* Reads the shared files and the manifests, and applies the defaults of a new cluster. */
[[nodiscard]] int init_input_import(struct init_input *in, struct error *e);
/* Renders and checks the files that init would write. Returns -E2BIG if the configuration is too large. */
[[nodiscard]] int init_input_check(struct init_input *in, struct error *e);

void init_input_done(struct init_input *in);

#endif
