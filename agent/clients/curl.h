/* Common libcurl settings. triarch's requests never use a proxy from the environment. Callers set their
 * own options after these. libcurl is used for HTTP because it already handles timeouts, connection reuse
 * and client certificates. */
#ifndef AGENT_CLIENTS_CURL_H
#define AGENT_CLIENTS_CURL_H

#include <curl/curl.h>

/* Sets the defaults. `protocols` is "https" or "http,https", and restricts both the URL and any redirect. */
static inline void curl_defaults(CURL *easy, const char *url, const char *protocols) {
        curl_easy_setopt(easy, CURLOPT_URL, url);
        curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, protocols);
        curl_easy_setopt(easy, CURLOPT_PROXY, "");
        curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
}

/* Enables mutual TLS with this CA as the only trust anchor. If cert_file and key_file are NULL, no client
 * certificate is sent. */
static inline void curl_mutual_tls(CURL *easy, const char *ca_file, const char *cert_file,
                                   const char *key_file) {
        curl_easy_setopt(easy, CURLOPT_CAINFO, ca_file);
        curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
        curl_easy_setopt(easy, CURLOPT_SSLCERT, cert_file);
        curl_easy_setopt(easy, CURLOPT_SSLKEY, key_file);
}

#endif
