/* `triarch config validate`: the checks that init or the agent would run on a configuration file. */
#include "agent/base/common/clean.h"
#include "agent/base/config/validate.h"
#include "agent/base/util/file.h"
#include "agent/cli/command.h"
#include "agent/cli/print_json.h"
#include "agent/setup/init/phase.h"
#include "agent/state/manifests/set.h"
#include "agent/state/render/named_files.h"
#include <errno.h>

struct report {
        const char *file;
        json_t *warnings; /* NULL: print warnings as text */
};

static void take_warning(void *userdata, const char *text) {
        struct report *r = userdata;

        if (r->warnings)
                json_array_append_new(r->warnings, json_string(text));
        else
                clean_line(stdout, "%s: warning: %s", r->file, text);
}

/* Returns a JSON string. JSON requires UTF-8, but a file name or a truncated message may be invalid; its
 * non-ASCII bytes are then replaced with '?'. */
static json_t *json_ascii(const char *s) {
        CLEANUP(freep) char *ascii = NULL;
        json_t *text = json_string(s);

        if (text || !(ascii = strdup(s)))
                return text;
        for (char *p = ascii; *p; p++)
                if ((unsigned char)*p >= 0x80)
                        *p = '?';
        return json_string(ascii);
}

static int invalid(const char *file, bool json, const struct error *e) {
        json_t *o;
        struct error unprinted;

        if (!json)
                return error_print(e);
        o = json_pack("{s:o, s:b, s:o, s:i, s:i, s:o}", "file", json_ascii(file), "valid", 0, "at",
                      json_ascii(*e->file ? e->file : file), "line", (int)e->line, "column", (int)e->column,
                      "message", json_ascii(e->message));
        if (print_json(o, &unprinted) < 0)
                error_print(&unprinted);
        return (int)e->status;
}

static int load(const char *file, struct report *report, struct config **ret, struct error *e) {
        char *text = NULL;
        size_t size;
        int r = config_read_file(file, &text, &size, e);

        if (r < 0)
                return r;
        r = config_parse_any(text, size, report->file, take_warning, report, ret, e);
        fflush(stdout); /* the warnings precede the error */
        secret_free(text);
        return r;
}

static int set(char **target, const char *value) {
        free(*target);
        *target = value ? strdup(value) : NULL;
        return value && !*target ? -ENOMEM : 0;
}

/* Sets a placeholder node IP if there is none. The file may be for another machine, so any address in the
 * VIP's network is sufficient. */
static int guess_address(struct config *c) {
        const struct vip_config *vip = config_vip(c);
        struct vrrp_ip ip;

        if (c->advertise_address)
                return 0;
        if (!vip)
                return set(&c->advertise_address, strchr(c->service_ip, ':') ? "2001:db8::1" : "192.0.2.1");
        ip = vip->addresses[0].ip;
        ip.b[vrrp_ip_size(&ip) - 1] ^= 1;
        return set(&c->advertise_address, vrrp_ip_text(&ip).v);
}

/* Checks the files that the configuration refers to. It may be for another machine, so only a missing
 * shared file is certain to be an error. */
static int check_files(const struct phase_ctx *ctx, struct report *report, struct error *e) {
        CLEANUP(named_files_done) struct named_files list = { 0 };
        char text[NAMED_TEXT_SIZE];
        int r = named_files_of_config(ctx, &list, e);

        for (size_t i = 0; i < list.n && r == 0; i++) {
                const struct named_file *f = &list.v[i];

                if (!named_file_problem(f, text) || (f->shared && !ctx->files))
                        continue;
                if (f->shared && !f->optional)
                        return error_set(e, EXIT_INPUT, "%s", text);
                take_warning(report, text);
        }
        return r;
}

/* Returns 1 if *ret holds the shared files, and 0 if they are unknown. */
static int read_files(struct config *c, struct report *report, struct file_set *ret, struct error *e) {
        char text[PATH_MAX + 128];

        if (!c->files_dir || access(c->files_dir, R_OK) == 0)
                return file_set_import("", c, ret, e) < 0 ? -EINVAL : 1;
        snprintf(text, sizeof text, "files.directory: %s is not readable here, so its files were not checked",
                 c->files_dir);
        take_warning(report, text);
        return 0;
}

static int read_manifests(const struct config *c, struct report *report, struct error *e) {
        CLEANUP(manifest_set_done) struct manifest_set set = { 0 };
        char text[PATH_MAX + 128];

        for (size_t i = 0; i < c->manifests.n; i++) {
                const char *path = c->manifests.items[i];

                if (config_manifests_are_stored(path) || access(path, R_OK) == 0)
                        continue;
                snprintf(text, sizeof text,
                         "manifests: %s is not readable here, so the manifests were not checked", path);
                take_warning(report, text);
                return 0;
        }
        return manifest_set_read(&c->manifests, &set, e);
}

/* Renders everything that init would write, to find errors and warnings. */
static int render(struct config *c, struct report *report, struct error *e) {
        struct phase_ctx ctx = { .config = c, .root = "", .guess = true };
        CLEANUP(file_set_done) struct file_set files = { 0 };
        char text[PATH_MAX + 128];
        int r;

        if ((r = read_manifests(c, report, e)) < 0)
                return r;
        if (guess_address(c) < 0)
                return error_memory(e);
        if (c->patches_dir && access(c->patches_dir, F_OK) < 0) {
                snprintf(text, sizeof text,
                         "patches.directory: %s does not exist on this machine, so its patches were not "
                         "checked",
                         c->patches_dir);
                take_warning(report, text);
                set(&c->patches_dir, NULL);
        }
        if ((r = read_files(c, report, &files, e)) < 0)
                return r;
        ctx.files = r > 0 ? &files : NULL;
        if ((r = phase_check_skips(c, e)) < 0 || (r = render_validate(&ctx, e)) < 0 ||
            (r = check_files(&ctx, report, e)) < 0)
                return r;
        return render_warnings(&ctx, take_warning, report, e);
}

int cmd_config_validate(const char *file, bool json) {
        CLEANUP(json_decrefp) json_t *warnings = json ? json_array() : NULL;
        CLEANUP(config_freep) struct config *c = NULL;
        struct report report = { config_file_name(file), warnings };
        struct error e;
        json_t *o;

        if (load(file, &report, &c, &e) < 0)
                return invalid(report.file, json, &e);
        config_warnings(c, take_warning, &report);
        if (c->cluster && c->service_ip && render(c, &report, &e) < 0) {
                if (!*e.file)
                        snprintf(e.file, sizeof e.file, "%s", report.file);
                return invalid(report.file, json, &e);
        }
        if (!json) {
                clean_line(stdout, "%s: valid", report.file);
                return EXIT_DONE;
        }
        o = json_pack("{s:o, s:b, s:O}", "file", json_ascii(report.file), "valid", 1, "warnings", warnings);
        return print_json(o, &e) < 0 ? error_print(&e) : EXIT_DONE;
}
