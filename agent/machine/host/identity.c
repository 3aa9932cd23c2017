#include "agent/machine/host/identity.h"
#include "agent/base/common/root_file.h"
#include "agent/machine/host/managed_priv.h"
#include "agent/machine/host/parts.h"

void host_identity(const char *root, char out[HOST_IDENTITY_SIZE]) {
        CLEANUP(freep) char *id = root_read(root, "/etc/machine-id");
        char text[64];

        *out = '\0';
        if (!id || strspn(id, "0123456789abcdef") != 32)
                return;
        snprintf(text, sizeof text, "triarch machine %.32s", id);
        managed_digest(text, strlen(text), out);
}

void host_identity_check(const char *root, const char *master) {
        char own[HOST_IDENTITY_SIZE];

        host_identity(root, own);
        if (*own && !strcmp(own, master))
                host_warn("this machine has the same /etc/machine-id as the master that enrolled "
                          "it. " HOST_CLONE_ADVICE);
}
