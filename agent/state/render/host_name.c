#include "agent/state/render/host_name.h"
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/macros.h"
#include <ctype.h>
#include <strings.h>

#define KUBELET_FLAGS "/var/lib/kubelet/kubeadm-flags.env"
#define BLANKS        " \t\r\n"

/* Reads a file in the format of hostname(5). */
static const char *read_name(const char *root, const char *file, char out[HOST_NAME_SIZE]) {
        CLEANUP(freep) char *text = root_read(root, file);
        const char *s = text ? text : "";

        while (*(s += strspn(s, BLANKS)) == '#')
                s += strcspn(s, "\n");
        snprintf(out, HOST_NAME_SIZE, "%.*s", (int)strcspn(s, BLANKS), s);
        return out;
}

void host_name_find(const char *root, char out[HOST_NAME_SIZE]) {
        if (is_offline_root(root))
                read_name(root, "/etc/hostname", out);
        else if (gethostname(out, HOST_NAME_SIZE) < 0)
                *out = '\0';
        if (!*out)
                snprintf(out, HOST_NAME_SIZE, "localhost"); /* as systemd does */
        for (char *s = out; *s; s++)
                *s = (char)tolower((unsigned char)*s);
}

bool cloud_init_is_enabled(const char *root) {
        return root_has(root, "/etc/cloud/cloud.cfg") && !root_has(root, "/etc/cloud/cloud-init.disabled");
}

static bool cloud_init_may_rename(const char *root, const char *name) {
        char previous[HOST_NAME_SIZE];

        if (!cloud_init_is_enabled(root) ||
            root_grep(root, "/etc/cloud/cloud.cfg", "^preserve_hostname: *[Tt]rue"))
                return false;
        return strcasecmp(read_name(root, "/var/lib/cloud/data/previous-hostname", previous), name) != 0;
}

bool host_name_needs_pin(const char *root, const char *name, bool hardened) {
        char configured[HOST_NAME_SIZE];

        if (root_has(root, KUBELET_FLAGS))
                return root_grep(root, KUBELET_FLAGS, "--hostname-override=") > 0;
        if (!hardened)
                return true;
        /* Without /etc/hostname, the name comes from DHCP or DNS. */
        return strcasecmp(read_name(root, "/etc/hostname", configured), name) != 0 ||
               cloud_init_may_rename(root, name);
}

bool host_name_differs(const char *root, const char *node, char out[HOST_NAME_SIZE]) {
        if (*read_name(root, "/etc/hostname", out) && strcasecmp(out, node) != 0 &&
            strncmp(out, "localhost", strlen("localhost")) != 0) /* DHCP replaces that one */
                return true;
        host_name_find(root, out);
        return strcasecmp(out, node) != 0;
}
