/* The election settings of a keepalived instance: state, priority, weights and preemption. They depend on
 * each other and may appear in any order, so they are evaluated after the whole instance has been read.
 * The behavior was measured with keepalived 2.2.7. */
#include "agent/base/common/decimal.h"
#include "agent/lifecycle/adopt/keepalived_priv.h"

enum { WEIGHT_MAX = 253, PRIORITY_MAX = 254, PRIORITY_DEFAULT = 100 };
#define PREEMPT_DELAY_MAX UINT64_C(1000)

int keepalived_take_state(struct keepalived_parsing *p, const struct kstatement *s) {
        const char *state = s->n_words > 1 ? s->words[1] : "";

        p->state = s;
        p->master = !strcmp(state, "MASTER");
        if (!p->master && strcmp(state, "BACKUP") != 0)
                keepalived_read_as(p, s, "state \"%.20s\" is unknown, so keepalived uses BACKUP", state);
        return 0;
}

int keepalived_take_priority(struct keepalived_parsing *p, const struct kstatement *s) {
        uint64_t v = PRIORITY_DEFAULT;

        if (s->n_words < 2 || !decimal_parse(s->words[1], 1, KEEPALIVED_OWNER, &v))
                keepalived_read_as(p, s,
                                   "priority \"%.20s\" is not a number from 1 to 255, so keepalived uses %d",
                                   s->n_words > 1 ? s->words[1] : "", PRIORITY_DEFAULT);
        p->priority_at = s;
        p->priority = (unsigned)v;
        return 0;
}

int keepalived_take_nopreempt(struct keepalived_parsing *p, const struct kstatement *s) {
        p->nopreempt = s;
        return 0;
}

int keepalived_take_preempt(struct keepalived_parsing *p, const struct kstatement *s) {
        (void)s;
        p->nopreempt = NULL;
        return 0;
}

int keepalived_take_preempt_delay(struct keepalived_parsing *p, const struct kstatement *s) {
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

/* ---- weights that add to the priority ---- */

/* The tracking lists, and the blocks that define their names. The first definition of a name wins. */
static const struct tracked {
        const char *list, *definition;
} tracked[] = {
        { "track_script", "vrrp_script" },
        { "track_process", "vrrp_track_process" },
        { "track_interface", NULL },
};

static const struct kstatement *find_definition(const struct keepalived_parsing *p, const char *word,
                                                const char *name) {
        const struct ktree *t = p->conf->tree;

        for (size_t i = 0; i < ktree_count(t); i++) {
                const struct kstatement *s = ktree_at(t, i);

                if (!strcmp(s->words[0], word) && s->n_words > 1 && !strcmp(s->words[1], name))
                        return s;
        }
        return NULL;
}

/* Parses "weight N [reverse]", starting at the i-th word. A weight above keepalived's limit of 253 results
 * in priority 254 anyway. */
static int add_weight(struct keepalived_parsing *p, const struct kstatement *s, size_t i) {
        const char *text = i + 1 < s->n_words ? s->words[i + 1] : "";
        bool negative = *text == '-';
        uint64_t v = 0;

        if (!decimal_parse(text + negative, 0, UINT32_MAX, &v))
                return error_at(p->e, s->file, s->line, 0,
                                "weight \"%.20s\" must be a number from -253 to 253", text);
        if (i + 2 < s->n_words && !strcmp(s->words[i + 2], "reverse") && v > 0)
                keepalived_add_note(p, s, "ReverseWeight",
                                    "triarch cannot determine the effective priority with a reverse weight");
        else if (!negative)
                p->weights += (int)(v < WEIGHT_MAX ? v : WEIGHT_MAX);
        return 0;
}

static int add_defined_weight(struct keepalived_parsing *p, const struct kstatement *definition) {
        for (size_t i = 0; i < definition->n_block; i++)
                if (!strcmp(definition->block[i]->words[0], "weight"))
                        return add_weight(p, definition->block[i], 0);
        return 0;
}

static bool is_repeated(const struct kstatement *list, size_t i) {
        for (size_t k = 0; k < i; k++)
                if (!strcmp(list->block[k]->words[0], list->block[i]->words[0]))
                        return true;
        return false;
}

static int take_one_tracked(struct keepalived_parsing *p, const struct tracked *k,
                            const struct kstatement *t) {
        const struct kstatement *definition =
                k->definition ? find_definition(p, k->definition, t->words[0]) : NULL;

        if (k->definition && !definition) {
                keepalived_read_as(p, t, "%s %.60s: no such %s is defined, so keepalived ignores it", k->list,
                                   t->words[0], k->definition);
                return 0;
        }
        keepalived_add_note(p, t, NULL, "%s %.60s: triarch has its own health checks (docs/health.md)",
                            k->list, t->words[0]);
        if (t->n_words > 1 && !strcmp(t->words[1], "weight"))
                return add_weight(p, t, 1);
        return definition ? add_defined_weight(p, definition) : 0;
}

int keepalived_take_tracked(struct keepalived_parsing *p, const struct kstatement *s) {
        const struct tracked *k = tracked;
        int r = 0;

        while (strcmp(k->list, s->words[0]) != 0)
                k++;
        for (size_t i = 0; r == 0 && i < s->n_block; i++)
                if (!is_repeated(s, i))
                        r = take_one_tracked(p, k, s->block[i]);
        return r;
}

/* ---- combining the settings ---- */

/* Computes the effective priority. State MASTER without a priority means the VRRP address owner (255). */
static void finish_priority(struct keepalived_parsing *p, const struct kstatement *s) {
        int effective;

        if (!p->priority_at)
                p->priority = p->master ? KEEPALIVED_OWNER : PRIORITY_DEFAULT;
        effective = (int)p->priority + p->weights;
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
        else if (p->weights > 0)
                p->priority = (unsigned)(effective < PRIORITY_MAX ? effective : PRIORITY_MAX);
        p->instance->priority = (uint8_t)p->priority;
}

void keepalived_finish_election(struct keepalived_parsing *p, const struct kstatement *s) {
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
