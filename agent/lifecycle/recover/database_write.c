#include "agent/lifecycle/recover/database_priv.h"
#include <endian.h>
#include <errno.h>
#include <inttypes.h>

struct writer {
        const struct database *from;
        const struct database_fresh *fresh;
        struct bolt_out *out;
        struct span revision;
};

static int put_key(void *userdata, const struct database_key *key) {
        bolt_out_put(userdata, key->revision, key->record);
        return 0;
}

static int write_keys(const struct writer *w) {
        CLEANUP(pb_out_done) struct pb_out record = { 0 };
        int r;

        pb_text(&record, KV_KEY, w->fresh->key);
        pb_number(&record, KV_CREATED, w->fresh->revision);
        pb_number(&record, KV_CHANGED, w->fresh->revision);
        pb_number(&record, KV_VERSION, 1);
        pb_text(&record, KV_VALUE, w->fresh->value);
        if (record.failed)
                return -ENOMEM;
        if ((r = database_each(w->from, put_key, w->out)) < 0)
                return r;
        bolt_out_put(w->out, w->revision, (struct span){ record.data, record.size });
        bolt_out_bucket(w->out, span_of("key"));
        return 0;
}

static void write_meta(const struct writer *w) {
        const uint64_t number = htobe64(FIRST);
        const struct span first = { (const uint8_t *)&number, sizeof number };
        char voters[64];

        snprintf(voters, sizeof voters, "{\"voters\":[%" PRIu64 "],\"auto_leave\":false}", w->fresh->member);
        bolt_out_put(w->out, span_of("confState"), span_of(voters));
        bolt_out_put(w->out, span_of("consistent_index"), first);
        bolt_out_put(w->out, span_of("finishedCompactRev"), w->revision);
        bolt_out_put(w->out, span_of("scheduledCompactRev"), w->revision);
        bolt_out_put(w->out, span_of("term"), first);
        bolt_out_bucket(w->out, span_of("meta"));
}

static int write_members(const struct writer *w) {
        CLEANUP(freep) char *member = member_dir_json(w->fresh);
        char id[17];

        if (!member)
                return -ENOMEM;
        snprintf(id, sizeof id, "%" PRIx64, w->fresh->member);
        bolt_out_put(w->out, span_of(id), span_of(member));
        bolt_out_bucket(w->out, span_of("members"));
        return 0;
}

static int copy_key(void *userdata, struct span key, struct span value) {
        bolt_out_put(userdata, key, value);
        return 0;
}

/* Copies a bucket. "cluster" is left empty: it holds the version that the old members agreed on, and the
 * new member determines the version again. */
static int copy_bucket(void *userdata, struct span name, struct span bucket) {
        const struct writer *w = userdata;
        int r = 0;

        if (span_is(name, "key") || span_is(name, "meta") || span_is(name, "members"))
                return 0;
        if (!span_is(name, "alarm") && !span_is(name, "cluster") && !span_is(name, "members_removed"))
                r = bolt_walk(&w->from->bolt, bucket, copy_key, w->out);
        bolt_out_bucket(w->out, name);
        return r;
}

int database_write(const struct database *d, const struct database_fresh *f, int fd) {
        CLEANUP(bolt_out_freep) struct bolt_out *out = NULL;
        uint8_t revision[REVISION_SIZE] = { [8] = '_' };
        const uint64_t number = htobe64(f->revision);
        int r = bolt_out_new(fd, &out);
        struct writer w = { d, f, out, { revision, sizeof revision } };

        if (r < 0)
                return r;
        memcpy(revision, &number, sizeof number);
        if ((r = write_keys(&w)) < 0)
                return r;
        if ((r = write_members(&w)) < 0)
                return r;
        if ((r = bolt_buckets(&d->bolt, copy_bucket, &w)) < 0)
                return r;
        write_meta(&w);
        return bolt_out_end(out);
}
