#include "agent/setup/preflight/again.h"
#include "agent/base/common/root_file.h"
#include "agent/base/util/text.h"
#include "agent/machine/host/managed.h"
#include "agent/machine/host/parts.h"
#include <strings.h>

/* The names under which init and join ignore the subject of a repeated check. */
static const struct {
        const char *ignored, *check;
} aliases[] = {
        { "CRI", "ContainerdConfig" },
        { "CRI", "Service-containerd" },
        { "CRI", "ImagePull" },
        { "CRI", "CNIPlugins" },
        { "TimeSync", "Service-chrony" },
        { "Firewalld", "Firewall" },
        { "FileContent--proc-sys-net-ipv4-ip_forward", "Sysctl" },
        { HOST_BRIDGE_CHECK, "KernelModule" },
};

static bool covers(const char *ignored, const char *check) {
        for (size_t i = 0; i < ARRAY_SIZE(aliases); i++)
                if (!strcasecmp(ignored, aliases[i].ignored) && !strcmp(check, aliases[i].check))
                        return true;
        return !strcasecmp(ignored, check);
}

bool preflight_is_silenced(const struct phase_ctx *ctx, const char *check) {
        const struct str_list *ignored = &ctx->config->ignore_preflight_errors;
        CLEANUP(freep) char *text = root_read(ctx->root, PREFLIGHT_IGNORED_FILE);
        char name[96];

        for (size_t i = 0; i < ignored->n; i++)
                if (covers(ignored->items[i], check))
                        return true;
        for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
                if (sscanf(line, "%95s", name) == 1 && covers(name, check))
                        return true;
        return false;
}

int preflight_store_ignored(struct phase_ctx *ctx, struct error *e) {
        const struct str_list *ignored = &ctx->config->ignore_preflight_errors;
        char text[4096] = "";
        int r;

        for (size_t i = 0; i < ignored->n; i++)
                if (strcasecmp(ignored->items[i], "all") != 0)
                        text_append(text, sizeof text, "%s\n", ignored->items[i]);
        if (!*text || root_has(ctx->root, PREFLIGHT_IGNORED_FILE))
                return 0;
        r = managed_own(ctx, "node-sync", PREFLIGHT_IGNORED_FILE, text, e);
        return r < 0 ? r : 0;
}
