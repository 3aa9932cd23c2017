/* The releases of Kubernetes: the default one, and the newest of each minor version. */
#ifndef TEMPLATES_RELEASES_H
#define TEMPLATES_RELEASES_H

#define TMPL_DEFAULT_VERSION "v1.36.4"

/* Returns the highest known patch level of a minor version. */
unsigned tmpl_patch_newest(unsigned minor);

#endif
