#include "agent/machine/host/syn_timeout.h"
#include "agent/base/common/wait.h"
#include "vrrp/link/nftables.h"
#include <errno.h>

#define TABLE "triarch_failover"

enum { DRAIN_MS = 2000, BATCH_SIZE = 512 };

static bool exists(uint8_t family) {
        alignas(struct nlmsghdr) uint8_t buf[BATCH_SIZE] = { 0 };
        struct vrrp_nft b = { .buf = buf, .table = TABLE, .family = family };

        vrrp_nft_request(&b, NFT_MSG_GETTABLE, 0);
        return vrrp_nft_send(&b, NULL) == 0;
}

static int change(uint8_t family, uint16_t request, struct error *e) {
        alignas(struct nlmsghdr) uint8_t buf[BATCH_SIZE] = { 0 };
        struct vrrp_nft b = { .buf = buf, .table = TABLE, .family = family };
        int r;

        if (!exists(family))
                return 0;
        vrrp_nft_begin(&b);
        vrrp_nft_request(&b, request, 0);
        vrrp_nft_commit(&b);
        r = vrrp_nft_send(&b, NULL);
        if (r < 0 && r != -ENOENT)
                return error_errno(e, r, NULL, "failed to remove the nftables table %s " TABLE,
                                   family == NFPROTO_IPV4 ? "ip" : "ip6");
        return 0;
}

static int change_both(uint16_t request, struct error *e) {
        const int r = change(NFPROTO_IPV4, request, e);

        if (r < 0)
                return r;
        return change(NFPROTO_IPV6, request, e);
}

int syn_timeout_remove(struct error *e) {
        int r;

        if (!exists(NFPROTO_IPV4) && !exists(NFPROTO_IPV6))
                return 0;
        /* The kernel detaches a timeout policy only from the entries in its table, and some kernels then free
         * it at once. So the rules go first, and the packets that they have matched get time to pass. */
        if ((r = change_both(NFT_MSG_DELRULE, e)) < 0)
                return r;
        wait_pause(DRAIN_MS);
        return change_both(NFT_MSG_DELTABLE, e);
}
