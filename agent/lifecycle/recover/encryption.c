#include "agent/lifecycle/recover/encryption.h"

struct trial {
        const struct decrypt_keys *keys;
        struct decrypt_report *report;
};

static int try_value(void *userdata, const struct database_key *key) {
        const struct trial *t = userdata;
        char needed[DECRYPT_KEY_NAME] = "";

        decrypt_report_add(t->report, decrypt_try(t->keys, key->name, key->value, needed), needed);
        return 0;
}

int encryption_try(const struct database *d, const char *text, const char *etcd_prefix,
                   struct decrypt_report *ret) {
        CLEANUP(decrypt_keys_freep) struct decrypt_keys *keys = NULL;
        const int r = decrypt_keys_new(text, etcd_prefix, &keys);

        *ret = (struct decrypt_report){ 0 };
        return r < 0 ? r : database_each(d, try_value, &(struct trial){ keys, ret });
}
