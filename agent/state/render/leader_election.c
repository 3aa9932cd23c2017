#include "agent/state/render/leader_election.h"
#include "agent/base/util/file.h"

/* Unlike static_pod_flag(), this also finds what only a patch writes: `args`, and "--flag VALUE". */
static const char *flag_in(const struct ynode *words, const char *flag) {
        const size_t n = strlen(flag);
        const struct ynode *word, *next;
        const char *value = NULL;

        for (size_t i = 0; (word = ynode_item(words, i)); i++) {
                if (word->kind != YNODE_SCALAR || strncmp(word->value, flag, n) != 0)
                        continue;
                next = ynode_item(words, i + 1);
                if (word->value[n] == '=')
                        value = word->value + n + 1;
                else if (!word->value[n])
                        value = next && next->kind == YNODE_SCALAR && *next->value != '-' ? next->value
                                                                                          : "true";
        }
        return value;
}

static const char *flag_of(const struct static_pod *pod, const char *flag) {
        return flag_in(ynode_get(pod->container, "args"), flag)
                       ?: flag_in(ynode_get(pod->container, "command"), flag);
}

static bool find_on_host(const struct static_pod *pod, const char *path, char out[PATH_MAX]) {
        const enum pod_mount mount = path && *path ? static_pod_host_path(pod, path, out) : POD_MOUNT_NONE;

        return mount == POD_MOUNT_FILE || mount == POD_MOUNT_DIRECTORY;
}

static bool load_config(const struct static_pod *pod, const char *path, struct ydocs *ret) {
        CLEANUP(freep) char *text = NULL;
        char file[PATH_MAX];
        size_t size;

        if (!find_on_host(pod, path, file) || file_read(file, YAML_MAX_SIZE, &text, &size) < 0)
                return false;
        return ydocs_parse(text, size, file, ret, NULL) == 0 && ret->n > 0;
}

/* The flags of the leader election override the configuration file. */
static const char *setting(const char *flag, const char *field, const char *fallback) {
        if (flag)
                return flag;
        return *field ? field : fallback;
}

/* Accepts the spellings of Go's strconv.ParseBool and of YAML 1.1. */
static bool is_false(const char *text) {
        return (*text && strchr("0fFnN", *text)) || !strcasecmp(text, "off");
}

void leader_election_read(const struct static_pod *pod, const char *component, struct leader_election *ret) {
        const char *config_file = flag_of(pod, "--config"), *kubeconfig = flag_of(pod, "--kubeconfig");
        CLEANUP(ydocs_done) struct ydocs config = { 0 };
        const struct ynode *election = NULL;

        *ret = (struct leader_election){ 0 };
        if (config_file) {
                if (!load_config(pod, config_file, &config))
                        return;
                election = ynode_get(config.items[0], "leaderElection");
                /* With a configuration file, the scheduler ignores --kubeconfig. */
                kubeconfig = ynode_text(ynode_get(config.items[0], "clientConnection"), "kubeconfig");
        }
        ret->enabled = !is_false(
                setting(flag_of(pod, "--leader-elect"), ynode_text(election, "leaderElect"), "true"));
        snprintf(ret->namespace, sizeof ret->namespace, "%s",
                 setting(flag_of(pod, "--leader-elect-resource-namespace"),
                         ynode_text(election, "resourceNamespace"), "kube-system"));
        snprintf(ret->lease, sizeof ret->lease, "%s",
                 setting(flag_of(pod, "--leader-elect-resource-name"), ynode_text(election, "resourceName"),
                         component));
        if (!find_on_host(pod, kubeconfig, ret->kubeconfig))
                *ret->kubeconfig = '\0';
}
