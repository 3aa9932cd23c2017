/* The test of the API server's keys on the data. One Secret that it cannot decrypt keeps an API server from
 * becoming ready, so a recovery either has every key, or omits those objects on request. */
#include "agent/base/util/text.h"
#include "agent/lifecycle/recheck/recovery.h"
#include "agent/lifecycle/recover/encryption.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/snapshot/files.h"

int recover_key_is_lost(struct error *e) {
        text_append(e->message, sizeof e->message,
                    ". If the key is lost for good, add " RECOVER_DROP_OPTION
                    " to restore everything except those Secrets");
        return -ENOKEY;
}

/* ---- omitting objects ---- */

struct drop {
        struct database *db;
        const struct decrypt_keys *keys;
        FILE *names;
        uint64_t number; /* of the record */
        size_t n;
};

static int drop_record(void *userdata, struct span revision, struct span record) {
        struct drop *d = userdata;
        const uint64_t i = d->number++;
        const uint8_t bit = (uint8_t)(1U << i % 8);
        char unused[DECRYPT_KEY_NAME];
        struct database_key key;

        if (i >= d->db->n_records || database_key_parse(revision, record, &key) < 0)
                return -EBADMSG;
        if (!(d->db->live[i / 8] & bit) || !decrypt_failed(decrypt_try(d->keys, key.name, key.value, unused)))
                return 0;
        d->db->live[i / 8] &= (uint8_t)~bit;
        d->db->n_keys--;
        d->n++;
        for (size_t k = 0; k < key.name.size; k++)
                fputc(key.name.data[k] < ' ' || key.name.data[k] > '~' ? '?' : key.name.data[k], d->names);
        fputc('\n', d->names);
        return 0;
}

static int drop_in_bucket(void *userdata, struct span name, struct span bucket) {
        struct drop *d = userdata;

        return span_is(name, "key") ? bolt_walk(&d->db->bolt, bucket, drop_record, d) : 0;
}

static int drop_unreadable(struct recover *x, const char *have, const char *prefix, struct error *e) {
        CLEANUP(decrypt_keys_freep) struct decrypt_keys *keys = NULL;
        struct drop d = { .db = &x->source->db };
        size_t size;
        int r;

        if (decrypt_keys_new(have, prefix, &keys) < 0 || !(d.names = open_memstream(&x->dropped, &size)))
                return error_memory(e);
        d.keys = keys;
        r = bolt_buckets(&d.db->bolt, drop_in_bucket, &d);
        x->n_dropped = d.n;
        if (fclose(d.names) != 0)
                return error_memory(e);
        return r < 0 ? source_read_failed(x->source, r, e) : 0;
}

int recover_dropped_store(const struct recover *x, struct error *e) {
        int r;

        if (!x->n_dropped)
                return 0;
        if ((r = root_store(x->root, RECOVER_DROPPED, 0600, x->dropped)) < 0)
                return error_errno(e, r, RECOVER_DROPPED, "failed to write");
        recover_log("wrote the names of the omitted objects to " RECOVER_DROPPED ". Create them again");
        return 0;
}

/* ---- the test ---- */

static int refuse(const struct recover *x, const struct decrypt_finding *failure, const char *path,
                  bool has_flag, struct error *e) {
        const struct snapshot_verdict *v = &x->source->verdict;
        char text[DECRYPT_TEXT];

        decrypt_finding_text(failure, "this machine's API server", text);
        error_set(e, EXIT_PREFLIGHT, "%s. Add the key to %s", text, path);
        if (key_state_is_off(&x->keys) && source_file(x->source, v->about.encryption) &&
            !decrypt_report_failure(&v->keys))
                text_append(e->message, sizeof e->message,
                            ". The snapshot is a tar archive that contains the keys in " SNAPSHOT_FILES "%s",
                            v->about.encryption);
        if (x->render && !has_flag)
                text_append(e->message, sizeof e->message,
                            ". If you had added that flag to the lost manifest manually, put the manifest "
                            "back first");
        return recover_key_is_lost(e);
}

int recover_keys_check(struct recover *x, const struct static_pod *api, struct error *e) {
        const char *flag = static_pod_flag(api, KEY_FLAG), *prefix = static_pod_flag(api, "etcd-prefix");
        char path[PATH_MAX] = "the API server's --" KEY_FLAG;
        CLEANUP(secret_freep) char *have = NULL;
        const struct decrypt_finding *failure;
        struct decrypt_report report;
        struct key_state unused;
        int r;

        if (!key_state_is_off(&x->keys)) {
                if (!(have = keyring_render(&x->ring, &x->keys)))
                        return error_memory(e);
        } else if (flag && !key_state_from_path(flag, &unused) && snapshot_files_on_host(api, flag, path)) {
                if ((r = recover_check_readable(x, path, e)) < 0)
                        return r;
                if (!(have = recover_file(x, path)) && x->drop_unreadable)
                        return error_set(e, EXIT_PREFLIGHT,
                                         "%s is missing, and the API server does not start without it. Write "
                                         "that file with a new key first",
                                         path);
        }
        if ((r = encryption_try(&x->source->db, have, prefix, &report)) < 0)
                return source_read_failed(x->source, r, e);
        if (!(failure = decrypt_report_failure(&report)))
                return 0;
        return x->drop_unreadable ? drop_unreadable(x, have, prefix, e)
                                  : refuse(x, failure, path, flag != NULL, e);
}
