/* `triarch vip`. */
#include "agent/base/clients/agent.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/decimal.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/settings.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/needs.h"
#include "agent/cli/parse.h"
#include "agent/cli/status/text.h"
#include "agent/lifecycle/adopt/finish.h"
#include "agent/state/members/reconcile.h"
#include "agent/state/members/vip_rotate.h"
#include "vrrp/link/address.h"
#include "vrrp/link/vmac.h"
#include <errno.h>

/* ---- the rotation of the key ---- */

struct rotate_options {
        const char *root, *config_file, *socket_path; /* socket_path NULL: the configuration's */
        bool new_key, send, drop_old;
};

static void print_line(void *userdata, const char *text) {
        (void)userdata;
        puts(text);
        fflush(stdout);
}

/* Rotates the VIP key on all masters at once. etcd distributes the keys, and each agent confirms that it
 * has loaded them. */
static int in_cluster(const char *root, struct config *c, struct error *e) {
        struct reconcile x;
        int r;

        if ((r = config_resolve(c, e)) < 0 || (r = reconcile_init(&x, root, c, NULL, e)) < 0)
                return r;
        x.say = print_line;
        x.agent = true;
        if ((r = reconcile_rotate_keys(&x, e)) < 0)
                return r;
        puts("former masters cannot read the new VIP key. Their etcd credentials and CA keys remain valid "
             "until you replace the CAs");
        snapshot_save_or_warn(root, c);
        return r;
}

/* Finds the key file, which must be the same for all groups that use the sealed transport. */
static int key_file(const struct config *c, const char **ret, struct error *e) {
        *ret = NULL;
        for (size_t i = 0; i < c->vips.n; i++) {
                const struct vip_config *v = &c->vips.items[i];

                if (v->transport != VIP_TRANSPORT_SEALED)
                        continue;
                if (*ret && strcmp(*ret, v->key_file) != 0)
                        return error_set(
                                e, EXIT_INPUT,
                                "the VIP groups use different key files (%s, %s). Rotate these keys manually",
                                *ret, v->key_file);
                *ret = v->key_file;
        }
        return *ret ? 0
                    : error_set(e, EXIT_INPUT,
                                "no VIP group has a key: only the sealed transport uses one (see "
                                "vip.transport and vip.keyFile)");
}

static int step_of(const struct rotate_options *o, enum vip_rotate_step *ret, struct error *e) {
        *ret = o->new_key    ? VIP_ROTATE_NEW
               : o->send     ? VIP_ROTATE_SEND
               : o->drop_old ? VIP_ROTATE_DROP
                             : VIP_ROTATE_NONE;
        if (o->new_key + o->send + o->drop_old > 1)
                return error_set(e, EXIT_INPUT,
                                 "vip rotate-key: specify only one of --new, --send and --drop-old");
        return 0;
}

static int run_rotation(const struct rotate_options *o, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        enum vip_rotate_step step;
        const char *path;
        int r;

        if ((r = step_of(o, &step, e)) < 0 || (r = config_load(o->config_file, NULL, &c, e)) < 0)
                return r;
        if (c->cluster && step != VIP_ROTATE_NONE)
                return error_set(e, EXIT_INPUT,
                                 "vip rotate-key: in a cluster, one command runs all steps on all masters. "
                                 "Run it without --new, --send or --drop-old");
        if (c->cluster)
                return in_cluster(o->root, c, e);
        if (step == VIP_ROTATE_NONE)
                return error_set(e, EXIT_INPUT,
                                 "vip rotate-key: no step specified. Run it with --new on one member and "
                                 "copy the key file to the others, then with --send on each member, then "
                                 "with --drop-old on each member");
        if ((r = key_file(c, &path, e)) < 0)
                return r;
        return vip_rotate(step, path, o->socket_path ? o->socket_path : c->socket_path, e);
}

/* ---- status ---- */

enum { FOLLOW_MS = 3000, PAUSE_MS = 20 };

struct vip {
        struct common common;
        const char *socket_path, *config_file, *group;
        bool new_key, send, drop_old, force;
        uint64_t vrid; /* from --group; 0 if not given */
};

static const char *socket_of(const struct vip *v) {
        return v->socket_path ? v->socket_path : TRIARCH_SOCKET;
}

static int print_report(const struct vip *v, const json_t *report, struct error *e) {
        json_t *o = json_pack("{s:O, s:O, s:O?, s:O?}", "vip", json_object_get(report, "vip"), "peers",
                              json_object_get(report, "peers"), "vips", json_object_get(report, "vips"),
                              "members", json_object_get(report, "members"));

        if (!o)
                return error_set(e, EXIT_FAILED, "the response from %s is not a valid status report",
                                 socket_of(v));
        return print_json(o, e);
}

