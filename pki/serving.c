#include "pki/serving.h"
#include "pki/csr.h"
#include "pki/fail.h"
#include "pki/key.h"
#include <arpa/inet.h>
#include <errno.h>
#include <openssl/pem.h>

#define NODE_PREFIX "system:node:"

static int refuse(struct pki_error *e, const char *reason) {
        ERR_clear_error();
        return pki_fail(e, -EINVAL, NULL, NULL, "%s", reason);
}

static bool address_text(const void *bytes, size_t size, char out[PKI_SERVING_NAME_SIZE]) {
        struct in6_addr a = { 0 };

        if (size != sizeof(struct in_addr) && size != sizeof a)
                return false;
        memcpy(&a, bytes, size);
        if (size == sizeof a && IN6_IS_ADDR_V4MAPPED(&a))
                return false;
        return inet_ntop(size == sizeof a ? AF_INET6 : AF_INET, &a, out, PKI_SERVING_NAME_SIZE) != NULL;
}

/* A name of only digits and dots could be mistaken for an IP address. */
static bool dns_text(const char *text, size_t n, char out[PKI_SERVING_NAME_SIZE]) {
        if (n == 0 || n >= PKI_SERVING_NAME_SIZE)
                return false;
        for (size_t i = 0; i < n; i++)
                out[i] = (char)(text[i] >= 'A' && text[i] <= 'Z' ? text[i] - 'A' + 'a' : text[i]);
        out[n] = '\0';
        return strspn(out, "abcdefghijklmnopqrstuvwxyz0123456789-.") == n && out[0] != '.' &&
               out[n - 1] != '.' && !strstr(out, "..") &&
               !(strchr(out, '.') && strspn(out, "0123456789.") == n);
}

bool pki_serving_name(const char *text, char out[PKI_SERVING_NAME_SIZE]) {
        struct in6_addr a;

        if (inet_pton(AF_INET, text, &a) == 1)
                return address_text(&a, sizeof(struct in_addr), out);
        if (inet_pton(AF_INET6, text, &a) == 1)
                return address_text(&a, sizeof a, out);
        return dns_text(text, strlen(text), out);
}

/* Copies the subject's only attribute of a type. */
static bool attribute(const X509_NAME *subject, int nid, char *out, size_t size) {
        const X509_NAME_ENTRY *entry =
                X509_NAME_get_entry(subject, X509_NAME_get_index_by_NID(subject, nid, -1));
        const ASN1_STRING *value = entry ? X509_NAME_ENTRY_get_data(entry) : NULL;
        size_t n = value ? (size_t)ASN1_STRING_length(value) : 0;

        if (n == 0 || n >= size ||
            (ASN1_STRING_type(value) != V_ASN1_PRINTABLESTRING &&
             ASN1_STRING_type(value) != V_ASN1_UTF8STRING))
                return false;
        memcpy(out, ASN1_STRING_get0_data(value), n);
        out[n] = '\0';
        return strlen(out) == n;
}

static bool read_subject(const X509_REQ *request, char node[PKI_SERVING_NAME_SIZE]) {
        const X509_NAME *subject = X509_REQ_get_subject_name(request);
        char group[16], user[sizeof NODE_PREFIX + PKI_SERVING_NAME_SIZE];
        const char *name = user + strlen(NODE_PREFIX);

        return X509_NAME_entry_count(subject) == 2 &&
               attribute(subject, NID_organizationName, group, sizeof group) &&
               !strcmp(group, "system:nodes") && attribute(subject, NID_commonName, user, sizeof user) &&
               !strncmp(user, NODE_PREFIX, strlen(NODE_PREFIX)) && pki_serving_name(name, node) &&
               !strcmp(name, node);
}

/* Returns the SANs if they are the only extension in the only value of the only attribute. Go would also read
 * further attributes, which OpenSSL ignores. */
static GENERAL_NAMES *only_sans(X509_REQ *request) {
        X509_ATTRIBUTE *only = X509_REQ_get_attr_count(request) == 1 ? X509_REQ_get_attr(request, 0) : NULL;
        STACK_OF(X509_EXTENSION) *extensions = NULL;
        GENERAL_NAMES *sans = NULL;

        if (only && X509_ATTRIBUTE_count(only) == 1 &&
            OBJ_obj2nid(X509_ATTRIBUTE_get0_object(only)) == NID_ext_req)
                extensions = X509_REQ_get_extensions(request);
        if (sk_X509_EXTENSION_num(extensions) == 1)
                sans = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
        sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
        return sans;
}

static bool san_text(const GENERAL_NAME *name, char out[PKI_SERVING_NAME_SIZE]) {
        if (name->type == GEN_IPADD)
                return address_text(name->d.iPAddress->data, (size_t)name->d.iPAddress->length, out);
        return name->type == GEN_DNS &&
               dns_text((const char *)name->d.dNSName->data, (size_t)name->d.dNSName->length, out);
}

static int read_names(X509_REQ *request, struct pki_serving_request *ret, struct pki_error *e) {
        CLEANUP(GENERAL_NAMES_freep) GENERAL_NAMES *sans = only_sans(request);
        int n = sk_GENERAL_NAME_num(sans);

        if (n < 1 || n > PKI_SERVING_NAMES)
                return refuse(e, "the request must have 1 to 32 SANs, and no other extension or attribute");
        for (ret->n = 0; ret->n < (size_t)n; ret->n++)
                if (!san_text(sk_GENERAL_NAME_value(sans, (int)ret->n), ret->names[ret->n]))
                        return refuse(e, "the request has a SAN that is not an IP address or a DNS name");
        return 0;
}

/* Tells whether the text is exactly this request, without other blocks, headers or trailing bytes. */
static bool is_only_block(X509_REQ *request, const char *pem) {
        CLEANUP(BIO_free_allp) BIO *bio = BIO_new(BIO_s_mem());
        CLEANUP(freep) char *again = NULL;

        return bio && PEM_write_bio_X509_REQ(bio, request) == 1 && pki_bio_text(bio, &again) == 0 &&
               !strcmp(again, pem);
}

int pki_serving_parse(const char *pem, struct pki_serving_request *ret, struct pki_error *e) {
        CLEANUP(X509_REQ_freep) X509_REQ *request = NULL;
        int r;

        if (strnlen(pem, PKI_SERVING_MAX) == PKI_SERVING_MAX)
                return refuse(e, "the request is larger than 32 KiB");
        if ((r = pki_csr_parse(pem, &request, e)) < 0)
                return r;
        if (!is_only_block(request, pem))
                return refuse(e, "the request is not a single PEM block");
        if (!read_subject(request, ret->node))
                return refuse(e, "the subject of the request is not O=system:nodes, CN=" NODE_PREFIX "NAME");
        return read_names(request, ret, e);
}
