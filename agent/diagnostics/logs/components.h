/* The components whose logs triarch reads: systemd units, the kernel and the static pods. Nothing else can be
 * requested, so a query never contains a path. Pure. */
#ifndef AGENT_LOGS_COMPONENTS_H
#define AGENT_LOGS_COMPONENTS_H

#include "agent/base/common/error.h"
#include <stdint.h>

enum log_kind { LOG_OF_UNIT, LOG_OF_KERNEL, LOG_OF_POD };

struct log_component {
        const char *name; /* a unit is NAME.service */
        enum log_kind kind;
        bool optional;   /* only some distributions or runtimes have it */
        bool on_request; /* read only if the operator names it */
};

enum { LOG_COMPONENT_SIZE = 48 };
extern const struct log_component log_components[]; /* ends with a NULL name */

/* Returns the component's bit in a set of components. */
static inline uint64_t log_component_bit(const struct log_component *c) {
        return UINT64_C(1) << (c - log_components);
}

/* Returns the component with exactly this name, or NULL. */
const struct log_component *log_component_find(const char *name);
/* Adds the comma-separated components in `text` to *set. Case, ".service" and the prefixes "kube-" and
 * "triarch-" are optional, and "triarch" stands for all of triarch's units. Returns -EINVAL with *e
 * (EXIT_INPUT) for an unknown name. */
[[nodiscard]] int log_components_parse(const char *text, uint64_t *set, struct error *e);
/* Tells whether the set selects the component. The empty set selects the default components. */
bool log_components_have(uint64_t set, const struct log_component *c);

#endif
