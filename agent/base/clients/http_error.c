#include "agent/base/clients/http_error.h"
#include <string.h>

/* Returns the length of a JSON string. `s` points just past the opening quote. */
static int string_size(const char *s) {
        int n = 0;

        while (s[n] && s[n] != '"')
                n += s[n] == '\\' && s[n + 1] ? 2 : 1;
        return n;
}

/* The API server indents its JSON for some clients only. */
static struct http_error json_message(const char *body) {
        static const char key[] = "\"message\":";
        const char *at = strstr(body, key);

        if (at)
                at += strlen(key) + strspn(at + strlen(key), " ");
        if (!at || *at != '"')
                return (struct http_error){ "", 0 };
        return (struct http_error){ at + 1, string_size(at + 1) };
}

struct http_error http_error_of(const char *body) {
        const char *at = !strncmp(body, "[-]", 3) ? body : strstr(body, "\n[-]");

        if (at)
                at += *at == '\n';
        else if (*body == '{')
                return json_message(body);
        else
                at = strncmp(body, "[+]", 3) != 0 ? body : "";
        return (struct http_error){ at, (int)strcspn(at, "\r\n") };
}
