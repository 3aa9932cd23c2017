/* A master that others take out of the cluster, as tokens, bundles, journals and etcd name it:
 * {"id": 16 hex digits, "name", "address", "witness", "destroyed"}. Pure. */
#ifndef AGENT_MEMBERS_LEAVER_H
#define AGENT_MEMBERS_LEAVER_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct leaver {
        uint64_t id; /* in masters_list(), which alone tells it from a successor of its name; 0: nobody */
        char name[254], address[46];
        bool witness;
        bool destroyed; /* by the operator's word: another machine may have its name and its address */
};

/* Does a person mean it by this word: its name, its address or its id, in any spelling? */
bool leaver_is(const struct leaver *l, const char *word);

json_t *leaver_to_json(const struct leaver *l);                      /* NULL: nobody, or no memory */
int leaver_from_json(const json_t *o, struct leaver *ret);           /* o NULL: nobody. -EBADMSG */
char *leaver_render(const struct leaver *l);                         /* malloc'ed; NULL as above */
int leaver_parse(const char *text, size_t size, struct leaver *ret); /* -EBADMSG */

#endif
