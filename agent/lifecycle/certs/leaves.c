#include "agent/lifecycle/certs/leaves.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/time_text.h"
#include "agent/state/members/list.h"
#include "agent/state/render/values.h"
#include "pki/kind.h"
#include "pki/leaf.h"

struct pki_params leaves_params(const char *root, const struct config *c) {
        const struct phase_ctx ctx = { .root = root, .config = c, .needs_no_address = true };
        struct pki_params p = { 0 };

        (void)render_pki_params(&ctx, &p, NULL); /* fails only for a missing placement */
        return p;
}

/* Derives the position from the name if there is no member list, as with plain VRRP. Consecutively
 * numbered names get different positions. */
static unsigned place_by_name(const char *name) {
        enum { PLACES = 5 };
        unsigned sum = 0;

        for (; name && *name; name++)
                sum += (unsigned char)*name;
        return sum % PLACES;
}

static unsigned find_place(const char *root, const char *name) {
        struct vrrp_list list;
        char path[PATH_MAX];

        if (root_path(path, root, TRIARCH_MEMBERS_FILE) < 0 || members_load(path, &list, NULL) < 0)
                return place_by_name(name);
        for (unsigned i = 0; i < list.n; i++)
                if (name && strcmp(list.v[i].name, name) == 0)
                        return i;
        return 0;
}

struct due leaves_due(const char *root, const struct config *c) {
        return (struct due){ .life_s = c->certificate_validity_s, .place = find_place(root, c->node_name) };
}

int leaves_check_cas(const struct pki_params *p, struct error *e) {
        char day[TIME_TEXT_SIZE];
        struct pki_leaf ca;

        for (enum pki_kind k = PKI_KIND_CLUSTER; k <= PKI_KIND_ETCD; k++)
                if (pki_leaf_named(p, pki_kind_row(k), &ca) > 0 && !ca.missing && ca.ends < p->now)
                        return error_set(e, EXIT_PREFLIGHT,
                                         "the %s expired on %.10s, so the control plane cannot roll out a "
                                         "change. " LEAVES_CA_EXPIRED,
                                         pki_kind_title(k),
                                         time_text((struct timespec){ .tv_sec = ca.ends }, day));
        return 0;
}
