/* The edit distance between two words, for "did you mean" suggestions. Pure. */
#ifndef AGENT_BASE_SUGGEST_H
#define AGENT_BASE_SUGGEST_H

enum { SUGGEST_FAR = 3 }; /* a word at this distance or more is not suggested */

/* Returns the number of letters to insert, remove, replace or swap, ignoring case. Returns SUGGEST_FAR if
 * the distance is that large or larger, if a word is longer than 63 bytes, or if no letter of a word would
 * remain. */
unsigned suggest_distance(const char *a, const char *b);

#endif
