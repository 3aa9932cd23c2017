#include "agent/setup/enroll/position.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>

#define POSITIONS_FILE TRIARCH_STATE_DIR "/positions.json"
#define POSITIONS_LOCK TRIARCH_STATE_DIR "/.positions.lock"
#define POSITIONS_KEY  "/triarch/enroll/positions"
enum { HELD_S = 3600, RIVAL_S = 120 };

static bool is_member(const struct etcd_members *members, const char *name) {
        for (size_t i = 0; i < members->n; i++)
                if (!strcmp(members->v[i].name, name))
                        return true;
        return false;
}

static struct enroll_position *find(struct enroll_positions *p, const char *name) {
        for (size_t i = 0; i < p->n; i++)
                if (!strcmp(p->v[i].name, name))
                        return &p->v[i];
        return NULL;
}

static bool is_member_at(const struct etcd_members *members, const char *address) {
        char url[CONFIG_HOST_PORT_SIZE + 8];

        config_url(address, PORT_ETCD_MEMBERS, url);
        for (size_t i = 0; i < members->n; i++)
                if (!strcmp(members->v[i].peer_url, url))
                        return true;
        return false;
}

const struct enroll_position *enroll_position_rival(const struct enroll_positions *p,
                                                    const struct etcd_members *members, const char *name,
                                                    const char *address, int64_t now_s) {
        if (is_member(members, name))
                return NULL;
        for (size_t i = 0; i < p->n; i++)
                if (!strcmp(p->v[i].name, name) && strcmp(p->v[i].address, address) != 0 &&
                    (now_s - p->v[i].given_s < RIVAL_S || is_member_at(members, p->v[i].address)))
                        return &p->v[i];
        return NULL;
}

static void drop_stale(struct enroll_positions *p, const struct etcd_members *members, int64_t now_s) {
        size_t kept = 0;

        for (size_t i = 0; i < p->n; i++)
                if (is_member(members, p->v[i].name) || now_s - p->v[i].given_s < HELD_S)
                        p->v[kept++] = p->v[i];
        p->n = kept;
}

static unsigned smallest_free(const bool *used) {
        unsigned i = 0;

        while (i < ETCD_MAX_MEMBERS && used[i])
                i++;
        return i;
}

unsigned enroll_position_pick(struct enroll_positions *p, const struct etcd_members *members,
                              const char *name, const char *address, int64_t now_s) {
        bool used[ETCD_MAX_MEMBERS] = { false };
        struct enroll_position *mine;
        unsigned position;

        drop_stale(p, members, now_s);
        if ((mine = find(p, name))) {
                snprintf(mine->address, sizeof mine->address, "%s", address);
                return mine->position;
        }
        for (size_t i = 0; i < p->n; i++)
                if (p->v[i].position < ETCD_MAX_MEMBERS)
                        used[p->v[i].position] = true;
        for (size_t i = 0; i < members->n; i++)
                if (*members->v[i].name && strcmp(members->v[i].name, name) != 0 &&
                    !find(p, members->v[i].name)) {
                        position = smallest_free(used);
                        if (position < ETCD_MAX_MEMBERS)
                                used[position] = true;
                }
        position = smallest_free(used);
        if (p->n < ENROLL_MAX_POSITIONS) {
                struct enroll_position *new = &p->v[p->n++];

                snprintf(new->name, sizeof new->name, "%s", name);
                snprintf(new->address, sizeof new->address, "%s", address);
                new->position = position;
                new->given_s = now_s;
        }
        return position;
}

static int positions_from_text(const char *text, size_t size, struct enroll_positions *p) {
        CLEANUP(jread_decref) json_t *list = jread_parse(text, size);
        int r;

        if (!json_is_array(list) || json_array_size(list) > ENROLL_MAX_POSITIONS)
                return -EBADMSG;
        for (p->n = 0; p->n < json_array_size(list); p->n++) {
                struct enroll_position *v = &p->v[p->n];
                int64_t position;
                const struct jread_field fields[] = {
                        JFIELD_STRING("name", v->name),
                        JFIELD_STRING("address", v->address),
                        JFIELD_INT("position", &position, 0, ETCD_MAX_MEMBERS),
                        JFIELD_INT("given", &v->given_s, 0, INT64_MAX),
                        { 0 },
                };

                if ((r = jread_object(json_array_get(list, p->n), fields, NULL)) < 0)
                        return r;
                v->position = (unsigned)position;
        }
        return 0;
}

