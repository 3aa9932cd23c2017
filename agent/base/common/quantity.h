/* The parser for Kubernetes' resource quantities, such as 500m, 1.5Gi and 12e6. Pure. */
#ifndef AGENT_BASE_QUANTITY_H
#define AGENT_BASE_QUANTITY_H

#include <stdint.h>

constexpr int64_t QUANTITY_MAX = INT64_C(1) << 60; /* a sum of a few does not overflow */

/* Multiplies the quantity by `scale`, rounds it up, and limits it to QUANTITY_MAX. Returns false, without
 * setting *ret, if it is invalid or negative. */
bool quantity_parse(const char *text, unsigned scale, int64_t *ret);

#endif
