#include "agent/base/clients/curl.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

constexpr long CA_CACHE_S = 60;
enum {
        OPTION_CAINFO_BLOB = CURLOPTTYPE_BLOB + 309,
        OPTION_MAXLIFETIME_CONN = CURLOPTTYPE_LONG + 314,
        OPTION_CA_CACHE_TIMEOUT = CURLOPTTYPE_LONG + 321,
};
#if LIBCURL_VERSION_NUM >= 0x075700
static_assert(OPTION_CAINFO_BLOB == (int)CURLOPT_CAINFO_BLOB &&
                      OPTION_MAXLIFETIME_CONN == (int)CURLOPT_MAXLIFETIME_CONN &&
                      OPTION_CA_CACHE_TIMEOUT == (int)CURLOPT_CA_CACHE_TIMEOUT,
              "the option numbers differ from libcurl's");
#endif

void curl_require(CURLcode code, const char *option) {
        if (code == CURLE_OK)
                return;
        fprintf(stderr, "triarch: failed to set libcurl's option %s: %s. The library is %s\n", option,
                curl_easy_strerror(code), curl_version());
        abort();
}

static bool is_available(CURLcode code, const char *option) {
        if (code == CURLE_UNKNOWN_OPTION || code == CURLE_NOT_BUILT_IN)
                return false;
        curl_require(code, option);
        return true;
}

/* The parentheses around curl_easy_setopt skip its type checks, which know only the header's options. */

bool curl_try_ca_blob(CURL *easy, struct curl_blob *pem) {
        return is_available((curl_easy_setopt)(easy, (CURLoption)OPTION_CAINFO_BLOB, pem),
                            "CURLOPT_CAINFO_BLOB");
}

bool curl_try_connection_lifetime(CURL *easy, long seconds) {
        return is_available((curl_easy_setopt)(easy, (CURLoption)OPTION_MAXLIFETIME_CONN, seconds),
                            "CURLOPT_MAXLIFETIME_CONN");
}

/* From 7.87 on, a handle caches the parsed CA file, by default for a day. A rotation replaces that file. */
static void limit_ca_cache(CURL *easy) {
        (void)is_available((curl_easy_setopt)(easy, (CURLoption)OPTION_CA_CACHE_TIMEOUT, CA_CACHE_S),
                           "CURLOPT_CA_CACHE_TIMEOUT");
}

void curl_allow_protocols(CURL *easy, const char *protocols) {
        long allowed = !strcmp(protocols, "https")  ? CURLPROTO_HTTPS
                       : !strcmp(protocols, "http") ? CURLPROTO_HTTP
                                                    : CURLPROTO_HTTP | CURLPROTO_HTTPS;

        assert(allowed != (CURLPROTO_HTTP | CURLPROTO_HTTPS) || !strcmp(protocols, "http,https"));
        curl_set(easy, CURLOPT_PROTOCOLS, allowed);
}

void curl_defaults(CURL *easy, const char *url, const char *protocols) {
        curl_set(easy, CURLOPT_URL, url);
        curl_allow_protocols(easy, protocols);
        curl_set(easy, CURLOPT_PROXY, "");
        curl_set(easy, CURLOPT_NOSIGNAL, 1L);
}

void curl_mutual_tls(CURL *easy, const char *ca_file, const char *cert_file, const char *key_file) {
        curl_set(easy, CURLOPT_CAINFO, ca_file);
        curl_set(easy, CURLOPT_CAPATH, NULL);
        limit_ca_cache(easy);
        curl_set(easy, CURLOPT_SSLCERT, cert_file);
        curl_set(easy, CURLOPT_SSLKEY, key_file);
}

size_t curl_discard(char *data, size_t size, size_t n, void *userdata) {
        (void)data, (void)userdata;
        return size * n;
}
