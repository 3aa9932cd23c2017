/* A mapping that parses can be rendered and parsed again, and extends to a permutation. The input is also a
 * text to map, and the journal of another master. */
#include "agent/lifecycle/readdress/journal.h"

enum { SMALL = 256 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(mapping_done) struct mapping m = { 0 }, again = { 0 }, closed = { 0 };
        CLEANUP(readdress_journal_done) struct readdress_journal j = { 0 };
        CLEANUP(freep) char *text = strndup((const char *)data, size), *rendered = NULL;
        char digest[MAPPING_DIGEST + 1];
        struct error e;

        (void)readdress_journal_parse((const char *)data, size, &j);
        if (!text || mapping_parse((const char *)data, size, "mapping", &m, &e) < 0 || m.n > SMALL)
                return 0;
        free(mapping_apply(&m, text));
        mapping_digest(&m, digest);
        if (!(rendered = mapping_render(&m)) ||
            mapping_parse(rendered, strlen(rendered), "again", &again, &e) < 0 || again.n != m.n ||
            !readdress_id_has(digest, &again) || mapping_permutation(&m, &closed) < 0)
                abort();
        for (size_t i = 0; i < closed.n; i++)
                if (mapping_to(&closed, &closed.v[i].to) != &closed.v[i] ||
                    !mapping_from(&closed, &closed.v[i].to))
                        abort();
        return 0;
}
