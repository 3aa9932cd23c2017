/* The configuration ID that keepalived matches its conditions against. */
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/adopt/klines.h"

enum { FILE_MAX = 1 << 16 };

/* Finds the value of -i or --config-id in the service's options file, as used by Debian and Red Hat. */
static bool find_option(const char *text, char out[KLINES_ID_SIZE]) {
        static const char *const options[] = { "--config-id=", "--config-id ", "-i " };

        for (const char *line = text; *line; line += strcspn(line, "\n"), line += *line == '\n') {
                size_t size = strcspn(line, "\n");

                for (size_t i = 0; *line != '#' && i < ARRAY_SIZE(options); i++) {
                        const char *at = memmem(line, size, options[i], strlen(options[i]));
                        const char *value = at ? at + strlen(options[i]) : NULL;

                        if (!at || (at > line && !strchr(" \t\"'=", at[-1])))
                                continue;
                        value += strspn(value, " ");
                        snprintf(out, KLINES_ID_SIZE, "%.*s", (int)strcspn(value, " \t\r\n\"'"), value);
                        return true;
                }
        }
        return false;
}

static bool read_text(const char *root, const char *file, char **ret) {
        return root_load(root, file, FILE_MAX, ret, NULL) == 0;
}

void klines_id(const char *root, char out[KLINES_ID_SIZE]) {
        static const char *const files[] = { "/etc/default/keepalived", "/etc/sysconfig/keepalived" };
        CLEANUP(freep) char *host = NULL;

        *out = '\0';
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                CLEANUP(freep) char *text = NULL;

                if (read_text(root, files[i], &text) && find_option(text, out))
                        return;
        }
        if (*root && read_text(root, "/etc/hostname", &host))
                snprintf(out, KLINES_ID_SIZE, "%.*s", (int)strcspn(host, " \r\n"), host);
        else
                gethostname(out, KLINES_ID_SIZE - 1);
        out[strcspn(out, ".")] = '\0';
}
