#include "agent/lifecycle/certs/peer_status.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/state_file.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/certs/verify_file.h"
#include "agent/state/members/masters.h"

#define REJECTED_FILE "refused.json" /* {"apiserver": NODE} */
#define RENEWED_FILE  "renewed.json"

enum { KEY_SIZE = sizeof PEER_STATUS_KEYS + NODE_NAME_SIZE, PAUSE_MS = 100, LEAVING_MS = 2000 };

/* ---- used by the renewal ---- */

static void wait_for_end(struct unit_bus *b, unsigned limit_ms) {
        struct waiting w = wait_begin(limit_ms * UINT64_C(1000), PAUSE_MS);
        char state[32];

        while (unit_state(b, UNIT_UPKEEP, state, NULL) == 0 && !strcmp(state, "active") && wait_more(&w))
                ;
}

/* A service that is about to exit would miss the start request, so wait for that first. A service that
 * keeps running exchanges the status within a minute. */
void peer_status_ask(unsigned limit_ms) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        if (unit_bus_open(&b, NULL) < 0)
                return;
        wait_for_end(b, LEAVING_MS);
        if (unit_start(b, UNIT_UPKEEP, limit_ms / 1000, NULL) == 0)
                wait_for_end(b, limit_ms);
}

void peer_status_note_renewed(time_t at, size_t count) {
        CLEANUP(jread_decref) json_t *o = json_pack("{s:I, s:i}", "at", (json_int_t)at, "count", (int)count);

        (void)state_file_store("", RENEWED_FILE, o);
}

struct peer_status_due peer_status_due(const struct config *c, const struct verification *v,
                                       const struct pki_leaf *leaf, const struct due *d) {
        CLEANUP(jread_decref) json_t *rejected = state_file_load("", REJECTED_FILE);
        const char *other = json_text(rejected, leaf->name);
        struct peer_status_due due = { .at = verify_due_at(v, leaf, d, *other) };

        if (due.at > due_at(leaf, d)) {
                due.here = verify_state(v, leaf) == VERIFY_ROLLED_BACK;
                snprintf(due.by, sizeof due.by, "%s",
                         !due.here      ? other
                         : c->node_name ? c->node_name
                                        : "this master");
        }
        return due;
}

/* ---- reading the other masters' status ---- */

static const char *key_of(const char *node, char out[KEY_SIZE]) {
        snprintf(out, KEY_SIZE, PEER_STATUS_KEYS "%.*s", NODE_NAME_SIZE - 1, node);
        return out;
}

int peer_status_load(const struct etcd_client *client, const char *node, json_t **ret, struct error *e) {
        static const struct jread_field format_alone[] = { { 0 } };
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        CLEANUP(jread_decref) json_t *o = NULL;
        char key[KEY_SIZE];
        int r = etcd_get(client, key_of(node, key), &v, e);

        if (r < 0)
                return r;
        o = v.data ? jread_parse(v.data, v.size) : NULL;
        *ret = jread_object(o, format_alone, NULL) == 0 ? TAKE_PTR(o) : NULL;
        return 0;
}

static int read_peer(const struct etcd_client *client, const char *node, json_t *rejected, struct error *e) {
        CLEANUP(jread_decref) json_t *status = NULL;
        int r = peer_status_load(client, node, &status, e);
        const char *name;
        json_t *why;

        json_object_foreach(json_object_get(status, "refused"), name, why) {
                json_object_set_new(rejected, name, json_string(node));
        }
        return r;
}

static int read_peers(const struct config *c, const struct etcd_client *client, struct error *e) {
        CLEANUP(jread_decref) json_t *rejected = json_object(), *before = state_file_load("", REJECTED_FILE);
        struct etcd_members members;
        int r = masters_list(c, client, &members, e);

        for (size_t i = 0; r == 0 && i < members.n; i++)
                if (*members.v[i].name && strcmp(members.v[i].name, c->node_name) != 0)
                        r = read_peer(client, members.v[i].name, rejected, e);
        if (r < 0)
                return r;
        if (json_object_size(rejected) == 0)
                state_file_remove("", REJECTED_FILE);
        else if (!json_equal(rejected, before))
                (void)state_file_store("", REJECTED_FILE,
                                       rejected); /* a full disk also prevents a new verification */
        return 0;
}

/* ---- publishing this master's status ---- */

static json_t *own_status(const struct config *c) {
        json_t *refused = json_object(), *held = json_object();
        struct pki_params p = leaves_params("", c);
        struct due d = leaves_due("", c);
        struct pki_leaf leaf;
        time_t next = 0;

        for (size_t i = 0; pki_leaf_at(&p, i, &leaf, NULL) != 0; i++) {
                struct peer_status_due due;
                struct verification v;

                if (!leaf.signer || leaf.missing || leaf.external)
                        continue;
                v = verify_file_load("", leaf.name);
                due = peer_status_due(c, &v, &leaf, &d);
                if (verify_holds_others(&v, &leaf))
                        json_object_set_new(
                                refused, leaf.name,
                                json_string(*v.why ? v.why : "its verification is still in progress"));
                if (*due.by)
                        json_object_set_new(
                                held, leaf.name,
                                json_pack("{s:s, s:I}", "by", due.by, "until", (json_int_t)due.at));
                if (next == 0 || due.at < next)
                        next = due.at;
        }
        return json_pack("{s:i, s:I, s:o?, s:o, s:o}", "format", 1, "due", (json_int_t)next, "renewed",
                         state_file_load("", RENEWED_FILE), "refused", refused, "held", held);
}

/* Publishes the status. It is compared with the value in etcd, not with the last one published, because
 * etcd may have been reverted. */
static int publish(const struct config *c, const struct etcd_client *client, struct error *e) {
        CLEANUP(jread_decref) json_t *o = own_status(c);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_COMPACT) : NULL;
        char key[KEY_SIZE];

        if (!text)
                return error_memory(e);
        return etcd_put_own(client, key_of(c->node_name, key), text, e);
}

int peer_status_exchange(const struct config *c, const struct etcd_client *client, struct error *e) {
        int r = read_peers(c, client, e);

        if (r < 0)
                return r;
        return publish(c, client, e);
}
