/* A table of records by name, with a limit on its size, for what the users of a survey keep. Pure. */
#ifndef AGENT_DRAIN_TABLE_H
#define AGENT_DRAIN_TABLE_H

#include <jansson.h>

enum { SURVEY_TABLE_BYTES = 32 << 20 };

struct survey_table { /* initially zero */
        void **v;     /* the records, in the order of their creation */
        size_t n;
        bool incomplete; /* a record was dropped, because of the limit or for lack of memory */
        size_t room, bytes;
        json_t *positions, *retained;
};
void survey_table_done(struct survey_table *t);

/* Returns the record, or NULL. */
void *survey_table_find(const struct survey_table *t, const char *key);
/* Returns the record, which it creates with `size` zero bytes if necessary. Records never move. Returns NULL
 * and sets `incomplete` if there is no room. */
void *survey_table_ensure(struct survey_table *t, const char *key, size_t size);
/* Adds a record that is a copy of its key, for a table that is a set of names. */
void survey_table_add_text(struct survey_table *t, const char *key);
/* Keeps a JSON value for as long as the table, and counts it against the limit. Returns it, or NULL as above.
 */
const json_t *survey_table_retain(struct survey_table *t, const json_t *value);

#endif
