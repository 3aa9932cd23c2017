/* The feature gates that a Kubernetes version has removed or locked. All components share them. Each function
 * returns true if a component would exit, and writes the reason and a remedy to `out`. Unknown gates are
 * accepted. Pure. */
#ifndef TEMPLATES_GATES_H
#define TEMPLATES_GATES_H

#include "templates/yaml.h"

/* Check a list as --feature-gates has it: "A=true,B=false". */
bool tmpl_removed_gate(const char *version, const char *list, char *out, size_t size);
bool tmpl_locked_gate(const char *version, const char *list, char *out, size_t size);
bool tmpl_malformed_gate(const char *list, char *out, size_t size);

/* Check one entry, or all entries, of the map featureGates in a component's configuration. The map may be
 * NULL. */
bool tmpl_gate_entry_refused(const char *version, const char *name, const struct ynode *value, char *out,
                             size_t size);
bool tmpl_gate_map_refused(const char *version, const struct ynode *map, char *out, size_t size);

#endif
