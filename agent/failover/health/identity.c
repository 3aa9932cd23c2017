#include "agent/failover/health/identity.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"

enum { FILE_SIZE = IDENTITY_REASON + 32 };

const char *identity_state_name(enum identity_state s) {
        static const char *const names[IDENTITY_STATES] = { "unrecorded",    "unverified", "verified",
                                                            "noData",        "otherEtcd",  "separateEtcd",
                                                            "otherAPIServer" };

        return names[s];
}

bool identity_read(const char *root, struct identity *ret) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX], *reason;

        if (root_path(path, root, IDENTITY_FILE) < 0 || file_read(path, FILE_SIZE, &text, NULL) < 0)
                return false;
        reason = text;
        strsep(&reason, " ");
        for (enum identity_state s = 0; s < IDENTITY_STATES; s++)
                if (!strcmp(text, identity_state_name(s))) {
                        ret->state = s;
                        snprintf(ret->reason, sizeof ret->reason, "%s", reason ?: "");
                        return true;
                }
        return false;
}

int identity_write(const struct identity *id) {
        char text[FILE_SIZE];

        snprintf(text, sizeof text, "%s %s", identity_state_name(id->state), id->reason);
        return file_write_text(IDENTITY_FILE, 0644, text);
}

int identity_problem_size(const struct identity *id) {
        const char *remedy = strstr(id->reason, ". ");

        return (int)(remedy ? (size_t)(remedy - id->reason) : strlen(id->reason));
}

static bool has_other_etcd(const struct identity_facts *f) {
        if (f->etcd == IDENTITY_NO_ANSWER || f->etcd == IDENTITY_SAME)
                return false;
        if (f->key_confirmed || f->api_server == IDENTITY_DIFFERENT)
                return true;
        return f->etcd != IDENTITY_NO_KEY && f->api_server == IDENTITY_NO_ANSWER;
}

struct identity identity_judge(const struct identity_facts *f) {
        struct identity id = { .state = f->recorded ? IDENTITY_UNVERIFIED : IDENTITY_UNRECORDED };

        if (f->missing_from) {
                id.state = IDENTITY_NO_DATA;
                snprintf(id.reason, sizeof id.reason, "the data is missing from %.120s", f->missing_from);
        } else if (has_other_etcd(f)) {
                id = (struct identity){
                        IDENTITY_OTHER_ETCD,
                        "the data belongs to a new or different cluster. If you restored it on "
                        "purpose, delete " TRIARCH_CLUSTER_UID " on each master"
                };
        } else if (*f->apart_from) {
                id.state = IDENTITY_SEPARATE_ETCD;
                snprintf(id.reason, sizeof id.reason,
                         "the member runs as a separate cluster, without %.63s and most other masters",
                         f->apart_from);
        } else if (f->api_server == IDENTITY_DIFFERENT) {
                id = (struct identity){
                        IDENTITY_OTHER_API_SERVER,
                        "the API server has a different cluster. Check --etcd-servers. After a "
                        "deliberate restore, delete " TRIARCH_CLUSTER_UID " on each master"
                };
        } else if (f->etcd == IDENTITY_SAME || f->api_server == IDENTITY_SAME) {
                id.state = IDENTITY_VERIFIED;
        }
        return id;
}

/* The UID is plain text in every storage format. Only the API server can read an encrypted object. */
enum identity_evidence identity_of_stored(const char *value, size_t size, uint64_t revision,
                                          const char *uid) {
        static const char encrypted[] = "k8s:enc:";

        if (!value)
                return revision > 1 ? IDENTITY_NO_KEY : IDENTITY_EMPTY;
        if (size >= strlen(encrypted) && !memcmp(value, encrypted, strlen(encrypted)))
                return IDENTITY_NO_ANSWER;
        return memmem(value, size, uid, strlen(uid)) ? IDENTITY_SAME : IDENTITY_DIFFERENT;
}
