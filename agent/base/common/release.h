/* The oldest release of triarch with which this one may share a cluster. The limit does not apply to stored
 * data, and the VIP's transport ignores it, because a refusal there would cost the VIP its majority. Pure. */
#ifndef AGENT_BASE_RELEASE_H
#define AGENT_BASE_RELEASE_H

/* When you raise it, delete the code with its tag (docs/contributing/hacking.md). */
#define RELEASE_OLDEST "0.7.0"
/* Follows the sentence that names the nodes. */
#define RELEASE_ADVICE                                                                                       \
        "The oldest supported release is " RELEASE_OLDEST ". Upgrade the triarch package there, as "         \
        "described in /usr/share/doc/triarch/docs/operations/upgrade-triarch.md"

enum { RELEASE_SIZE = 48 }; /* for a version with its suffix */

enum release_support { RELEASE_UNKNOWN, RELEASE_TOO_OLD, RELEASE_SUPPORTED };
/* Classifies a version such as "0.7.0" or "0.7.0+20270108.101500.gef3a7ef01234". A suffix marks a later build
 * of that release, so it does not count. Any other text, and NULL, is RELEASE_UNKNOWN; the other results
 * guarantee that the version is safe to print. */
enum release_support release_support_of(const char *version);

#endif
