/* Durations in the format of Go and kubeadm: "250ms", "1h30m", "1.5s". Pure. */
#ifndef AGENT_BASE_DURATION_H
#define AGENT_BASE_DURATION_H

#include <stddef.h>
#include <stdint.h>

enum { DURATION_SIZE = 32 };

/* Parses a duration. Returns 0; -EINVAL if the text is not a duration (every number except "0" needs a
 * unit); or -ERANGE if it is negative, finer than a microsecond or too large for 64 bits. */
int duration_parse(const char *text, uint64_t *ret_us);
/* Writes the duration in the largest exact unit, so that duration_parse() returns the same value. */
void duration_format(uint64_t us, char out[DURATION_SIZE]);

#endif
