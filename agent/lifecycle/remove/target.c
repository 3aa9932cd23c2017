#include "agent/lifecycle/remove/target.h"

bool target_find(const struct removal *r, const char *node, bool destroyed, struct master_ref *ret) {
        const struct membership_master *listed = membership_find(&r->members, node);
        const struct master_ref *found = listed ? &listed->who : NULL;

        for (size_t i = 0; i < r->n_open; i++)
                if (master_ref_is(&r->open[i], node))
                        found = &r->open[i];
        if (!found)
                return false;
        *ret = *found;
        ret->destroyed = destroyed;
        return true;
}

int target_not_found(const struct removal *r, const char *node, struct error *e) {
        char names[512] = "";

        for (size_t i = 0, at = 0; i < r->members.n; i++, at = strlen(names))
                snprintf(names + at, sizeof names - at, "%s%s", i ? ", " : "", r->members.v[i].who.name);
        return error_set(e, EXIT_INPUT,
                         "master \"%.253s\" not found. The masters are: %s. To add a master, run `triarch "
                         "token create --print-join-command`",
                         node, names);
}

int target_check(const struct membership_master *listed, const struct master_ref *old, struct error *e) {
        if (listed && listed->self)
                return error_set(e, EXIT_FAILED,
                                 "cannot remove %s because it is this machine. Run the command on another "
                                 "master, or run `triarch reset` here",
                                 old->name);
        if (listed && listed->answers && old->destroyed)
                return error_set(e, EXIT_FAILED,
                                 "%s is not destroyed: it responds at %s. To remove a running master, omit "
                                 "--old-machine-destroyed",
                                 old->name, old->address);
        return 0;
}
