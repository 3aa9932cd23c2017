/* The diagnosis of a failed download: its message, its remedy, and whether to try again. Pure. */
#ifndef AGENT_BUNDLE_WEB_FAILURE_H
#define AGENT_BUNDLE_WEB_FAILURE_H

#include "agent/base/clients/curl.h"
#include "agent/base/common/error.h"

struct web_failure {
        const char *url;
        CURLcode code;
        const char *detail;        /* libcurl's message */
        long status, proxy_status; /* of the server and of CONNECT; 0: none */
        long verify_result;        /* X509_V_* */
        const char *username;      /* of the credentials that were sent, or NULL */
        bool origin_only; /* a mirror cannot replace this server, so no remedy may suggest --mirror */
};
/* Fills *e. Returns -EAGAIN if another attempt may succeed, -ETIMEDOUT if the server did not answer, -ENOENT
 * if it lacks the file, -EKEYREJECTED for its certificate, or another negative errno. */
[[nodiscard]] int web_failure_explain(const struct web_failure *f, struct error *e);

#endif
