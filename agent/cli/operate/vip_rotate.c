#include "agent/state/members/vip_rotate.h"
#include "agent/base/config/settings.h"
#include "agent/state/members/reconcile.h"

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

static int step_of(const struct vip_rotate_options *o, enum vip_rotate_step *ret, struct error *e) {
        *ret = o->new_key    ? VIP_ROTATE_NEW
               : o->send     ? VIP_ROTATE_SEND
               : o->drop_old ? VIP_ROTATE_DROP
                             : VIP_ROTATE_NONE;
        if (o->new_key + o->send + o->drop_old > 1)
                return error_set(e, EXIT_INPUT,
                                 "vip rotate-key: specify only one of --new, --send and --drop-old");
        return 0;
}

int vip_rotate_command(const struct vip_rotate_options *o, struct error *e) {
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
