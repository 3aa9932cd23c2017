/* Takes the snapshot of a rollout's stage, and prints its path. The rollout has an intermediate generation.
 *
 * usage: rollout-snapshot ROOT upgrade|downgrade snapshot|masters|record FROM-VERSION TO-VERSION
 *
 * "record" prints the rollout's record for etcd instead. */
#include "agent/base/common/paths.h"
#include "agent/lifecycle/snapshot/daily.h"

static void warn(const char *path, const char *text) {
        fprintf(stderr, "warning: %s: %s\n", path, text);
}

static void must(int r, const struct error *e) {
        if (r >= 0)
                return;
        error_print(e);
        exit(1);
}

static json_t *generation_of(const struct config *own, char *version) {
        struct config c = *own;
        struct error e = { 0 };
        json_t *g = NULL;

        c.kubernetes_version = version;
        must(generation_new(1, &c, NULL, &g, &e), &e);
        return g;
}

int main(int argc, char **argv) {
        CLEANUP(config_freep) struct config *c = NULL;
        CLEANUP(record_done) struct record rec = { 0 };
        struct snapshot_day day = { 0 };
        struct error e = { 0 };
        char path[PATH_MAX];

        if (argc != 6)
                return 3;
        snprintf(path, sizeof path, "%s" TRIARCH_CONFIG_FILE, argv[1]);
        must(config_load(path, NULL, &c, &e), &e);
        rec.kind = !strcmp(argv[2], "upgrade") ? RECORD_UPGRADE : RECORD_DOWNGRADE;
        rec.stage = !strcmp(argv[3], "snapshot") ? RECORD_SNAPSHOT : RECORD_MASTERS;
        rec.current_gen = generation_of(c, argv[4]);
        rec.route = json_pack("[O, o]", rec.current_gen, generation_of(c, argv[5]));
        if (!strcmp(argv[3], "record")) {
                CLEANUP(freep) char *text = record_render(&rec);

                return puts(text) < 0;
        }
        must(snapshot_for_rollout(argv[1], c, &rec, warn, &day, &e), &e);
        puts(day.file);
        return 0;
}