static char *positions_to_text(const struct enroll_positions *p) {
        CLEANUP(jread_decref) json_t *list = json_array();

        for (size_t i = 0; i < p->n; i++)
                if (json_array_append_new(list,
                                          json_pack("{s:s, s:s, s:i, s:I}", "name", p->v[i].name, "address",
                                                    p->v[i].address, "position", (int)p->v[i].position,
                                                    "given", (json_int_t)p->v[i].given_s)) < 0)
                        return NULL;
        return json_dumps(list, JSON_INDENT(1));
}

/* Adds the newcomer to the stored record `text`, which is NULL if there is none yet. */
static int update(const char *text, const struct enroll_newcomer *who, unsigned *ret, char **ret_text,
                  struct error *e) {
        const struct enroll_position *rival;
        struct enroll_positions p = { 0 };
        struct enroll_position *old;

        if (text && positions_from_text(text, strlen(text), &p) < 0)
                return error_file(e, -EBADMSG, NULL,
                                  "failed to parse the masters' positions. Delete " POSITIONS_FILE
                                  " and the etcd key " POSITIONS_KEY);
        if ((old = find(&p, who->replaces)))
                *old = p.v[--p.n];
        if ((rival = enroll_position_rival(&p, who->members, who->name, who->address, time(NULL))))
                return error_file(
                        e, -EBUSY, NULL,
                        "a machine at %s is currently joining as %s. Choose a different --node-name. If that "
                        "was this machine before a reset, the name is released within %d s",
                        rival->address, who->name, RIVAL_S);
        *ret = enroll_position_pick(&p, who->members, who->name, who->address, time(NULL));
        if (!(*ret_text = positions_to_text(&p)))
                return error_memory(e);
        return 0;
}

static int take_in_etcd(const struct etcd_client *etcd, const char *first, const struct enroll_newcomer *who,
                        unsigned *ret, struct error *e) {
        for (;;) {
                CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
                CLEANUP(freep) char *text = NULL;
                int r;

                if ((r = etcd_get(etcd, POSITIONS_KEY, &v, e)) < 0 ||
                    (r = update(v.data ? v.data : first, who, ret, &text, e)) < 0)
                        return r;
                assert(text);
                if ((r = etcd_put_if(etcd, POSITIONS_KEY, v.revision, text, strlen(text), e)) != 0)
                        return r < 0 ? r : 0;
        }
}

int enroll_position_take(const struct token_store *s, const struct enroll_newcomer *who, unsigned *ret,
                         struct error *e) {
        CLEANUP(freep) char *before = NULL, *text = NULL;
        char file[PATH_MAX], lock[PATH_MAX];
        CLEANUP(closep) int fd = -1;
        int r;

        if ((r = root_path(file, s->root, POSITIONS_FILE)) < 0 ||
            (r = root_path(lock, s->root, POSITIONS_LOCK)) < 0)
                return error_errno(e, r, s->root, "failed to build the path of the masters' positions file");
        /* With etcd, the file is only read. */
        if (!s->etcd) {
                if ((fd = open(lock, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)) < 0 ||
                    flock(fd, LOCK_EX) < 0)
                        return error_errno(e, -errno, lock, "failed to lock the masters' positions");
        }
        r = file_read(file, 65536, &before, NULL);
        if (r < 0 && r != -ENOENT)
                return error_errno(e, r, file, "failed to read the masters' positions");
        if (s->etcd)
                return take_in_etcd(s->etcd, before, who, ret, e);
        if ((r = update(before, who, ret, &text, e)) < 0)
                return r;
        assert(text);
        r = file_write_text(file, 0600, text);
        return r < 0 ? error_errno(e, r, file, "failed to record the position of the joining master") : 0;
}
