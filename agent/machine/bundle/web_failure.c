#include "agent/machine/bundle/web_failure.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <openssl/x509_vfy.h>

#define LOG_IN "set username and passwordFile under `registries` in the file for --config"

static const char *certificate_remedy(const struct web_failure *f) {
        if (f->verify_result == X509_V_ERR_CERT_NOT_YET_VALID ||
            f->verify_result == X509_V_ERR_CERT_HAS_EXPIRED)
                return "Check this machine's clock. If the date is correct, the server needs a new "
                       "certificate";
        if (strstr(f->detail, "subject name"))
                return "The certificate is for another host name. Check the address and DNS, and whether a "
                       "captive portal requires a login";
        return "To trust the CA of a private server, or of a proxy that inspects TLS, set SSL_CERT_FILE to "
               "its PEM file. For a registry, you can set caFile under `registries` instead. Public servers "
               "need the package ca-certificates";
}

/* Returns a remedy that suggests --mirror, or NULL if that cannot help. */
static const char *mirror_remedy(const struct web_failure *f, const char *remedy) {
        return f->origin_only ? NULL : remedy;
}

static int add_remedy(int r, const char *remedy, struct error *e) {
        if (e && remedy)
                text_append(e->message, sizeof e->message, ". %s", remedy);
        return r;
}

static int failed(const struct web_failure *f, int r, const char *remedy, struct error *e) {
        error_file(e, r, f->url, "the download failed: %s", f->detail);
        return add_remedy(r, remedy, e);
}

static int explain_transport(const struct web_failure *f, struct error *e) {
        const char *network = mirror_remedy(f, "Check the network and https_proxy, or use --mirror");

        if (strstr(f->detail, "wrong version number"))
                return failed(
                        f, -EPROTO,
                        mirror_remedy(f, "The server or proxy does not use TLS. Write http:// in --mirror, "
                                         "registryMirrors or https_proxy"),
                        e);
        switch (f->code) {
        case CURLE_PEER_FAILED_VERIFICATION:
                return failed(f, -EKEYREJECTED, certificate_remedy(f), e);
        case CURLE_SSL_CACERT_BADFILE:
                return failed(f, -EKEYREJECTED,
                              "SSL_CERT_FILE and caFile must have CA certificates in PEM format. Without "
                              "them, install the package ca-certificates",
                              e);
        case CURLE_UNSUPPORTED_PROTOCOL:
                return failed(f, -EPROTO,
                              "Digests and tokens of an HTTPS server must also come over HTTPS. Correct the "
                              "server's external URL",
                              e);
        case CURLE_OPERATION_TIMEDOUT:
                return failed(f, f->status ? -EAGAIN : -ETIMEDOUT, network, e);
        case CURLE_COULDNT_RESOLVE_PROXY:
        case CURLE_COULDNT_RESOLVE_HOST:
        case CURLE_COULDNT_CONNECT:
        case CURLE_SSL_CONNECT_ERROR:
        case CURLE_SEND_ERROR:
        case CURLE_RECV_ERROR:
        case CURLE_PARTIAL_FILE:
        case CURLE_GOT_NOTHING:
        case CURLE_HTTP2:
        case CURLE_HTTP2_STREAM:
                return failed(f, -EAGAIN, network, e);
        default:
                return failed(f, -EHOSTUNREACH, network, e);
        }
}

static int answered(const struct web_failure *f, int r, const char *remedy, struct error *e) {
        error_file(e, r, f->url, "the server answered with HTTP status %ld%s%s", f->status,
                   f->username ? " to the user " : "", f->username ? f->username : "");
        return add_remedy(r, remedy, e);
}

static int explain_status(const struct web_failure *f, struct error *e) {
        static const char denied[] =
                "It denies access. If it blocks your network or region, use https_proxy, "
                "--mirror or --image-repository. If it requires a login, " LOG_IN;

        switch (f->status) {
        case 401:
                return answered(
                        f, -EACCES,
                        f->username
                                ? "Check the credentials under `registries` (username, passwordFile), and "
                                  "the repository's name"
                                : "It requires a login, or the repository does not exist. To log in, " LOG_IN,
                        e);
        case 403:
        case 451:
                return answered(f, -EACCES,
                                f->username ? "Give this user permission to pull the repository"
                                            : mirror_remedy(f, denied),
                                e);
        case 404:
                return answered(f, -ENOENT, "Check the version; a mirror may also lack a recent release", e);
        case 429:
                return answered(f, -EAGAIN,
                                "Its rate limit is reached. Try again later, or use another mirror", e);
        default:
                return answered(f, f->status >= 500 || f->status == 408 ? -EAGAIN : -EPROTO,
                                "Try again later, or use another mirror", e);
        }
}

static int explain_proxy(const struct web_failure *f, struct error *e) {
        const char *remedy =
                mirror_remedy(f, "Allow this host on the proxy, add it to no_proxy, or use --mirror");
        int r = f->proxy_status >= 500 ? -EAGAIN : -EACCES;

        error_file(e, r, f->url, "the proxy answered with HTTP status %ld", f->proxy_status);
        return add_remedy(r, remedy, e);
}

int web_failure_explain(const struct web_failure *f, struct error *e) {
        if (f->proxy_status == 407 || f->status == 407)
                return error_file(e, -EACCES, f->url,
                                  "the proxy requires authentication (HTTP status 407). Put the correct user "
                                  "name and password into the URL in https_proxy or http_proxy");
        if (f->proxy_status >= 400)
                return explain_proxy(f, e);
        return f->code == CURLE_OK ? explain_status(f, e) : explain_transport(f, e);
}
