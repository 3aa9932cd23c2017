/* The input is an object in etcd's database: of several kinds, and also a webhook and its namespaces. */
#include "agent/lifecycle/readdress/encoded.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const char *const keys[] = { "configmaps/a/b", "services/specs/a/b",
                                            "services/endpoints/a/b" };
        static const char text[] = "10.0.0.1/24 10.1.0.1/24\nfd00::1 fd01::1";
        const struct span value = { data, size }, object = encoded_object(value);
        CLEANUP(mapping_done) struct mapping m = { 0 };
        char found[MAPPING_WORD];
        struct error e;

        if (mapping_parse(text, strlen(text), "mapping", &m, &e) < 0)
                abort();
        /* Nothing but an address may be printed, because the object may be a Secret. */
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (encoded_find_outdated(&m, keys[i], value, found) &&
                    found[strspn(found, "0123456789abcdefABCDEF.:/")])
                        abort();
        (void)webhook_blocked_write(object, (struct span[]){ object, object, span_of("") });
        return 0;
}
