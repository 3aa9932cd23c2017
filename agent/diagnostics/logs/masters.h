/* The masters whose logs can be requested, including witnesses. They are found without the API server and, if
 * the VIP has a member list, without etcd. */
#ifndef AGENT_LOGS_MASTERS_H
#define AGENT_LOGS_MASTERS_H

#include "agent/base/common/node_name.h"
#include "agent/diagnostics/logs/query.h"
#include "vrrp/protocol/ip.h"

enum { LOG_MAX_MASTERS = 32 };

struct log_master {
        char name[NODE_NAME_SIZE];
        struct vrrp_ip address; /* may be unset for this machine */
        bool local;
};

struct log_masters {
        struct log_master v[LOG_MAX_MASTERS]; /* sorted by name */
        size_t n;
        bool complete; /* no master can be missing from the list of all masters */
        char cert_dir[PATH_MAX];
};

/* Lists this machine and the other masters, or only those in `nodes` (NULL: all), which has comma-separated
 * names or IP addresses. An address need not be in any list. An invalid configuration is no obstacle, and a
 * list that may be incomplete gets a note, unless `notes` is NULL. Returns -EINVAL with *e (EXIT_INPUT) for
 * an unknown name. */
[[nodiscard]] int log_masters_find(const char *root, const char *config_file, const char *nodes,
                                   struct log_masters *ret, struct log_notes *notes, struct error *e);
/* Gets certificatesDir, or its default if the configuration cannot be read. */
void log_cert_dir(const char *root, const char *config_file, char out[PATH_MAX]);

#endif
