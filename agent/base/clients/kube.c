#include "agent/base/clients/kube_priv.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include "pki/kubeconfig.h"
#include <errno.h>

enum { KUBECONFIG_MAX = 1 << 20, LOCAL_TIMEOUT_MS = 5000 };

void kube_free(struct kube *k) {
        if (!k)
                return;
        if (k->easy)
                curl_easy_cleanup(k->easy);
        closep(&k->ca_fd);
        free(k->server);
        free(k->ca_pem);
        free(k->crt_pem);
        secret_free(k->key_pem);
        free(k->crt_file);
        free(k->key_file);
        secret_free(k->authorization);
        free(k);
}

static int copy(char **to, const char *from) {
        if (from && !(*to = strdup(from)))
                return -ENOMEM;
        return 0;
}

static int copy_identity(struct kube *k, const struct kube_identity *who) {
        if (who->token && asprintf(&k->authorization, "Authorization: Bearer %s", who->token) < 0)
                return k->authorization = NULL, -ENOMEM;
        if (copy(&k->server, who->server) < 0 || copy(&k->ca_pem, who->ca_pem) < 0 ||
            copy(&k->crt_pem, who->crt_pem) < 0 || copy(&k->key_pem, who->key_pem) < 0 ||
            copy(&k->crt_file, who->crt_file) < 0 || copy(&k->key_file, who->key_file) < 0)
                return -ENOMEM;
        for (size_t n = strlen(k->server); n && k->server[n - 1] == '/'; n--)
                k->server[n - 1] = '\0';
        return 0;
}

/* Tests whether the token is safe in an HTTP header, where a non-printable character could end the line. */
static bool is_token(const char *s) {
        for (; *s; s++)
                if (*s <= ' ' || *s > '~')
                        return false;
        return true;
}

static int check_identity(const struct kube_identity *who, struct error *e) {
        bool certificate = who->crt_pem || who->crt_file;

        if (strncmp(who->server, "https://", 8) != 0)
                return error_set(e, EXIT_INPUT,
                                 "invalid API server URL \"%.200s\": it must begin with https://",
                                 who->server);
        if (!who->ca_pem && (certificate || who->token))
                return error_set(e, EXIT_INPUT,
                                 "refusing to send a client certificate or token to %.200s: there is no CA "
                                 "certificate to verify the server",
                                 who->server);
        if ((who->crt_pem && !who->key_pem) || (who->crt_file && !who->key_file))
                return error_set(e, EXIT_INPUT, "the client certificate for %.200s has no private key",
                                 who->server);
        if (who->token && (!*who->token || !is_token(who->token)))
                return error_set(
                        e, EXIT_INPUT,
                        "invalid bearer token for %.200s: it is empty or contains a non-printable character",
                        who->server);
        return 0;
}

int kube_new(const struct kube_identity *who, struct kube **ret, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = check_identity(who, e);

        if (r < 0)
                return r;
        if (!(k = calloc(1, sizeof *k)))
                return error_memory(e);
        k->ca_fd = -EBADF;
        if (copy_identity(k, who) < 0 || !(k->easy = curl_easy_init()))
                return error_memory(e);
        kube_limits(k, KUBE_TIMEOUT_MS, KUBE_PATIENCE_MS);
        *ret = TAKE_PTR(k);
        return 0;
}

struct kube *kube_copy(const struct kube *k) {
        const struct kube_identity who = { .server = k->server,
                                           .ca_pem = k->ca_pem,
                                           .crt_pem = k->crt_pem,
                                           .key_pem = k->key_pem,
                                           .crt_file = k->crt_file,
                                           .key_file = k->key_file };
        CLEANUP(kube_freep) struct kube *other = NULL;

        (void)kube_new(&who, &other, NULL);
        if (!other || copy(&other->authorization, k->authorization) < 0)
                return NULL;
        kube_limits(other, k->timeout_ms, k->max_wait_ms);
        return TAKE_PTR(other);
}

static int file_error(const char *path, int r, struct error *e) {
        return error_file(e, r, path, "%s",
                          r == -ENOENT ? "file not found. Run `triarch init phase kubeconfig` to create it"
                                       : strerror(-r));
}

int kube_open(const char *kubeconfig, const char *server, struct kube **ret, struct error *e) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig c = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        char why[200] = "";
        size_t size;
        int r;

        if ((r = file_read(kubeconfig, KUBECONFIG_MAX, &text, &size)) < 0)
                return file_error(kubeconfig, r, e);
        if ((r = pki_kubeconfig_parse(text, size, &c, why)) < 0)
                return r == -EINVAL ? error_at(e, kubeconfig, 0, 0, "%s", why) : file_error(kubeconfig, r, e);
        return kube_new(&(struct kube_identity){ .server = server ? server : c.server,
                                                 .ca_pem = c.ca_pem,
                                                 .crt_pem = c.crt_pem,
                                                 .key_pem = c.key_pem,
                                                 .crt_file = c.crt_pem ? NULL : c.crt_file,
                                                 .key_file = c.crt_pem ? NULL : c.key_file,
                                                 .token = c.token },
                        ret, e);
}

void kube_limits(struct kube *k, unsigned timeout_ms, unsigned max_wait_ms) {
        k->timeout_ms = timeout_ms ? timeout_ms : KUBE_TIMEOUT_MS;
        k->max_wait_ms = max_wait_ms;
}

int kube_open_local(const struct config *c, struct kube **ret, struct error *e) {
        char server[CONFIG_URL_SIZE];
        int r = kube_open(KUBE_ADMIN_CONF, c->witness ? NULL : config_api_url(c, server), ret, e);

        if (r == 0)
                kube_limits(*ret, LOCAL_TIMEOUT_MS, 0);
        return r;
}
