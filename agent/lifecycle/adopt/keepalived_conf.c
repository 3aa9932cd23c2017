/* The top level of keepalived.conf: global_defs and the blocks next to it. */
#include "agent/base/util/file.h"
#include "agent/lifecycle/adopt/keepalived_priv.h"

/* ---- global_defs ---- */

unsigned keepalived_version(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t v = 0;

        if (s->n_words < 2 || !keepalived_number(s->words[1], 2, 3, &v))
                keepalived_read_as(p, s, "%s \"%.20s\" is neither 2 nor 3, so keepalived ignores it",
                                   s->words[0], s->n_words > 1 ? s->words[1] : "");
        return (unsigned)v;
}

static int take_version(struct keepalived_parsing *p, const struct kstatement *s) {
        unsigned v = keepalived_version(p, s);

        if (v)
                p->global.version = v;
        return 0;
}

static int take_global_strict(struct keepalived_parsing *p, const struct kstatement *s) {
        (void)s;
        p->global.strict = true;
        return 0;
}

static int take_default_interface(struct keepalived_parsing *p, const struct kstatement *s) {
        return keepalived_interface(p, s, p->global.interface);
}

static const struct keepalived_keyword global_keywords[] = {
        { "vrrp_version", TAKEN, NULL, take_version },
        { "vrrp_strict", TAKEN, NULL, take_global_strict },
        { "default_interface", TAKEN, NULL, take_default_interface },
        { "vrrp_mcast_group4", TAKEN, NULL, keepalived_take_group },
        { "vrrp_mcast_group6", TAKEN, NULL, keepalived_take_group },
        { "net_namespace", LEFT, "keepalived ignores it inside global_defs", NULL },
        { "router_id", NO_MATTER, NULL, NULL },
        { "process_names", NO_MATTER, NULL, NULL },
        { "script_user", NO_MATTER, NULL, NULL },
        { "enable_script_security", NO_MATTER, NULL, NULL },
        { "vrrp_skip_check_adv_addr", NO_MATTER, NULL, NULL },
        { "max_auto_priority", NO_MATTER, NULL, NULL },
        { "vrrp_priority", NO_MATTER, NULL, NULL },
        { "vrrp_no_swap", NO_MATTER, NULL, NULL },
        { "vrrp_rt_priority", NO_MATTER, NULL, NULL },
        { "dynamic_interfaces", NO_MATTER, NULL, NULL },
        { "vrrp_garp_interval", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_gna_interval", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_garp_master_delay", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_garp_master_repeat", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_garp_master_refresh", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "notification_email", LEFT, "triarch does not send email", NULL },
        { "notification_email_from", LEFT, "triarch does not send email", NULL },
        { "smtp_server", LEFT, "triarch does not send email", NULL },
        { "smtp_connect_timeout", NO_MATTER, NULL, NULL },
        { "vrrp_garp_lower_prio_delay", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_garp_lower_prio_repeat", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_garp_master_refresh_repeat", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_garp_extra_if", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_min_garp", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_down_timer_adverts", LEFT, KEEPALIVED_THREE_INTERVALS, NULL },
        { "vrrp_startup_delay", LEFT, "triarch joins the election when this machine is healthy", NULL },
        { "vmac_prefix", NO_MATTER, NULL, NULL },
        { "vmac_addr_prefix", NO_MATTER, NULL, NULL },
        { "vrrp_iptables", NO_MATTER, NULL, NULL },
        { "vrrp_ipsets", NO_MATTER, NULL, NULL },
        { "nftables", NO_MATTER, NULL, NULL },
        { "vrrp_check_unicast_src", NO_MATTER, NULL, NULL },
        { "vrrp_lower_prio_no_advert", NO_MATTER, NULL, NULL },
        { "vrrp_higher_prio_send_advert", NO_MATTER, NULL, NULL },
        { "lvs_sync_daemon", LEFT, "triarch does not provide IPVS load balancing", NULL },
        { "checker_priority", NO_MATTER, NULL, NULL },
        { "enable_snmp_vrrp", LEFT,
          "triarch provides Prometheus metrics instead of SNMP (docs/operations/monitoring.md)", NULL },
};

/* ---- the whole file ---- */

static const struct keepalived_keyword *find_keyword(const struct keepalived_keyword *table, size_t n,
                                                     const char *word) {
        for (size_t i = 0; i < n; i++)
                if (!strcmp(table[i].word, word))
                        return &table[i];
        return NULL;
}

static int read_one(struct keepalived_parsing *p, const struct kstatement *s,
                    const struct keepalived_keyword *table, size_t n) {
        const struct keepalived_keyword *k = find_keyword(table, n, s->words[0]);

        if (!k) {
                int length = (int)strcspn(s->words[0], "=: "); /* "auth_pass=x" contains a secret */

                keepalived_add_note(p, s, NULL, "%.*s: unknown to triarch", length < 60 ? length : 60,
                                    s->words[0]);
                return 0;
        }
        if (k->meaning == LEFT)
                keepalived_add_note(p, s, NULL, "%s: %s", k->word, k->why);
        if (k->meaning == REFUSED && (!s->opens || s->n_block > 0)) /* an empty block has no effect */
                keepalived_add_note(p, s, k->word, "%s: %s", k->word, k->why);
        return k->meaning == TAKEN ? k->take(p, s) : 0;
}

static int read_global(struct keepalived_parsing *p, const struct kstatement *s) {
        int r = 0;

        p->global.script_security |= kstatement_find(s, "enable_script_security") != NULL;
        p->global.script_user |= kstatement_find(s, "script_user") != NULL;
        for (size_t i = 0; r == 0 && i < s->n_block; i++)
                r = read_one(p, s->block[i], global_keywords, ARRAY_SIZE(global_keywords));
        return r;
}

static bool is_known(const struct keepalived_conf *c, const char *name) {
        for (size_t i = 0; i < c->n_instances; i++)
                if (!strcmp(c->instances[i].name, name))
                        return true;
        return false;
}

static int read_instance(struct keepalived_parsing *p, const struct kstatement *s) {
        struct keepalived_conf *c = p->conf;
        int r = 0;

        if (s->n_words < 2)
                return error_at(p->e, s->file, s->line, 0, "vrrp_instance requires a name");
        if (is_known(c, s->words[1])) {
                keepalived_read_as(p, s, "vrrp_instance %.60s is a duplicate, so keepalived ignores it",
                                   s->words[1]);
                return 0;
        }
        if (c->n_instances == KEEPALIVED_INSTANCES)
                return error_at(p->e, s->file, s->line, 0, "too many vrrp_instance blocks: the limit is %d",
                                KEEPALIVED_INSTANCES);
        p->instance = &c->instances[c->n_instances++];
        *p->instance = (struct keepalived_instance){ .name = s->words[1],
                                                     .file = s->file,
                                                     .line = s->line,
                                                     .version = (uint8_t)p->global.version,
                                                     .interval_us = KEEPALIVED_SECOND_US };
        *p = (struct keepalived_parsing){
                .conf = c, .global = p->global, .e = p->e, .instance = p->instance, .strict = p->global.strict
        };
        for (size_t i = 0; r == 0 && i < s->n_block; i++)
                r = read_one(p, s->block[i], keepalived_words, keepalived_n_words);
        return r < 0 ? r : keepalived_finish_instance(p, s);
}

/* Accepts a sync group with a single instance, which many configurations use only for notifications. */
static int read_sync_group(struct keepalived_parsing *p, const struct kstatement *s) {
        size_t n = 0;

        for (size_t i = 0; i < ktree_count(p->conf->tree); i++)
                n += keepalived_in_sync_group(s, ktree_at(p->conf->tree, i));
        keepalived_add_note(
                p, s, n > 1 ? "vrrp_sync_group" : NULL,
                "vrrp_sync_group: with transport ip, triarch elects the holder of each virtual router "
                "independently");
        return 0;
}

static int read_virtual_server(struct keepalived_parsing *p, const struct kstatement *s) {
        if (kstatement_find(s, "real_server"))
                keepalived_add_note(p, s, "virtual_server",
                                    "virtual_server: triarch does not provide IPVS load balancing, so it "
                                    "would stop with keepalived");
        else
                keepalived_read_as(p, s, "virtual_server has no real_server, so keepalived ignores it");
        return 0;
}

static const struct keepalived_keyword top_keywords[] = {
        { "global_defs", NO_MATTER, NULL, NULL }, /* read in an earlier pass */
        { "vrrp_instance", TAKEN, NULL, read_instance },
        { "vrrp_script", LEFT, "triarch has its own health checks (docs/health.md)", NULL },
        { "vrrp_track_process", LEFT, "triarch has its own health checks (docs/health.md)", NULL },
        { "track_file", LEFT, "triarch has its own health checks (docs/health.md)", NULL },
        { "vrrp_track_file", LEFT, "triarch has its own health checks (docs/health.md)", NULL },
        { "bfd_instance", LEFT, "triarch has its own health checks (docs/health.md)", NULL },
        { "garp_group", LEFT, KEEPALIVED_OWN_ANNOUNCEMENTS, NULL },
        { "vrrp_sync_group", TAKEN, NULL, read_sync_group },
        { "virtual_server", TAKEN, NULL, read_virtual_server },
        { "virtual_server_group", LEFT, "triarch does not provide IPVS load balancing", NULL },
        { "static_ipaddress", REFUSED,
          "the address would be lost without keepalived. Move it to the system's network configuration",
          NULL },
        { "static_routes", REFUSED, "the routes would be lost without keepalived", NULL },
        { "net_namespace", LEFT, "triarch runs in the network namespace in which it is started", NULL },
        { "static_rules", REFUSED, "the rules would be lost without keepalived", NULL },
};

/* Reports which ID the conditions were matched against. The ID is not in the file, and may differ if
 * keepalived is started manually. */
static void note_condition(struct keepalived_parsing *p) {
        const char *id;
        struct kstatement s = { 0 };

        if ((s.line = ktree_condition(p->conf->tree, &s.file, &id)))
                keepalived_read_as(p, &s,
                                   "conditions (@ID) are evaluated with this keepalived's ID, \"%.60s\"", id);
}

/* Reads global_defs first, because it applies wherever it appears in the file. */
static int read_tree(struct keepalived_parsing *p) {
        const struct ktree *t = p->conf->tree;
        int r = 0;

        note_condition(p);
        for (size_t i = 0; r == 0 && i < ktree_count(t); i++)
                if (!strcmp(ktree_at(t, i)->words[0], "global_defs"))
                        r = read_global(p, ktree_at(t, i));
        for (size_t i = 0; r == 0 && i < ktree_count(t); i++)
                r = read_one(p, ktree_at(t, i), top_keywords, ARRAY_SIZE(top_keywords));
        return r;
}

static int read_conf(struct keepalived_conf *c, const char *name, const char *root, bool local,
                     struct error *e) {
        struct keepalived_parsing p = { .conf = c,
                                        .global = { .root = root, .local = local, .version = 2 },
                                        .e = e };
        int r = read_tree(&p);

        if (r < 0 || c->n_instances > 0)
                return r;
        if (!p.no_address)
                return error_at(e, name, 0, 0, "no vrrp_instance found");
        return error_at(e, p.no_address->file, p.no_address->line, 0,
                        p.no_address->opens ? "%.100s has no virtual_ipaddress"
                                            : "virtual_ipaddress: \"%.100s\" is not a valid IP address, and "
                                              "no other address is configured",
                        p.no_address->words[p.no_address->opens]);
}

static int load(const char *root, const char *file, bool local, struct keepalived_conf **ret,
                struct error *e) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = calloc(1, sizeof *c);
        int r;

        if (!c)
                return error_memory(e);
        if ((r = ktree_load(root, file, &c->tree, e)) < 0 || (r = read_conf(c, file, root, local, e)) < 0)
                return r;
        *ret = TAKE_PTR(c);
        return 0;
}