static int print_text(json_t *response, struct error *e) {
        CLEANUP(status_report_done) struct status_report report = { 0 };
        const int r = status_report_read(response, STATUS_SANITIZED, &report, e);

        if (r < 0)
                return r;
        status_text_vip(stdout, &report);
        return 0;
}

static int status(const struct vip *v, const char *arg, struct error *e) {
        json_t *report = NULL;
        int r = agent_status(socket_of(v), &report, e);

        (void)arg;
        if (r < 0)
                return r;
        if (v->common.json)
                r = print_report(v, report, e);
        else
                r = print_text(report, e);
        json_decref(report);
        return r;
}

/* ---- move ---- */

/* Copies the name of the VIP's owner from the agent's report, or "" if the owner is unknown. */
static void owner_of(const json_t *report, const char *address, char out[256]) {
        const json_t *vip;
        size_t i;

        out[0] = '\0';
        json_array_foreach(json_object_get(report, "vips"), i, vip) {
                const char *name = json_text(vip, "ownerName");

                if (!strcmp(json_text(vip, "address"), address))
                        snprintf(out, 256, "%s", *name ? name : json_text(vip, "owner"));
        }
}

/* Waits until a node other than `from` holds the VIP. */
static int wait_for_owner(const struct vip *v, const char *address, const char *from, struct error *e) {
        struct waiting w = wait_begin(FOLLOW_MS * UINT64_C(1000), PAUSE_MS);
        char owner[256] = "";

        do {
                json_t *report = NULL;
                int r = agent_status(socket_of(v), &report, e);

                if (r < 0)
                        return r;
                owner_of(report, address, owner);
                json_decref(report);
                if (*owner && strcmp(owner, from) != 0) {
                        clean_line(stdout, "%s: %s -> %s", address, from, owner);
                        return 0;
                }
        } while (wait_more(&w));
        return error_set(e, EXIT_FAILED, "the VIP %s was released, but %s", address,
                         *owner ? "the same node acquired it again" : "no other node has acquired it yet");
}

static json_t *request_body(const struct vip *v) {
        json_t *o = json_object();

        if (v->vrid)
                json_object_set_new(o, "group", json_integer((json_int_t)v->vrid));
        if (v->force)
                json_object_set_new(o, "force", json_true());
        return o;
}

static int post(const struct vip *v, const char *path, json_t *body, json_t **ret, struct error *e) {
        CLEANUP(freep) char *text = body ? json_dumps(body, 0) : NULL;

        json_decref(body);
        if (!text)
                return error_memory(e);
        return agent_post(socket_of(v), path, text, ret, e);
}

static int move(const struct vip *v, const char *node, struct error *e) {
        CLEANUP(json_decrefp) json_t *answer = NULL;
        json_t *body = request_body(v);
        int r;

        if (node)
                json_object_set_new(body, "to", json_string(node));
        if ((r = post(v, "/v1/vip/move", body, &answer, e)) < 0)
                return r;
        return wait_for_owner(v, json_text(answer, "address"), json_text(answer, "from"), e);
}

static int standby(const struct vip *v, const char *word, struct error *e) {
        bool on = !strcmp(word, "on");
        json_t *body;
        int r;

        /* This is not refused, because it is the remedy if the last master is lost during the switch. */
        if (!on && root_has("", FINISH_VRRP_CONFIG))
                clean_line(stderr, "triarch: warning: this master is switching from VRRP to the lease. If "
                                   "another master "
                                   "can still run VRRP, run `triarch vip standby on --force` now to prevent "
                                   "a second holder of the VIP");
        body = request_body(v);
        json_object_set_new(body, "on", json_boolean(on));
        if ((r = post(v, "/v1/vip/standby", body, NULL, e)) == 0)
                puts(on ? "this node is in standby" : "this node is no longer in standby");
        return r;
}

/* ---- flush ---- */

static int flush_one(const struct vrrp_ip *ip, struct error *e) {
        unsigned removed = 0;
        int r = vrrp_address_flush(ip, NULL, &removed);

        if (r < 0)
                return error_set(e, EXIT_FAILED, "failed to remove the VIP %s: %s%s", vrrp_ip_text(ip).v,
                                 strerror(-r),
                                 r == -EPERM ? ". Run this command as root or with CAP_NET_ADMIN" : "");
        if (removed > 0)
                printf("removed the VIP %s from %u interface%s\n", vrrp_ip_text(ip).v, removed,
                       removed == 1 ? "" : "s");
        return 0;
}

static int flush_vmacs(struct error *e) {
        unsigned removed = 0;
        int r = vrrp_vmac_flush(0, &removed);

        if (r < 0)
                return error_set(e, EXIT_FAILED, "failed to remove the virtual MAC interfaces: %s",
                                 strerror(-r));
        if (removed > 0)
                printf("removed %u virtual MAC interface%s\n", removed, removed == 1 ? "" : "s");
        return 0;
}

