#include "agent/base/common/jread.h"
#include "agent/lifecycle/snapshot/pack.h"
#include <errno.h>

static const char when_format[] = "%Y-%m-%dT%H:%M:%SZ";

json_t *snapshot_metadata_write(const struct snapshot_metadata *a) {
        char when[32];
        struct tm tm;

        strftime(when, sizeof when, when_format, gmtime_r(&(time_t){ a->time_s }, &tm));
        return json_pack("{s:i, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:s, s:s, s:b}", "format",
                         1, "time", when, "node", a->node, "cluster", a->cluster, "triarch", a->triarch,
                         "kubernetes", a->kubernetes, "etcd", a->etcd, "etcdCluster", a->etcd_cluster,
                         "etcdMember", a->etcd_member, "revision", (json_int_t)a->revision, "keys",
                         (json_int_t)a->keys, "certificatesDir", a->cert_dir, "encryptionConfig",
                         a->encryption, "externalEtcd", a->external_etcd);
}

static int read_time(const char *text, int64_t *ret) {
        struct tm tm = { 0 };
        const char *end = strptime(text, when_format, &tm);

        if (!end || *end)
                return -EBADMSG;
        *ret = timegm(&tm);
        return 0;
}

#define NUMBER(key, member) JFIELD_INT((key), &ret->member, 0, INT64_MAX)

int snapshot_metadata_read(const char *text, size_t size, struct snapshot_metadata *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        char when[32];
        const struct jread_field fields[] = {
                JFIELD_STRING("time", when),
                JFIELD_STRING("node", ret->node),
                JFIELD_STRING("cluster", ret->cluster),
                JFIELD_STRING("triarch", ret->triarch),
                JFIELD_STRING("kubernetes", ret->kubernetes),
                JFIELD_STRING("etcd", ret->etcd),
                JFIELD_STRING("etcdCluster", ret->etcd_cluster),
                JFIELD_STRING("etcdMember", ret->etcd_member),
                NUMBER("revision", revision),
                NUMBER("keys", keys),
                JFIELD_STRING("certificatesDir", ret->cert_dir),
                JFIELD_STRING("encryptionConfig", ret->encryption),
                JFIELD_BOOL("externalEtcd", &ret->external_etcd),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        return r < 0 ? r : read_time(when, &ret->time_s);
}
