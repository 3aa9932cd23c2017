#include "agent/failover/health/checks.h"
#include "agent/base/util/macros.h"
#include <sys/param.h>

#define SEC(n) ((uint64_t)(n) * 1000000)

constexpr uint64_t CLOCK_RECOVERY_US = SEC(60);
constexpr uint64_t REST_US = SEC(10);
constexpr uint64_t REPEATED_REST_US = SEC(30);

enum { REFUSED_COUNT = 2, OFFSET_COUNT = 2, ONE_MOVE_US = 2000000, BY_FALL = 0 };
constexpr uint64_t HOLD_HARD_INTERVALS = 5;

/* Rules for when a check's fault changes its status. A rule applies after at least `same` consecutive
 * results with this outcome and at least `any` consecutive faulty results (BY_FALL: the configured
 * number), once the fault has lasted long enough. A single bad response from a busy API server does not
 * justify a failover. An etcd member that does not respond is treated like one without a leader. */
static const struct rule {
        enum health_check check;
        enum health_outcome outcome;
        enum vrrp_class class;
        bool hard;
        unsigned same, any;
        uint64_t lasting_us;
} rules[] = {
        { HEALTH_API_SERVER, HEALTH_REFUSED, VRRP_FAILED, true, REFUSED_COUNT, 1, 0 },
        { HEALTH_API_SERVER, HEALTH_TIMEOUT, VRRP_DEGRADED, false, 1, BY_FALL, 0 },
        { HEALTH_API_SERVER, HEALTH_ERROR, VRRP_DEGRADED, false, 1, BY_FALL, 0 },
        { HEALTH_API_SERVER, HEALTH_DOWN, VRRP_FAILED, true, 1, 1, 0 }, /* identity.h */
        { HEALTH_ETCD, HEALTH_DOWN, VRRP_FAILED, true, 1, 1, 0 },
        { HEALTH_ETCD, HEALTH_REFUSED, VRRP_DEGRADED, false, 1, 1, SEC(3) },
        { HEALTH_ETCD, HEALTH_TIMEOUT, VRRP_DEGRADED, false, 1, 1, SEC(3) },
        { HEALTH_ETCD, HEALTH_ERROR, VRRP_DEGRADED, false, 1, 1, SEC(3) },
        { HEALTH_CLOCK, HEALTH_OFFSET, VRRP_DEGRADED, false, OFFSET_COUNT, 1, 0 },
        { HEALTH_CLOCK, HEALTH_UNSYNCHRONISED, VRRP_DEGRADED, false, 1, 1, SEC(30) },
        { HEALTH_KUBELET, HEALTH_REFUSED, VRRP_DEGRADED, false, 1, 1, SEC(60) },
        { HEALTH_KUBELET, HEALTH_TIMEOUT, VRRP_DEGRADED, false, 1, 1, SEC(60) },
        { HEALTH_KUBELET, HEALTH_ERROR, VRRP_DEGRADED, false, 1, 1, SEC(60) },
        { HEALTH_LINK, HEALTH_ERROR, VRRP_DEGRADED, false, 1, 1, SEC(3) }, /* no default route */
        { HEALTH_LINK, HEALTH_DOWN, VRRP_FAILED, true, 1, 1, 0 },
};

const char *health_check_name(enum health_check c) {
        static const char *const names[] = { "apiServer", "etcd", "clock", "kubelet", "link" };

        return names[c];
}

const char *health_outcome_name(enum health_outcome o) {
        static const char *const names[] = { "unknown", "ok",     "marginal",       "refused", "timeout",
                                             "error",   "offset", "unsynchronised", "down" };

        return names[o];
}

const char *health_class_name(enum vrrp_class c) {
        static const char *const names[] = { "healthy", "degraded", "failed" };

        return names[c];
}

static bool is_fault(enum health_outcome o) {
        return o > HEALTH_MARGINAL;
}

/* Returns how long better results must persist before the status improves. The first results after startup
 * are not a recovery from a fault, so they get the short hold time of a hard fault. */
static uint64_t hold_us(const struct health *h, enum health_check c) {
        const struct health_item *i = &h->item[c];

        if (!i->known || i->hard)
                return HOLD_HARD_INTERVALS * h->params.interval_us;
        return c == HEALTH_CLOCK ? CLOCK_RECOVERY_US : HEALTH_RECOVERY_US;
}

static void need_tick(struct health *h, uint64_t at_us) {
        if (at_us < h->deadline_us)
                h->deadline_us = at_us;
}

static const struct rule *find_rule(enum health_check c, enum health_outcome o) {
        for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
                if (rules[i].check == c && rules[i].outcome == o)
                        return &rules[i];
        return NULL;
}

/* Returns true if the fault is confirmed. Schedules a tick if the fault has not lasted long enough yet. */
static bool rule_holds(struct health *h, const struct rule *r, uint64_t now_us) {
        const struct health_item *i = &h->item[r->check];
        unsigned any = r->any == BY_FALL ? h->params.fall : r->any;
        uint64_t due_us = i->bad_since_us + r->lasting_us;

        if (i->same_n < r->same || i->bad_n < any)
                return false;
        if (now_us < due_us)
                need_tick(h, due_us);
        return now_us >= due_us;
}

