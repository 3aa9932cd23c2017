#include "agent/setup/enroll/sources.h"
#include <stddef.h>
#include <string.h>

constexpr int64_t SECOND_US = 1000000;
constexpr int64_t RESET_AFTER_S = 600;

static struct enroll_source *find(struct enroll_sources *s, struct vrrp_ip address) {
        for (size_t i = 0; i < s->n; i++)
                if (vrrp_ip_equal(&s->v[i].address, &address))
                        return &s->v[i];
        return NULL;
}

static bool unblocks_earlier(const struct enroll_source *a, const struct enroll_source *b) {
        return a->until_us != b->until_us ? a->until_us < b->until_us : a->seen_us < b->seen_us;
}

/* Finds a slot for a new address: an unused one, or else the one whose block ends first. An attacker with
 * many addresses could fill the table with blocked entries, so one of them is dropped instead of rejecting
 * a new address. */
static struct enroll_source *make_room(struct enroll_sources *s) {
        struct enroll_source *least = NULL;

        if (s->n < ENROLL_SOURCES)
                return &s->v[s->n++];
        for (size_t i = 0; i < s->n; i++)
                if (s->v[i].active == 0 && (!least || unblocks_earlier(&s->v[i], least)))
                        least = &s->v[i];
        return least;
}

struct enroll_source *enroll_source_enter(struct enroll_sources *s, struct vrrp_ip address, int64_t now_us,
                                          unsigned *ret_hold_s) {
        struct enroll_source *v = find(s, address);

        if (!v) {
                if (!(v = make_room(s)))
                        return NULL;
                *v = (struct enroll_source){ .address = address };
        }
        if (v->active >= ENROLL_PER_SOURCE)
                return NULL;
        if (now_us - v->seen_us > RESET_AFTER_S * SECOND_US)
                v->wrong = 0;
        v->active++;
        v->seen_us = now_us;
        *ret_hold_s =
                v->until_us > now_us ? (unsigned)((v->until_us - now_us + SECOND_US - 1) / SECOND_US) : 0;
        return v;
}

void enroll_source_leave(struct enroll_sources *s, struct vrrp_ip address, bool wrong, int64_t now_us) {
        struct enroll_source *v = find(s, address);
        unsigned hold_s;

        if (!v)
                return;
        if (v->active > 0)
                v->active--;
        if (!wrong)
                return;
        hold_s = v->wrong < 6 ? 1u << v->wrong : ENROLL_HOLD_MAX_S;
        v->wrong++;
        v->until_us = now_us + (int64_t)hold_s * SECOND_US;
}

bool enroll_sources_holding(const struct enroll_sources *s, int64_t now_us) {
        for (size_t i = 0; i < s->n; i++)
                if (s->v[i].until_us > now_us)
                        return true;
        return false;
}
