#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/adopt/master.h"
#include "agent/state/members/passwords.h"
#include "agent/state/members/vip_key.h"
#include <errno.h>

enum { FILE_MAX = 4096, VERSION = 1 };

bool adopt_is_pod(const char *unit) {
        return *unit == '/';
}

static int parse(const char *text, size_t size, struct adopt_state *ret) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        int64_t version, step;
        const struct jread_field fields[] = {
                JFIELD_INT("version", &version, VERSION, VERSION),
                JFIELD_INT("step", &step, ADOPT_BEGUN, ADOPT_DONE),
                JFIELD_STRING("unit", ret->unit),
                JFIELD_BOOL("wasEnabled", &ret->was_enabled),
                JFIELD_BOOL("wasActive", &ret->was_active),
                JFIELD_BOOL("madeConfig", &ret->made_config),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r == 0)
                ret->step = (enum adopt_step)step;
        return r;
}

int adopt_state_load(const char *root, struct adopt_state *ret, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;
        int r = root_path(path, root, ADOPT_FILE);

        *ret = (struct adopt_state){ 0 };
        if (r == 0)
                r = file_read(path, FILE_MAX, &text, &size);
        if (r == -ENOENT)
                return r;
        if (r == 0)
                r = parse(text, size, ret);
        return r < 0 ? error_errno(e, r, ADOPT_FILE, "failed to read the adoption journal") : 0;
}

int adopt_state_save(const char *root, const struct adopt_state *s, struct error *e) {
        CLEANUP(jread_decref)
        json_t *o = json_pack("{s:i, s:i, s:s, s:b, s:b, s:b}", "version", VERSION, "step", (int)s->step,
                              "unit", s->unit, "wasEnabled", s->was_enabled, "wasActive", s->was_active,
                              "madeConfig", s->made_config);
        CLEANUP(freep) char *text = o ? json_dumps(o, JSON_INDENT(2)) : NULL;
        int r = text ? 0 : -ENOMEM;

        if (r == 0)
                r = root_mkdir(root, TRIARCH_STATE_DIR, 0700);
        if (r == 0)
                r = root_store(root, ADOPT_FILE, 0600, text);
        return r < 0 ? error_errno(e, r, ADOPT_FILE, "failed to write the adoption journal") : 0;
}

int adopt_state_remove(const char *root, struct error *e) {
        char path[PATH_MAX];
        int r = root_path(path, root, ADOPT_FILE);

        if (r == 0)
                r = file_remove(path);
        return r < 0 ? error_errno(e, r, ADOPT_FILE, "failed to remove the adoption journal") : 0;
}

static int write_passwords(struct adopt *a, const char *text, size_t size, struct error *e) {
        char path[PATH_MAX];
        gid_t gid;
        int r = phase_agent_gid(&a->ctx, &gid, e);

        if (r < 0)
                return r;
        if ((r = root_mkdir(a->root, TRIARCH_CONFIG_DIR, 0755)) < 0 ||
            (r = root_path(path, a->root, PASSWORDS_FILE)) < 0 ||
            (r = file_write(path, VIP_KEY_MODE, gid, text, size, 0)) < 0)
                return error_errno(e, r, PASSWORDS_FILE, "failed to write the file");
        return 0;
}

int adopt_passwords_save(struct adopt *a, struct error *e) {
        char text[KEEPALIVED_INSTANCES * PASSWORDS_LINE_SIZE];
        size_t size = 0;
        int r;

        for (size_t i = 0; i < a->keepalived->n_instances; i++) {
                const struct keepalived_instance *k = &a->keepalived->instances[i];

                if (vrrp_password_is_set(&k->password))
                        size += passwords_line(k->vrid, &k->password, text + size);
        }
        r = size > 0 ? write_passwords(a, text, size, e) : 0;
        secret_wipe(text, size);
        return r;
}

int adopt_passwords_remove(struct error *e) {
        int r = file_remove(PASSWORDS_FILE);

        return r < 0 && r != -ENOENT ? error_errno(e, r, PASSWORDS_FILE, "failed to remove the file") : 0;
}

void adopt_print_reset_note(const char *root) {
        struct adopt_state s;
        struct error unused;

        if (adopt_state_load(root, &s, &unused) < 0 || s.step < ADOPT_MASKED)
                return;
        if (adopt_is_pod(s.unit)) {
                printf("[reset] %s stays in " ADOPT_KEPT
                       ", where `triarch adopt` moved it, because this machine no longer has an API server "
                       "to serve the VIP\n",
                       s.unit);
                return;
        }
        printf("[reset] %s stays masked, as `triarch adopt` left it, because this machine no longer has an "
               "API server to serve the VIP. To restore it, run: systemctl unmask %s && systemctl %s %s\n",
               s.unit, s.unit, s.was_enabled ? "enable --now" : "start", s.unit);
}