static void adopt_detail(struct health_item *i) {
        memcpy(i->reason, i->detail, sizeof i->reason);
        i->reason_code = i->detail_code;
}

static void item_set(struct health_item *i, enum vrrp_class class, bool hard, uint64_t now_us) {
        if (i->class != class)
                i->changed_us = now_us;
        i->class = class;
        i->hard = hard;
        i->fault = i->last;
        i->known = true;
        i->better_since_us = VRRP_NEVER;
        adopt_detail(i);
}

/* Improves the item's status, but only after the better status has persisted for the hold time. */
static void item_improve(struct health *h, enum health_check c, enum vrrp_class class, bool hard,
                         uint64_t now_us) {
        struct health_item *i = &h->item[c];
        unsigned rise = c == HEALTH_API_SERVER && i->known && class == VRRP_HEALTHY ? h->params.rise : 0;

        if (i->better_since_us == VRRP_NEVER || i->better != class) {
                i->better_since_us = now_us;
                i->better = class;
        }
        if (now_us < i->better_since_us + hold_us(h, c))
                need_tick(h, i->better_since_us + hold_us(h, c));
        else if (class != VRRP_HEALTHY || i->ok_n >= rise)
                item_set(i, class, hard, now_us);
}

static void item_judge(struct health *h, enum health_check c, uint64_t now_us) {
        struct health_item *i = &h->item[c];
        enum health_outcome o = i->last;
        const struct rule *r;

        if (o == HEALTH_MARGINAL && !i->known)
                o = HEALTH_OK;
        if (o == HEALTH_UNKNOWN) {
                item_set(i, VRRP_DEGRADED, false, now_us);
                i->known = false;
        } else if (o == HEALTH_OK && (i->class != VRRP_HEALTHY || !i->known)) {
                item_improve(h, c, VRRP_HEALTHY, false, now_us);
        } else if (o == HEALTH_OK) {
                adopt_detail(i);
        } else if (o == HEALTH_MARGINAL) {
                i->better_since_us = VRRP_NEVER;
        } else if ((r = find_rule(c, o)) && rule_holds(h, r, now_us)) {
                if (r->class >= i->class)
                        item_set(i, r->class, r->hard, now_us);
                else
                        item_improve(h, c, r->class, r->hard, now_us);
        } else {
                i->better_since_us = VRRP_NEVER;
                if (!i->known)
                        adopt_detail(i);
        }
}

static bool shows_clients(const struct health *h, enum health_check c) {
        return c == HEALTH_API_SERVER && h->unusable && h->item[c].class != VRRP_FAILED;
}

enum vrrp_class health_check_class(const struct health *h, enum health_check c) {
        return shows_clients(h, c) ? VRRP_FAILED : h->item[c].class;
}

enum health_outcome health_check_outcome(const struct health *h, enum health_check c) {
        return shows_clients(h, c) ? HEALTH_DOWN : h->item[c].last;
}

const char *health_check_reason(const struct health *h, enum health_check c) {
        return shows_clients(h, c) ? h->clients : h->item[c].reason;
}

enum health_fault health_check_fault(const struct health *h, enum health_check c) {
        if (shows_clients(h, c))
                return HEALTH_FAULT_UNUSABLE;
        if (h->item[c].class == VRRP_HEALTHY)
                return HEALTH_FAULT_NONE;
        return h->item[c].reason_code ?: health_fault_of(c);
}

int health_plain_length(const char *detail) {
        const char *url = strstr(detail, " (http");
        const char *blank = url ? strchr(url + 1, ' ') : NULL;
        const bool is_inside_sentence = blank && blank[-1] == ')';

        return (int)(url && !is_inside_sentence ? (size_t)(url - detail) : strlen(detail));
}

/* Returns the worst check. On a tie, the first one in the enum wins, except that wrong or missing etcd data
 * is the cause of the API server's failure. */
static enum health_check worst(const struct health *h) {
        enum health_check w = HEALTH_CHECKS;

        if (h->params.enabled[HEALTH_ETCD] && h->item[HEALTH_ETCD].class == VRRP_FAILED)
                return HEALTH_ETCD;
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (h->params.enabled[c] &&
                    (w == HEALTH_CHECKS || health_check_class(h, c) > health_check_class(h, w)))
                        w = c;
        return w;
}

