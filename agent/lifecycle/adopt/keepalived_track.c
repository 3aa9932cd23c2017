/* The weights that keepalived adds to an instance's priority while all tracked scripts, processes and
 * interfaces are healthy. tests/net/test_keepalived.sh compares the result with keepalived's packets. */
#include "agent/base/common/root_file.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/adopt/keepalived_priv.h"
#include <pwd.h>

enum { WEIGHT_MAX = 253, WEIGHT_ACCEPTED = 254 };

enum kind { SCRIPT, PROCESS, VALUE_FILE, INTERFACE, N_KINDS };
static const struct {
        const char *list;
        const char *definition, *alias; /* the top-level block that defines a name */
        const char *required;           /* keepalived drops a definition without this statement */
} kinds[N_KINDS] = {
        [SCRIPT] = { "track_script", "vrrp_script", "vrrp_script", "script" },
        [PROCESS] = { "track_process", "vrrp_track_process", "vrrp_track_process", "process" },
        [VALUE_FILE] = { "track_file", "track_file", "vrrp_track_file", "file" },
        [INTERFACE] = { "track_interface", NULL, NULL, NULL },
};

/* One line of a tracking list. */
struct tracker {
        enum kind kind;
        const struct kstatement *line, *definition;
        int weight;
        bool reverse;
};

/* ---- reading a tracker ---- */

static int clamp(long value, int limit) {
        return value > limit ? limit : value < -limit ? -limit : (int)value;
}

/* Reads "weight N [reverse|noreverse]" from the i-th word. keepalived uses the leading digits of N. It
 * ignores a weight that is out of range, except in a vrrp_script. */
static void read_weight(struct tracker *t, const struct kstatement *s, size_t i) {
        const char *option = kstatement_word(s, i + 2);
        int weight = clamp(strtol(kstatement_word(s, i + 1), NULL, 10), INT_MAX);

        if (strcmp(kstatement_word(s, i), "weight") != 0)
                return;
        if (abs(weight) <= WEIGHT_ACCEPTED || (t->kind == SCRIPT && s != t->line))
                t->weight = clamp(weight, WEIGHT_MAX);
        if (!strcmp(option, "reverse"))
                t->reverse = true;
        if (!strcmp(option, "noreverse"))
                t->reverse = false;
}

/* Finds the first definition of a name. keepalived knows only those above the block that uses it. */
static const struct kstatement *find_definition(const struct ktree *tree, const struct kstatement *user,
                                                enum kind k, const char *name) {
        for (size_t i = 0; kinds[k].definition && ktree_at(tree, i) != user; i++) {
                const struct kstatement *s = ktree_at(tree, i);

                if ((!strcmp(s->words[0], kinds[k].definition) || !strcmp(s->words[0], kinds[k].alias)) &&
                    !strcmp(kstatement_word(s, 1), name) && kstatement_find(s, kinds[k].required))
                        return s;
        }
        return NULL;
}

static bool is_well_formed(const struct kstatement *line) {
        return line->n_words == 1 || (line->n_words > 2 && !strcmp(line->words[1], "weight"));
}

/* Finds the first valid line for a name in the lists of `user`, an instance or a sync group. */
static const struct kstatement *find_line(const struct kstatement *user, enum kind k, const char *name) {
        for (size_t i = 0; i < user->n_block; i++) {
                const struct kstatement *list = user->block[i];

                if (strcmp(list->words[0], kinds[k].list) != 0)
                        continue;
                for (size_t n = 0; n < list->n_block; n++)
                        if (!strcmp(list->block[n]->words[0], name) && is_well_formed(list->block[n]))
                                return list->block[n];
        }
        return NULL;
}

/* Reads how `user` tracks a name. Returns false if it does not, or if the name is undefined. */
static bool find_tracker(const struct keepalived_parsing *p, const struct kstatement *user, enum kind k,
                         const char *name, struct tracker *ret) {
        *ret = (struct tracker){ .kind = k,
                                 .line = find_line(user, k, name),
                                 .definition = find_definition(p->conf->tree, user, k, name),
                                 .weight = k == VALUE_FILE ? 1 : 0 };
        if (!ret->line || (k != INTERFACE && !ret->definition))
                return false;
        for (size_t i = 0; ret->definition && i < ret->definition->n_block; i++)
                read_weight(ret, ret->definition->block[i], 0);
        read_weight(ret, ret->line, 1);
        return true;
}

/* ---- scripts and files on this machine ---- */

static const char *setting(const struct tracker *t, const char *word) {
        const struct kstatement *s = kstatement_find(t->definition, word);

        return s ? kstatement_word(s, 1) : "";
}

/* Looks for a command's program, if necessary in the PATH that systemd gives to a service. */
static bool is_program_missing(const char *command) {
        static const char *const dirs[] = { "/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin",
                                            "/sbin",           "/bin",           "/snap/bin" };
        char program[PATH_MAX], path[PATH_MAX];

        command += strspn(command, " \t");
        snprintf(program, sizeof program, "%.*s", (int)strcspn(command, " \t"), command);
        if (strpbrk(program, "'\\"))
                return false; /* a quoted name is assumed to exist */
        if (*program == '/')
                return access(program, X_OK) < 0;
        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++)
                if (root_path_below(path, "", dirs[i], program) == 0 && access(path, X_OK) == 0)
                        return false;
        return true;
}

