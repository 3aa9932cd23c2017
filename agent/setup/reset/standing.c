/* The relation of a master to its cluster: whether it has left, and whether an upgrade is running. */
#include "agent/base/common/rootpath.h"
#include "agent/setup/reset/steps.h"
#include "agent/state/generation/record.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/minority.h"
#include "agent/state/members/reconcile.h"
#include "agent/state/members/retired.h"

static bool was_retired_by_operator(const struct reset *r) {
        struct retired note;
        struct error unused;

        return retired_load(r->root, &note, &unused) == 0 && !strcmp(note.reason, RETIRED_BY_OPERATOR);
}

static bool was_removed_by_operator(const struct reset *r, const struct reset_cluster *c) {
        const uint64_t id = self_stored_id(r->root);
        struct error unused;

        return id != 0 && reconcile_marked(&c->client, id, &unused) > 0;
}

static bool may_be_lost(const struct reset *r, const struct reset_cluster *c) {
        struct vrrp_list own;
        struct error unused;
        struct lost lost;

        minority_load_list(r->root, &own);
        return lost_read(&c->client, &lost, NULL, &unused) < 0 || lost_has_machine(&lost, &c->node_ip, &own);
}

static bool has_left(const struct reset *r, const struct reset_cluster *c) {
        if (root_has(r->root, TRIARCH_RETIRED_FILE))
                return was_retired_by_operator(r);
        if (!c || r->self == SELF_CLONE)
                return r->journal.left;
        if (r->self == SELF_REPLACED)
                return r->journal.left || was_removed_by_operator(r, c);
        /* An external etcd outlives its last master. */
        if (c->own || c->masters.n == 0)
                return false;
        return r->journal.left || !may_be_lost(r, c);
}

/* Leaves the last knowledge unchanged if etcd does not answer. */
static void note_upgrade(struct reset *r, const struct etcd_client *client) {
        CLEANUP(config_freep) struct config *from = NULL;
        CLEANUP(record_done) struct record rec = { 0 };
        struct error unused;

        if (record_load(client, &rec, &unused) < 0)
                return;
        if (!record_desired(&rec) || rec.kind != RECORD_UPGRADE)
                *r->journal.upgrade = '\0';
        else if (r->config && generation_config(rec.current_gen, r->config, &from, &unused) == 0)
                snprintf(r->journal.upgrade, sizeof r->journal.upgrade, "%s", from->kubernetes_version);
}

void reset_note_standing(struct reset *r, const struct reset_cluster *c) {
        r->journal.left = has_left(r, c);
        if (root_has(r->root, TRIARCH_RETIRED_FILE))
                r->journal.node_gone = true;
        if (c)
                note_upgrade(r, &c->client);
}
