#include "agent/machine/host/time_access.h"
#include "agent/base/common/rootpath.h"
#include "agent/machine/host/parts.h"
#include <glob.h>

#define BLANKS " \t\r"

enum { FILE_MAX = 1 << 20, FILES_MAX = 256 }; /* the second limit ends a loop of includes */

struct reader {
        const char *root;
        struct time_access *access;
        unsigned files;
};

static void read_files(struct reader *x, const char *pattern);

static void note(struct time_directive *first, const char *file, unsigned line) {
        if (first->line)
                return;
        snprintf(first->file, sizeof first->file, "%s", file);
        first->line = line;
}

/* Tests the arguments "[all] [SUBNET]". */
static bool is_everyone(char **rest) {
        const char *subnet = strtok_r(NULL, BLANKS, rest), *prefix;

        if (subnet && !strcasecmp(subnet, "all"))
                subnet = strtok_r(NULL, BLANKS, rest);
        if (!subnet)
                return true;
        prefix = strchr(subnet, '/');
        return prefix && !strcmp(prefix, "/0");
}

static void read_line(struct reader *x, char *text, const char *file, unsigned line) {
        char pattern[PATH_MAX], *rest;
        const char *keyword = strtok_r(text, BLANKS, &rest), *argument;

        if (!keyword)
                return;
        if (!strcasecmp(keyword, "deny") && is_everyone(&rest))
                note(&x->access->deny_all, file, line);
        if (!strcasecmp(keyword, "allow") && !is_everyone(&rest))
                note(&x->access->allow, file, line);
        if (strcasecmp(keyword, "include") != 0 && strcasecmp(keyword, "confdir") != 0)
                return;
        while ((argument = strtok_r(NULL, BLANKS, &rest))) {
                snprintf(pattern, sizeof pattern, "%s%s", argument,
                         strcasecmp(keyword, "confdir") ? "" : "/*.conf");
                read_files(x, pattern);
        }
}

static void read_file(struct reader *x, const char *file) {
        CLEANUP(freep) char *text = NULL;
        unsigned line = 0;

        if (!strcmp(file, HOST_CHRONY_FILE) || ++x->files > FILES_MAX)
                return;
        if (root_load(x->root, file, FILE_MAX, &text, NULL) < 0)
                return;
        for (char *rest = text; rest;)
                read_line(x, strsep(&rest, "\n"), file, ++line);
}

static void read_files(struct reader *x, const char *pattern) {
        char real[PATH_MAX];
        glob_t found = { 0 };

        if (root_path(real, x->root, pattern) < 0)
                return;
        if (glob(real, 0, NULL, &found) == 0)
                for (size_t i = 0; i < found.gl_pathc; i++)
                        read_file(x, found.gl_pathv[i] + strnlen(found.gl_pathv[i], strlen(x->root)));
        globfree(&found);
}

void time_access_read(const char *root, const char *pattern, struct time_access *access) {
        read_files(&(struct reader){ .root = root, .access = access }, pattern);
}
