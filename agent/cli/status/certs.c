#include "agent/cli/status/certs.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "pki/leaf.h"

enum { DAY_S = 86400, SOON_DAYS = 30, CA_SOON_DAYS = 365 };

static json_int_t days_left(const json_t *cert) {
        return json_int(cert, "daysLeft");
}

static bool is_authority(const json_t *cert) {
        return json_flag(cert, "authority");
}

/* Inserts a certificate in order of expiration. Among those with the same number of days left, CAs come
 * last. */
static void add(json_t *list, const struct pki_leaf *leaf, time_t now) {
        json_int_t days = (leaf->ends - now) / DAY_S - ((leaf->ends - now) % DAY_S < 0);
        char text[TIME_TEXT_SIZE];
        size_t at = 0;

        time_text((struct timespec){ .tv_sec = leaf->ends }, text);
        for (; at < json_array_size(list); at++) {
                const json_t *other = json_array_get(list, at);

                if (days_left(other) > days ||
                    (days_left(other) == days && is_authority(other) && leaf->signer))
                        break;
        }
        json_array_insert_new(list, at,
                              json_pack("{s:s, s:s, s:b, s:s, s:I}", "name", leaf->name, "file", leaf->path,
                                        "authority", !leaf->signer, "notAfter", text, "daysLeft", days));
}

json_t *status_certs_json(const struct pki_params *p) {
        json_t *list = json_array();
        struct pki_leaf leaf;
        int r;

        for (size_t i = 0; (r = pki_leaf_at(p, i, &leaf, NULL)) != 0; i++)
                if (r > 0 && !leaf.missing)
                        add(list, &leaf, p->now);
        return list;
}

/* Prints when a certificate expires. The line begins with "FILE" or "the CA FILE and 2 others". */
static void print(FILE *f, const json_t *cert, size_t others) {
        json_int_t days = days_left(cert);
        bool several = others > 0;

        fprintf(f, "%s%s", is_authority(cert) ? "the CA " : "", json_text(cert, "file"));
        if (several)
                fprintf(f, " and %zu other%s", others, others == 1 ? "" : "s");
        if (days == -1)
                fprintf(f, " expired less than a day ago\n");
        else if (days < 0)
                fprintf(f, " expired %lld day%s ago\n", -(long long)days - 1, days == -2 ? "" : "s");
        else
                fprintf(f, " expire%s in %lld day%s\n", several ? "" : "s", (long long)days,
                        days == 1 ? "" : "s");
}

static size_t count_same_day(const json_t *certs, size_t i) {
        const json_t *cert = json_array_get(certs, i);
        size_t n = 0;

        for (const json_t *next; (next = json_array_get(certs, i + n + 1)); n++)
                if (days_left(next) != days_left(cert) || is_authority(next) != is_authority(cert))
                        break;
        return n;
}

bool status_certs_expire_soon(const json_t *certs) {
        return json_array_size(certs) > 0 && days_left(json_array_get(certs, 0)) < SOON_DAYS;
}

static bool is_expiring_ca(const json_t *cert) {
        return is_authority(cert) && days_left(cert) < CA_SOON_DAYS;
}

bool status_certs_ca_expires(const json_t *certs) {
        for (size_t i = 0; i < json_array_size(certs); i++)
                if (is_expiring_ca(json_array_get(certs, i)))
                        return true;
        return false;
}

void status_certs_text(FILE *f, const json_t *certs) {
        bool expired = false;
        const json_t *cert;

        for (size_t i = 0, others; (cert = json_array_get(certs, i)); i += 1 + others) {
                others = count_same_day(certs, i);
                if (i > 0 && days_left(cert) >= SOON_DAYS && !is_expiring_ca(cert))
                        continue;
                fputs(i ? "         " : "certs    ", f);
                print(f, cert, others);
                expired |= is_authority(cert) && days_left(cert) < 0;
        }
        if (expired)
                fputs("         follow docs/operations/ca-rotation.md to extend the CAs manually\n", f);
        else if (status_certs_ca_expires(certs))
                fputs("         run `triarch certs rotate-ca --same-key` to extend the CAs\n", f);
}
