/* A bundle's manifest, a kubelet, a registry's challenge, a file of digests, a request to the bundle service
 * and a mirror's address: no name that is accepted can leave its directory. */
#include "agent/machine/bundle/challenge.h"
#include "agent/machine/bundle/claims.h"
#include "agent/machine/bundle/digests.h"
#include "agent/machine/bundle/mirror.h"
#include "agent/machine/bundle/signature.h"
#include "agent/machine/bundle/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
        const uint8_t *data;
        size_t left;
};

static ssize_t next_block(void *userdata, const void **ret_block) {
        struct input *in = userdata;
        size_t n = in->left < 50 ? in->left : 50;

        *ret_block = in->data;
        in->data += n;
        in->left -= n;
        return (ssize_t)n;
}

static void check_as_kubelet(struct input in) {
        static const struct bundle b = { .version = "v1.36.2",
                                         .arch = "amd64",
                                         .files = { { .component = BUNDLE_KUBELET } } };
        struct block_source content = { next_block, &in };
        struct error e;

        (void)claims_check_file(&b, b.files, &content, &e);
}

/* The corpus names this key, but has no valid signature of it. */
static void check_signature(const struct bundle *b) {
        char key[] = "MCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=";
        const struct str_list keys = { (char *[]){ key, NULL }, 1 };
        struct error e;

        if (bundle_verify(b, &keys, "x", &e) == 0)
                abort();
}

static void check_name(const char *name) {
        if (!*name || *name == '.' || strchr(name, '/'))
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = strndup(size ? (const char *)data : "", size);
        CLEANUP(digests_done) struct digests digests = { 0 };
        CLEANUP(bundle_done) struct bundle b = { 0 };
        char url[MIRROR_URL], digest[OCI_DIGEST];
        struct wire_request q;
        struct challenge c = { 0 };
        struct mirror m;
        struct error e;

        if (!text)
                abort();
        check_as_kubelet((struct input){ size ? data : (const uint8_t *)"", size });
        challenge_parse(text, &c);
        free(challenge_token_url(&c, text));
        if (bundle_parse((const char *)data, size, "x", &b, &e) == 0) {
                check_signature(&b);
                check_name(b.version);
                for (size_t i = 0; i < b.n_files; i++) {
                        check_name(b.files[i].name);
                        check_name(b.files[i].digest);
                }
        }
        if (wire_request_parse((const char *)data, size, &q) == 0)
                check_name(q.file);
        if (digests_parse(text, "x", &digests, &e) == 0 && digests_find(&digests, "kubelet", digest) &&
            !oci_digest_valid(digest))
                abort();
        if (mirror_parse(text, &m, &e) == 0 &&
            strncasecmp(mirror_repository(&m, "r.example/a:1", url), "http", 4) != 0)
                abort();
        return 0;
}
