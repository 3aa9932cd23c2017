/* The values that a machine's files give to its numeric sysctls (sysctl.d(5)). Keys are written with dots. */
#ifndef AGENT_HOST_SYSCTL_FILES_H
#define AGENT_HOST_SYSCTL_FILES_H

#include <limits.h>

#define SYSCTL_IP_FORWARD "net.ipv4.ip_forward"

enum sysctl_state {
        SYSCTL_UNSET, /* also if the kernel rejects the value */
        SYSCTL_SET,
        SYSCTL_UNKNOWN, /* an unreadable file may decide */
};
struct sysctl_source {
        enum sysctl_state state;
        long value;      /* this field and the following ones are for SYSCTL_SET */
        const char *key; /* the requested one, or the kernel's other name for it */
        char file[PATH_MAX];
        unsigned line;
};
/* Finds the assignment that is in effect after systemd-sysctl has run. */
void sysctl_at_boot(const char *root, const char *key, struct sysctl_source *ret);
/* Does the same for a single file. */
void sysctl_in_file(const char *root, const char *file, const char *key, struct sysctl_source *ret);

/* Parses one line into key and value. Returns false, with the key set, if it is not an assignment. Pure. */
bool host_sysctl_line(const char *line, char key[128], char value[128]);

#endif
