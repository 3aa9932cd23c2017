/* What one master does: its server, a run of triarch-certs.service, and one of triarch-upkeep.service. */
#include "agent/base/clients/clock_trust.h"
#include "agent/lifecycle/certs/leaf_rules.h"
#include "tests/sim/leaf_world.h"

static struct pki_leaf *leaf_of(const struct ls_node *d) {
        static struct pki_leaf leaf = { .name = "apiserver", .signer = "ca", .begins = LS_BEGIN };

        leaf.ends = d->disk.file.ends;
        memcpy(leaf.hash, &d->disk.file.id, sizeof d->disk.file.id);
        return &leaf;
}

static struct served port_of(const struct ls_node *d) {
        struct served s = { .state = d->served.id ? SERVED_CERT : SERVED_CLOSED, .ends = d->served.ends };

        memcpy(s.hash, &d->served.id, sizeof d->served.id);
        return s;
}

static void start_server(struct ls_node *d) {
        d->served = d->disk.file.bad ? (struct ls_cert){ 0 } : d->disk.file;
        d->written = false;
}

void ls_write(struct ls_world *w, struct ls_node *d, struct ls_cert cert) {
        d->disk.file = cert;
        d->written = true;
        if (!d->served.id || (cert.bad && w->server == LS_DIES))
                start_server(d);
        else if (!cert.bad && w->server != LS_DEAF)
                d->served = cert;
}

/* Asked before each write. */
static bool fails(struct ls_world *w, struct ls_node *d) {
        if (w->now < d->full_until)
                return true;
        if (!ls_fault(w, 12))
                return false;
        ls_tell(w, d, "is killed");
        w->count[LS_KILLED]++;
        if (d->excused_until < w->now + LS_DAY)
                d->excused_until = w->now + LS_DAY;
        return true;
}

static bool clock_signs(const struct ls_world *w, const struct ls_node *d, const struct due *due) {
        struct clock_readings all = { .v[0].node = "self", .n = 1 };
        struct clock_check check;

        for (const struct ls_node *o = w->nodes; o < w->nodes + w->n; o++)
                if (o != d && !o->off)
                        clock_readings_add(
                                &all, (struct clock_reading){ .node = "other",
                                                              .offset_s = (double)(o->offset - d->offset) });
        clock_check_of(&all, CLOCK_TOLERANCE_S, &check);
        return check.trust == CLOCK_TRUSTED || !LEAF_RULE(CLOCK) ||
               due_by_any_clock(leaf_of(d), due,
                                w->now + d->offset +
                                        (time_t)due_clock_of_half(check.offsets_s, check.n_offsets));
}

static void judge_signing(struct ls_world *w, struct ls_node *d, const struct ls_cert *cert) {
        bool punctual = w->calm && w->now < LS_BEGIN + 250 * LS_DAY; /* nobody is overdue */
        unsigned right = 0, all = 0;

        if (d->disk.file.ends - w->now <= LS_WEEKS)
                return;
        for (const struct ls_node *o = w->nodes; o < w->nodes + w->n; o++) {
                all += !o->off;
                right += !o->off && !o->offset;
                if (o != d && o->refused && !d->refused && !d->offset &&
                    (punctual || (o->known && ls_etcd(w))))
                        ls_violated(w, d, LS_S4, "begins what was refused elsewhere");
        }
        if (d->offset && 2 * right > all)
                ls_violated(w, d, LS_S3, "signs by a clock that most masters contradict");
        if (cert->bad && !d->offset && ++d->stops > 3)
                ls_violated(w, d, LS_L3, "tries a fourth time");
}

/* False: the run is over. */
static bool sign(struct ls_world *w, struct ls_node *d, const struct due *due) {
        struct ls_cert cert = { .id = ++w->ids,
                                .ends = w->now + d->offset + LS_YEAR,
                                .bad = w->server >= LS_REJECTS && w->now < w->mended,
                                .watched = d->served.id == d->disk.file.id };
        struct verification verification = d->disk.verification;
        struct served port = port_of(d);
        unsigned char hash[32] = { 0 };

        memcpy(hash, &cert.id, sizeof cert.id);
        if (fails(w, d))
                return false;
        if (verify_begin(&verification, leaf_of(d), due, &port, hash))
                d->disk.verification = verification;
        if (fails(w, d))
                return false;
        d->disk.before = d->disk.file;
        if (fails(w, d))
                return false;
        ls_tell(w, d, cert.bad ? "signs a bad one" : "signs");
        w->count[LS_SIGNED]++;
        judge_signing(w, d, &cert);
        ls_write(w, d, cert);
        d->known &= d->refused;
        d->refused |= cert.watched && cert.bad;
        return true;
}

static void roll_back(struct ls_world *w, struct ls_node *d) {
        ls_tell(w, d, "takes it back");
        w->count[LS_BACK]++;
        if (d->disk.file.foreign)
                ls_violated(w, d, LS_S4, "overwrites what somebody else wrote");
        ls_write(w, d, d->disk.before);
}

static void prove(struct ls_world *w, struct ls_node *d) {
        enum verify_state state = verify_state(&d->disk.verification, leaf_of(d));
        struct served port = port_of(d);
        enum verify_verdict verdict;

        if (state == VERIFY_NONE)
                d->refused = false;
        if (state != VERIFY_OPEN || fails(w, d))
                return;
        if (ls_fault(w, 8)) { /* away for a reason of its own, or slow to start */
                port.state = SERVED_CLOSED;
                start_server(d);
        }
        verdict = verify_judge(&d->disk.verification, &port, w->now + d->offset);
        d->known &= d->refused;
        d->refused = verdict != VERIFY_PASSED;
        w->late |= d->refused;
        if (verdict == VERIFY_PASSED) {
                d->disk.verification = (struct verification){ 0 };
                d->stops = 0;
        } else if (verdict == VERIFY_ROLL_BACK && d->disk.before.ends >= w->now + d->offset && !fails(w, d))
                roll_back(w, d);
}

static void hear(const struct ls_world *w, struct ls_node *d) {
        if (!ls_etcd(w))
                return;
        d->disk.heard = false;
        for (const struct ls_node *o = w->nodes; o < w->nodes + w->n; o++)
                d->disk.heard |= o != d && o->told;
}

void ls_renewal(struct ls_world *w, struct ls_node *d, bool boots) {
        const struct due due = { .place = (unsigned)(d - w->nodes), .only_to_start = boots };
        time_t clock = w->now + d->offset;
        bool lives = true;

        hear(w, d);
        if (clock < verify_due_at(&d->disk.verification, leaf_of(d), &due, d->disk.heard))
                w->count[LS_HELD] += clock >= due_at(leaf_of(d), &due);
        else if (clock_signs(w, d, &due))
                lives = sign(w, d, &due);
        if (boots)
                start_server(d);
        if (lives)
                prove(w, d);
}

void ls_upkeep(struct ls_world *w, struct ls_node *d) {
        struct served port = port_of(d);

        if (!ls_etcd(w))
                return;
        if (d->written &&
            verify_wants_restart(&d->disk.verification, leaf_of(d), &port, w->now + d->offset)) {
                ls_tell(w, d, "restarts its server");
                w->count[LS_RESTARTS]++;
                if (d->served.ends - w->now > LS_WEEKS && !d->offset)
                        ls_violated(w, d, LS_L3, "stops a server whose certificate has time");
                start_server(d);
                ls_renewal(w, d, false);
        }
        hear(w, d);
        d->told = verify_holds_others(&d->disk.verification, leaf_of(d));
        d->known = d->refused;
        w->late |= d->told;
}
