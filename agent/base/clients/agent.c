#include "agent/base/clients/agent.h"
#include "agent/base/clients/http_fetch.h"
#include <errno.h>

enum { TIMEOUT_MS = 3000, MAX_REPLY = 1 << 20 };

struct buffer {
        char *data;
        size_t size;
};

static void buffer_done(struct buffer *b) {
        free(b->data);
}

static size_t on_data(char *data, size_t size, size_t n, void *userdata) {
        struct buffer *b = userdata;
        char *grown;

        if (size * n > MAX_REPLY - b->size || !(grown = realloc(b->data, b->size + size * n)))
                return 0;
        memcpy(grown + b->size, data, size * n);
        b->data = grown;
        b->size += size * n;
        return size * n;
}

static int report_unreachable(const char *socket_path, const struct http_fetch_result *result,
                              struct error *e) {
        const int os_errno = result->os_errno;

        if (os_errno == EACCES)
                return error_set(e, EXIT_FAILED,
                                 "cannot connect to %s: permission denied. Run as root or as a member of the "
                                 "group triarch-status",
                                 socket_path);
        error_set(e, EXIT_FAILED,
                  "cannot reach the agent at %s: %s. Check that triarch-agent.service is running, or specify "
                  "another socket with --socket",
                  socket_path, os_errno ? strerror(os_errno) : result->error);
        return os_errno == ENOENT || os_errno == ECONNREFUSED ? -ENOENT : -EIO;
}

/* Sends a POST request, or a GET request if body is NULL. Returns the HTTP status or a negative errno. */
static int send_request(const char *socket_path, const char *path, const char *body, struct buffer *b,
                        struct error *e) {
        char url[256];
        const struct http_fetch request = { .url = url,
                                            .protocols = "http",
                                            .timeout_ms = TIMEOUT_MS,
                                            .unix_socket = socket_path,
                                            .post = body,
                                            .on_data = on_data,
                                            .userdata = b };
        struct http_fetch_result result;

        snprintf(url, sizeof url, "http://localhost%s", path);
        result = http_fetch(&request);
        if (result.code == CURLE_OUT_OF_MEMORY)
                return error_memory(e);
        if (result.code != CURLE_OK)
                return report_unreachable(socket_path, &result, e);
        return (int)result.status;
}

static int parse(const char *socket_path, const struct buffer *b, json_t **ret, struct error *e) {
        json_error_t bad;
        json_t *root = json_loadb(b->data ? b->data : "", b->size, JSON_REJECT_DUPLICATES, &bad);

        if (!json_is_object(root)) {
                json_decref(root);
                return error_set(e, EXIT_FAILED, "the response from %s is not a valid agent report: %s",
                                 socket_path, bad.text);
        }
        *ret = root;
        return 0;
}

int agent_status(const char *socket_path, json_t **ret, struct error *e) {
        CLEANUP(buffer_done) struct buffer b = { 0 };
        int r = send_request(socket_path, "/v1/status", NULL, &b, e);

        if (r < 0)
                return r;
        if (r != 200)
                return error_set(
                        e, EXIT_FAILED,
                        "%s returned HTTP status %d: the server is not a triarch agent of this version",
                        socket_path, r);
        return parse(socket_path, &b, ret, e);
}

int agent_post(const char *socket_path, const char *path, const char *body, json_t **ret, struct error *e) {
        CLEANUP(buffer_done) struct buffer b = { 0 };
        json_t *answer = NULL;
        const char *why;
        int status = send_request(socket_path, path, body, &b, e), r;

        if (status < 0 || (r = parse(socket_path, &b, &answer, e)) < 0)
                return status < 0 ? status : r;
        why = json_string_value(json_object_get(answer, "error"));
        if (status == 200) {
                if (ret)
                        *ret = json_incref(answer);
                r = 0;
        } else {
                error_set(e, EXIT_FAILED, "%s",
                          why ? why : "the agent rejected the request without giving a reason");
                r = status == 403 ? -EPERM : status == 409 ? -EBUSY : -EINVAL;
        }
        json_decref(answer);
        return r;
}
