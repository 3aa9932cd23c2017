/* The top level of keepalived.conf: global_defs and the blocks next to it. */
#include "agent/base/common/decimal.h"
#include "agent/lifecycle/adopt/keepalived_priv.h"
#include <stdarg.h>

/* Tells whether one of the first n notes is a refusal with this name. */
static bool has_refusal(const struct keepalived_conf *c, size_t n, const char *refusal) {
        for (size_t i = 0; i < n; i++)
                if (c->notes[i].refusal && !strcmp(c->notes[i].refusal, refusal))
                        return true;
        return false;
}

/* Drops the last note that is informational or repeats an earlier refusal. A full table always has one,
 * because there are fewer names of refusals than notes. */
static void drop_note(struct keepalived_conf *c) {
        size_t i = c->n_notes - 1;

        while (i > 0 && c->notes[i].refusal && !has_refusal(c, i, c->notes[i].refusal))
                i--;
        c->n_notes--;
        memmove(&c->notes[i], &c->notes[i + 1], (c->n_notes - i) * sizeof c->notes[0]);
}

/* Adds a note. A full table keeps at least one refusal of each name, because each one blocks the adoption. */
PRINTF_LIKE(5, 0)
static void put_note(struct keepalived_conf *c, const struct kstatement *s, const char *refusal, bool read_as,
                     const char *fmt, va_list ap) {
        struct keepalived_note *n;

        if (c->n_notes == KEEPALIVED_NOTES) {
                c->n_notes_more++;
                if (!refusal || has_refusal(c, c->n_notes, refusal))
                        return;
                drop_note(c);
        }
        n = &c->notes[c->n_notes++];
        n->file = s->file;
        n->line = s->line;
        n->refusal = refusal;
        n->read_as = read_as;
        vsnprintf(n->text, sizeof n->text, fmt, ap);
}

void keepalived_add_note(struct keepalived_parsing *p, const struct kstatement *s, const char *refusal,
                         const char *fmt, ...) {
        va_list ap;

        va_start(ap, fmt);
        put_note(p->conf, s, refusal, false, fmt, ap);
        va_end(ap);
}

void keepalived_read_as(struct keepalived_parsing *p, const struct kstatement *s, const char *fmt, ...) {
        va_list ap;

        va_start(ap, fmt);
        put_note(p->conf, s, NULL, true, fmt, ap);
        va_end(ap);
}

int keepalived_error(const struct keepalived_parsing *p, const struct kstatement *s, const char *what) {
        return error_at(p->e, s->file, s->line, 0, "%s \"%.100s\": %s", s->words[0],
                        s->n_words > 1 ? s->words[1] : "", what);
}

/* ---- values ---- */

int keepalived_whole(const struct keepalived_parsing *p, const struct kstatement *s, uint64_t min,
                     uint64_t max, uint64_t *ret) {
        char text[64];

        if (s->n_words > 1 && decimal_parse(s->words[1], min, max, ret))
                return 0;
        snprintf(text, sizeof text, "must be an integer from %llu to %llu", (unsigned long long)min,
                 (unsigned long long)max);
        return keepalived_error(p, s, text);
}

/* Parses seconds such as "1" or "0.25". Digits after the sixth decimal place are ignored. */
bool keepalived_seconds(const char *text, uint64_t max_s, uint64_t *ret_us) {
        const char *dot = strchr(text, '.');
        uint64_t s, us = 0, digit = KEEPALIVED_SECOND_US / 10;
        char before[16];

        snprintf(before, sizeof before, "%.*s", dot ? (int)(dot - text < 15 ? dot - text : 15) : 15, text);
        if (!decimal_parse(before, 0, max_s, &s) || (!dot && strlen(text) > 15))
                return false;
        for (const char *c = dot ? dot + 1 : ""; *c; c++, digit /= 10) {
                if (*c < '0' || *c > '9')
                        return false;
                us += digit * (uint64_t)(*c - '0');
        }
        *ret_us = s * KEEPALIVED_SECOND_US + us;
        return true;
}

