/* A client whose API server plays a script, for tests of code that sends a known sequence of requests. */
#ifndef TESTS_KUBE_SCRIPT_H
#define TESTS_KUBE_SCRIPT_H

#include "agent/base/clients/kube.h"
#include "agent/base/util/text.h"
#include "tests/unit/kube_server.h"

#define SCRIPT_HEAD(status) "HTTP/1.1 " status "\r\nConnection: close\r\n\r\n"
#define SCRIPT_REFUSAL                                                                                       \
        SCRIPT_HEAD("403 Forbidden") "{\"kind\": \"Status\", \"code\": 403, \"message\": \"refused\"}"

enum { SCRIPT_REPLIES = 12, SCRIPT_REPLY_SIZE = 2048 };

struct kube_script { /* initially zero */
        size_t n;
        const char *replies[SCRIPT_REPLIES + 2];
        char texts[SCRIPT_REPLIES][SCRIPT_REPLY_SIZE];
        struct kube_server server;
        struct kube *kube;
};

static inline void script_add(struct kube_script *s, const char *reply) {
        assert_true(s->n < SCRIPT_REPLIES);
        s->replies[s->n++] = reply;
}

/* Adds a successful reply, whose JSON is written with single quotes. */
static inline PRINTF_LIKE(2, 3) void script_add_json(struct kube_script *s, const char *fmt, ...) {
        char *const text = s->texts[s->n], *body;
        va_list ap;

        script_add(s, text);
        body = stpcpy(text, SCRIPT_HEAD("200 OK"));
        va_start(ap, fmt);
        vsnprintf(body, SCRIPT_REPLY_SIZE - (size_t)(body - text), fmt, ap);
        va_end(ap);
        while ((body = strchr(body, '\'')))
                *body = '"';
}

static inline void script_add_list(struct kube_script *s, const char *items) {
        script_add_json(s, "{'metadata': {}, 'items': [%s]}", items);
}

/* Starts the server, and returns its client. `root` has the files of server_make_pki(). */
static inline struct kube *script_begin(struct kube_script *s, void *root) {
        char path[PATH_MAX];
        struct error e;

        s->replies[s->n] = SCRIPT_REFUSAL; /* for script_end() to find a request that has no reply */
        s->replies[s->n + 1] = NULL;
        server_start(&s->server, root, s->replies);
        assert_int_equal(kube_open(tmp_path(root, KUBE_DIR "/admin.conf", path), s->server.url, &s->kube, &e),
                         0);
        kube_limits(s->kube, 30000, 0);
        return s->kube;
}

/* Frees the client and empties the script. The requests stay in s->server.asked. Fails if the script was too
 * short, because a test could then pass by a failure that it did not intend. */
static inline void script_end(struct kube_script *s) {
        const size_t n = s->n;
        size_t requests = 0;

        kube_free(TAKE_PTR(s->kube));
        server_stop(&s->server);
        s->n = 0;
        for (const char *c = s->server.asked; *c; c++)
                requests += *c == '\n';
        if (requests > n)
                fail_msg("the script has only %zu replies for:\n%s", n, s->server.asked);
}

/* Asserts the methods of all requests, such as "GET PATCH". */
static inline void script_assert_methods(const struct kube_script *s, const char *expected) {
        char methods[128] = "", method[16];

        for (const char *line = s->server.asked; *line; line = strchr(line, '\n') + 1) {
                assert_int_equal(sscanf(line, "%*s %15s", method), 1);
                text_append(methods, sizeof methods, "%s%s", *methods ? " " : "", method);
        }
        if (strcmp(methods, expected) != 0)
                fail_msg("expected %s, but the requests were:\n%s", expected, s->server.asked);
}

#endif
