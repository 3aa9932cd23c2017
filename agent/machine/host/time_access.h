/* The operator's own rules in chrony's files for who may query the time (chrony.conf(5), "allow" and "deny").
 */
#ifndef AGENT_HOST_TIME_ACCESS_H
#define AGENT_HOST_TIME_ACCESS_H

#include <limits.h>

struct time_directive {
        char file[PATH_MAX]; /* without the root */
        unsigned line;       /* 0: there is none */
};
struct time_access { /* initially zero */
        /* A "deny" for all addresses of a family. A later bare "allow" would override it, whereas a "deny"
         * for a subnet is more specific, and always wins. */
        struct time_directive deny_all;
        struct time_directive allow; /* the first one for a subnet */
};
/* Adds the rules in the files that match a pattern, and in those that they include. Skips triarch's own file,
 * and files that cannot be read. */
void time_access_read(const char *root, const char *pattern, struct time_access *access);

#endif
