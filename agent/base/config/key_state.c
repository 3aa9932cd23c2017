#include "agent/base/config/key_state.h"
#include <errno.h>

#define FILE_PREFIX "/" KEY_RING_DIR "/encryption"
#define FILE_SUFFIX ".yaml"

bool key_id_parse(const char *text, size_t size, struct key_id *ret) {
        struct key_id id = { 0 };

        if (size >= sizeof id.v)
                return false;
        memcpy(id.v, text, size);
        if (strlen(id.v) != size ||
            (!key_id_is_identity(id) &&
             (*id.v != 'k' || strspn(id.v + 1, "0123456789abcdef") != 2UL * KEY_ID_BYTES)))
                return false;
        *ret = id;
        return true;
}

bool key_state_is_off(const struct key_state *s) {
        return s->n == 1 && key_id_is_identity(s->v[0]);
}

bool key_state_accepts(const struct key_state *s, struct key_id id) {
        for (size_t i = 0; i < s->n; i++)
                if (key_id_same(s->v[i], id))
                        return true;
        return false;
}

bool key_state_same(const struct key_state *a, const struct key_state *b) {
        for (size_t i = 0; i < a->n; i++)
                if (!key_state_accepts(b, a->v[i]))
                        return false;
        return a->n == b->n && key_id_same(a->v[0], b->v[0]);
}

bool key_state_accept(struct key_state *s, struct key_id id) {
        if (key_state_accepts(s, id))
                return true;
        if (s->n == KEY_STATE_MAX)
                return false;
        s->v[s->n] = s->v[s->n - 1];
        s->v[s->n - s->has_next] = id;
        s->n++;
        return true;
}

/* ---- in the configuration ---- */

static bool parse_text(const char *text, struct key_id *ret) {
        return text && key_id_parse(text, strlen(text), ret);
}

struct key_state key_state_of(const struct config *c) {
        const struct key_ids *ids = &c->encryption_keys;
        struct key_state s = KEY_STATE_OFF;
        struct key_id id;

        (void)parse_text(ids->active, &s.v[0]);
        if (parse_text(ids->next, &id) && key_state_accept(&s, id))
                s.has_next = s.n > 1;
        for (size_t i = 0; i < ids->previous.n; i++)
                if (parse_text(ids->previous.items[i], &id))
                        (void)key_state_accept(&s, id); /* config_check() has enforced the limit */
        return s;
}

int key_state_put(const struct key_state *s, struct config *c) {
        struct key_ids *ids = &c->encryption_keys;
        const size_t previous = s->n - 1 - s->has_next;

        for (size_t i = 0; i < ids->previous.n; i++)
                free(ids->previous.items[i]);
        free(ids->previous.items);
        free(ids->active);
        free(ids->next);
        *ids = (struct key_ids){ 0 };
        if (key_state_is_off(s))
                return 0;
        if (!(ids->active = strdup(s->v[0].v)) || (s->has_next && !(ids->next = strdup(s->v[s->n - 1].v))) ||
            (previous && !(ids->previous.items = calloc(KEY_STATE_MAX, sizeof *ids->previous.items))))
                return -ENOMEM;
        for (; ids->previous.n < previous; ids->previous.n++)
                if (!(ids->previous.items[ids->previous.n] = strdup(s->v[1 + ids->previous.n].v)))
                        return -ENOMEM;
        return 0;
}

/* ---- in a manifest ---- */

bool key_state_path(const struct key_state *s, const char *cert_dir, char out[PATH_MAX]) {
        char ids[KEY_STATE_MAX * sizeof s->v[0].v + 1] = "";
        size_t n = 0;

        for (size_t i = 0; i < s->n; i++)
                n += (size_t)snprintf(ids + n, sizeof ids - n, "-%s", s->v[i].v);
        return snprintf(out, PATH_MAX, "%s" FILE_PREFIX "%s" FILE_SUFFIX, cert_dir, ids) < PATH_MAX;
}

bool key_state_from_path(const char *path, struct key_state *ret) {
        const char *at = strrchr(path, '/');
        struct key_state s = { 0 };
        struct key_id id;

        if (!at || (size_t)(at - path) < sizeof KEY_RING_DIR ||
            strncmp(at -= sizeof KEY_RING_DIR, FILE_PREFIX, strlen(FILE_PREFIX)) != 0)
                return false;
        for (at += strlen(FILE_PREFIX); *at == '-'; at += 1 + strlen(id.v)) {
                if (!key_id_parse(at + 1, strcspn(at + 1, "-."), &id) || s.n == KEY_STATE_MAX ||
                    key_state_accepts(&s, id))
                        return false;
                s.v[s.n++] = id;
        }
        if (s.n == 0 || strcmp(at, FILE_SUFFIX) != 0)
                return false;
        *ret = s;
        return true;
}
