#include "agent/machine/runtime/pull_intent.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <string.h>

#define PREFIX "/var/lib/kubelet/image_manager/pulling/sha256-"

void pull_intent_remove(const char *image) {
        uint8_t digest[SHA256_DIGEST_LENGTH];
        char path[sizeof PREFIX + 2 * sizeof digest] = PREFIX;

        if (EVP_Digest(image, strlen(image), digest, NULL, EVP_sha256(), NULL) != 1)
                return;
        hex_encode(digest, sizeof digest, path + strlen(PREFIX));
        /* A record that stays costs a pull, which is no reason to fail the load. */
        (void)file_remove(path);
}
