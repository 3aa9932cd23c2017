#include "agent/base/util/unit_name.h"
#include "agent/base/util/text.h"
#include <ctype.h>
#include <errno.h>

int unit_name_of_path(const char *path, const char *suffix, char out[UNIT_NAME_SIZE]) {
        char name[UNIT_NAME_SIZE + 1] = ""; /* one more, so that a truncated name is too long */

        path += strspn(path, "/");
        for (const char *s = path; *s; s++) {
                if (isalnum((unsigned char)*s) || *s == ':' || *s == '_' || (*s == '.' && s > path))
                        text_append(name, sizeof name, "%c", *s);
                else if (*s != '/')
                        text_append(name, sizeof name, "\\x%02x", (unsigned char)*s);
                else if (s[1] != '/')
                        text_append(name, sizeof name, "-");
        }
        text_append(name, sizeof name, "%s", suffix);
        if (strlen(name) >= UNIT_NAME_SIZE)
                return -ENAMETOOLONG;
        memcpy(out, name, UNIT_NAME_SIZE);
        return 0;
}
