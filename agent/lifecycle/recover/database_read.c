#include "agent/base/common/jread.h"
#include "agent/lifecycle/recover/database_priv.h"
#include <endian.h>
#include <errno.h>

enum { NAMES_PER_PASS = 2 << 20 };

static int read_number(struct span s, uint64_t *ret) {
        if (s.size < sizeof *ret)
                return -EBADMSG;
        memcpy(ret, s.data, sizeof *ret);
        *ret = be64toh(*ret);
        return *ret > INT64_MAX / 2 ? -EBADMSG : 0; /* leave room to raise the revision */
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

static int on_key(void *userdata, struct span key, struct span value) {
        struct database *d = userdata;
        struct database_key unused;

        d->n_records++;
        return note_revision(d, key) < 0 ? -EBADMSG : database_key_parse(key, value, &unused);
}

/* Records a CORRUPT alarm. The key is an etcdserverpb.AlarmMember. */
static int on_alarm(void *userdata, struct span key, struct span value) {
        enum { MEMBER_ID = 1, ALARM_TYPE = 2, CORRUPT = 2 };
        struct pb_value member = { 0 }, type = { 0 };
        struct database *d = userdata;

        (void)value;
        if (pb_find(pb_in(key.data, key.size), MEMBER_ID, &member) < 0 ||
            pb_find(pb_in(key.data, key.size), ALARM_TYPE, &type) < 0)
                return -EBADMSG;
        if (type.number == CORRUPT && d->n_corrupt < ARRAY_SIZE(d->corrupt))
                d->corrupt[d->n_corrupt++] = member.number;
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

/* Records a member. Takes its ID from the key, because the ID in the JSON may be too large for the parser. */
static int on_member(void *userdata, struct span key, struct span value) {
        json_error_t why;
        CLEANUP(jread_decref)
        json_t *o = json_loadb((const char *)value.data, value.size, JSON_DECODE_INT_AS_REAL, &why);
        const char *url = json_string_value(json_array_get(json_object_get(o, "peerURLs"), 0));
        struct etcd_members *all = &((struct database *)userdata)->members;
        struct etcd_member *m = all->v + all->n;
        char id[17] = "";

        if (!o && !*why.text) /* jansson describes syntax errors, but not failed allocations */
                return -ENOMEM;
        if (!url || key.size >= sizeof id)
                return -EBADMSG;
        if (all->n == ETCD_MAX_MEMBERS)
                return 0;
        memcpy(id, key.data, key.size);
        m->id = strtoull(id, NULL, 16);
        m->learner = json_flag(o, "isLearner");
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
                     : span_is(name, "alarm")   ? on_alarm
                                                : on_other;

        if (fn == on_key)
                d->revision = 1; /* of an empty store */
        return bolt_walk(&d->bolt, bucket, fn, d);
}

int database_read(int fd, struct database *ret) {
        int r;

        *ret = (struct database){ 0 };
        if ((r = bolt_open(fd, &ret->bolt)) < 0 || (r = bolt_buckets(&ret->bolt, on_bucket, ret)) < 0)
                return r;
        return ret->revision ? database_find_live(ret, NAMES_PER_PASS) : -EBADMSG;
}

void database_done(struct database *d) {
        free(d->live);
        *d = (struct database){ 0 };
}
