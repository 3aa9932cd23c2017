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

#define TEXT(key, member)                                                                                    \
        { .name = (key), .type = JREAD_STRING, .target = ret->member, .size = sizeof ret->member }
#define NUMBER(key, member)                                                                                  \
        { .name = (key), .type = JREAD_INT, .target = &ret->member, .max = INT64_MAX }

int snapshot_metadata_read(const char *text, size_t size, struct snapshot_metadata *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        char when[32];
        const struct jread_field fields[] = {
                { .name = "time", .type = JREAD_STRING, .target = when, .size = sizeof when },
                TEXT("node", node),
                TEXT("cluster", cluster),
                TEXT("triarch", triarch),
                TEXT("kubernetes", kubernetes),
                TEXT("etcd", etcd),
                TEXT("etcdCluster", etcd_cluster),
                TEXT("etcdMember", etcd_member),
                NUMBER("revision", revision),
                NUMBER("keys", keys),
                TEXT("certificatesDir", cert_dir),
                TEXT("encryptionConfig", encryption),
                { .name = "externalEtcd", .type = JREAD_BOOL, .target = &ret->external_etcd },
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        return r < 0 ? r : read_time(when, &ret->time_s);
}
