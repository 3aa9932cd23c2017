/* The settings that change keepalived's packets: authentication, the multicast group, the checksum and the
 * TTL. Each applies only in some instances, so they are evaluated after the whole instance has been read. */
#include "agent/lifecycle/adopt/keepalived_priv.h"
#include <netinet/ip.h>

/* ---- authentication ---- */

int keepalived_take_authentication(struct keepalived_parsing *p, const struct kstatement *s) {
        p->authentication = s;
        for (size_t i = 0; i < s->n_block; i++) {
                const char *word = s->block[i]->words[0], *value = kstatement_word(s->block[i], 1);

                if (!strcmp(word, "auth_type") && (!strcmp(value, "PASS") || !strcmp(value, "AH")))
                        p->auth_type = value;
                if (!strcmp(word, "auth_pass"))
                        p->auth_pass = value;
        }
        return 0;
}

/* Returns why keepalived ignores the authentication block, or NULL. */
static const char *why_unauthenticated(const struct keepalived_parsing *p) {
        if (p->instance->version == 3)
                return "VRRP version 3 does not support it";
        if (p->strict)
                return "strict mode does not allow it";
        if (!p->auth_type)
                return "auth_type is neither PASS nor AH";
        return p->auth_pass && *p->auth_pass ? NULL : "auth_pass is missing";
}

/* Takes the password. Like keepalived, uses its first 8 bytes. */
static void take_password(struct keepalived_parsing *p) {
        struct keepalived_instance *i = p->instance;

        memcpy(i->password.b, p->auth_pass, strnlen(p->auth_pass, sizeof i->password.b));
        keepalived_read_as(p, p->authentication,
                           "authentication: triarch uses the same password until `triarch adopt --finish`");
        for (const struct keepalived_instance *k = p->conf->instances; k < i; k++)
                if (k->vrid == i->vrid && vrrp_password_is_set(&k->password) &&
                    !vrrp_password_equal(&k->password, &i->password))
                        keepalived_add_note(p, p->authentication, "Authentication",
                                            "triarch supports one password per VRID, but %.30s has another. "
                                            "Make them equal. " KEEPALIVED_SAFE_CHANGE,
                                            k->name);
}

/* Tests for a backslash before a comment character, which keepalived's versions read differently. The word
 * ends at that character unless it is quoted. */
static bool has_escape(const char *password) {
        const size_t used = strnlen(password, sizeof(struct vrrp_password));

        for (size_t i = 0; i < used; i++)
                if (password[i] == '\\' && (!password[i + 1] || strchr("#!", password[i + 1])))
                        return true;
        return false;
}

static void finish_authentication(struct keepalived_parsing *p) {
        const char *why = why_unauthenticated(p);

        if (why)
                keepalived_read_as(p, p->authentication,
                                   "authentication: %s, so keepalived does not authenticate either", why);
        else if (!strcmp(p->auth_type, "AH"))
                keepalived_add_note(
                        p, p->authentication, "Authentication",
                        "auth_type AH is not supported. Change it to PASS. " KEEPALIVED_SAFE_CHANGE);
        else if (has_escape(p->auth_pass))
                keepalived_add_note(p, p->authentication, "Authentication",
                                    "auth_pass has a backslash whose meaning depends on keepalived's "
                                    "version. Choose a password without one. " KEEPALIVED_SAFE_CHANGE);
        else
                take_password(p);
}

/* ---- the multicast group ---- */

static bool is_multicast(const struct vrrp_ip *ip) {
        return ip->family == AF_INET ? ip->b[0] >> 4 == 0xe : ip->b[0] == 0xff;
}

int keepalived_take_group(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_group g = { .statement = s };

        if (vrrp_ip_parse(kstatement_word(s, 1), &g.ip) < 0 || !is_multicast(&g.ip))
                return keepalived_ignored(p, s, "a multicast address");
        if (!strcmp(s->words[0], "vrrp_mcast_group4"))
                p->global.group4 = g;
        else if (!strcmp(s->words[0], "vrrp_mcast_group6"))
                p->global.group6 = g;
        else
                p->group = g;
        return 0;
}

static void finish_group(struct keepalived_parsing *p) {
        const struct vrrp_ip standard = vrrp_group(p->instance->addresses[0].ip.family);
        const struct keepalived_group *g = &p->group;

        if (g->ip.family != standard.family)
                g = standard.family == AF_INET ? &p->global.group4 : &p->global.group6;
        if (g->ip.family != standard.family || vrrp_ip_equal(&g->ip, &standard))
                return;
        keepalived_add_note(p, g->statement, g->statement->words[0],
                            "%s %s: triarch uses the standard multicast group, %s. Remove this "
                            "line. " KEEPALIVED_SAFE_CHANGE,
                            g->statement->words[0], vrrp_ip_text(&g->ip).v, vrrp_ip_text(&standard).v);
}

/* ---- unicast ---- */

/* Without unicast_ttl, keepalived sends IPv4 with a TTL of 255, but IPv6 with the system's hop limit. */
static void check_ttl(struct keepalived_parsing *p, const struct kstatement *instance) {
        const struct kstatement *ttl = kstatement_find(instance, "unicast_ttl");
        uint64_t hops = p->instance->addresses[0].ip.family == AF_INET ? VRRP_HOPS : IPDEFTTL;

        if (ttl)
                (void)keepalived_number(kstatement_word(ttl, 1), 0, VRRP_HOPS, &hops);
        if (hops == VRRP_HOPS)
                return;
        keepalived_add_note(
                p, ttl ?: instance, "unicast_ttl",
                "keepalived sends advertisements with a TTL or hop limit of %u. triarch drops them, and "
                "would become a second VIP holder. Set \"unicast_ttl 255\" on all routers first",
                (unsigned)hops);
}

static void finish_unicast(struct keepalived_parsing *p, const struct kstatement *instance) {
        const struct kstatement *checksum = kstatement_find(instance, "old_unicast_checksum");
        const struct keepalived_instance *i = p->instance;

        check_ttl(p, instance);
        if (checksum && strcmp(kstatement_word(checksum, 1), "never") != 0 && i->version == 3 &&
            i->addresses[0].ip.family == AF_INET)
                keepalived_add_note(p, checksum, "old_unicast_checksum",
                                    "old_unicast_checksum: triarch does not support the checksum of old "
                                    "keepalived versions. Remove this line. " KEEPALIVED_SAFE_CHANGE);
}

void keepalived_finish_packet(struct keepalived_parsing *p, const struct kstatement *s) {
        const struct kstatement *xmit_base = kstatement_find(s, "vmac_xmit_base");

        if (p->authentication)
                finish_authentication(p);
        if (p->instance->n_peers > 0)
                finish_unicast(p, s);
        else
                finish_group(p);
        if (xmit_base && p->instance->use_vmac)
                keepalived_add_note(p, xmit_base, "vmac_xmit_base",
                                    "vmac_xmit_base: triarch sends advertisements from the virtual MAC");
}
