#include "agent/machine/bundle/node_fetch.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "pki/cert.h"
#include "pki/kubelet.h"
#include "pki/pin.h"
#include <sys/random.h>

enum { PEM_MAX = 64 * 1024 };

static void add_pin(struct tls_pins *pins, const char *pem) {
        CLEANUP(X509_freep) X509 *ca = NULL;

        if (pem && pki_cert_from_pem(pem, strlen(pem), &ca) == 0 && pki_cert_pin(ca, pins->v[pins->n]) == 0)
                pins->n++;
}

struct request { /* files, or else a bundle */
        const struct fetch_queue *files;
        const char *version_or_id;
        const struct str_list *bundle_keys;
        const struct store *into;
        struct bundle *ret;
};

static int ask_each(const struct str_list *hosts, struct bundle_peer *peer, const struct request *q,
                    struct error *e) {
        int r = error_file(e, -ENOENT, NULL,
                           "no master serves %s on port %d. Check that no firewall blocks that port",
                           q->files ? q->files->name : "the bundle", PORT_BUNDLE);
        uint8_t first = 0;

        if (getrandom(&first, sizeof first, GRND_NONBLOCK) < 0)
                first = 0;
        for (size_t i = 0; i < hosts->n && r != -ENOSPC; i++) {
                struct error why;
                int k;

                peer->host = hosts->items[(first + i) % hosts->n];
                if (q->ret)
                        bundle_done(q->ret);
                k = q->files ? bundle_fetch_files(peer, q->files, q->into, &why)
                             : bundle_fetch(peer, q->version_or_id, q->into, q->ret, &why);
                if (k == 0)
                        return 0;
                if (k != -ENOENT) {
                        *e = why;
                        r = k;
                }
        }
        return r;
}

static int fetch(const struct node_sources *from, const struct request *q, struct error *e) {
        struct tls_pins pins = { .n = 1 };
        CLEANUP(secret_freep) char *pem = NULL;
        struct pki_error pe = { 0 };
        char ca[PATH_MAX];
        int r;

        if (root_path(ca, from->cert_dir, "/ca.crt") < 0 || pki_ca_pin(ca, pins.v[0], &pe) < 0)
                return error_from_pki(e, EXIT_FAILED, &pe);
        add_pin(&pins, from->newer_ca);
        if ((r = file_read(PKI_KUBELET_CURRENT, PEM_MAX, &pem, NULL)) < 0) {
                error_errno(e, r, PKI_KUBELET_CURRENT,
                            "failed to read the certificate for the bundle service");
                return -EACCES;
        }
        return ask_each(from->hosts,
                        &(struct bundle_peer){ .port = PORT_BUNDLE,
                                               .pins = &pins,
                                               .bundle_keys = q->bundle_keys,
                                               .one_of_many = true,
                                               .certificate = pem,
                                               .key = pem },
                        q, e);
}

int bundle_fetch_as_node(const struct node_sources *from, const char *version_or_id,
                         const struct str_list *bundle_keys, const struct store *into, struct bundle *ret,
                         struct error *e) {
        *ret = (struct bundle){ 0 };
        return fetch(from, &(struct request){ NULL, version_or_id, bundle_keys, into, ret }, e);
}

int bundle_fetch_files_as_node(const struct node_sources *from, const struct fetch_queue *files,
                               const struct store *into, struct error *e) {
        return fetch(from, &(struct request){ .files = files, .into = into }, e);
}

struct single {
        const struct bundle_file *file;
        const struct store *into;
};

static int next_single(void *userdata, struct bundle_file *ret, struct error *e) {
        const struct single *s = userdata;

        (void)e;
        *ret = *s->file;
        return !store_has(s->into, ret->digest);
}

int bundle_fetch_file_as_node(const struct node_sources *from, const struct bundle_file *file,
                              const struct store *into, struct error *e) {
        struct single s = { file, into };

        return bundle_fetch_files_as_node(from, &(struct fetch_queue){ next_single, &s, file->name }, into,
                                          e);
}
