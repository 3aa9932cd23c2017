#include "pki/kind.h"

static const struct {
        const char *word, *title, *row;
} kinds[PKI_KINDS] = {
        [PKI_KIND_CLUSTER] = { "cluster", "cluster CA", "ca" },
        [PKI_KIND_ETCD] = { "etcd", "etcd CA", "etcd-ca" },
        [PKI_KIND_FRONT_PROXY] = { "front-proxy", "front proxy CA", "front-proxy-ca" },
        [PKI_KIND_SERVICE_ACCOUNT] = { "service-account", "service account key", "sa" },
};

const char *pki_kind_word(enum pki_kind kind) {
        return kinds[kind].word;
}

const char *pki_kind_title(enum pki_kind kind) {
        return kinds[kind].title;
}

const char *pki_kind_row(enum pki_kind kind) {
        return kinds[kind].row;
}

bool pki_id_parse(const char *text, struct pki_id *ret) {
        if (strspn(text, "0123456789abcdef") < PKI_ID_DIGITS)
                return false;
        *ret = (struct pki_id){ 0 };
        memcpy(ret->v, text, PKI_ID_DIGITS);
        return true;
}
