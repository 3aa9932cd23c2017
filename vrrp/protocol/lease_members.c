/* Generations of the member list: lease rules 12 and 16. */
#include "vrrp/protocol/lease_priv.h"

#include <string.h>

void vrrp_lease_note_peer(struct vrrp_lease *l, const struct vrrp_lease_msg *m, uint64_t now) {
        struct vrrp_lease_peer *p = vrrp_lease_peer(l, m->src);

        if (!p)
                return;
        p->gen = m->gen;
        p->seen = true;
        p->last_us = now;
        p->rank = m->rank;
        p->rank.id = m->src;
        p->standby = m->standby;
}

static void send_list(struct vrrp_lease *l, uint64_t dst, struct vrrp_lease_actions *out) {
        vrrp_lease_send(l, dst, VRRP_LEASE_NACK, out)->list = &l->p.list;
}

/* Sends the list to one peer, at most once per A/4, so that two members with slow disks do not flood the
 * network. */
static void send_list_to_peer(struct vrrp_lease *l, uint64_t id, uint64_t now,
                              struct vrrp_lease_actions *out) {
        struct vrrp_lease_peer *p = vrrp_lease_peer(l, id);

        if (!p || (p->nack_us && now - p->nack_us < l->p.interval_us / 4))
                return; /* its address is unknown, or the list was just sent to it */
        p->nack_us = now;
        send_list(l, id, out);
}

void vrrp_lease_notify_removed(struct vrrp_lease *l, uint64_t now, struct vrrp_lease_actions *out) {
        if (now < l->lost_us)
                return;
        l->lost_us = now + l->p.interval_us / 2;
        send_list(l, VRRP_LIST_LOST, out);
}

/* Withdraws as soon as a newer list lacks this node (lease rule 16). Withdrawing is safe without storing
 * the list, and the disk of a booting machine may take longer than the silent period. */
static void withdraw_if_dropped(struct vrrp_lease *l, const struct vrrp_list *list, uint64_t now,
                                struct vrrp_lease_actions *out) {
        if (!LEASE_RULE(DROPPED) || list->gen <= l->dropped_gen || vrrp_list_find(list, l->p.self))
                return;
        l->dropped_gen = list->gen;
        if (LEASE_RULE(NOT_LISTED))
                vrrp_lease_withdraw(l, now, "this node is no longer in the member list", out);
}

/* Checks whether that generation is being written to disk. After D it is requested again, because the
 * write may have failed. */
static bool storing(const struct vrrp_lease *l, uint64_t gen, uint64_t now) {
        return gen <= l->storing_gen && now - l->storing_us < l->d_us;
}

static void store(struct vrrp_lease *l, const struct vrrp_list *list, uint64_t now,
                  struct vrrp_lease_actions *out) {
        if (storing(l, list->gen, now))
                return;
        l->storing_gen = list->gen;
        l->storing_us = now;
        vrrp_lease_act(out, VRRP_LEASE_STORE);
        out->list = list;
}

/* Handles a message from another generation. A peer that is behind gets our list. So does a peer that is
 * ahead: it then sees that this node is behind, and replies with its own list. */
void vrrp_lease_other_gen(struct vrrp_lease *l, const struct vrrp_lease_msg *m, uint64_t now,
                          struct vrrp_lease_actions *out) {
        bool list = m->type == VRRP_LEASE_NACK && m->list && vrrp_list_check(m->list) == 0;

        if (list && m->list->gen > l->p.list.gen) {
                withdraw_if_dropped(l, m->list, now, out);
                store(l, m->list, now, out);
        } else if (m->gen < l->p.list.gen || !storing(l, m->gen, now))
                send_list_to_peer(l, m->src, now, out);
}

/* Keeps the state of the peers that remain listed, except for acknowledgments and probe replies, which
 * were given under the old list. */
static void keep_peers(struct vrrp_lease *l, const struct vrrp_list *list) {
        struct vrrp_lease_peer old[VRRP_LIST_MEMBERS];

        memcpy(old, l->peers, sizeof old);
        memset(l->peers, 0, sizeof l->peers);
        for (size_t i = 0; i < list->n; i++) {
                const struct vrrp_list_member *m = vrrp_list_find(&l->p.list, list->v[i].id);

                if (!m)
                        continue;
                l->peers[i] = old[m - l->p.list.v];
                l->peers[i].probe = 0;
                if (LEASE_RULE(FORGET_ACKS))
                        l->peers[i].ack_us = 0;
        }
}

void vrrp_lease_adopt(struct vrrp_lease *l, const struct vrrp_list *list, uint64_t now,
                      struct vrrp_lease_actions *out) {
        if (list->gen <= l->p.list.gen || vrrp_list_check(list) < 0)
                return;
        keep_peers(l, list);
        l->p.list = *list;
        l->probe_first = l->probe + 1;
        l->counters.list_changes++;
        if (!LEASE_RULE(KEEP_PROMISE))
                l->promise.src = 0;
        if (LEASE_RULE(NOT_LISTED) && !vrrp_lease_listed(l))
                vrrp_lease_withdraw(l, now, "this node is no longer in the member list",
                                    out); /* lease rule 10 */
        if (l->started && list->n > 1)
                send_list(l, 0, out);
}
