#include "agent/setup/enroll/token_command.h"
#include "agent/base/clients/etcd_own.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/secret_output.h"
#include <openssl/crypto.h>

enum { CALL_TIMEOUT_MS = 9000 };

int token_access_open(struct token_access *a, const char *root, const struct config *c, struct error *e) {
        a->store = (struct token_store){ .root = root };
        if (is_offline_root(root) || !c || !c->cluster)
                return 0;
        a->store.etcd = &a->client;
        return etcd_own_client(c, root, CALL_TIMEOUT_MS, &a->files, &a->client, e);
}

static int find_pin(const char *root, const struct config *c, char out[PKI_PIN_SIZE], struct error *e) {
        struct pki_error pe = { 0 };
        char crt[PATH_MAX];

        if (!c->advertise_address)
                return error_set(e, EXIT_FAILED,
                                 "%s does not set advertiseAddress, which the join command needs",
                                 TRIARCH_CONFIG_FILE);
        if (root_path_below(crt, root, c->cert_dir, "ca.crt") < 0)
                return error_set(
                        e, EXIT_INPUT,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        return pki_ca_pin(crt, out, &pe) < 0 ? error_from_pki(e, EXIT_FAILED, &pe) : 0;
}

static void print_command(const struct config *c, const struct token_terms *terms, const char *token,
                          const char *pin) {
        const char *as = terms->role == ENROLL_WORKER ? "--worker "
                         : terms->replaces.witness    ? "--witness "
                                                      : "";
        bool pasted = isatty(STDOUT_FILENO);
        char host[CONFIG_HOST_PORT_SIZE];

        printf("triarch join %s%s %s %s --discovery-token-ca-cert-hash %s%s%s\n", as,
               config_host_port(c->advertise_address, c->enroll_port, host),
               pasted ? "--token-file" : "--token", pasted ? "-" : token, pin, pasted ? " <<<" : "",
               pasted ? token : "");
}

int token_print_new(const char *root, const struct config *c, const struct token_terms *terms,
                    const char *lead, bool whole, struct error *e) {
        char token[PKI_TOKEN_SIZE], key[PATH_MAX], pin[PKI_PIN_SIZE];
        struct token_access a;
        int r;

        if (root_path_below(key, root, c->cert_dir, "ca.key") < 0)
                return error_set(
                        e, EXIT_INPUT,
                        "the path of a certificate is longer than 4095 bytes. Use a shorter certificatesDir");
        if (whole) {
                if ((r = find_pin(root, c, pin, e)) < 0)
                        return r;
        }
        if ((r = secret_output_protect(e)) < 0 || (r = token_access_open(&a, root, c, e)) < 0 ||
            (r = token_create(&a.store, key, terms, token, e)) < 0)
                return r;
        if (r == TOKEN_HERE_ONLY)
                error_print(e);
        fputs(lead, stdout);
        if (whole)
                print_command(c, terms, token, pin);
        else
                puts(token);
        OPENSSL_cleanse(token + PKI_TOKEN_ID, sizeof token - PKI_TOKEN_ID); /* keeps the ID */
        if (fflush(stdout) == 0 && !ferror(stdout))
                return 0;
        (void)token_delete(&a.store, token, e); /* otherwise it expires unused */
        return error_set(e, EXIT_FAILED, "failed to write the token to standard output");
}
