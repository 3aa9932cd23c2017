#include "agent/machine/host/kubelet_settings.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/root_file.h"
#include "agent/machine/host/kubelet_file.h"
#include "agent/machine/host/service_command.h"
#include "templates/reserve.h"

/* The relevant part of templates/kubelet-dropin.conf. */
static const char usual_unit[] =
        "[Service]\n"
        "EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env\n"
        "EnvironmentFile=-/etc/default/kubelet\n"
        "EnvironmentFile=-/etc/sysconfig/kubelet\n"
        "ExecStart=kubelet --config=/var/lib/kubelet/config.yaml $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS\n";

/* If the drop-in is lost, which has its own finding, the settings are those after its repair. */
static void load_command(const char *root, struct service_command *ret) {
        service_command_load(root, UNIT_KUBELET, ret);
        if (ret->unknown || ret->words.n > 1)
                return;
        if (ret->words.n == 1 && strcmp(basename(ret->words.items[0]), "kubelet") != 0)
                return;
        service_command_done(ret);
        service_command_parse(root, usual_unit, ret);
}

/* The order of Go's filepath.WalkDir(), which compares one component at a time. */
static int compare_paths(const void *first, const void *second) {
        const unsigned char *a = *(const unsigned char *const *)first,
                            *b = *(const unsigned char *const *)second;

        while (*a && *a == *b)
                a++, b++;
        return (*a == '/' ? 1 : *a) - (*b == '/' ? 1 : *b);
}

/* The kubelet also reads subdirectories and hidden files. */
static void list_drop_ins(const char *root, const struct service_command *c, glob_t *ret) {
        const char *dir = service_command_flag(c, "config-dir");
        char pattern[PATH_MAX];

        if (!dir || *dir != '/' || root_path(pattern, dir, "/{,*/,*/*/,*/*/*/}{,.}*.conf") < 0)
                return;
        root_glob(root, pattern, ret);
        if (ret->gl_pathc > 0)
                qsort((void *)ret->gl_pathv, ret->gl_pathc, sizeof *ret->gl_pathv, compare_paths);
}

void host_kubelet_drop_ins(const char *root, glob_t *ret) {
        CLEANUP(service_command_done) struct service_command c = { 0 };

        load_command(root, &c);
        list_drop_ins(root, &c, ret);
}

enum lookup { LOOKUP_UNKNOWN, LOOKUP_UNSET, LOOKUP_FOUND };

/* Searches from the last file to the first. A drop-in's null restores the default. */
static enum lookup find_field(const char *root, const struct service_command *c, const char *field,
                              char out[PATH_MAX]) {
        const char *config = service_command_flag(c, "config");
        CLEANUP(globfree) glob_t g = { 0 };

        if (c->unknown || !config) /* a script may start the kubelet */
                return LOOKUP_UNKNOWN;
        list_drop_ins(root, c, &g);
        for (size_t i = g.gl_pathc + 1; i-- > 0;) {
                CLEANUP(kubelet_file_done) struct kubelet_file f = { 0 };
                const struct ynode *n;

                kubelet_file_load(root, i > 0 ? g.gl_pathv[i - 1] : config, KUBELET_KIND_CONFIG, &f);
                if (f.state != KUBELET_FILE_VALID)
                        return LOOKUP_UNKNOWN;
                n = field ? ynode_get(f.document, field) : NULL;
                if (!n)
                        continue;
                if (n->kind == YNODE_SCALAR && n->type == YTYPE_NULL)
                        return LOOKUP_UNSET;
                snprintf(out, PATH_MAX, "%s", n->kind == YNODE_SCALAR ? n->value : "");
                return LOOKUP_FOUND;
        }
        return LOOKUP_UNSET;
}

bool host_kubelet_is_known(const char *root) {
        CLEANUP(service_command_done) struct service_command c = { 0 };
        char unused[PATH_MAX];

        load_command(root, &c);
        return find_field(root, &c, NULL, unused) != LOOKUP_UNKNOWN;
}

const char *host_kubelet_setting(const char *root, const char *flag, const char *field, char out[PATH_MAX]) {
        CLEANUP(service_command_done) struct service_command c = { 0 };
        const char *value;

        load_command(root, &c);
        if (c.unknown)
                return NULL;
        value = flag ? service_command_flag(&c, flag) : NULL;
        if (value) {
                snprintf(out, PATH_MAX, "%s", value);
                return out;
        }
        return field && find_field(root, &c, field, out) == LOOKUP_FOUND ? out : NULL;
}

bool host_kubelet_enforces_reserve(const char *root) {
        CLEANUP(globfree) glob_t drop_ins = { 0 };
        char value[PATH_MAX];

        if (host_kubelet_setting(root, TMPL_ENFORCE_FLAG, NULL, value))
                return tmpl_reserve_flag_enforces(value);
        host_kubelet_drop_ins(root, &drop_ins);
        for (size_t i = drop_ins.gl_pathc; i-- > 0;) {
                CLEANUP(kubelet_file_done) struct kubelet_file f = { 0 };

                kubelet_file_load(root, drop_ins.gl_pathv[i], KUBELET_KIND_CONFIG, &f);
                if (ynode_get(f.document, "enforceNodeAllocatable"))
                        return tmpl_reserve_is_enforced(f.document);
        }
        return false;
}
