/* The log of the threads that stop containers. */
#ifndef AGENT_HALT_PRINT_H
#define AGENT_HALT_PRINT_H

#include "agent/base/util/macros.h"

/* Prints one whole line without control characters, and flushes it, because the process may be killed. */
PRINTF_LIKE(1, 2) void halt_print(const char *format, ...);

#endif
