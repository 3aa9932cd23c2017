#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include "agent/setup/enroll/proto.h"
#include "agent/state/members/passwords.h"
#include "agent/state/members/vip_key.h"
#include <errno.h>

/* The names are those of kubeadm's upload-certs, and the modes are those of kubeadm's files. Each row has
 * one designated initializer, because clang otherwise warns about the missing fields. */
static const struct enroll_entry_place places[ENROLL_ENTRIES] = {
        [ENROLL_CA_CRT] = { "ca.crt", "ca.crt", 0644, .worker = true },
        [ENROLL_CA_KEY] = { "ca.key", "ca.key", 0600, .agent = false },
        [ENROLL_FRONT_PROXY_CA_CRT] = { "front-proxy-ca.crt", "front-proxy-ca.crt", 0644, .agent = false },
        [ENROLL_FRONT_PROXY_CA_KEY] = { "front-proxy-ca.key", "front-proxy-ca.key", 0600, .agent = false },
        [ENROLL_ETCD_CA_CRT] = { "etcd-ca.crt", "etcd/ca.crt", 0644, .etcd = ENROLL_OWN_ETCD },
        [ENROLL_ETCD_CA_KEY] = { "etcd-ca.key", "etcd/ca.key", 0600, .etcd = ENROLL_OWN_ETCD },
        [ENROLL_SA_KEY] = { "sa.key", "sa.key", 0600, .agent = false },
        [ENROLL_SA_PUB] = { "sa.pub", "sa.pub", 0600, .agent = false },
        [ENROLL_VIP_KEY] = { "vip.key", TRIARCH_VIP_KEY, VIP_KEY_MODE, .agent = true },
        [ENROLL_EXTERNAL_ETCD_CA] = { "external-etcd-ca.crt", NULL, 0644, .etcd = ENROLL_EXTERNAL_ETCD },
        [ENROLL_EXTERNAL_ETCD_CRT] = { "external-etcd.crt", NULL, 0644, .etcd = ENROLL_EXTERNAL_ETCD },
        [ENROLL_EXTERNAL_ETCD_KEY] = { "external-etcd.key", NULL, 0600, .etcd = ENROLL_EXTERNAL_ETCD },
        [ENROLL_VRRP_PASSWORDS] = { "vrrp.key", PASSWORDS_FILE, VIP_KEY_MODE, .agent = true },
};

static bool is_optional(enum enroll_entry i) {
        return places[i].etcd == ENROLL_EXTERNAL_ETCD || i == ENROLL_VRRP_PASSWORDS;
}

const struct enroll_entry_place *enroll_entry_place(enum enroll_entry i) {
        return i < ENROLL_ENTRIES ? &places[i] : NULL;
}

int enroll_entry_path(enum enroll_entry i, const char *root, const char *cert_dir,
                      const struct external_etcd *etcd, char out[PATH_MAX]) {
        const char *file = i == ENROLL_EXTERNAL_ETCD_CA    ? etcd->ca_file
                           : i == ENROLL_EXTERNAL_ETCD_CRT ? etcd->cert_file
                           : i == ENROLL_EXTERNAL_ETCD_KEY ? etcd->key_file
                                                           : places[i].file;

        if (!file)
                return -ENOENT;
        if (*file == '/')
                return root_path(out, root, file);
        return root_path_below(out, root, cert_dir, file);
}

bool enroll_entry_of(enum enroll_role role, bool external_etcd, enum enroll_entry i) {
        if (i >= ENROLL_ENTRIES)
                return false;
        if (role == ENROLL_WORKER)
                return places[i].worker;
        return places[i].etcd != (external_etcd ? ENROLL_OWN_ETCD : ENROLL_EXTERNAL_ETCD);
}

static json_t *entries_to_json(const struct enroll_payload *payload) {
        bool external = !payload->entries[ENROLL_ETCD_CA_CRT];
        json_t *o = json_object();

        for (enum enroll_entry i = 0; i < ENROLL_ENTRIES; i++) {
                if (!enroll_entry_of(payload->role, external, i) || (is_optional(i) && !payload->entries[i]))
                        continue;
                if (json_object_set_new(o, places[i].name, json_string(payload->entries[i])) < 0) {
                        json_decref(o);
                        return NULL;
                }
        }
        return o;
}

