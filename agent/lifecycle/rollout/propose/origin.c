#include "agent/lifecycle/rollout/propose/origin.h"
#include "agent/lifecycle/rollout/propose/proposal.h"
#include <sys/stat.h>

struct mark {
        const char *rest; /* the lines after it, or NULL */
        unsigned line;
        json_int_t number;
};

static bool next_mark(struct mark *m) {
        while (m->rest) {
                const char *line = m->rest, *end = strchr(line, '\n');

                m->rest = end ? end + 1 : NULL;
                m->line++;
                if (!strncmp(line, PROPOSAL_GENERATION, strlen(PROPOSAL_GENERATION))) {
                        m->number = strtoll(line + strlen(PROPOSAL_GENERATION), NULL, 10);
                        return true;
                }
        }
        return false;
}

/* Returns NULL for a pipe, whose name does not identify its content. */
static json_t *source_of(const char *name, const char *node, json_int_t number) {
        char path[PATH_MAX];
        struct stat st;

        if (!realpath(name, path) || stat(path, &st) < 0 || !S_ISREG(st.st_mode))
                return NULL;
        return json_pack("{s:s++, s:I}", "file", node, ":", path, "generation", number);
}

static json_int_t first_number(const json_t *generation) {
        const json_int_t restored = json_int(generation, "restores");

        return restored ? restored : generation_number(generation);
}

int origin_check(const char *text, const char *name, const char *node, const json_t *current_gen,
                 struct error *e) {
        for (struct mark m = { .rest = text }; next_mark(&m);) {
                CLEANUP(jread_decref) json_t *source = source_of(name, node, m.number);

                if (m.number == generation_number(current_gen) || m.number == first_number(current_gen) ||
                    json_equal(source, json_object_get(current_gen, "source")))
                        continue;
                return error_at(e, name, m.line, 0,
                                "this file is based on generation %lld, but the cluster is now at generation "
                                "%lld. Make your change again in the output of `triarch config show`",
                                (long long)m.number, (long long)generation_number(current_gen));
        }
        return 0;
}

bool origin_set_file(json_t *generation, const char *text, const char *name, const char *node) {
        struct mark m = { .rest = text };

        if (!next_mark(&m))
                return false;
        return json_object_set_new(generation, "source", source_of(name, node, m.number)) == 0;
}

void origin_set_restored(json_t *generation, const json_t *restored) {
        if (!generation_same(generation, restored))
                return;
        json_object_set_new(generation, "restores", json_integer(first_number(restored)));
        json_object_set(generation, "source", json_object_get(restored, "source"));
}
