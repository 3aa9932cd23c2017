/* The host's resolv.conf and unit files. A copy for pods keeps every usable server and no other. */
#include "agent/machine/host/software.h"
#include "agent/state/render/resolver.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = strndup((const char *)data, size), *copy = NULL;
        FILE *out = text ? open_memstream(&copy, &size) : NULL;
        struct resolver_servers before, after;
        char program[PATH_MAX];

        if (!out)
                return 0;
        before = resolver_scan(text, "10.96.0.10", out);
        fclose(out);
        after = resolver_scan(copy, "10.96.0.10", NULL);
        if (after.looping || after.usable != before.usable)
                abort();
        if (software_exec_start(text, program) && *program && (*program != '/' || !strstr(text, program)))
                abort();
        return 0;
}