static json_t *members_to_json(const struct etcd_members *members) {
        json_t *list = json_array();

        for (size_t i = 0; i < members->n; i++) {
                const struct etcd_member *m = &members->v[i];
                json_t *one = json_pack("{s:s, s:s, s:s, s:b}", "name", m->name, "peer_url", m->peer_url,
                                        "client_url", m->client_url, "learner", m->learner);

                if (json_array_append_new(list, one) < 0) {
                        json_decref(list);
                        return NULL;
                }
        }
        return list;
}

static json_t *payload_to_json(const struct enroll_payload *payload) {
        if (payload->role == ENROLL_WORKER)
                return json_pack("{s:i, s:s, s:o, s:s, s:s}", "version", ENROLL_VERSION, "role",
                                 enroll_role_name(payload->role), "entries", entries_to_json(payload),
                                 "config", payload->config, "certificate", payload->certificate);
        return json_pack("{s:i, s:s, s:o, s:s, s:i, s:o, s:o*, s:o*, s:O*, s:o*, s:o*}", "version",
                         ENROLL_VERSION, "role", enroll_role_name(payload->role), "entries",
                         entries_to_json(payload), "config", payload->config, "position",
                         (int)payload->position, "members", members_to_json(&payload->members), "replaces",
                         master_ref_to_json(&payload->replaces), "files",
                         payload->files.n ? file_set_to_json(&payload->files) : NULL, "digests",
                         json_object_size(payload->digests) ? payload->digests : NULL, "keys",
                         payload->keys.n || payload->keys.n_signers ? keyring_to_json(&payload->keys) : NULL,
                         "generation", payload->generation ? json_integer(payload->generation) : NULL);
}

int enroll_payload_encode(const struct enroll_payload *payload, char **ret, size_t *ret_size) {
        CLEANUP(jread_decref) json_t *o = payload_to_json(payload);
        char *text;

        if (!o)
                return -ENOMEM;
        if (payload->ring.n > 0) {
                if (json_object_set_new(o, "ring", ring_files_to_json(&payload->ring)) < 0)
                        return -ENOMEM;
        }
        if (*payload->machine) {
                if (json_object_set_new(o, "machine", json_string(payload->machine)) < 0)
                        return -ENOMEM;
        }
        if (*payload->release) {
                if (json_object_set_new(o, "release", json_string(payload->release)) < 0)
                        return -ENOMEM;
        }
        if (!(text = json_dumps(o, JSON_COMPACT)))
                return -ENOMEM;
        if (strlen(text) > ENROLL_SEALED_MAX - 128) {
                secret_free(text);
                return -EMSGSIZE;
        }
        *ret = text;
        *ret_size = strlen(text);
        return 0;
}

static int entries_from_json(const json_t *o, struct enroll_payload *payload) {
        bool external = !json_object_get(o, places[ENROLL_ETCD_CA_CRT].name);
        struct jread_field fields[ENROLL_ENTRIES + 1] = { 0 };
        const char *text[ENROLL_ENTRIES] = { NULL };
        size_t n = 0;
        int r;

        for (enum enroll_entry i = 0; i < ENROLL_ENTRIES; i++)
                if (enroll_entry_of(payload->role, external, i) &&
                    (!is_optional(i) || json_object_get(o, places[i].name)))
                        fields[n++] =
                                (struct jread_field)JFIELD_TEXT(places[i].name, &text[i], ENROLL_TEXT_MAX);
        if ((r = jread_object(o, fields, NULL)) < 0)
                return r;
        for (size_t i = 0; i < ENROLL_ENTRIES; i++) {
                if (!text[i])
                        continue;
                if (!(payload->entries[i] = strdup(text[i])))
                        return -ENOMEM;
        }
        return 0;
}

static int members_from_json(const json_t *list, struct etcd_members *members) {
        int r;

        for (members->n = 0; members->n < json_array_size(list); members->n++) {
                struct etcd_member *m = &members->v[members->n];
                const json_t *one = json_array_get(list, members->n);
                const struct jread_field fields[] = {
                        JFIELD_STRING("name", m->name),
                        JFIELD_STRING("peer_url", m->peer_url),
                        JFIELD_STRING("client_url", m->client_url),
                        JFIELD_BOOL("learner", &m->learner),
                        { 0 },
                };

                if ((r = jread_object(one, fields, NULL)) < 0)
                        return r;
        }
        return 0;
}

