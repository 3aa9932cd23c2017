/* Common libcurl settings, and checked options. triarch's requests never use a proxy from the environment.
 * Callers set their own options after these. libcurl is used for HTTP because it already handles timeouts,
 * connection reuse and client certificates. The oldest supported version is 7.74. */
#ifndef AGENT_CLIENTS_CURL_H
#define AGENT_CLIENTS_CURL_H

#define CURL_DISABLE_DEPRECATION /* the successor of CURLOPT_PROTOCOLS needs 7.85 */
#include "agent/base/util/macros.h"
#include <curl/curl.h>

/* Sets an option; use this instead of curl_easy_setopt(), whose result is easy to ignore. If libcurl rejects
 * the option, prints its name and aborts: a request must not be sent without its trust anchor or timeout.
 * With valid arguments, that happens only without memory, or with a libcurl that lacks a required feature. */
#define curl_set(easy, option, value) curl_require(curl_easy_setopt(easy, option, value), #option)
#define curl_multi_set(multi, option, value)                                                                 \
        curl_require(curl_multi_setopt(multi, option, value) ? CURLE_UNKNOWN_OPTION : CURLE_OK, #option)
void curl_require(CURLcode code, const char *option);

/* Options that libcurl added after 7.74. Their numbers are part of its ABI, so the library that is loaded
 * decides whether they are available, not the headers of the build. Each function returns false if the
 * library lacks the option. */
[[nodiscard]] bool curl_try_ca_blob(CURL *easy, struct curl_blob *pem);    /* 7.77 */
[[nodiscard]] bool curl_try_connection_lifetime(CURL *easy, long seconds); /* 7.80 */

/* Sets the defaults. `protocols` is "https", "http" or "http,https", and restricts both the URL and any
 * redirect. */
void curl_defaults(CURL *easy, const char *url, const char *protocols);
void curl_allow_protocols(CURL *easy, const char *protocols); /* only that restriction */

/* Enables mutual TLS with this CA as the only trust anchor. If cert_file and key_file are NULL, no client
 * certificate is sent. New connections use a changed CA file within a minute. */
void curl_mutual_tls(CURL *easy, const char *ca_file, const char *cert_file, const char *key_file);

/* Discards the body of a response, as a CURLOPT_WRITEFUNCTION. */
size_t curl_discard(char *data, size_t size, size_t n, void *userdata);

DEFINE_CLEANUP(CURL *, curl_easy_cleanup)
DEFINE_CLEANUP(struct curl_slist *, curl_slist_free_all)

#endif
