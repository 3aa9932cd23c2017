#include "agent/cli/status/certs.h"
#include "agent/base/common/clean.h"

enum { DAY_S = 86400, SOON_DAYS = 30, CA_SOON_DAYS = 365 };

/* Among certificates with the same number of days left, CAs come last. */
static bool comes_before(const struct status_cert *a, const struct status_cert *b) {
        if (a->days_left != b->days_left)
                return a->days_left < b->days_left;
        return !a->authority && b->authority;
}

static void add(struct status_certs *certs, const struct pki_leaf *leaf, time_t now) {
        const time_t left_s = leaf->ends - now;
        const struct status_cert cert = { *leaf, !leaf->signer, left_s / DAY_S - (left_s % DAY_S < 0) };
        size_t at;

        if (!ARRAY_RESIZE(certs->v, certs->n + 1))
                return;
        for (at = certs->n++; at > 0 && comes_before(&cert, &certs->v[at - 1]); at--)
                certs->v[at] = certs->v[at - 1];
        certs->v[at] = cert;
}

struct status_certs status_certs_read(const struct pki_params *p) {
        struct status_certs certs = { .known = true };
        struct pki_leaf leaf;
        int r;

        for (size_t i = 0; (r = pki_leaf_at(p, i, &leaf, NULL)) != 0; i++)
                if (r < 0)
                        snprintf(certs.unreadable, sizeof certs.unreadable, "%s", leaf.path);
                else if (!leaf.missing)
                        add(&certs, &leaf, p->now);
        return certs;
}

/* Prints when a certificate expires. The line begins with "FILE" or "the CA FILE and 2 others". */
static void print(FILE *f, const struct status_cert *cert, size_t others) {
        long long days = cert->days_left;
        bool several = others > 0;

        fputs(cert->authority ? "the CA " : "", f);
        clean_print(f, cert->leaf.path, false);
        if (several)
                fprintf(f, " and %zu other%s", others, others == 1 ? "" : "s");
        if (days == -1)
                fprintf(f, " expired less than a day ago\n");
        else if (days < 0)
                fprintf(f, " expired %lld day%s ago\n", -days - 1, days == -2 ? "" : "s");
        else
                fprintf(f, " expire%s in %lld day%s\n", several ? "" : "s", days, days == 1 ? "" : "s");
}

static size_t count_same_day(const struct status_certs *certs, size_t i) {
        const struct status_cert *cert = &certs->v[i];
        size_t n = 0;

        for (const struct status_cert *next = cert + 1; next < certs->v + certs->n; next++, n++)
                if (next->days_left != cert->days_left || next->authority != cert->authority)
                        break;
        return n;
}

bool status_certs_expire_soon(const struct status_certs *certs) {
        return certs->n > 0 && certs->v[0].days_left < SOON_DAYS;
}

static bool is_expiring_ca(const struct status_cert *cert) {
        return cert->authority && cert->days_left < CA_SOON_DAYS;
}

bool status_certs_ca_expires(const struct status_certs *certs) {
        for (size_t i = 0; i < certs->n; i++)
                if (is_expiring_ca(&certs->v[i]))
                        return true;
        return false;
}

void status_certs_text(FILE *f, const struct status_certs *certs) {
        bool expired = false;

        for (size_t i = 0, others; i < certs->n; i += 1 + others) {
                const struct status_cert *cert = &certs->v[i];

                others = count_same_day(certs, i);
                if (i > 0 && cert->days_left >= SOON_DAYS && !is_expiring_ca(cert))
                        continue;
                fputs(i ? "         " : "certs    ", f);
                print(f, cert, others);
                expired |= cert->authority && cert->days_left < 0;
        }
        if (expired)
                fputs("         follow docs/operations/ca-rotation.md to extend the CAs manually\n", f);
        else if (status_certs_ca_expires(certs))
                fputs("         run `triarch certs rotate-ca --same-key` to extend the CAs\n", f);
}
