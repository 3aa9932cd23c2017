#include "agent/setup/join/generation.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/join/etcd.h"
#include "agent/state/generation/keys.h"
#include "agent/state/keys/rotation_rules.h"
#include "agent/state/keys/rules.h"
#include "agent/state/members/lost.h"
#include "agent/state/render/live_config.h"
#include <errno.h>
#include <sys/stat.h>
#include <time.h>

enum { CLOCK_MARGIN_S = 300 }; /* a join often follows a recovery at once, and the clocks may differ */

typedef int read_fn(const struct etcd_client *client, void *ret, struct error *e);

static bool pick_member(struct join_etcd *etcd) {
        if (!join_etcd_is_external(etcd->join))
                return join_etcd_list(etcd);
        etcd_own_pick(etcd->join->config, &etcd->client);
        return true;
}

/* Retries until a member of the cluster's etcd responds. */
static int read_etcd(struct join *join, const char *what, read_fn *read_once, void *ret, struct error *e) {
        struct join_etcd etcd;
        int r = join_etcd_begin(&etcd, join, what, join->config->timeouts.etcd_call_us, e);

        if (r == 0 && join_etcd_is_external(join))
                r = etcd_own_client(join->config, join->root, JOIN_ETCD_CALL_MS, &etcd.files, &etcd.client,
                                    e);
        while (r == 0) {
                if (pick_member(&etcd) && read_once(&etcd.client, ret, &etcd.why) >= 0)
                        break;
                r = join_etcd_pause(&etcd, e);
        }
        progress_clear();
        return r;
}

static int read_record(const struct etcd_client *client, void *ret, struct error *e) {
        return record_load(client, ret, e);
}

static int load_record(struct join *join, struct record *ret, struct error *e) {
        return read_etcd(join, "for the cluster's generation", read_record, ret, e);
}

static int read_has_lease(const struct etcd_client *client, void *ret, struct error *e) {
        int r = etcd_any(client, VIP_ETCD_MEMBERS, e);

        *(bool *)ret = r > 0;
        return r;
}

/* An adopted cluster may have no generation, so the lease's member list is the evidence. `adopt --finish`
 * stores it before it commits, and does not commit if etcd has a member that has not switched. */
int join_check_election(struct join *join, struct error *e) {
        const struct vip_config *v = config_vip(join->config);
        bool has_lease = false;
        int r;

        if (!v || v->transport != VIP_TRANSPORT_IP)
                return 0;
        if ((r = read_etcd(join, "for the VIP member list", read_has_lease, &has_lease, e)) < 0)
                return r;
        if (!has_lease)
                return 0;
        return error_file(e, -ESTALE, NULL,
                          "this machine enrolled with plain VRRP, but the cluster has switched to the lease "
                          "(etcd has the key " VIP_ETCD_MEMBERS
                          "), so the VIP would have two holders. Run `triarch join --undo` here, then join "
                          "with a new token");
}

/* The payload is deleted before this machine is added to etcd, so the number needs a file of its own. */
int join_generation_note(const struct join *join, int64_t number, struct error *e) {
        char text[32];

        if (number == 0)
                return 0;
        snprintf(text, sizeof text, "%lld\n", (long long)number);
        return join_file_put(join->root, JOIN_GENERATION, text, strlen(text), e);
}

/* Compares a master's timestamp with that of JOIN_CONFIG. Enrollment wrote that file and compared the clocks.
 * A timestamp in the future came from a wrong clock, and is ignored. */
static bool is_after_enrollment(const struct join *join, int64_t at_s, int64_t margin_s) {
        char path[PATH_MAX];
        struct stat st;

        if (root_path(path, join->root, JOIN_DIR "/" JOIN_CONFIG) < 0 || stat(path, &st) < 0)
                return false;
        return at_s >= st.st_mtime + margin_s && at_s <= time(NULL);
}

/* Enrollment waits for a rollout to finish, so a generation of the same second began afterwards. */
static bool began_after_enrollment(const struct join *join, const json_t *generation) {
        return generation_number(generation) > 1 && is_after_enrollment(join, json_int(generation, "at"), 0);
}

bool join_predates_recovery(const struct join *join, const struct lost *lost) {
        return is_after_enrollment(join, lost_recovered_s(lost), CLOCK_MARGIN_S);
}

static int read_lost(const struct etcd_client *client, void *ret, struct error *e) {
        return lost_read(client, ret, NULL, e);
}

