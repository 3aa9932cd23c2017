#include "pki/expiry.h"
#include "agent/base/util/file.h"
#include "pki/cert.h"
#include "pki/pair.h"
#include <errno.h>
#include <openssl/err.h>

int pki_expires_at(const char *path, time_t *ret) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        CLEANUP(freep) char *text = NULL;
        struct tm tm;
        size_t n;
        int r = file_read(path, PKI_MAX_FILE, &text, &n);

        if (r < 0)
                return r;
        if ((r = pki_cert_from_pem(text, n, &crt)) < 0)
                return r;
        if (ASN1_TIME_to_tm(X509_get0_notAfter(crt), &tm) != 1) {
                ERR_clear_error();
                return -EINVAL;
        }
        *ret = timegm(&tm);
        return 0;
}
