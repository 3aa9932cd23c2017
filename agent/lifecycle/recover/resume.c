/* The decision about the journal of an interrupted recovery. It may be weeks old, so it is resumed only while
 * the facts that it was written for still hold. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/unit_table.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/state/members/lost.h"

enum resume_verdict resume_decide(const struct resume_facts *f) {
        if (f->masters > 1 || (f->swapped && f->members > 1))
                return RESUME_OBSOLETE;
        if (f->swapped ? f->data_lost : f->written_since)
                return RESUME_OUTDATED;
        if (f->other_snapshot)
                return f->go_back ? RESUME_AGAIN : RESUME_OTHER_SNAPSHOT;
        /* Before the swap, a new plan costs nothing, and the same path may be another disk by now.
         * But it needs the old data, which an interrupted swap has already moved. */
        if (f->disks && !f->swapped && !f->data_lost)
                return RESUME_AGAIN;
        return f->other_disks ? RESUME_OTHER_DISKS : RESUME_CONTINUE;
}

/* ---- the facts ---- */

struct own_state {
        enum { OWN_UNKNOWN, OWN_LOST, OWN_READ } state;
        uint64_t revision;
        size_t members;
};

static bool ask_own(const struct recover *x, struct own_state *ret) {
        struct etcd_members members;
        struct etcd_store store;
        struct error unused;

        if (is_offline_root(x->root) || etcd_store_now(&x->client, &store, &unused) < 0 ||
            etcd_member_list_local(&x->client, &members, &unused) < 0)
                return false;
        *ret = (struct own_state){ OWN_READ, store.revision, members.n };
        return true;
}

/* Reads the database in place, so that a resumed run needs no space. A file that etcd is changing may only
 * seem damaged. */
static struct own_state read_own(const struct recover *x) {
        CLEANUP(database_done) struct database d = { 0 };
        CLEANUP(closep) int fd = -1;
        struct own_state own;
        char path[PATH_MAX];
        int r;

        if (ask_own(x, &own))
                return own;
        if ((r = root_path(path, x->data_dir, "/member/snap/db")) == 0)
                r = (fd = file_open(path)) < 0 ? fd : database_read(fd, &d);
        if (r == 0)
                return (struct own_state){ OWN_READ, d.revision, d.members.n };
        if (r == -ENOENT || (r == -EBADMSG && !data_dir_in_use(x->data_dir)))
                return (struct own_state){ .state = OWN_LOST };
        return (struct own_state){ .state = OWN_UNKNOWN };
}

/* Between the plan and the stop of the pods, a working API server always writes a little. Those writes count
 * only while it can continue. */
static bool was_written_since(const struct recover *x, const struct own_state *own) {
        if (own->state != OWN_READ ||
            root_has_below(x->root, POD_PARKED_DIR, control_pod_file(POD_APISERVER)))
                return false;
        return own->revision > recover_data_planned_for(&x->journal);
}

/* The list is replaced just after the masters were marked as removed. Only a later one shows a join. */
static int count_masters(const char *root, const struct config *c, size_t *ret, struct error *e) {
        struct vrrp_list list;
        struct lost lost;
        int r;

        if ((r = lost_load(root, &lost, e)) < 0 || (r = lost_last_list(root, c, NULL, &list, e)) < 0)
                return r;
        *ret = list.gen >= lost.since ? list.n : 1;
        return 0;
}

static int gather(const struct recover *x, struct resume_facts *ret, struct error *e) {
        const struct recover_journal *j = &x->journal;
        const struct own_state own = read_own(x);
        const bool swapped = recover_data_is_swapped(x);

        *ret = (struct resume_facts){
                .members = own.members,
                .swapped = swapped,
                .data_lost = own.state == OWN_LOST ||
                             (swapped && own.state == OWN_READ && own.revision < (uint64_t)j->revision),
                .written_since = was_written_since(x, &own),
                .other_snapshot = x->source && strcmp(x->source->verdict.sha256, j->from) != 0,
                .go_back = x->go_back,
                .disks = x->disks != NULL,
                .other_disks = x->disks && strncmp(x->disks, j->disks, sizeof j->disks - 1) != 0,
        };
        return count_masters(x->root, x->config, &ret->masters, e);
}

/* Leaves journal.next empty if the run had not yet marked any master as removed, because the cluster may have
 * continued to work since then. */
static int load_committed(const char *root, struct recover_journal *j, struct error *e) {
        struct lost lost;
        int r;

        if ((r = recover_journal_load(root, j, e)) < 0 || (r = lost_load(root, &lost, e)) < 0)
                return r;
        if (!*j->next || (uint64_t)j->lost_before == lost.since)
                *j = (struct recover_journal){ 0 };
        return 0;
}

bool recover_is_unfinished(const char *root, const struct config *c) {
        struct recover_journal j;
        struct error unused;
        size_t masters;

        if (!root_has(root, RECOVER_JOURNAL))
                return false;
        if (load_committed(root, &j, &unused) < 0 || count_masters(root, c, &masters, &unused) < 0)
                return true;
        return *j.next && masters <= 1;
}

/* ---- the consequences ---- */

int recover_discard(const struct recover *x, struct error *e) {
        enum { UNIT_S = 90 };
        static const char *const files[] = { RECOVER_BARE, RECOVER_JOURNAL };
        char path[PATH_MAX];
        int r;

        recover_log(
                "discarding the journal of an interrupted recovery, because the cluster has changed since");
        recover_data_discard(x);
        if (!is_offline_root(x->root) && unit_run_sequence(UNITS_RECOVER_START, UNIT_S, e) < 0)
                recover_log("warning: %s", e->message);
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if ((r = root_path(path, x->root, files[i])) < 0 || (r = file_remove(path)) < 0)
                        return error_errno(e, r, files[i], "failed to remove");
        return 0;
}

static int refuse(const struct recover *x, enum resume_verdict verdict, struct error *e) {
        if (verdict == RESUME_OTHER_SNAPSHOT)
                return error_set(e, EXIT_PREFLIGHT,
                                 "a recovery from different data is in progress. Run `triarch recover` to "
                                 "complete it, or add --go-back to start again with this snapshot");
        return error_set(
                e, EXIT_PREFLIGHT,
                "an interrupted recovery has already moved the old etcd data, so it cannot use --disk "
                "%s. To continue without that disk, run `triarch recover`. To start again with the "
                "disk's data, run `triarch recover --from %.*s --go-back`",
                x->disks, (int)strcspn(x->disks, ","), x->disks);
}

int recover_resume_plan(struct recover *x, struct error *e) {
        struct resume_facts facts;
        int r;

        if ((r = load_committed(x->root, &x->journal, e)) < 0 || !*x->journal.next)
                return r;
        /* Files were lost since. The new plan restores them, or fails in the same way. */
        if (recover_machine_read(x, e) < 0) {
                x->journal = (struct recover_journal){ 0 };
                return 0;
        }
        if ((r = gather(x, &facts, e)) < 0)
                return r;
        x->resume = resume_decide(&facts);
        switch (x->resume) {
        case RESUME_CONTINUE:
                return 0;
        case RESUME_OTHER_SNAPSHOT:
        case RESUME_OTHER_DISKS:
                return refuse(x, x->resume, e);
        case RESUME_OBSOLETE:
                x->journal = (struct recover_journal){ 0 };
                return recover_discard(x, e);
        default: /* The member list no longer has the lost masters, so only the journal knows them. */
                x->journal = (struct recover_journal){ .masters = x->journal.masters };
                x->was_set_up = facts.swapped && root_has(x->root, KUBE_KUBELET_CONF);
                return 0;
        }
}
