#include "agent/base/config/rotation_state.h"
#include "agent/base/common/decimal.h"
#include <errno.h>

enum { EPOCH_MAX = 1000000 };

static_assert(ARRAY_SIZE(((struct rotation_texts *)0)->records) == PKI_KINDS, "one record for each kind");

static const struct {
        const char *word;
        bool new_issues, both;
} stages[ROTATION_STAGES] = {
        [ROTATION_NONE] = { "none", false, false },        [ROTATION_ACCEPT] = { "accept", false, true },
        [ROTATION_TRUST] = { "trust", false, true },       [ROTATION_ISSUE] = { "issue", true, true },
        [ROTATION_UNDONE] = { "undone", false, true },     [ROTATION_FINISHED] = { "finished", true, false },
        [ROTATION_REOPENED] = { "reopened", true, true },  [ROTATION_CANCELED] = { "canceled", false, false },
        [ROTATION_EXTENDED] = { "extended", true, false },
};

const char *rotation_stage_word(enum rotation_stage stage) {
        return stages[stage].word;
}

bool rotation_same(const struct rotation *a, const struct rotation *b) {
        return a->stage == b->stage && pki_id_same(a->old, b->old) && pki_id_same(a->new, b->new) &&
               a->epoch == b->epoch;
}

struct pki_trust_set rotation_trust(const struct rotation *r) {
        const bool new_issues = stages[r->stage].new_issues;

        return (struct pki_trust_set){ .issuer = new_issues ? r->new : r->old,
                                       .other = new_issues ? r->old : r->new,
                                       .both = stages[r->stage].both };
}

/* Parses ":ID", and advances *at. */
static bool take_id(const char **at, struct pki_id *ret) {
        if (**at != ':' || !pki_id_parse(*at + 1, ret))
                return false;
        *at += 1 + PKI_ID_DIGITS;
        return true;
}

bool rotation_parse(const char *text, struct rotation *ret) {
        const size_t n = strcspn(text, ":");
        struct rotation r = { 0 };
        const char *at = text + n;
        uint64_t epoch = 0;

        for (enum rotation_stage s = ROTATION_ACCEPT; s < ROTATION_STAGES; s++)
                if (strlen(stages[s].word) == n && !strncmp(text, stages[s].word, n))
                        r.stage = s;
        if (*text &&
            (r.stage == ROTATION_NONE || !take_id(&at, &r.old) || !take_id(&at, &r.new) ||
             pki_id_same(r.old, r.new) || *at != ':' || !decimal_parse(at + 1, 0, EPOCH_MAX, &epoch)))
                return false;
        r.epoch = (unsigned)epoch;
        *ret = r;
        return true;
}

const char *rotation_format(const struct rotation *r, char out[ROTATION_TEXT]) {
        *out = '\0';
        if (r->stage != ROTATION_NONE)
                snprintf(out, ROTATION_TEXT, "%.8s:%s:%s:%u", stages[r->stage].word, r->old.v, r->new.v,
                         r->epoch);
        return out;
}

/* ---- in the configuration ---- */

struct rotations rotations_of(const struct config *c) {
        const struct rotation_texts *t = &c->rotation;
        struct rotations all = { 0 };

        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (t->records[k])
                        (void)rotation_parse(t->records[k], &all.v[k]); /* the reader has checked it */
        snprintf(all.cluster_id, sizeof all.cluster_id, "%s", t->cluster_id ? t->cluster_id : "");
        return all;
}

static int put_text(char **field, const char *text) {
        free(*field);
        *field = *text ? strdup(text) : NULL;
        return *text && !*field ? -ENOMEM : 0;
}

int rotations_put(const struct rotations *all, struct config *c) {
        int r = put_text(&c->rotation.cluster_id, all->cluster_id);
        char text[ROTATION_TEXT];

        for (enum pki_kind k = 0; k < PKI_KINDS && r == 0; k++)
                r = put_text(&c->rotation.records[k], rotation_format(&all->v[k], text));
        return r;
}

bool rotations_same(const struct rotations *a, const struct rotations *b) {
        for (enum pki_kind k = 0; k < PKI_KINDS; k++)
                if (!rotation_same(&a->v[k], &b->v[k]))
                        return false;
        return !strcmp(a->cluster_id, b->cluster_id);
}
