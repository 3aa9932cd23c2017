#include "agent/lifecycle/rollout/core/session.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/state/members/masters.h"
#include <errno.h>

void session_done(struct session *s) {
        record_done(&s->record);
        json_decref(s->listed);
        config_free(s->own);
        kept_connection_done(&s->connection);
}

static int by_name(const void *a, const void *b) {
        return strcmp(((const struct etcd_member *)a)->name, ((const struct etcd_member *)b)->name);
}

int session_list(struct session *s, struct error *e) {
        struct etcd_members m;
        int r = masters_list(s->own, &s->etcd.client, &m, e);

        if (r < 0)
                return r;
        qsort(m.v, m.n, sizeof *m.v, by_name);
        json_decref(s->listed);
        s->listed = json_array();
        s->joining = false;
        for (size_t i = 0; i < m.n; i++)
                if (m.v[i].learner || !*m.v[i].name)
                        s->joining = true;
                else
                        json_array_append_new(s->listed, json_string(m.v[i].name));
        return 0;
}

int session_refresh(struct session *s, struct error *e) {
        int r;

        etcd_own_pick(s->own, &s->etcd.client);
        if ((r = record_load(&s->etcd.client, &s->record, e)) < 0 || (r = session_list(s, e)) < 0)
                return r;
        return record_assume(&s->record, s->own, e);
}

int session_open(struct session *s, struct error *e) {
        int r = facts_etcd_init(&s->etcd, s->own, e);

        s->etcd.client.kept = &s->connection;
        return r < 0 ? r : session_refresh(s, e);
}

int session_store(struct session *s, struct error *e) {
        int r = record_store(&s->etcd.client, &s->record, e);

        if (r != 0)
                return r < 0 ? r : 0;
        error_set(e, EXIT_FAILED,
                  "another change was made at the same time, so nothing was changed. Check the current state "
                  "and try again");
        return -EAGAIN;
}

/* The record has an etcd lease before the switch starts and after it has completed. */
int session_check_adoption(const struct etcd_client *c, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(c, SESSION_ADOPTION_KEY, &v, e);

        if (r < 0 || v.revision == 0 || v.lease != 0)
                return r;
        return error_file(e, -EBUSY, NULL,
                          "the masters are switching from VRRP to the lease. Run `triarch adopt --finish` to "
                          "wait for the result");
}