/* A recovery drops the record of the generations, which would show an upgrade or a change of keys. */
static int check_no_recovery(struct join *join, struct error *e) {
        struct lost lost = { 0 };
        const int r = read_etcd(join, "for the cluster's generation", read_lost, &lost, e);

        if (r < 0 || !join_predates_recovery(join, &lost))
                return r;
        return error_file(
                e, -ESTALE, NULL,
                "the cluster was recovered after this machine enrolled, so its keys and configuration "
                "may be outdated. Run `triarch reset` here, then join again");
}

/* Older releases neither send the number nor store it. A recovery can lower it. */
bool join_is_outdated_by(const struct join *join, const json_t *generation) {
        CLEANUP(freep) char *text = NULL;
        size_t size;

        if (join_file_get(join->root, JOIN_GENERATION, &text, &size, NULL) < 0)
                return began_after_enrollment(join, generation);
        return strtoll(text, NULL, 10) != generation_number(generation);
}

static const json_t *wanted_generation(const struct record *rec) {
        return record_desired(rec) ?: rec->current_gen;
}

static bool has_current_signers(const struct config *c, const struct record *rec) {
        const struct rotations own = rotations_of(c);
        struct rotations current, wanted;
        struct error unused;

        return generation_rotations(rec->current_gen, c, &current, &unused) == 0 &&
               generation_rotations(wanted_generation(rec), c, &wanted, &unused) == 0 &&
               rotation_may_join(&own, &current, &wanted);
}

static bool has_current_keys(const struct config *c, const struct record *rec) {
        const struct key_state own = key_state_of(c);
        struct key_state current, wanted;
        struct error unused;

        return !rec->current_gen || (generation_keys(rec->current_gen, c, &current, &unused) == 0 &&
                                     generation_keys(wanted_generation(rec), c, &wanted, &unused) == 0 &&
                                     key_may_join(&own, &current, &wanted) && has_current_signers(c, rec));
}

static bool has_current_vip(const struct config *own, const struct config *current) {
        if (!config_vip(own) || !config_vip(current))
                return true;
        return config_is_vip(config_vip(own), &config_vip(current)->addresses[0].ip);
}

static int stale(struct error *e) {
        error_set(e, EXIT_FAILED,
                  "the cluster's configuration has changed since this machine enrolled, or a rollout is in "
                  "progress. Run `triarch reset` here, then join again");
        return -ESTALE;
}

/* A rollout sees a joining master only once it is an etcd member, and pulling images before that can take
 * long. */
int join_check_generation(struct join *join, struct error *e) {
        CLEANUP(config_freep) struct config *current_gen = NULL;
        CLEANUP(record_done) struct record rec = { 0 };
        const struct config *c = join->config;
        int r;

        if (is_offline_root(join->root))
                return 0;
        if ((r = check_no_recovery(join, e)) < 0 || (r = load_record(join, &rec, e)) < 0)
                return r;
        if (!rec.current_gen)
                return 0;
        if ((r = generation_config(rec.current_gen, c, &current_gen, e)) < 0)
                return r;
        if (record_desired(&rec) || join_is_outdated_by(join, rec.current_gen))
                return stale(e);
        if (!has_current_keys(c, &rec) || !has_current_vip(c, current_gen))
                return stale(e);
        if (live_config_compare(c->kubernetes_version, current_gen->kubernetes_version) < 0)
                return stale(e);
        return 0;
}

int join_check_keys(struct join *join, struct error *e) {
        CLEANUP(record_done) struct record rec = { 0 };
        int r;

        if (is_offline_root(join->root))
                return 0;
        if ((r = load_record(join, &rec, e)) < 0)
                return r;
        if (has_current_keys(join->config, &rec))
                return 0;
        return stale(e);
}

int join_patches(struct join *join, struct error *e) {
        CLEANUP(record_done) struct record rec = { 0 };
        CLEANUP(freep) char *text = NULL;
        char dir[PATH_MAX];
        size_t size;
        int r;

        if (is_offline_root(join->root) || join->config->patches_dir) /* --patches, or an earlier run */
                return 0;
        if ((r = load_record(join, &rec, e)) < 0)
                return r;
        if (!generation_patches_dir(generation_patches(rec.current_gen), dir))
                return 0;
        if ((r = generation_patches_write(generation_patches(rec.current_gen), dir, e)) < 0)
                return r;
        printf("[join] stored the patches of generation %lld in %s\n",
               (long long)generation_number(rec.current_gen), dir);
        if (!(join->config->patches_dir = strdup(dir)) ||
            config_render(join->config, false, &text, &size) < 0)
                return error_memory(e);
        return join_file_put(join->root, JOIN_CONFIG, text, size, e);
}
