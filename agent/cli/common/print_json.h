/* JSON output for commands that are run with -o json. */
#ifndef AGENT_CLI_COMMON_PRINT_JSON_H
#define AGENT_CLI_COMMON_PRINT_JSON_H

#include "agent/base/common/error.h"
#include <jansson.h>

/* Prints `o` to standard output, indented and followed by a newline. Takes ownership of the reference. `o`
 * may be NULL after a failed allocation, which is an error. Returns 0, or a negative value with *e set. */
[[nodiscard]] int print_json(json_t *o, struct error *e);

#endif
