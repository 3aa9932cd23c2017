/* The keywords of a vrrp_instance, and how triarch treats each of them. */
#include "agent/lifecycle/adopt/keepalived_priv.h"

enum { V2_INTERVAL_MAX_S = 255, INTERVAL_MIN_US = 10000 };
constexpr uint64_t INTERVAL_MAX_US = 40950000;
constexpr uint64_t INTERVAL_STEP_US = 10000;

/* ---- the election ---- */

/* The election settings of a keepalived instance: state, priority, weights and preemption. They depend on
 * each other and may appear in any order, so they are evaluated after the whole instance has been read.
 * The behavior was measured with keepalived 2.2.7. */

enum { PRIORITY_MAX = 254, PRIORITY_DEFAULT = 100 };
constexpr uint64_t PREEMPT_DELAY_MAX = 1000;

static int take_state(struct keepalived_parsing *p, const struct kstatement *s) {
        const char *state = s->n_words > 1 ? s->words[1] : "";

        if (p->master && !strcmp(state, "BACKUP")) {
                keepalived_read_as(p, s, "state BACKUP follows state MASTER, so keepalived ignores it");
                return 0;
        }
        p->state = s;
        p->master = !strcmp(state, "MASTER");
        if (!p->master && strcmp(state, "BACKUP") != 0)
                keepalived_read_as(p, s, "state \"%.20s\" is unknown, so keepalived uses BACKUP", state);
        return 0;
}

static int take_priority(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t v = PRIORITY_DEFAULT;

        if (s->n_words < 2 || !keepalived_number(s->words[1], 1, KEEPALIVED_OWNER, &v))
                keepalived_read_as(p, s,
                                   "priority \"%.20s\" is not a number from 1 to 255, so keepalived uses %d",
                                   s->n_words > 1 ? s->words[1] : "", PRIORITY_DEFAULT);
        p->priority_at = s;
        p->priority = (unsigned)v;
        return 0;
}

static int take_nopreempt(struct keepalived_parsing *p, const struct kstatement *s) {
        p->nopreempt = s;
        return 0;
}

static int take_preempt(struct keepalived_parsing *p, const struct kstatement *s) {
        (void)s;
        p->nopreempt = NULL;
        return 0;
}

static int take_preempt_delay(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t us = 0;

        if (s->n_words < 2 || !keepalived_seconds(s->words[1], PREEMPT_DELAY_MAX, &us) ||
            us > PREEMPT_DELAY_MAX * KEEPALIVED_SECOND_US) {
                keepalived_read_as(p, s,
                                   "preempt_delay \"%.20s\" is not a number of seconds from 0 to 1000, so "
                                   "keepalived ignores it",
                                   s->n_words > 1 ? s->words[1] : "");
                return 0;
        }
        p->preempt_delay = s;
        p->instance->preempt_delay_us = (uint32_t)us;
        return 0;
}

/* Computes the effective priority. State MASTER without a priority means the VRRP address owner (255). */
static void finish_priority(struct keepalived_parsing *p, const struct kstatement *s) {
        int effective;

        if (!p->priority_at)
                p->priority = p->master ? KEEPALIVED_OWNER : PRIORITY_DEFAULT;
        effective = (int)p->priority + keepalived_weights(p, s);
        if (p->priority == KEEPALIVED_OWNER)
                keepalived_add_note(
                        p,
                        p->priority_at ? p->priority_at
                        : p->state     ? p->state
                                       : s,
                        "AddressOwner",
                        "%s makes this router the VRRP address owner, which reclaims the VIP "
                        "regardless of its health. Set a priority of at most 254. If you ignore this "
                        "error, triarch uses 254",
                        p->priority_at ? "priority 255"
                                       : "state MASTER without a priority (which means 255)");
        else if (effective < 1)
                p->priority = 1;
        else
                p->priority = (unsigned)(effective < PRIORITY_MAX ? effective : PRIORITY_MAX);
        p->instance->priority = (uint8_t)p->priority;
}

