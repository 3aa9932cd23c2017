/* The directories with an external etcd's certificates, which kube-apiserver must mount. Internal. */
#ifndef TEMPLATES_ETCD_DIRS_H
#define TEMPLATES_ETCD_DIRS_H

#include "templates/render.h"

enum { TMPL_ETCD_DIRS_MAX = 3 };

struct tmpl_etcd_dirs {
        char *v[TMPL_ETCD_DIRS_MAX]; /* sorted; none contains another */
        size_t n;
};

/* Lists the directories that are not already mounted. Returns 0 or -ENOMEM; call tmpl_etcd_dirs_done() in
 * both cases. */
int tmpl_etcd_dirs(const struct tmpl_values *v, struct tmpl_etcd_dirs *ret);
void tmpl_etcd_dirs_done(struct tmpl_etcd_dirs *dirs);

#endif
