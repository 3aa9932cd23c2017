/* The part of an HTTP error's body that is worth showing. Pure. */
#ifndef AGENT_CLIENTS_HTTP_ERROR_H
#define AGENT_CLIENTS_HTTP_ERROR_H

struct http_error {
        const char *text; /* in the body; not terminated */
        int size;
};
/* Returns the first failed check of an API server's list ("[-]etcd failed: ..."), the message of a JSON
 * object, or else the first line. The body may be truncated. The result is empty if a list or an object has
 * no such part. */
struct http_error http_error_of(const char *body);

#endif