static void finish_election(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_instance *i = p->instance;
        bool owner, master;

        finish_priority(p, s);
        owner = i->priority == KEEPALIVED_OWNER;
        /* In strict mode only the address owner starts as master. Without a state, the address owner does
         * too. */
        master = p->state ? p->master && (owner || !p->strict) : owner;
        i->nopreempt = p->nopreempt && !master && !owner;
        if (p->nopreempt && !i->nopreempt)
                keepalived_read_as(p, p->nopreempt, "nopreempt has no effect with %s, so keepalived preempts",
                                   master ? "state MASTER" : "priority 255");
        if (p->preempt_delay && (master || p->strict)) {
                keepalived_read_as(p, p->preempt_delay,
                                   "preempt_delay has no effect %s, so keepalived uses 0",
                                   master ? "with state MASTER" : "in strict mode");
                i->preempt_delay_us = 0;
        }
}

/* ---- the other keywords ---- */

static int take_interface(struct keepalived_parsing *p, const struct kstatement *s) {
        return keepalived_interface(p, s, p->instance->interface);
}

static int take_vrid(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t v = 0;
        int r = keepalived_whole(p, s, 1, 255, &v);

        if (r < 0)
                return r;
        p->instance->vrid = (uint8_t)v;
        p->vrid_given = true;
        return 0;
}

static int take_version(struct keepalived_parsing *p, const struct kstatement *s) {
        unsigned v = keepalived_version(p, s);

        if (v && p->version_given && v != p->instance->version)
                return keepalived_ignored(p, s, "the version that an earlier line sets");
        if (v)
                p->instance->version = (uint8_t)v;
        p->version_given |= v != 0;
        return 0;
}

/* Reads advert_int. finish_interval() applies the limits and rounding, which depend on the version. */
static int take_interval(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t us = 0;

        if (s->n_words < 2 || !keepalived_seconds(s->words[1], V2_INTERVAL_MAX_S, &us) ||
            us < INTERVAL_MIN_US || us > V2_INTERVAL_MAX_S * KEEPALIVED_SECOND_US) {
                keepalived_read_as(p, s,
                                   "advert_int \"%.20s\" is not a number of seconds from 0.01 to 255, so "
                                   "keepalived ignores it",
                                   s->n_words > 1 ? s->words[1] : "");
                return 0;
        }
        p->interval = s;
        p->instance->interval_us = (uint32_t)us;
        return 0;
}

static int take_accept(struct keepalived_parsing *p, const struct kstatement *s) {
        (void)s;
        p->instance->no_accept = false;
        return 0;
}

static int take_no_accept(struct keepalived_parsing *p, const struct kstatement *s) {
        (void)s;
        p->instance->no_accept = true;
        return 0;
}

static int take_strict(struct keepalived_parsing *p, const struct kstatement *s) {
        int v = keepalived_truth(s);

        if (v < 0)
                return keepalived_ignored(p, s, "on or off");
        p->strict = v;
        return 0;
}

static int take_vmac(struct keepalived_parsing *p, const struct kstatement *s) {
        static const char standard[] =
                "00:00:5e:00:0"; /* keepalived ignores an address in VRRP's own range */

        p->instance->use_vmac = true;
        if (s->n_words > 2 && strncasecmp(s->words[2], standard, sizeof standard - 1) != 0)
                keepalived_add_note(
                        p, s, "VirtualMAC",
                        "a custom virtual MAC is not supported; triarch uses the standard VRRP MAC address");
        return 0;
}

static int take_source(struct keepalived_parsing *p, const struct kstatement *s) {
        struct vrrp_ip ip;

        if (vrrp_ip_parse(kstatement_word(s, 1), &ip) < 0)
                return keepalived_ignored(p, s, "an IP address");
        p->instance->source = ip;
        p->source = s;
        return 0;
}

