/* agent/base/clients/etcd_maintenance.h and agent/lifecycle/remove/peer_lock.h from the command line, for a
 * real etcd without TLS.
 *
 * etcdcare ENDPOINT space | sending | compact | defragment | end-nospace | lead-by ENDPOINT | holder | forget
 * NODE */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_maintenance.h"
#include "agent/base/clients/etcd_status.h"
#include "agent/lifecycle/remove/peer_lock.h"
#include <inttypes.h>

static int space(const struct etcd_client *c, struct error *e) {
        struct etcd_status status;
        struct etcd_space s;
        int r;

        if ((r = etcd_status(c, &status, e)) == 0 && (r = etcd_space_ask(c, &s, e)) == 0)
                printf("quota=%" PRIu64 " MiB=%" PRIu64 " full=%d leads=%d problem=%s\n", s.quota,
                       s.size >> 20, status.full, status.leader == status.id, status.problem);
        return r;
}

static int run(const struct etcd_client *c, const char *verb, const char *arg, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        struct etcd_client other = *c;
        struct lock_record record;
        int r;

        other.endpoint = arg;
        if (!strcmp(verb, "sending"))
                return puts(etcd_sends_snapshot(c) ? "yes" : "no");
        if (!strcmp(verb, "space"))
                return space(c, e);
        if (!strcmp(verb, "compact"))
                return (r = etcd_get(c, "none", &v, e)) < 0 ? r : etcd_compact(c, v.at, e);
        if (!strcmp(verb, "defragment"))
                return etcd_defragment(c, e);
        if (!strcmp(verb, "end-nospace"))
                return etcd_disarm_nospace(c, e);
        if (!strcmp(verb, "lead-by"))
                return (r = etcd_get(&other, "none", &v, e)) < 0 ? r : etcd_move_leader(c, v.from, e);
        if (!strcmp(verb, "forget"))
                return peer_lock_forget(c, arg, e);
        if ((r = peer_lock_holder(c, &record, e)) >= 0)
                puts(r ? record.node : "nobody");
        return r;
}

int main(int argc, char **argv) {
        struct error e = { 0 };

        if (argc < 3)
                return EXIT_INPUT;
        if (run(&(struct etcd_client){ argv[1], "", "", "", .timeout_ms = 30000 }, argv[2],
                argc > 3 ? argv[3] : "", &e) >= 0)
                return 0;
        puts(e.message);
        return 1;
}