static void set_reason(struct health *h, enum health_check w) {
        const bool hides_clients = *h->clients && h->class != VRRP_FAILED;
        const char *text;

        if (h->class == VRRP_HEALTHY && !hides_clients) {
                memcpy(h->reason, "all checks pass", sizeof "all checks pass");
                h->fault = HEALTH_FAULT_NONE;
                return;
        }
        h->fault = hides_clients ? HEALTH_FAULT_UNUSABLE : health_check_fault(h, w);
        text = hides_clients ? h->clients : health_check_reason(h, w);
        snprintf(h->reason, sizeof h->reason, "%s: %.*s%s%s%s",
                 health_check_name(hides_clients ? HEALTH_API_SERVER : w),
                 MIN(health_plain_length(text), 200), text, h->withheld ? " (withheld: " : "",
                 h->withheld ? h->stay : "", h->withheld ? ")" : "");
}

static bool publish(struct health *h, uint64_t now_us) {
        const enum vrrp_class before = h->published;
        const enum health_check w = worst(h);
        bool may_be_shared;

        h->class = w == HEALTH_CHECKS ? VRRP_HEALTHY : health_check_class(h, w);
        may_be_shared = h->class == VRRP_DEGRADED && h->published == VRRP_HEALTHY;
        if (may_be_shared && !h->exchanges && now_us < h->rest_until_us) {
                need_tick(h, h->rest_until_us);
                return false;
        }
        h->withheld = h->holds && (may_be_shared || (*h->clients && h->class != VRRP_FAILED));
        if (!may_be_shared || !h->holds)
                h->published = h->class;
        set_reason(h, w);
        return h->published != before;
}

static bool judge_all(struct health *h, uint64_t now_us) {
        h->deadline_us = VRRP_NEVER;
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                if (h->params.enabled[c] && h->item[c].last_us != VRRP_NEVER)
                        item_judge(h, c, now_us);
        return publish(h, now_us);
}

void health_init(struct health *h, const struct health_params *p, uint64_t now_us) {
        *h = (struct health){ .params = *p, .deadline_us = VRRP_NEVER, .stay = "" };
        for (size_t i = 0; i < HEALTH_CHECKS; i++) {
                h->item[i] = (struct health_item){ .class = VRRP_DEGRADED,
                                                   .last_us = VRRP_NEVER,
                                                   .better_since_us = VRRP_NEVER,
                                                   .changed_us = now_us };
                snprintf(h->item[i].reason, HEALTH_REASON, "not checked yet");
                snprintf(h->item[i].detail, HEALTH_REASON, "not checked yet");
        }
        /* The link state is reported, not polled. If the link were down, that would be the first report. */
        item_set(&h->item[HEALTH_LINK], VRRP_HEALTHY, false, now_us);
        h->published = VRRP_DEGRADED;
        publish(h, now_us);
}

/* Copies a detail text. Details quote server responses, which must not corrupt logs, metrics or JSON. */
static void copy_printable(char out[HEALTH_REASON], const char *in) {
        size_t n = 0;

        for (; in[n] && n < HEALTH_REASON - 1; n++)
                out[n] = in[n] >= ' ' && in[n] <= '~' ? in[n] : '?';
        out[n] = '\0';
}

bool health_report(struct health *h, enum health_check c, enum health_outcome o, enum health_fault code,
                   const char *detail, uint64_t now_us) {
        struct health_item *i = &h->item[c];

        i->same_n = i->last == o && i->last_us != VRRP_NEVER ? i->same_n + 1 : 1;
        i->ok_n = o == HEALTH_OK ? i->ok_n + 1 : 0;
        if (!is_fault(o))
                i->bad_n = 0;
        else if (i->bad_n++ == 0)
                i->bad_since_us = now_us;
        i->last = o;
        i->last_us = now_us;
        i->detail_code = code;
        copy_printable(i->detail, detail);
        return judge_all(h, now_us);
}

bool health_tick(struct health *h, uint64_t now_us) {
        return judge_all(h, now_us);
}

void health_gate(struct health *h, bool on, uint64_t now_us) {
        h->exchanges = true;
        h->holds = on;
        publish(h, now_us);
}

static void set_unusable(struct health *h, bool on, uint64_t now_us) {
        if (h->unusable != on)
                h->item[HEALTH_API_SERVER].changed_us = now_us;
        h->unusable = on;
}

void health_concede(struct health *h, uint64_t now_us) {
        set_unusable(h, *h->clients, now_us);
        h->published = h->class;
        publish(h, now_us);
}

void health_explain(struct health *h, const char *clients, const char *stay, uint64_t now_us) {
        if (h->stay == stay && !strcmp(h->clients, clients))
                return;
        copy_printable(h->clients, clients);
        set_unusable(h, h->unusable && *clients, now_us);
        h->stay = stay;
        publish(h, now_us);
}

/* Groups of a node that move for the same reason count as one move. */
void health_moved(struct health *h, uint64_t now_us) {
        if (h->moves_us[0] && now_us - h->moves_us[0] < ONE_MOVE_US)
                return;
        h->repeated = h->moves_us[1] && now_us - h->moves_us[1] < HEALTH_MOVES_WINDOW_US;
        h->moves_us[1] = h->moves_us[0];
        h->moves_us[0] = now_us;
        h->rest_until_us = now_us + (h->repeated ? REPEATED_REST_US : REST_US);
}