/* Parses on|off|true|false|yes|no; a missing value means on. Returns -1 for anything else. */
int keepalived_truth(const struct kstatement *s) {
        static const char *const on[] = { "on", "true", "yes" }, *const off[] = { "off", "false", "no" };

        if (s->n_words < 2)
                return 1;
        for (size_t i = 0; i < ARRAY_SIZE(on); i++) {
                if (!strcmp(s->words[1], on[i]))
                        return 1;
                if (!strcmp(s->words[1], off[i]))
                        return 0;
        }
        return -1;
}

int keepalived_interface(const struct keepalived_parsing *p, const struct kstatement *s, char out[16]) {
        if (s->n_words < 2 || !*s->words[1] || strlen(s->words[1]) > 15)
                return keepalived_error(p, s, "must be an interface name of at most 15 bytes");
        snprintf(out, 16, "%s", s->words[1]);
        return 0;
}

/* ---- global_defs ---- */

unsigned keepalived_version(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t v = 0;

        if (s->n_words < 2 || !decimal_parse(s->words[1], 2, 3, &v))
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
        { "vrrp_mcast_group4", REFUSED, "triarch uses the standard multicast group, 224.0.0.18", NULL },
        { "vrrp_mcast_group6", REFUSED, "triarch uses the standard multicast group, ff02::12", NULL },
        { "net_namespace", REFUSED, "triarch runs in the network namespace in which it is started", NULL },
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
                keepalived_add_note(p, s, NULL, "%.60s: unknown to triarch", s->words[0]);
                return 0;
        }
        if (k->meaning == LEFT)
                keepalived_add_note(p, s, NULL, "%s: %s", k->word, k->why);
        if (k->meaning == REFUSED)
                keepalived_add_note(p, s, k->word, "%s: %s", k->word, k->why);
        return k->meaning == TAKEN ? k->take(p, s) : 0;
}

static int read_global(struct keepalived_parsing *p, const struct kstatement *s) {
        int r = 0;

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

        for (size_t i = 0; i < s->n_block; i++)
                if (!strcmp(s->block[i]->words[0], "group"))
                        n += s->block[i]->n_block;
        keepalived_add_note(
                p, s, n > 1 ? "vrrp_sync_group" : NULL,
                "vrrp_sync_group: with transport ip, triarch elects the owner of each virtual router "
                "independently");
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
        { "virtual_server", REFUSED,
          "triarch does not provide IPVS load balancing, so it would stop with keepalived", NULL },
        { "virtual_server_group", REFUSED, "triarch does not provide IPVS load balancing", NULL },
        { "static_ipaddress", REFUSED,
          "the address would be lost without keepalived. Move it to the system's network configuration",
          NULL },
        { "static_routes", REFUSED, "the routes would be lost without keepalived", NULL },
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

static int read_conf(struct keepalived_conf *c, const char *name, struct error *e) {
        struct keepalived_parsing p = { .conf = c, .global = { .version = 2 }, .e = e };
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

int keepalived_conf_load(const char *root, const char *file, struct keepalived_conf **ret, struct error *e) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = calloc(1, sizeof *c);
        int r;

        if (!c)
                return error_memory(e);
        if ((r = ktree_load(root, file, &c->tree, e)) < 0 || (r = read_conf(c, file, e)) < 0)
                return r;
        *ret = TAKE_PTR(c);
        return 0;
}

int keepalived_conf_parse(const char *text, size_t size, const char *name, struct keepalived_conf **ret,
                          struct error *e) {
        CLEANUP(keepalived_conf_freep) struct keepalived_conf *c = calloc(1, sizeof *c);
        int r;

        if (!c)
                return error_memory(e);
        if ((r = ktree_parse(text, size, name, &c->tree, e)) < 0 || (r = read_conf(c, name, e)) < 0)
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
        for (size_t k = s ? s->n_block : 0; k-- > 0;)
                if (!strcmp(s->block[k]->words[0], word)) {
                        *ret_file = s->block[k]->file;
                        return s->block[k]->line;
                }
        *ret_file = i->file;
        return i->line;
}

void keepalived_conf_free(struct keepalived_conf *c) {
        if (!c)
                return;
        ktree_free(c->tree);
        free(c);
}
