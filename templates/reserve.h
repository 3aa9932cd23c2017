/* The memory that the kubelets of a new cluster withhold from pods. Without it, a pod that leaks makes the
 * kernel drop the control plane's programs from the page cache before the kubelet evicts anything. The
 * functions work on the tree of a KubeletConfiguration. Pure. */
#ifndef TEMPLATES_RESERVE_H
#define TEMPLATES_RESERVE_H

#include "templates/yaml.h"

/* The kubelet's flags that replace a reserve in its file. NULL-terminated. */
extern const char *const tmpl_reserve_flags[];
/* Tests whether a flag with this value is the operator's own choice of a reserve. */
bool tmpl_reserve_is_flag(const char *name, const char *value);

/* Tests whether any reserve or eviction threshold for memory is set, even to zero. */
bool tmpl_reserve_is_set(const struct ynode *kubelet);
/* Tests whether the reserve is the one that tmpl_reserve_add() sets. */
bool tmpl_reserve_is_default(const struct ynode *kubelet);
/* Adds the default reserve, unless one is set. Returns 0 or -ENOMEM. */
int tmpl_reserve_add(struct ynode *kubelet);
/* Removes the reserve if it is the default. */
void tmpl_reserve_remove(struct ynode *kubelet);

#endif
