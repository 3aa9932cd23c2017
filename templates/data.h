/* The templates of this directory, compiled in by embed.cmake. */
#ifndef TEMPLATES_DATA_H
#define TEMPLATES_DATA_H

#include <stddef.h>

struct tmpl_data {
        const char *file; /* "etcd.yaml", "objects/kubeadm-config.yaml" */
        const unsigned char *text;
        size_t size;
};

/* The last entry has file == NULL. */
extern const struct tmpl_data tmpl_data[];

/* Finds a template by file name. Returns NULL if it is not compiled in. */
const struct tmpl_data *tmpl_data_find(const char *file);

#endif