/* Removes the VIPs from every interface, because the configuration may have changed since they were added.
 * Continues after a failure, to remove as much as possible. */
static int flush(const struct vip *v, const char *arg, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        char standard[PATH_MAX];
        int r, worst = 0;

        (void)arg;
        if (root_path(standard, v->common.root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = config_load(v->config_file ? v->config_file : standard, NULL, &c, e)) < 0)
                return r;
        for (size_t i = 0; i < c->vips.n && !is_offline_root(v->common.root);
             i++) /* --root has no interfaces */
                for (size_t j = 0; j < c->vips.items[i].n_addresses; j++)
                        if ((r = flush_one(&c->vips.items[i].addresses[j].ip, e)) < 0)
                                worst = r;
        for (size_t i = 0; i < c->pool.n && !is_offline_root(v->common.root); i++)
                if ((r = flush_one(&c->pool.v[i], e)) < 0)
                        worst = r;
        if (!is_offline_root(v->common.root) && (r = flush_vmacs(e)) < 0)
                worst = r;
        return worst;
}

/* Makes the agent reload its keys, for triarch-agent.service. The socket path comes from the
 * configuration. If that is no longer readable, the agent most likely still listens on the default path. */
static int reload(const struct vip *v, const char *arg, struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        const char *file = v->config_file ? v->config_file : TRIARCH_CONFIG_FILE, *path = socket_of(v);

        (void)arg;
        if (!v->socket_path) {
                int r = config_load(file, NULL, &c, e);

                if (r < 0 && v->config_file)
                        return r;
                if (r == 0)
                        path = c->socket_path;
        }
        return agent_post(path, "/v1/keys/reload", "{}", NULL, e);
}

static int rotate_key(const struct vip *v, const char *arg, struct error *e) {
        struct rotate_options o = { .root = v->common.root,
                                    .config_file = v->config_file,
                                    .socket_path = v->socket_path,
                                    .new_key = v->new_key,
                                    .send = v->send,
                                    .drop_old = v->drop_old };
        char standard[PATH_MAX];

        (void)arg;
        if (root_path(standard, v->common.root, TRIARCH_CONFIG_FILE) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if (!o.config_file)
                o.config_file = standard;
        return run_rotation(&o, e);
}

/* ---- verbs ---- */

static const struct verb {
        const char *name;
        int (*fn)(const struct vip *v, const char *arg, struct error *e);
        int min_args, max_args;
} verbs[] = {
        { "status", status, 0, 0 }, { "move", move, 0, 1 },     { "standby", standby, 1, 1 },
        { "flush", flush, 0, 0 },   { "reload", reload, 0, 0 }, { "rotate-key", rotate_key, 0, 0 },
};

static int run(struct vip *v, char **args, int n, struct error *e) {
        if (v->group && !decimal_parse(v->group, 1, 255, &v->vrid))
                return error_set(e, EXIT_INPUT,
                                 "invalid --group \"%s\": expected a virtualRouterID from 1 to 255",
                                 v->group);
        if (!strcmp(args[0], "standby") && n == 2 && strcmp(args[1], "on") != 0 &&
            strcmp(args[1], "off") != 0)
                return error_set(e, EXIT_INPUT, "vip standby: invalid argument \"%s\": expected on or off",
                                 args[1]);
        for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
                int r;

                if (strcmp(args[0], verbs[i].name) != 0 || n - 1 < verbs[i].min_args ||
                    n - 1 > verbs[i].max_args)
                        continue;
                if ((r = needs_check(&v->common, e)) < 0)
                        return r;
                return verbs[i].fn(v, n > 1 ? args[1] : NULL, e);
        }
        return error_set(e, EXIT_INPUT, "vip %s: unexpected or missing argument. See `triarch vip %s --help`",
                         args[0], args[0]);
}

int cmd_vip(int argc, char **argv) {
        struct vip v = { 0 };
        struct error e;
        int r;
        const struct binding table[] = {
                { "socket", &v.socket_path }, { "config", &v.config_file },
                { "group", &v.group },        { "force", &v.force },
                { "new", &v.new_key },        { "send", &v.send },
                { "drop-old", &v.drop_old },  { 0 },
        };

        r = command_parse(argc, argv, "vip", table, &v.common, &e);
        if (r != 0 || (r = command_check_options("vip", table, &v.common, &e)) < 0)
                return r < 0 ? error_print(&e) : EXIT_DONE;
        return run(&v, v.common.args, v.common.n_args, &e) < 0 ? error_print(&e) : EXIT_DONE;
}