/* Decodes the fields of a master's payload other than version, role, entries and config. */
static int master_from_json(const json_t *o, struct jread_field *fields, size_t n,
                            struct enroll_payload *payload) {
        json_t *members = NULL;
        int64_t position;
        int r;

        fields[n++] = (struct jread_field)JFIELD_INT("position", &position, 0, ETCD_MAX_MEMBERS);
        fields[n] = (struct jread_field)JFIELD_ARRAY("members", &members, ETCD_MAX_MEMBERS);
        if ((r = jread_object(o, fields, NULL)) < 0 ||
            (r = master_ref_from_json(json_object_get(o, "replaces"), &payload->replaces)) < 0)
                return r;
        if (json_object_get(o, "files")) {
                if ((r = file_set_from_json(json_object_get(o, "files"), &payload->files)) < 0)
                        return r;
        }
        if (json_object_get(o, "keys")) {
                if ((r = keyring_from_json(json_object_get(o, "keys"), &payload->keys)) < 0)
                        return r;
        }
        if ((r = ring_files_from_json(json_object_get(o, "ring"), &payload->ring)) < 0)
                return r;
        payload->digests = json_incref(json_object_get(o, "digests"));
        payload->generation = json_int(o, "generation") > 0 ? json_int(o, "generation") : 0;
        payload->position = (unsigned)position;
        return members_from_json(members, &payload->members);
}

static int worker_from_json(const json_t *o, struct jread_field *fields, size_t n,
                            struct enroll_payload *payload) {
        const char *certificate = NULL;
        int r;

        fields[n] = (struct jread_field)JFIELD_TEXT("certificate", &certificate, ENROLL_TEXT_MAX);
        if ((r = jread_object(o, fields, NULL)) < 0)
                return r;
        if (!(payload->certificate = strdup(certificate)))
                return -ENOMEM;
        return 0;
}

/* The role is read first, because it determines which other fields exist. */
static int payload_from_json(const json_t *o, struct enroll_payload *payload) {
        const json_t *role = json_object_get(o, "role");
        char role_text[ENROLL_ROLE_SIZE];
        const char *config = NULL;
        json_t *entries = NULL;
        int64_t version;
        enum { COMMON_FIELDS = 4, MAX_FIELDS = 8 };
        struct jread_field fields[MAX_FIELDS] = {
                JFIELD_INT("version", &version, ENROLL_VERSION, ENROLL_VERSION),
                JFIELD_STRING("role", role_text),
                JFIELD_OBJECT("entries", &entries),
                JFIELD_TEXT("config", &config, ENROLL_TEXT_MAX),
        };
        int r;

        if (!json_is_string(role) || enroll_role_parse(json_string_value(role), &payload->role) < 0)
                return -EBADMSG;
        if (payload->role == ENROLL_WORKER)
                r = worker_from_json(o, fields, COMMON_FIELDS, payload);
        else
                r = master_from_json(o, fields, COMMON_FIELDS, payload);
        if (r < 0)
                return r;
        if ((r = entries_from_json(entries, payload)) < 0)
                return r;
        (void)sscanf(json_string_value(json_object_get(o, "machine")) ?: "", "%64[0-9a-f]", payload->machine);
        if (release_support_of(json_text(o, "release")) != RELEASE_UNKNOWN)
                snprintf(payload->release, sizeof payload->release, "%s", json_text(o, "release"));
        if (!(payload->config = strdup(config)))
                return -ENOMEM;
        return 0;
}

int enroll_payload_decode(const void *data, size_t size, struct enroll_payload *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(data, size);
        struct enroll_payload payload = { 0 };
        int r = payload_from_json(o, &payload);

        if (r < 0) {
                enroll_payload_done(&payload);
                return r;
        }
        *ret = payload;
        return 0;
}

void enroll_payload_done(struct enroll_payload *payload) {
        for (size_t i = 0; i < ENROLL_ENTRIES; i++) {
                secret_free(payload->entries[i]);
                payload->entries[i] = NULL;
        }
        free(payload->config);
        free(payload->certificate);
        payload->config = payload->certificate = NULL;
        file_set_done(&payload->files);
        keyring_done(&payload->keys);
        ring_files_done(&payload->ring);
        json_decref(TAKE_PTR(payload->digests));
}
