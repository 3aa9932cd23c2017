#include "agent/state/members/list.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <errno.h>

static int member_from_json(const json_t *o, struct vrrp_list_member *m, const char **ret_bad) {
        char address[INET6_ADDRSTRLEN];
        const struct jread_field fields[] = {
                JFIELD_ID("id", &m->id),
                JFIELD_STRING("name", m->name),
                JFIELD_STRING("address", address),
                JFIELD_BOOL("witness", &m->witness),
                { 0 },
        };

        int r = jread_object(o, fields, ret_bad);

        if (r < 0)
                return r;
        *ret_bad = "address";
        if (vrrp_ip_parse(address, &m->address) < 0)
                return -EBADMSG;
        return 0;
}

/* Size of `why`, a message that names the invalid field. */
enum { WHY_SIZE = 128 };
static int read_list(const json_t *o, struct vrrp_list *ret, char why[WHY_SIZE]) {
        struct vrrp_list list = { 0 };
        json_t *members = NULL;
        int64_t gen;
        const struct jread_field fields[] = {
                JFIELD_INT("gen", &gen, 1, INT64_MAX),
                JFIELD_ARRAY("members", &members, VRRP_LIST_MEMBERS),
                { 0 },
        };
        const char *bad;
        int r = jread_object(o, fields, &bad);

        if (r < 0) {
                snprintf(why, WHY_SIZE,
                         r == -EPROTO ? "\"%s\" was written by a newer version of triarch"
                                      : "field \"%.60s\" is missing or invalid",
                         bad);
                return r;
        }
        list.gen = (uint64_t)gen;
        for (; list.n < json_array_size(members); list.n++)
                if ((r = member_from_json(json_array_get(members, list.n), &list.v[list.n], &bad)) < 0) {
                        snprintf(why, WHY_SIZE, "members[%zu]: field \"%.60s\" is missing or invalid", list.n,
                                 bad);
                        return r;
                }
        if (vrrp_list_check(&list) < 0) {
                snprintf(why, WHY_SIZE, "the list is empty or contains a duplicate ID or address");
                return -EBADMSG;
        }
        *ret = list;
        return 0;
}

int members_from_json(const json_t *o, struct vrrp_list *ret) {
        char unused[WHY_SIZE];

        return read_list(o, ret, unused);
}

json_t *members_to_json(const struct vrrp_list *list) {
        json_t *members = json_array();

        for (size_t i = 0; i < list->n; i++) {
                const struct vrrp_list_member *m = &list->v[i];

                if (json_array_append_new(members,
                                          json_pack("{s:o, s:s, s:s, s:b}", "id", json_id(m->id), "name",
                                                    m->name, "address", vrrp_ip_text(&m->address).v,
                                                    "witness", m->witness)) < 0) {
                        json_decref(members);
                        return NULL;
                }
        }
        return json_pack("{s:I, s:o}", "gen", (json_int_t)list->gen, "members", members);
}

/* Accepts any spelling, because the operator may have typed the word or edited the list manually. */
bool members_is(const struct vrrp_list_member *m, const char *word) {
        struct vrrp_ip address;

        return !strncasecmp(m->name, word, sizeof m->name - 1) ||
               (vrrp_ip_parse(word, &address) == 0 && vrrp_ip_equal(&m->address, &address));
}

int members_parse(const char *text, size_t size, const char *path, struct vrrp_list *ret, struct error *e) {
        json_error_t where;
        CLEANUP(jread_decref) json_t *o = json_loadb(text, size, JSON_REJECT_DUPLICATES, &where);
        char why[WHY_SIZE];
        int r;

        if (!o) {
                error_at(e, path, (unsigned)where.line, (unsigned)where.column, "invalid JSON: %s",
                         where.text);
                return -EBADMSG;
        }
        if ((r = read_list(o, ret, why)) == 0)
                return 0;
        return error_file(e, r, path, "invalid member list: %s", why);
}

int members_load(const char *path, struct vrrp_list *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        int r = file_read(path, MEMBERS_FILE_MAX, &text, &size);

        if (r == -ENOENT)
                return r;
        if (r < 0)
                return error_errno(e, r, path, "failed to read the member list");
        return members_parse(text, size, path, ret, e);
}

int members_store(const char *path, const struct vrrp_list *list, struct error *e) {
        CLEANUP(jread_decref) json_t *o = members_to_json(list);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(2)) : NULL;
        int r = -ENOMEM;

        if (text)
                r = file_write_text(path, 0644, text);
        return r < 0 ? error_errno(e, r, path, "failed to write the member list") : 0;
}

int members_id_load(const char *path, uint64_t *ret) {
        CLEANUP(freep) char *text = NULL;
        int r = file_read(path, MEMBERS_FILE_MAX, &text, NULL);

        if (r < 0)
                return r;
        text[strcspn(text, "\n")] = '\0';
        return hex_decode_id(text, ret);
}

int members_id_store(const char *path, uint64_t id, struct error *e) {
        char text[18];
        int r;

        snprintf(text, sizeof text, "%016llx\n", (unsigned long long)id);
        r = file_write_text(path, 0644, text);
        return r < 0 ? error_errno(e, r, path, "failed to write the member ID") : 0;
}
