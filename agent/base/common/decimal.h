/* The parser for decimal integers on the command line and in files. Pure. */
#ifndef AGENT_BASE_DECIMAL_H
#define AGENT_BASE_DECIMAL_H

#include <stdint.h>

/* Parses a plain decimal number within min..max. Returns false for anything else, because parsers disagree
 * about signs, spaces, 0x10, 010 and 1_000. Sets *ret only on success. */
bool decimal_parse(const char *text, uint64_t min, uint64_t max, uint64_t *ret);

#endif
