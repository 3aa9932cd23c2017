/* Databases of etcd, from any disk: what is accepted can be written anew, and then has the same keys. And the
 * journal of a recovery, and an encryption configuration. */
#include "agent/recover/encryption.h"
#include "agent/recover/journal.h"
#include <sys/mman.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_and_read(const struct database *d) {
        const struct database_fresh fresh = { 1, 1, "a", "https://a", d->revision + 1, "/triarch/a", "a" };
        CLEANUP(database_done) struct database again = { 0 };
        CLEANUP(closep) int fd = memfd_create("db", 0);
        size_t size;
        void *file;

        if (fresh.revision > INT64_MAX / 2 || database_write(d, &fresh, fd) < 0)
                return;
        size = (size_t)lseek(fd, 0, SEEK_END);
        file = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
        if (database_read((struct span){ file, size }, &again) < 0 || again.n_keys != d->n_keys ||
            again.revision != fresh.revision || again.members.n != 1)
                abort();
        munmap(file, size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        struct database_key secret = { .value = span_of("k8s:enc:aescbc:v1:one:x") };
        CLEANUP(freep) char *text = strndup(size ? (const char *)data : "", size);
        CLEANUP(database_done) struct database d = { 0 };
        struct recover_journal journal;
        char missing[ENCRYPTION_TEXT];

        if (database_read((struct span){ data, size }, &d) == 0) {
                (void)encryption_covers(&d, NULL, NULL, missing);
                write_and_read(&d);
        }
        (void)encryption_covers(&(struct database){ .keys = &secret, .n_keys = 1 }, text, text, missing);
        (void)recover_journal_parse((const char *)data, size, &journal);
        return 0;
}
