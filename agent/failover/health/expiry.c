#include "agent/failover/health/expiry.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "pki/leaf.h"
#include <errno.h>

enum { DAY_S = 86400, NOTICE_S = 30 * DAY_S, SIZE_MAX_FILE = 1 << 16 };

static json_t *certificates(const struct pki_params *p) {
        json_t *list = json_array();
        struct pki_leaf leaf;
        int r;

        for (size_t i = 0; (r = pki_leaf_at(p, i, &leaf, NULL)) != 0; i++)
                if (r < 0 || !leaf.missing)
                        json_array_append_new(list, json_pack("{s:s, s:I}", "name", leaf.name, "ends",
                                                              r < 0 ? 0 : (json_int_t)leaf.ends));
        return list;
}

int expiry_write_to(const struct pki_params *p, const char *file, struct error *e) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:I, s:o}", "written", (json_int_t)p->now, "certificates", certificates(p));
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_COMPACT) : NULL;
        char path[PATH_MAX];
        int r;

        if (!text)
                return error_memory(e);
        if (snprintf(path, sizeof path, "%s%s", p->root, file) >= (int)sizeof path)
                return error_errno(e, -ENAMETOOLONG, p->root, "invalid root directory");
        r = file_write_text(path, 0644, text);
        return r < 0 ? error_errno(e, r, path, "failed to write the certificate expiry dates") : 0;
}

int expiry_write(const struct pki_params *p, struct error *e) {
        return expiry_write_to(p, EXPIRY_FILE, e);
}

static int read_one(const json_t *o, struct expiry_one *ret) {
        int64_t ends;
        const struct jread_field fields[] = {
                JFIELD_STRING("name", ret->name),
                JFIELD_INT("ends", &ends, 0, INT64_MAX),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r == 0)
                ret->ends = (time_t)ends;
        return r;
}

static int read_all(const json_t *o, struct expiry *ret) {
        json_t *list;
        int64_t written;
        const struct jread_field fields[] = {
                JFIELD_INT("written", &written, 0, INT64_MAX),
                JFIELD_ARRAY("certificates", &list, EXPIRY_MAX),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        ret->written = (time_t)written;
        for (size_t i = 0; i < json_array_size(list); i++)
                if ((r = read_one(json_array_get(list, i), &ret->v[i])) < 0)
                        return r;
        ret->n = json_array_size(list);
        return 0;
}

int expiry_read(const char *path, struct expiry *ret) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = file_read(path, SIZE_MAX_FILE, &text, &size);

        memset(ret, 0, sizeof *ret);
        if (r < 0)
                return r;
        return (o = jread_parse(text, size)) ? read_all(o, ret) : -EBADMSG;
}

time_t expiry_notice_s(unsigned life_s) {
        return life_s && life_s / 12 < NOTICE_S ? life_s / 12 : NOTICE_S;
}

static void when_text(time_t ends, time_t now, char out[48]) {
        time_t days = (ends - now) / DAY_S;

        if (!ends)
                snprintf(out, 48, "cannot be read");
        else if (ends < now)
                snprintf(out, 48, "has expired");
        else if (days == 0)
                snprintf(out, 48, "expires within a day");
        else
                snprintf(out, 48, "expires in %lld day%s", (long long)days, days == 1 ? "" : "s");
}

bool expiry_soon(const struct expiry *x, time_t now, time_t within_s, long *ret_days, char out[EXPIRY_TEXT]) {
        const struct expiry_one *first = NULL;
        char when[48], others[48] = "";
        size_t soon = 0;

        for (size_t i = 0; i < x->n; i++) {
                soon += x->v[i].ends - now < within_s;
                if (!first || x->v[i].ends < first->ends)
                        first = &x->v[i];
        }
        if (!soon)
                return false;
        *ret_days = (long)((first->ends - now) / DAY_S - (first->ends < now));
        if (soon > 1)
                snprintf(others, sizeof others, "; %zu other%s soon", soon - 1,
                         soon == 2 ? " also expires" : "s also expire");
        when_text(first->ends, now, when);
        snprintf(out, EXPIRY_TEXT, "certificate %s %s%s", first->name, when, others);
        return true;
}
