/* The names that indicate a secret value, and the values that are known to be harmless. */
#include "agent/base/common/scrub_priv.h"
#include "agent/base/util/macros.h"
#include <ctype.h>
#include <strings.h>

enum { LOOK_BACK = 256 };

static bool has_word(struct text name, const char *const *words, size_t n) {
        for (size_t i = 0; i < n; i++)
                for (size_t at = 0; at + strlen(words[i]) <= name.n; at++)
                        if (!strncasecmp(name.v + at, words[i], strlen(words[i])))
                                return true;
        return false;
}

static bool has_ending(struct text name, const char *const *endings, size_t n) {
        for (size_t i = 0; i < n; i++)
                if (scrub_ends(name, endings[i]))
                        return true;
        return false;
}

static bool is_name(struct text name, const char *s) {
        return name.n == strlen(s) && !strncasecmp(name.v, s, name.n);
}

bool scrub_names_secret(struct text name) {
        static const char *const words[] = { "password", "passwd",      "passphrase",  "secret",
                                             "token",    "credential",  "key-data",    "private-key",
                                             "apikey",   "private_key", "privatekey",  "api-key",
                                             "api_key",  "dockercfg",   "dockerconfig" };
        static const char *const endings[] = { "auth",       "pass",       "pwd",      "psk",
                                               "cookie",     "url-header", "_headers", "-authorization",
                                               "access_key", "access-key", "accesskey" };
        /* Settings about secrets, such as the kubelet's configMapAndSecretChangeDetectionStrategy. */
        static const char *const settings[] = { "strategy", "policy", "webhook-version", "secretname" };

        if (has_ending(name, settings, ARRAY_SIZE(settings)))
                return false;
        /* PWD is a shell's working directory */
        return is_name(name, "value") || is_name(name, "authorization") ||
               (has_ending(name, endings, ARRAY_SIZE(endings)) && !is_name(name, "pwd") &&
                !is_name(name, "oldpwd")) ||
               has_word(name, words, ARRAY_SIZE(words));
}

/* Recognizes names such as "passwordFile" and "tokenTTL", which describe a secret's location, lifetime or
 * rotation. A path, number or digest under such a name is not a secret. */
bool scrub_refers_to_secret(struct text name) {
        static const char *const endings[] = { "file",     "path",       "dir",      "config",
                                               "hash",     "ttl",        "timeout",  "period",
                                               "interval", "expiration", "duration", "size",
                                               "syncs",    "providers",  "version",  "count" };

        return has_ending(name, endings, ARRAY_SIZE(endings));
}

/* Recognizes an error message, as in "failed to fetch anonymous token: unexpected status ...". A report
 * exists to show such messages. */
bool scrub_is_error_text(struct text t) {
        static const char *const beginnings[] = {
                "unexpected ", "connection ", "dial tcp",  "failed ",   "context ",   "x509:",   "tls:",
                "Get \"",      "Post \"",     "secrets ",  "rpc error", "error ",     "cannot ", "could not ",
                "unable to ",  "timed out",   "not found", "no such ",  "the server", "i/o ",    "read tcp",
        };

        for (size_t i = 0; i < ARRAY_SIZE(beginnings); i++)
                if (scrub_starts(t, beginnings[i]))
                        return true;
        return false;
}

bool scrub_first_on_line(struct text before, struct text name) {
        size_t at = (size_t)(name.v - before.v);

        while (at > 0 && scrub_in(" \t#-\"'", before.v[at - 1]))
                at--;
        return at == 0 || before.v[at - 1] == '\n';
}

/* Flags of the control plane are lowercase, and all but a few contain a dash. */
static bool is_flag(struct text name) {
        static const char *const plain[] = { "v",      "vmodule",    "profiling", "controllers",
                                             "config", "kubeconfig", "metrics",   "logger" };

        for (size_t i = 0; i < name.n; i++)
                if (isupper((unsigned char)name.v[i]) || name.v[i] == '_')
                        return false;
        for (size_t i = 0; i < ARRAY_SIZE(plain); i++)
                if (is_name(name, plain[i]))
                        return true;
        return memchr(name.v, '-', name.n);
}

/* An unknown environment variable may hold a secret under any name. */
static bool is_known_variable(struct text name) {
        static const char *const names[] = { "GOMAXPROCS",  "GOGC", "GOMEMLIMIT", "GODEBUG",
                                             "GOTRACEBACK", "TZ",   "LANG" };
        static const char *const endings[] = { "_proxy", "_file",    "_dir",  "_path", "_region",
                                               "_level", "_timeout", "_host", "_port" };

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                if (is_name(name, names[i]))
                        return true;
        return has_ending(name, endings, ARRAY_SIZE(endings)) || scrub_starts(name, "KUBE_") ||
               scrub_starts(name, "ETCD_");
}

static bool effect_follows(struct text rest) {
        size_t n = rest.n < LOOK_BACK ? rest.n : LOOK_BACK;
        const char *at = memchr(rest.v, '\n', n);

        while (at && at < rest.v + n && scrub_in(" \n", *at))
                at++;
        return at && scrub_starts((struct text){ at, (size_t)(rest.v + n - at) }, "effect: ");
}

struct text scrub_name_of_value(struct text before, struct text key, struct text rest) {
        size_t end = (size_t)(key.v - before.v), from = end > LOOK_BACK ? end - LOOK_BACK : 0, at;
        struct text name;

        if (!is_name(key, "value"))
                return key;
        while (end > from && scrub_in(" \t\r\n,\"'", before.v[end - 1]))
                end--;
        for (at = end; at > from && scrub_is_word(before.v[at - 1]); at--)
                ;
        name = (struct text){ before.v + at, end - at };
        while (at > from && scrub_in(" \t:\"'", before.v[at - 1]))
                at--;
        before.n = at;
        if (scrub_ends(before, "name") && (is_flag(name) || is_known_variable(name)))
                return name;
        /* The value of a toleration or a taint. */
        return scrub_ends(before, "operator") || scrub_ends(before, "effect") || effect_follows(rest)
                       ? (struct text){ key.v, 0 }
                       : key;
}
