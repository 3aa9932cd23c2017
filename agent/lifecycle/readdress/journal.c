#include "agent/lifecycle/readdress/journal.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <errno.h>

static const char *const stages[READDRESS_STAGES] = { "none",    "proposed",  "staged", "committed",
                                                      "started", "published", "done" };

void readdress_journal_done(struct readdress_journal *j) {
        mapping_done(&j->mapping);
        *j = (struct readdress_journal){ 0 };
}

bool readdress_id_has(const char *id, const struct mapping *m) {
        char digest[MAPPING_DIGEST + 1];

        mapping_digest(m, digest);
        return !strncmp(id, digest, MAPPING_DIGEST);
}

int readdress_journal_parse(const char *text, size_t size, struct readdress_journal *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        const char *mapping;
        json_t *masters;
        const struct jread_field fields[] = {
                JFIELD_STRING("id", ret->id),
                JFIELD_STRING("previous", ret->previous),
                JFIELD_TEXT("mapping", &mapping, MAPPING_TEXT_MAX),
                JFIELD_STRING("node", ret->node),
                JFIELD_BOOL("witness", &ret->witness),
                JFIELD_ARRAY("masters", &masters, ETCD_MAX_MEMBERS),
                JFIELD_INT("members", &ret->members, 0, ETCD_MAX_MEMBERS),
                JFIELD_INT("lost", &ret->lost, 0, INT64_MAX),
                JFIELD_STRING("failure", ret->failure),
                { 0 },
        };
        struct error unused;
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        (void)vrrp_ip_parse(json_text(o, "address"), &ret->address);
        for (; ret->n_masters < json_array_size(masters); ret->n_masters++) {
                const char *ip = json_string_value(json_array_get(masters, ret->n_masters));

                if (!ip || vrrp_ip_parse(ip, &ret->masters[ret->n_masters]) < 0)
                        return -EBADMSG;
        }
        while (strcmp(stages[ret->stage], json_text(o, "stage")) != 0)
                if (++ret->stage == READDRESS_STAGES)
                        return -EPROTO;
        return mapping_parse(mapping, strlen(mapping), "", &ret->mapping, &unused);
}

int readdress_journal_load(struct readdress_journal *j, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = file_read(READDRESS_JOURNAL, MAPPING_TEXT_MAX, &text, &size);

        readdress_journal_done(j);
        if (r == -ENOENT)
                return 0;
        if (r == 0)
                r = readdress_journal_parse(text, size, j);
        if (r == 0)
                return 0;
        readdress_journal_done(j);
        return error_errno(e, r, READDRESS_JOURNAL, "failed to read");
}

int readdress_journal_store(const struct readdress_journal *j, struct error *e) {
        CLEANUP(freep) char *mapping = mapping_render(&j->mapping), *text = NULL;
        CLEANUP(jread_decref) json_t *o = NULL;
        json_t *masters = json_array();
        int r;

        for (size_t i = 0; i < j->n_masters; i++)
                json_array_append_new(masters, json_string(vrrp_ip_text(&j->masters[i]).v));
        o = json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:o, s:I, s:I, s:s, s:s}", "id", j->id, "stage",
                      stages[j->stage], "mapping", mapping, "node", j->node, "address",
                      vrrp_ip_text(&j->address).v, "witness", j->witness, "masters", masters, "members",
                      (json_int_t)j->members, "lost", (json_int_t)j->lost, "previous", j->previous, "failure",
                      j->failure);
        if (!o || json_array_size(masters) != j->n_masters)
                return error_memory(e);
        if (!(text = json_dumps(o, JSON_INDENT(1))))
                return error_memory(e);
        if ((r = file_mkdir_p(TRIARCH_STATE_DIR, 0700)) < 0 || (r = file_mkdir_p(READDRESS_DIR, 0700)) < 0 ||
            (r = file_write_text(READDRESS_JOURNAL, 0600, text)) < 0)
                return error_errno(e, r, READDRESS_JOURNAL, "failed to write");
        return 0;
}

int readdress_flag(const char *path, bool set, struct error *e) {
        int r = set ? file_write_text(path, 0600, "") : file_remove(path);

        return r < 0 ? error_errno(e, r, path, "failed to %s", set ? "create" : "remove") : 0;
}
