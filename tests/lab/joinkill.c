/* `triarch join` that kills itself at an exact moment. The linker puts the functions below between the
 * program and those that it calls (--wrap).
 *
 *   joinkill steps ROLE                    the words of the program's table
 *   joinkill done:WORD join ...            the step is done, and the journal does not know
 *   joinkill half:WORD join ...            one of the journal's two files knows
 *   joinkill noted:WORD join ...           both know
 *   joinkill added join ...                etcd has added the learner, and the answer is lost
 *   joinkill change join --undo            one more thing is gone
 *   joinkill promoting join ...            no kill: it stops itself just before it asks for its vote */
#include "agent/base/clients/unit.h"
#include "agent/cli/command.h"
#include "agent/setup/join/run.h"
#include <signal.h>

#define WRAP(name, ...)                                                                                      \
        int __real_##name(__VA_ARGS__);                                                                      \
        int __wrap_##name(__VA_ARGS__);                                                                      \
        int __wrap_##name(__VA_ARGS__)

static const char *moment, *word;
static bool reached;

static void end_at(const char *now, bool condition) {
        if (condition && !strcmp(moment, now))
                raise(SIGKILL);
}

static int changed(int r) {
        end_at("change", r == 0);
        return r;
}

WRAP(join_state_save, const char *root, const struct join_state *s, struct error *e) {
        int r;

        reached = word && join_state_has(s, word);
        end_at("done", reached);
        r = __real_join_state_save(root, s, e);
        end_at("noted", reached);
        return r;
}

WRAP(renameat, int from_dir, const char *from, int to_dir, const char *to) {
        end_at("half", reached && !strcmp(to, "done"));
        return __real_renameat(from_dir, from, to_dir, to);
}

WRAP(etcd_member_add_learner, const struct etcd_client *c, const char *url, uint64_t *ret_id,
     struct etcd_members *ret, struct error *e) {
        int r = __real_etcd_member_add_learner(c, url, ret_id, ret, e);

        end_at("added", r == 0);
        return r;
}

WRAP(etcd_member_promote, const struct etcd_client *c, uint64_t id, struct error *e) {
        if (!strcmp(moment, "promoting")) {
                moment = "";
                printf("stopped as %d\n", getpid());
                raise(SIGSTOP);
        }
        return __real_etcd_member_promote(c, id, e);
}

WRAP(etcd_member_remove, const struct etcd_client *c, uint64_t id, struct error *e) {
        return changed(__real_etcd_member_remove(c, id, e));
}

WRAP(unit_stop, struct unit_bus *b, const char *unit, unsigned timeout_s, struct error *e) {
        int r = __real_unit_stop(b, unit, timeout_s, e);

        return strstr(unit, "triarch-time") ? r : changed(r); /* that one is stopped whether it runs or not */
}

WRAP(unlink, const char *path) {
        return changed(__real_unlink(path));
}

WRAP(unlinkat, int dir, const char *path, int flags) {
        return changed(__real_unlinkat(dir, path, flags));
}

WRAP(rmdir, const char *path) {
        return changed(__real_rmdir(path));
}

int main(int argc, char **argv) {
        enum enroll_role role;

        if (argc < 3)
                return EXIT_INPUT;
        setlinebuf(stdout);
        moment = strtok(argv[1], ":");
        word = strtok(NULL, ":");
        if (strcmp(moment, "steps") != 0)
                return cmd_join(argc - 2, argv + 2);
        if (enroll_role_parse(argv[2], &role) < 0)
                return EXIT_INPUT;
        for (const struct join_step *step = join_steps(role); step->word; step++)
                puts(step->word);
        return EXIT_DONE;
}