int keepalived_conf_load(const char *root, const char *file, struct keepalived_conf **ret, struct error *e) {
        return load(root, file, false, ret, e);
}

int keepalived_conf_load_local(const char *file, struct keepalived_conf **ret, struct error *e) {
        return load("", file, true, ret, e);
}

int keepalived_conf_parse(const char *text, size_t size, const char *name, struct keepalived_conf **ret,
                          struct error *e) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = calloc(1, sizeof *c);
        int r;

        if (!c)
                return error_memory(e);
        if ((r = ktree_parse(text, size, name, &c->tree, e)) < 0 ||
            (r = read_conf(c, name, NULL, false, e)) < 0)
                return r;
        *ret = TAKE_PTR(c);
        return 0;
}

unsigned keepalived_conf_line(const struct keepalived_conf *c, const struct keepalived_instance *i,
                              const char *word, const char **ret_file) {
        const struct kstatement *s = NULL;

        for (size_t k = 0; !s && k < ktree_count(c->tree); k++)
                if (ktree_at(c->tree, k)->line == i->line && ktree_at(c->tree, k)->file == i->file)
                        s = ktree_at(c->tree, k);
        if (s)
                s = kstatement_find(s, word);
        *ret_file = s ? s->file : i->file;
        return s ? s->line : i->line;
}

void keepalived_conf_free(struct keepalived_conf *c) {
        if (!c)
                return;
        ktree_free(c->tree);
        secret_free_bytes(c, sizeof *c);
}
