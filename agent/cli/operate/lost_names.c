#include "agent/cli/operate/lost_names.h"
#include "agent/state/members/list.h"

static const struct vrrp_list_member *find_by_name(const struct vrrp_list *masters, const char *word) {
        struct vrrp_ip unused;

        if (vrrp_ip_parse(word, &unused) == 0)
                return NULL;
        for (size_t i = 0; i < masters->n; i++)
                if (members_is(&masters->v[i], word))
                        return &masters->v[i];
        return NULL;
}

/* Returns NULL if the address is the new one of one pair and the old one of another, as in a swap. */
static const struct vrrp_ip *old_address(const struct mapping *applied, const struct vrrp_ip *ip) {
        const struct mapping_pair *as_new = applied ? mapping_to(applied, ip) : NULL, *as_old;

        if (!as_new)
                return ip;
        as_old = mapping_from(applied, ip);
        return !as_old || as_old == as_new ? &as_new->from : NULL;
}

int lost_names_resolve(const char *lost, const struct vrrp_list *masters, const struct mapping *applied,
                       char **ret, struct error *e) {
        CLEANUP(freep) char *words = strdup(lost), *list = strdup("");
        char *rest = words, *longer;

        if (!words || !list)
                return error_memory(e);
        for (const char *word; (word = strtok_r(rest, ", \t\n", &rest));) {
                const struct vrrp_list_member *m = find_by_name(masters, word);
                const struct vrrp_ip *old = m ? old_address(applied, &m->address) : NULL;

                if (m && !old)
                        return error_set(e, EXIT_INPUT,
                                         "--lost: cannot tell the old address of %s, because the move in "
                                         "progress reuses addresses. Specify its old node IP",
                                         word);
                if (asprintf(&longer, "%s%s%s", list, *list ? "," : "", old ? vrrp_ip_text(old).v : word) < 0)
                        return error_memory(e);
                free(list);
                list = longer;
        }
        *ret = TAKE_PTR(list);
        return 0;
}
