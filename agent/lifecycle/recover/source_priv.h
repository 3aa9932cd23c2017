/* Helpers that the three kinds of source share. Errors are as in source.h. */
#ifndef AGENT_RECOVER_SOURCE_PRIV_H
#define AGENT_RECOVER_SOURCE_PRIV_H

#include "agent/lifecycle/recover/source.h"
#include <sys/stat.h>

/* Creates a source with an empty scratch file. The caller frees *ret after a failure, too. */
[[nodiscard]] int source_new(enum source_kind kind, const char *name, struct source **ret, struct error *e);
/* Fails unless `size` more bytes fit, and leave room for etcd, which often shares the disk. */
[[nodiscard]] int source_check_room(const struct source *s, uint64_t size, struct error *e);
[[nodiscard]] int source_append(const struct source *s, const void *data, size_t size, struct error *e);
/* Parses the scratch file into s->db. */
[[nodiscard]] int source_parse(struct source *s, struct error *e);
/* Fails with -EAGAIN if the open file was modified since `before`: a copy of it would be inconsistent. */
[[nodiscard]] int source_check_unchanged(int fd, const struct stat *before, const char *path,
                                         struct error *e);

/* source_member.c: finds the database below a data directory, or below its "member" or "snap" directory. */
[[nodiscard]] int source_find_database(const char *dir, char ret[PATH_MAX], struct error *e);

#endif