/* Returns why keepalived cannot run a script on this machine, or NULL. */
static const char *why_disabled(const struct keepalived_parsing *p, const struct tracker *t) {
        if (is_program_missing(setting(t, "script")))
                return "its program is missing or not executable";
        if (p->global.script_security && !p->global.script_user && !*setting(t, "user") &&
            !getpwnam("keepalived_script"))
                return "enable_script_security requires script_user or the user keepalived_script";
        return NULL;
}

static int file_value(const struct keepalived_parsing *p, const struct tracker *t) {
        CLEANUP(freep) char *text = p->global.root ? root_read(p->global.root, setting(t, "file")) : NULL;

        return clamp(strtol(text ? text : setting(t, "init_file"), NULL, 0), WEIGHT_ACCEPTED);
}

/* ---- the sum ---- */

/* An instance and its sync group, which may be NULL. Both can have tracking lists. */
struct users {
        const struct kstatement *instance, *group;
};

/* Returns why a tracker has no effect in a sync group, or NULL. */
static const char *why_overridden(const struct keepalived_parsing *p, const struct users *u,
                                  const struct kstatement *user, const struct tracker *t) {
        const char *name = t->line->words[0];
        struct tracker other;

        if (user == u->group)
                return find_tracker(p, u->instance, t->kind, name, &other) && other.weight == 0
                               ? "the instance tracks it without a weight"
                               : NULL;
        if (t->weight == 0)
                return NULL;
        if (find_tracker(p, u->group, t->kind, name, &other))
                return "the sync group also tracks it";
        /* keepalived 2.2.7 logs that it ignores an interface's weight too, but still adds it. */
        if (t->kind == INTERFACE || kstatement_find(u->group, "sync_group_tracking_weight") ||
            kstatement_find(u->group, "global_tracking"))
                return NULL;
        return "it has a weight in a sync group";
}

static const char *why_ignored(const struct keepalived_parsing *p, const struct users *u,
                               const struct kstatement *user, const struct tracker *t) {
        const char *why = t->kind == SCRIPT && p->global.local ? why_disabled(p, t) : NULL;

        if (why)
                return why;
        if (t->kind == INTERFACE && !strcmp(t->line->words[0], p->instance->interface))
                return "it is the instance's own interface";
        return u->group ? why_overridden(p, u, user, t) : NULL;
}

/* A negative weight applies only after a failure. A file's weight is a factor of the file's value. */
static int healthy_weight(const struct keepalived_parsing *p, const struct tracker *t) {
        int weight = t->weight > 0 ? t->weight : 0;

        if (t->kind == VALUE_FILE)
                weight = clamp((long)t->weight * file_value(p, t), WEIGHT_MAX);
        return t->reverse ? -weight : weight;
}

static int line_weight(struct keepalived_parsing *p, const struct users *u, const struct kstatement *user,
                       enum kind k, const struct kstatement *line) {
        const char *name = line->words[0], *why;
        struct tracker t;
        bool defined = find_tracker(p, user, k, name, &t);

        if (t.line == line && !defined) {
                keepalived_read_as(p, line, "%s %.60s: no such %s is defined above, so keepalived ignores it",
                                   kinds[k].list, name, kinds[k].definition);
                return 0;
        }
        why = t.line == line ? why_ignored(p, u, user, &t)
                             : "the line is a duplicate or has an invalid option";
        if (why) {
                keepalived_read_as(p, line, "%s %.60s: %s, so keepalived ignores it", kinds[k].list, name,
                                   why);
                return 0;
        }
        keepalived_add_note(p, line, NULL, "%s %.60s: triarch has its own health checks (docs/health.md)",
                            kinds[k].list, name);
        return healthy_weight(p, &t);
}

static int sum_weights(struct keepalived_parsing *p, const struct users *u, const struct kstatement *user) {
        int sum = 0;

        for (size_t i = 0; i < user->n_block; i++) {
                const struct kstatement *list = user->block[i];

                for (enum kind k = 0; k < N_KINDS; k++)
                        if (!strcmp(list->words[0], kinds[k].list))
                                for (size_t n = 0; n < list->n_block; n++)
                                        sum += line_weight(p, u, user, k, list->block[n]);
        }
        return sum;
}

bool keepalived_in_sync_group(const struct kstatement *group, const struct kstatement *instance) {
        const struct kstatement *list = kstatement_find(group, "group");

        if (!list || strcmp(group->words[0], "vrrp_sync_group") != 0 ||
            strcmp(instance->words[0], "vrrp_instance") != 0)
                return false;
        for (size_t i = 0; i < list->n_block; i++)
                for (size_t k = 0; k < list->block[i]->n_words; k++)
                        if (!strcmp(list->block[i]->words[k], kstatement_word(instance, 1)))
                                return true;
        return false;
}

int keepalived_weights(struct keepalived_parsing *p, const struct kstatement *s) {
        const struct ktree *tree = p->conf->tree;
        struct users u = { .instance = s };
        int sum;

        for (size_t i = 0; !u.group && i < ktree_count(tree); i++)
                if (keepalived_in_sync_group(ktree_at(tree, i), s))
                        u.group = ktree_at(tree, i);
        sum = sum_weights(p, &u, s);
        return u.group ? sum + sum_weights(p, &u, u.group) : sum;
}
