/* RESET_JOURNAL_FILE: a JSON object with the fields of struct reset_journal. */
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/keys/cluster_id.h"

enum { FILE_MAX = 4096 };

int reset_journal_parse(const char *text, size_t size, struct reset_journal *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const struct jread_field fields[] = {
                JFIELD_BOOL("left", &ret->left),
                JFIELD_BOOL("othersSilent", &ret->others_silent),
                JFIELD_BOOL("nodeDeleted", &ret->node_gone),
                JFIELD_STRING("cluster", ret->cluster),
                JFIELD_STRING("upgradeFrom", ret->upgrade),
                JFIELD_STRING("snapshot", ret->snapshot),
                JFIELD_STRING("copy", ret->copy),
                { 0 },
        };
        const int k = jread_object(o, fields, NULL);

        if (k < 0)
                return k;
        return strchr(ret->snapshot, '/') || strchr(ret->copy, '/') ? -EBADMSG : 0;
}

static bool read_file(const char *root, struct reset_journal *ret) {
        CLEANUP(freep) char *text = NULL;
        size_t size;

        return root_load(root, RESET_JOURNAL_FILE, FILE_MAX, &text, &size) >= 0 &&
               reset_journal_parse(text, size, ret) == 0;
}

void reset_journal_load(struct reset *r) {
        const struct config *c = r->config ?: &(struct config){ .cert_dir = r->cert_dir };
        char id[PKI_CLUSTER_ID_SIZE] = "";
        struct reset_journal stored;
        struct error unused;

        r->journal = (struct reset_journal){ .upgrade = "*" };
        if (c->cert_dir && cluster_id_of(r->root, c, id, &unused) == 0)
                snprintf(r->journal.cluster, sizeof r->journal.cluster, "%.8s", id);
        /* Reset deletes this manifest first. So either it had not begun, or the machine was set up again. */
        if (root_has(r->root, KUBE_MANIFESTS_DIR "/kube-apiserver.yaml") || !read_file(r->root, &stored))
                return;
        /* Without the configuration, the ID from before a rotation of the CA is unknown. */
        if (r->config && *id && strcmp(stored.cluster, r->journal.cluster) != 0)
                return;
        r->journal = stored;
        if (!root_has_below(r->root, TRIARCH_SNAPSHOT_DIR, stored.snapshot))
                *r->journal.snapshot = '\0';
}

static int write_file(const char *root, const struct reset_journal *j) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:b, s:b, s:b, s:s, s:s, s:s, s:s}", "left", j->left, "othersSilent",
                              j->others_silent, "nodeDeleted", j->node_gone, "cluster", j->cluster,
                              "upgradeFrom", j->upgrade, "snapshot", j->snapshot, "copy", j->copy);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(2)) : NULL;
        const int k = text ? root_mkdir(root, TRIARCH_STATE_DIR, 0700) : -ENOMEM;

        return k < 0 ? k : root_store(root, RESET_JOURNAL_FILE, 0600, text);
}

void reset_journal_store(struct reset *r) {
        const struct reset_journal *j = &r->journal;
        char path[PATH_MAX];
        int k = root_path(path, r->root, RESET_JOURNAL_FILE);

        if (k == 0)
                k = j->left || *j->snapshot || *j->copy ? write_file(r->root, j) : file_remove(path);
        if (k < 0)
                reset_warn(r, "failed to write " RESET_JOURNAL_FILE ": %s", strerror(-k));
}