static int take_peer(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_instance *i = p->instance;
        struct vrrp_ip ip;

        if (i->n_peers == KEEPALIVED_PEERS)
                return error_at(p->e, s->file, s->line, 0, "too many unicast peers: the limit is %d",
                                KEEPALIVED_PEERS);
        if (vrrp_ip_parse(s->words[0], &ip) < 0)
                keepalived_read_as(p, s,
                                   "unicast_peer %.64s is not a valid IP address, so keepalived ignores it",
                                   s->words[0]);
        else if (i->n_peers > 0 && ip.family != i->peers[0].family)
                keepalived_read_as(p, s,
                                   "unicast_peer %.64s is not in the same address family as the first peer, "
                                   "so keepalived ignores it",
                                   s->words[0]);
        else
                i->peers[i->n_peers++] = ip;
        return 0;
}

static int take_peers(struct keepalived_parsing *p, const struct kstatement *s) {
        int r = 0;

        p->unicast = true;
        for (size_t i = 0; r == 0 && i < s->n_block; i++)
                r = take_peer(p, s->block[i]);
        return r;
}

const struct keepalived_keyword keepalived_words[] = {
        { "interface", TAKEN, NULL, take_interface },
        { "virtual_router_id", TAKEN, NULL, take_vrid },
        { "state", TAKEN, NULL, take_state },
        { "priority", TAKEN, NULL, take_priority },
        { "version", TAKEN, NULL, take_version },
        { "advert_int", TAKEN, NULL, take_interval },
        { "nopreempt", TAKEN, NULL, take_nopreempt },
        { "preempt", TAKEN, NULL, take_preempt },
        { "preempt_delay", TAKEN, NULL, take_preempt_delay },
        { "accept", TAKEN, NULL, take_accept },
        { "no_accept", TAKEN, NULL, take_no_accept },
        { "strict_mode", TAKEN, NULL, take_strict },
        { "use_vmac", TAKEN, NULL, take_vmac },
        { "unicast_src_ip", TAKEN, NULL, take_source },
        { "mcast_src_ip", TAKEN, NULL, take_source },
        { "unicast_peer", TAKEN, NULL, take_peers },
        { "authentication", TAKEN, NULL, keepalived_take_authentication },
        { "auth_hmac", REFUSED,
          "triarch does not support this authentication. Remove the block. " KEEPALIVED_SAFE_CHANGE, NULL },
        { "virtual_ipaddress", TAKEN, NULL, keepalived_take_addresses },
        { "track_script", LATER, NULL, NULL },
        { "track_interface", LATER, NULL, NULL },
        { "track_process", LATER, NULL, NULL },
        { "track_file", LATER, NULL, NULL },
        { "vmac_xmit_base", LATER, NULL, NULL },
        { "old_unicast_checksum", LATER, NULL, NULL },
        { "track_bfd", LEFT, "triarch has its own health checks (docs/health.md)", NULL },
        { "native_ipv6", NO_MATTER, NULL, NULL },
        { "skip_check_adv_addr", NO_MATTER, NULL, NULL },
        { "debug", NO_MATTER, NULL, NULL },
        { "unicast_ttl", LATER, NULL, NULL },
        { "check_unicast_src", NO_MATTER, NULL, NULL },
        { "garp_master_delay", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "garp_master_repeat", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "garp_master_refresh", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "garp_master_refresh_repeat", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "garp_lower_prio_delay", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "garp_lower_prio_repeat", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "notify", LEFT, "triarch does not run scripts on state changes", NULL },
        { "notify_master", LEFT, "triarch does not run scripts on state changes", NULL },
        { "notify_backup", LEFT, "triarch does not run scripts on state changes", NULL },
        { "notify_fault", LEFT, "triarch does not run scripts on state changes", NULL },
        { "notify_stop", LEFT, "triarch does not run scripts on state changes", NULL },
        { "smtp_alert", LEFT, "triarch does not send email", NULL },
        { "dont_track_primary", LEFT, "triarch releases the VIP when the link is down", NULL },
        { "virtual_ipaddress_excluded", REFUSED, "triarch includes every VIP in its advertisements", NULL },
        { "virtual_routes", REFUSED, "triarch moves only addresses, not routes", NULL },
        { "virtual_rules", REFUSED, "triarch moves only addresses, not routing rules", NULL },
        { "use_ipvlan", REFUSED, "triarch supports only the interface itself or a virtual MAC", NULL },
        { "use_vmac_addr", NO_MATTER, NULL, NULL }, /* applies to addresses that AddressInterface refuses */
        { "vrf", REFUSED, "triarch does not support VRFs", NULL },
        { "mcast_dst_ip", TAKEN, NULL, keepalived_take_group },
        { "down_timer_adverts", LEFT, KEEPALIVED_THREE_INTERVALS, NULL },
        { "garp_extra_if", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "notify_master_rx_lower_pri", LEFT, "triarch does not run scripts on state changes", NULL },
        { "lower_prio_no_advert", NO_MATTER, NULL, NULL },
        { "higher_prio_send_advert", NO_MATTER, NULL, NULL },
        { "promote_secondaries", NO_MATTER, NULL, NULL },
        { "track_src_ip", NO_MATTER, NULL, NULL },
        { "unicast_fault_no_peer", NO_MATTER, NULL, NULL },
        { "kernel_rx_buf_size", NO_MATTER, NULL, NULL },
        { "linkbeat_use_polling", LEFT, "triarch gets link state changes from the kernel", NULL },
};
const size_t keepalived_n_words = ARRAY_SIZE(keepalived_words);

