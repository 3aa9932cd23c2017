/* The live keys of a database: the newest revision of each key, unless that revision is a deletion.
 *
 * A hash table of bounded size maps each key name to its newest record. Names that do not fit are left for
 * another scan of the file, so a larger database takes more time but no more memory. */
#include "agent/lifecycle/features/content/service.h"
#include "agent/lifecycle/recover/database_priv.h"
#include <errno.h>
#include <openssl/evp.h>

int database_key_parse(struct span revision, struct span record, struct database_key *ret) {
        struct pb_in in = pb_in(record.data, record.size);
        struct pb_value v;
        int r;

        *ret = (struct database_key){ .revision = revision, .record = record };
        while ((r = pb_next(&in, &v)) > 0)
                if (v.is_data && v.field == KV_KEY)
                        ret->name = (struct span){ v.data, v.size };
                else if (v.is_data && v.field == KV_VALUE)
                        ret->value = (struct span){ v.data, v.size };
        return r;
}

static bool bit_get(const uint8_t *bits, uint64_t i) {
        return bits[i / 8] >> i % 8 & 1;
}

static void bit_set(uint8_t *bits, uint64_t i) {
        bits[i / 8] |= (uint8_t)(1U << i % 8);
}

/* ---- walking ---- */

struct scan {
        const struct database *d;
        const uint8_t *bits; /* selects the records whose bit equals `wanted` */
        bool wanted;
        database_key_fn fn;
        void *userdata;
        uint64_t number; /* of the record that fn sees, counted from 1 */
};

static int on_record(void *userdata, struct span revision, struct span record) {
        struct scan *s = userdata;
        struct database_key key;

        if (s->number == s->d->n_records)
                return -EBADMSG;
        if (bit_get(s->bits, s->number++) != s->wanted)
                return 0;
        return database_key_parse(revision, record, &key) < 0 ? -EBADMSG : s->fn(s->userdata, &key);
}

static int on_bucket(void *userdata, struct span name, struct span bucket) {
        struct scan *s = userdata;

        return span_is(name, "key") ? bolt_walk(&s->d->bolt, bucket, on_record, s) : 0;
}

int database_each(const struct database *d, database_key_fn fn, void *userdata) {
        return bolt_buckets(&d->bolt, on_bucket, &(struct scan){ d, d->live, true, fn, userdata, 0 });
}

struct lookup {
        const char *name;
        char *text;
};

static int note_value(void *userdata, const struct database_key *key) {
        struct lookup *l = userdata;

        if (!span_is(key->name, l->name))
                return 0;
        free(TAKE_PTR(l->text));
        if (!key->value.size) /* a deletion */
                return 0;
        l->text = strndup((const char *)key->value.data, key->value.size);
        return l->text ? 0 : -ENOMEM;
}

int database_own_text(const struct database *d, const char *name, char **ret) {
        struct lookup l = { .name = name };
        int r = bolt_buckets(&d->bolt, on_bucket, &(struct scan){ d, d->live, false, note_value, &l, 0 });

        *ret = l.text;
        return r;
}

/* ---- finding the live keys ---- */

struct slot {
        uint64_t name[2];     /* the first 128 bits of its SHA-256 */
        uint64_t number : 63; /* of the newest record; 0: the slot is free */
        uint64_t deleted : 1;
};
struct pass {
        struct scan scan;
        uint8_t *settled; /* a bit for each record whose name was in the table */
        struct slot *slots;
        size_t n_slots, n_names, max_names;
        bool overflowed;
        EVP_MD_CTX *sha256;
};

static void pass_done(struct pass *p) {
        free(p->settled);
        free(p->slots);
        EVP_MD_CTX_free(p->sha256);
}

/* Returns the slot of the name, or the free slot that it would get. NULL: out of memory. */
static struct slot *find_slot(const struct pass *p, struct span name) {
        uint64_t hash[EVP_MAX_MD_SIZE / sizeof(uint64_t)];
        size_t i;

        if (EVP_DigestInit_ex(p->sha256, NULL, NULL) != 1 ||
            EVP_DigestUpdate(p->sha256, name.data, name.size) != 1 ||
            EVP_DigestFinal_ex(p->sha256, (uint8_t *)hash, NULL) != 1)
                return NULL;
        i = hash[0] % p->n_slots;
        while (p->slots[i].number && memcmp(p->slots[i].name, hash, sizeof p->slots[i].name) != 0)
                i = (i + 1) % p->n_slots;
        memcpy(p->slots[i].name, hash, sizeof p->slots[i].name);
        return &p->slots[i];
}

/* triarch's keys describe the old masters and their work. The exception only says that the cluster has a list
 * of images, without which no master would look for them. */
static bool is_omitted(struct span name) {
        return span_begins(name, "/triarch/") && !span_is(name, CONTENT_KEY);
}

/* The table never shrinks during a pass, so a pass sees either all records of a name or none. */
static int note_record(void *userdata, const struct database_key *key) {
        struct pass *p = userdata;
        struct slot *slot;

        /* etcdutl raises the revision with a record that has no name. */
        if (!key->name.size || is_omitted(key->name))
                return 0;
        if (!(slot = find_slot(p, key->name)))
                return -ENOMEM;
        if (!slot->number && p->n_names == p->max_names) {
                p->overflowed = true;
                return 0;
        }
        p->n_names += !slot->number;
        slot->number = p->scan.number & INT64_MAX;
        slot->deleted = key->revision.size > REVISION_SIZE;
        bit_set(p->settled, p->scan.number - 1);
        return 0;
}

static int run_pass(struct database *d, struct pass *p) {
        int r;

        memset(p->slots, 0, p->n_slots * sizeof *p->slots);
        p->n_names = 0;
        p->overflowed = false;
        p->scan = (struct scan){ d, p->settled, false, note_record, p, 0 };
        if ((r = bolt_buckets(&d->bolt, on_bucket, &p->scan)) < 0)
                return r;
        for (const struct slot *s = p->slots; s < p->slots + p->n_slots; s++)
                if (s->number && !s->deleted) {
                        bit_set(d->live, (uint64_t)s->number - 1);
                        d->n_keys++;
                }
        return 0;
}

int database_find_live(struct database *d, size_t max_names) {
        CLEANUP(pass_done)
        struct pass p = { .max_names = d->n_records < max_names ? d->n_records + 1 : max_names };
        int r;

        free(d->live);
        d->n_keys = 0;
        d->live = calloc(d->n_records / 8 + 1, 1);
        p.settled = calloc(d->n_records / 8 + 1, 1);
        p.n_slots = 2 * p.max_names;
        p.slots = calloc(p.n_slots, sizeof *p.slots);
        p.sha256 = EVP_MD_CTX_new();
        if (!d->live || !p.settled || !p.slots || !p.sha256 ||
            EVP_DigestInit_ex(p.sha256, EVP_sha256(), NULL) != 1)
                return -ENOMEM;
        do
                r = run_pass(d, &p);
        while (r == 0 && p.overflowed);
        return r;
}
