#include "agent/base/jread.h"
#include "agent/recover/database_priv.h"
#include <endian.h>
#include <errno.h>

static int read_number(struct span s, uint64_t *ret) {
        if (s.size < sizeof *ret)
                return -EBADMSG;
        memcpy(ret, s.data, sizeof *ret);
        *ret = be64toh(*ret);
        return *ret > INT64_MAX / 2 ? -EBADMSG : 0; /* there must be room to raise it */
}

static int note_revision(struct database *d, struct span s) {
        uint64_t revision;

        if (s.size < REVISION_SIZE || s.size > REVISION_SIZE + 1 || s.data[8] != '_' ||
            read_number(s, &revision) < 0)
                return -EBADMSG;
        if (revision > d->revision)
                d->revision = revision;
        return 0;
}

static int read_record(struct database_key *k) {
        struct pb_in in = pb_in(k->record.data, k->record.size);
        struct pb_value v;
        int r;

        while ((r = pb_next(&in, &v)) > 0)
                if (v.is_data && v.field == KV_KEY)
                        k->name = (struct span){ v.data, v.size };
                else if (v.is_data && v.field == KV_VALUE)
                        k->value = (struct span){ v.data, v.size };
        return r;
}

/* A record without a name is how etcdutl raises a revision. */
static int on_key(void *userdata, struct span key, struct span value) {
        struct database_key k = { .revision = key, .record = value };
        struct database *d = userdata;

        if (note_revision(d, key) < 0 || read_record(&k) < 0)
                return -EBADMSG;
        if (!k.name.size || span_begins(k.name, "/triarch/"))
                return 0;
        if (d->n_keys == d->room) {
                struct database_key *v = reallocarray(d->keys, d->room = 2 * d->room + 64, sizeof *v);

                if (!v)
                        return -ENOMEM;
                d->keys = v;
        }
        d->keys[d->n_keys++] = k;
        return 0;
}

static int check_version(struct span s) {
        bool known = span_begins(s, "3.") && s.size > 3 && s.data[2] <= '0' + DATABASE_NEWEST_MINOR &&
                     s.data[3] == '.';

        return known || !s.size ? 0 : -EPROTO;
}

static int on_meta(void *userdata, struct span key, struct span value) {
        struct database *d = userdata;

        if (span_is(key, "consistent_index"))
                return read_number(value, &d->index);
        if (span_is(key, "term"))
                return read_number(value, &d->term);
        if (span_is(key, "finishedCompactRev") || span_is(key, "scheduledCompactRev"))
                return note_revision(d, value);
        return span_is(key, "storageVersion") ? check_version(value) : 0;
}

/* The id within the JSON may be too large for its reader: the key has it, too. */
static int on_member(void *userdata, struct span key, struct span value) {
        CLEANUP(jread_decref)
        json_t *o = json_loadb((const char *)value.data, value.size, JSON_DECODE_INT_AS_REAL, NULL);
        const char *url = json_string_value(json_array_get(json_object_get(o, "peerURLs"), 0));
        struct etcd_members *all = &((struct database *)userdata)->members;
        struct etcd_member *m = all->v + all->n;
        char id[17] = "";

        if (!url || key.size >= sizeof id)
                return -EBADMSG;
        if (all->n == ETCD_MAX_MEMBERS)
                return 0;
        memcpy(id, key.data, key.size);
        m->id = strtoull(id, NULL, 16);
        m->learner = json_is_true(json_object_get(o, "isLearner"));
        snprintf(m->name, sizeof m->name, "%s", json_text(o, "name"));
        snprintf(m->peer_url, sizeof m->peer_url, "%s", url);
        all->n++;
        return 0;
}

static int on_other(void *userdata, struct span key, struct span value) {
        (void)userdata;
        (void)key;
        (void)value;
        return 0;
}

static int on_bucket(void *userdata, struct span name, struct span bucket) {
        struct database *d = userdata;
        bolt_fn fn = span_is(name, "key")       ? on_key
                     : span_is(name, "meta")    ? on_meta
                     : span_is(name, "members") ? on_member
                                                : on_other;

        if (fn == on_key)
                d->revision = 1; /* of an empty store */
        return bolt_walk(&d->bolt, bucket, fn, d);
}

static int by_revision(const void *a, const void *b) {
        return span_compare(((const struct database_key *)a)->revision,
                            ((const struct database_key *)b)->revision);
}

static int by_name(const void *a, const void *b) {
        int r = span_compare(((const struct database_key *)a)->name, ((const struct database_key *)b)->name);

        return r ? r : by_revision(a, b);
}

static void compact(struct database *d) {
        size_t n = 0;

        qsort(d->keys, d->n_keys, sizeof *d->keys, by_name);
        for (size_t i = 0; i < d->n_keys; i++) {
                bool newest = i + 1 == d->n_keys || span_compare(d->keys[i].name, d->keys[i + 1].name) != 0;

                if (newest && d->keys[i].revision.size == REVISION_SIZE)
                        d->keys[n++] = d->keys[i];
        }
        d->n_keys = n;
        qsort(d->keys, n, sizeof *d->keys, by_revision);
}

int database_read(struct span file, struct database *ret) {
        int r;

        *ret = (struct database){ 0 };
        if ((r = bolt_open(file, &ret->bolt)) < 0 || (r = bolt_buckets(&ret->bolt, on_bucket, ret)) < 0)
                return r;
        if (ret->n_keys)
                compact(ret);
        return ret->revision ? 0 : -EBADMSG;
}

void database_done(struct database *d) {
        free(d->keys);
        *d = (struct database){ 0 };
}
