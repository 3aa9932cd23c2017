#include "agent/base/common/clean.h"
#include "agent/base/common/disk_sync.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/bundle/install.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/init/provided.h"
#include "agent/setup/journal/join.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/members/list.h"
#include <openssl/crypto.h>
#include <stdarg.h>

void reset_warn(struct reset *r, const char *fmt, ...) {
        va_list ap;

        fflush(stdout);
        fputs("triarch: warning: ", stderr);
        va_start(ap, fmt);
        clean_vline(stderr, fmt, ap);
        va_end(ap);
        r->warnings++;
}

void reset_done(struct reset *r) {
        config_free(r->config);
        free(r->found);
        free(r->provided);
}

bool reset_keeps(const struct reset *r, const char *name) {
        return provided_has(r->found, name) || provided_has(r->provided, name);
}

/* Falls back to the configuration in the join journal. A worker has no config.yaml, and a master gets it
 * late in the join. */
static void load_journal(struct reset *r) {
        const struct config_flags none = { 0 };
        CLEANUP(freep) char *text = NULL;
        struct join_state s;
        struct error why;
        size_t size;

        if (join_state_load(r->root, &s, &why) < 0)
                return;
        OPENSSL_cleanse(s.key, sizeof s.key);
        r->worker = s.role == ENROLL_WORKER;
        r->join_began = s.n_done > 1;
        r->join_added_member = join_state_has(&s, "etcd-add");
        snprintf(r->node_name, sizeof r->node_name, "%s", s.node_name);
        if (r->config || join_file_get(r->root, JOIN_CONFIG, &text, &size, &why) < 0)
                return;
        if (config_parse(text, size, JOIN_CONFIG, &none, &r->config, &why) < 0)
                reset_warn(r,
                           "failed to read the configuration in the join journal (%s); resetting the default "
                           "paths",
                           why.message);
}

bool reset_leaves_only_witnesses(const struct reset *r) {
        struct vrrp_list list;
        char path[PATH_MAX];
        bool any = false;

        /* The list of a retired master is out of date. */
        if (root_has(r->root, TRIARCH_RETIRED_FILE))
                return false;
        if (!r->config || root_path(path, r->root, TRIARCH_MEMBERS_FILE) < 0 ||
            members_load(path, &list, NULL) < 0)
                return false;
        for (const struct vrrp_list_member *m = list.v; m < list.v + list.n; m++) {
                if (!strncmp(m->name, r->config->node_name, sizeof m->name - 1))
                        continue;
                if (!m->witness)
                        return false;
                any = true;
        }
        return any;
}

/* An unreadable configuration must not prevent a reset, so the defaults are used instead. */
int reset_load(const char *root, const char *cert_dir, struct reset *ret, struct error *e) {
        const struct config_flags none = { 0 };
        char path[PATH_MAX];
        struct error why;

        *ret = (struct reset){ .root = root };
        if (root_path(path, root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if (access(path, F_OK) == 0 && config_load(path, &none, &ret->config, &why) < 0)
                reset_warn(ret, "failed to read %s (%s); taking the paths from the manifests",
                           TRIARCH_CONFIG_FILE, why.message);
        load_journal(ret);
        ret->last_master = reset_leaves_only_witnesses(ret);
        snprintf(ret->cert_dir, sizeof ret->cert_dir, "%s", cert_dir ? cert_dir : "");
        reset_find_scope(ret);
        reset_journal_load(ret);
        return 0;
}

static void on_warning(void *userdata, const char *text) {
        reset_warn(userdata, "%s", text);
}

int reset_machine(struct reset *r, struct unit_bus *b, struct error *e) {
        unsigned n = 0;
        /* Also programs from before a join that is undone, because host_undo() removes their units. */
        int k = bundle_uninstall(r->root, r->config, b, on_warning, r, e);

        if (k < 0)
                return k;
        r->removed += (unsigned)k;
        if ((k = reset_pod_network(r, e)) < 0)
                return k;
        k = host_undo(r->root, b, on_warning, r, &n, e);
        r->removed += n;
        if (k < 0)
                return k;
        /* After the other steps, because it deletes their records in the state directory. */
        if ((k = reset_files(r, e)) < 0)
                return k;
        if ((k = disk_sync_node(r->root, e)) < 0)
                return k;
        return b ? unit_daemon_reload(b, e) : 0;
}
