/* The release schedule of Kubernetes, and the default release. docs/contributing/hacking.md says how to
 * update them. Pure. */
#ifndef TEMPLATES_RELEASES_H
#define TEMPLATES_RELEASES_H

#include <time.h>

#define TMPL_TABLES_DATE     "2027-01-01" /* later releases of any program may be missing from the tables */
#define TMPL_DEFAULT_VERSION "v1.37.4"
#define TMPL_UPGRADE_EXAMPLE "v1.38.0" /* for the help: a valid upgrade from the default */

/* Returns the highest known patch level of a minor version. */
unsigned tmpl_patch_newest(unsigned minor);

/* Return the day from which a version such as "v1.34.2" gets no more fixes: as "2026-10-27", or as the time
 * at which that day begins in UTC. NULL and 0: unknown. */
const char *tmpl_end_of_life_date(const char *version);
time_t tmpl_end_of_life(const char *version);

enum { TMPL_NOTICE_DAYS = 60, TMPL_NOTICE_SIZE = 128 };
/* Describes an end of life that is at most TMPL_NOTICE_DAYS after `now`. Otherwise, returns false and leaves
 * `out` unchanged. */
bool tmpl_end_of_life_notice(const char *version, time_t now, char out[TMPL_NOTICE_SIZE]);

#endif