/* ---- after the whole instance has been read ---- */

/* Rounds the interval like keepalived: to whole seconds in version 2, and to centiseconds up to 40.95 s in
 * version 3. */
static void finish_interval(struct keepalived_parsing *p) {
        struct keepalived_instance *i = p->instance;
        uint64_t step = i->version == 2 ? KEEPALIVED_SECOND_US : INTERVAL_STEP_US;
        uint64_t us = (i->interval_us + step / 2) / step * step;

        us = us < step ? step : us;
        if (i->version == 3 && us > INTERVAL_MAX_US)
                us = INTERVAL_MAX_US;
        if (us != i->interval_us)
                keepalived_read_as(p, p->interval,
                                   "advert_int %.20s: keepalived uses %g s in VRRP version %u",
                                   p->interval->words[1], (double)us / KEEPALIVED_SECOND_US, i->version);
        i->interval_us = (uint32_t)us;
        if (us > INTERVAL_MAX_US)
                keepalived_add_note(p, p->interval, "AdvertisementInterval",
                                    "advert_int %.20s: triarch supports at most 40.95 s. Reduce "
                                    "it. " KEEPALIVED_SAFE_CHANGE,
                                    p->interval->words[1]);
}

/* Applies strict mode, which implies no_accept except for the VRRP address owner. */
static void finish_accept(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_instance *i = p->instance;

        i->strict = p->strict && !i->no_accept && i->priority != KEEPALIVED_OWNER;
        i->no_accept |= i->strict;
        if (i->strict)
                keepalived_read_as(p, s,
                                   "%.60s: in strict mode, keepalived drops packets sent to the VIP if a "
                                   "firewall is available. The API endpoint continues to accept connections",
                                   i->name);
}

int keepalived_finish_instance(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_instance *i = p->instance;

        if (!p->vrid_given)
                return error_at(p->e, s->file, s->line, 0, "%.60s has no virtual_router_id", i->name);
        if (i->n_addresses == 0) {
                keepalived_add_note(p, s, NULL, "%.60s has no virtual_ipaddress", i->name);
                p->conf->n_instances--;
                if (!p->no_address)
                        p->no_address = s;
                return 0;
        }
        if (p->unicast && i->n_peers == 0)
                keepalived_read_as(p, s, "%.60s: unicast_peer is empty, so keepalived uses multicast",
                                   i->name);
        if (i->n_peers == 0 && !vrrp_ip_none(&i->source))
                keepalived_add_note(p, p->source, NULL,
                                    "%s: triarch sends advertisements from the interface's own address",
                                    p->source->words[0]);
        if (!*i->interface)
                snprintf(i->interface, sizeof i->interface, "%s", p->global.interface);
        if (i->addresses[0].ip.family == AF_INET6 && !p->version_given)
                i->version = 3;
        finish_election(p, s);
        finish_interval(p);
        keepalived_finish_packet(p, s);
        finish_accept(p, s);
        return 0;
}
