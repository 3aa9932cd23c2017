/* Databases of etcd, from any disk: what is accepted can be written anew, and then has the same keys. And the
 * journal of a recovery, an encryption configuration, the start of a WAL file, and a key file. */
#include "agent/cli/common/snapshot_text.h"
#include "agent/lifecycle/recover/encryption.h"
#include "agent/lifecycle/recover/journal.h"
#include "agent/lifecycle/snapshot/pages.h"
#include <sys/mman.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_and_read(const struct database *d) {
        const struct database_fresh fresh = { 1, 1, "a", "https://a", d->revision + 1, "/triarch/a", "a" };
        CLEANUP(database_done) struct database again = { 0 };
        CLEANUP(closep) int fd = memfd_create("db", 0);

        if (fresh.revision > INT64_MAX / 2 || database_write(d, &fresh, fd) < 0)
                return;
        if (database_read(fd, &again) < 0 || again.n_keys != d->n_keys || again.revision != fresh.revision ||
            again.members.n != 1)
                abort();
}

/* Returns a database with one encrypted value. */
static const struct database *secret(void) {
        static const uint8_t revision[17] = { [7] = 2, [8] = '_' };
        static struct database d;
        CLEANUP(bolt_out_freep) struct bolt_out *o = NULL;
        int fd;

        if (d.n_keys)
                return &d;
        if (bolt_out_new(fd = memfd_create("secret", 0), &o) < 0)
                abort();
        bolt_out_put(o, (struct span){ revision, sizeof revision },
                     span_of("\x0a\x0b/registry/k\x2a\x17k8s:enc:aescbc:v1:one:x"));
        bolt_out_bucket(o, span_of("key"));
        if (bolt_out_end(o) < 0 || database_read(fd, &d) < 0)
                abort();
        return &d;
}

/* Returns false if the stream is not a database. */
static bool read_as_stream(const uint8_t *data, size_t size, struct decrypt_report *ret) {
        CLEANUP(decrypt_keys_freep) struct decrypt_keys *keys = NULL;
        CLEANUP(snapshot_pages_freep) struct snapshot_pages *pages = NULL;

        return decrypt_keys_new(NULL, NULL, &keys) == 0 && snapshot_pages_new(keys, &pages) == 0 &&
               snapshot_pages_feed(pages, data, size / 2) == 0 &&
               snapshot_pages_feed(pages, data + size / 2, size - size / 2) == 0 &&
               snapshot_pages_end(pages, ret) == 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = strndup(size ? (const char *)data : "", size);
        CLEANUP(database_done) struct database d = { 0 };
        CLEANUP(closep) int fd = memfd_create("input", 0);
        struct recover_journal journal;
        uint8_t key[PKI_X25519_SIZE];
        struct decrypt_report report, streamed;
        const bool streams = size && read_as_stream(data, size, &streamed);

        if (write(fd, data, size) == (ssize_t)size && database_read(fd, &d) == 0) {
                if (encryption_try(&d, NULL, NULL, &report) == 0 && streams && report.n != streamed.n)
                        abort();
                write_and_read(&d);
        }
        (void)encryption_try(secret(), text, NULL, &report);
        (void)recover_journal_parse((const char *)data, size, &journal);
        (void)member_dir_wal_owner((struct span){ data, size });
        (void)snapshot_key_find(text, false, key);
        return 0;
}
