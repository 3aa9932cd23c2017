/* triarch's own keys in etcd. Their writers are stopped on all masters, so a key's revision shows whether an
 * interrupted run, on any master, has already mapped it. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/clients/etcd_scan.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/lifecycle/remove/removal.h"
#include "agent/state/generation/record.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/traces.h"

#define MOVE_KEY "/triarch/readdress" /* the ID of the last move, written before any key is mapped */

enum { ETCD_MS = 10000, PAUSE_MS = 300 };

/* Drops the previous generation, because `config undo` would restore those of its addresses that the mapping
 * does not list. Patches and shared files stay, because their directories are named after their digests. */
static char *map_record(const struct mapping *m, const char *text) {
        CLEANUP(record_done) struct record rec = { 0 };
        CLEANUP(freep) char *config = NULL;

        if (record_parse(text, strlen(text), &rec) < 0)
                return NULL;
        config = mapping_apply(m, generation_text(rec.current_gen));
        if (!config || json_object_set_new(rec.current_gen, "config", json_string(config)) < 0)
                return NULL;
        json_decref(TAKE_PTR(rec.previous));
        return record_render(&rec);
}

static const char *const prefixes[] = { RECORD_KEY,          VIP_ETCD_MEMBERS, LOST_KEY,
                                        LOST_REMOVED_PREFIX, REMOVAL_PREFIX,   "/triarch/enroll/" };

struct visitor {
        struct readdress_journal *journal;
        uint64_t began;
        const struct etcd_client *client;
        struct error *e;
};

/* Finds the revision at which the first master began to map the keys. */
static int begin(const char *id, const struct etcd_client *client, uint64_t *ret, struct error *e) {
        for (;;) {
                CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
                int r = etcd_get(client, MOVE_KEY, &v, e);

                *ret = v.revision;
                if (r < 0)
                        return r;
                if (v.data && !strcmp(v.data, id))
                        return 0;
                /* The next round reads the revision of this write, or of another master's. */
                if ((r = etcd_put_if(client, MOVE_KEY, v.revision, id, strlen(id), e)) < 0)
                        return r;
        }
}

static int map_key(struct readdress_journal *j, uint64_t began, const struct etcd_client *client,
                   const char *key, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(freep) char *text = NULL;
        int r = etcd_get(client, key, &v, e);

        if (r < 0)
                return r;
        if (!v.data || v.revision > began)
                return 0;
        text = !strcmp(key, RECORD_KEY) ? map_record(&j->mapping, v.data)
                                        : mapping_apply(&j->mapping, v.data);
        if (!text)
                return error_set(e, EXIT_FAILED, "failed to parse the etcd key %s", key);
        return etcd_put_over(client, key, &v, text, strlen(text), e);
}

/* The scan does not report revisions, so map_key() reads the value again. */
static int on_key(void *userdata, const char *key, const uint8_t *value, size_t size) {
        const struct visitor *v = userdata;
        int r = map_key(v->journal, v->began, v->client, key, v->e);

        (void)value;
        (void)size;
        return r < 0 ? r : 0;
}

static int map_keys(struct readdress *x, const struct etcd_client *client, struct error *e) {
        struct readdress_journal *j = &x->journal;
        uint64_t began;
        int r = begin(j->id, client, &began, e);

        for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
                for (struct etcd_scan scan = { 0 }; !scan.end && r >= 0;)
                        r = etcd_scan_page(client, prefixes[i], &scan, on_key,
                                           &(struct visitor){ j, began, client, e }, e);
        for (const struct vrrp_ip *old = j->masters; old < j->masters + j->n_masters && r >= 0; old++)
                if (mapping_from(&j->mapping, old) && !mapping_to(&j->mapping, old))
                        r = traces_remove_endpoint(x->config, client, vrrp_ip_text(old).v, e);
        return r < 0 ? r : 0;
}

int readdress_keys(struct readdress *x, struct error *e) {
        const struct waiting w = wait_begin(x->config->timeouts.control_plane_us, PAUSE_MS);
        struct progress progress = { .phase = "readdress" };
        struct etcd_client client;
        struct etcd_files files;
        int r = etcd_own_client(x->config, "", ETCD_MS, &files, &client, e);

        if (r < 0)
                return r;
        while ((r = map_keys(x, &client, e)) < 0) {
                if (!wait_more(&w))
                        break;
                progress_update(&progress, &w, "for etcd", e->message);
        }
        progress_clear();
        return r;
}
