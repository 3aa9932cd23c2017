/* `triarch config validate`: the checks that init or the agent would run on a configuration file.
 *
 * The file first goes through init's own steps. If they fail, it may still be valid for another machine or
 * another command, and init's error becomes a warning. */
#include "agent/base/config/validate.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/config/automation.h"
#include "agent/base/config/effective.h"
#include "agent/base/util/file.h"
#include "agent/base/util/utf8.h"
#include "agent/cli/command.h"
#include "agent/cli/common/print_json.h"
#include "agent/cli/setup/init_input.h"
#include "agent/machine/runtime/containerd_config.h"
#include "agent/state/render/named_files.h"
#include "templates/releases.h"
#include <errno.h>
#include <stdarg.h>

struct source {
        const char *name, *text;
        size_t size;
};

struct verdict {
        bool valid;
        bool detected; /* the node IP comes from this machine, not from the file */
        struct error error;
        struct str_list warnings;
};

static void verdict_done(struct verdict *v) {
        str_list_done(&v->warnings);
}

static void take_warning(void *userdata, const char *text) {
        struct verdict *v = userdata;

        if (!str_list_has(&v->warnings, text))
                (void)str_list_add(&v->warnings, text);
}

static void add_warning(struct verdict *v, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void add_warning(struct verdict *v, const char *fmt, ...) {
        char text[2 * PATH_MAX];
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        take_warning(v, text);
}

/* Returns a JSON string. JSON requires UTF-8, but a file name or a truncated message may be invalid. */
static json_t *json_repaired(const char *s) {
        CLEANUP(freep) char *copy = strdup(s);

        if (copy)
                utf8_repair(copy, strlen(copy));
        return json_string(copy);
}

static int invalid(const char *file, bool json, const struct error *e) {
        json_t *o;
        struct error unprinted;

        if (!json)
                return error_print(e);
        o = json_pack("{s:o, s:b, s:o, s:i, s:i, s:o}", "file", json_repaired(file), "valid", 0, "at",
                      json_repaired(*e->file ? e->file : file), "line", (int)e->line, "column",
                      (int)e->column, "message", json_repaired(e->message));
        if (print_json(o, &unprinted) < 0)
                error_print(&unprinted);
        return (int)e->status;
}

/* Checks the files that the configuration refers to. It may be for another machine, so only a missing
 * shared file is certain to be an error. */
static int check_files(const struct phase_ctx *ctx, struct verdict *v, struct error *e) {
        CLEANUP(named_files_done) struct named_files list = { 0 };
        char text[NAMED_TEXT_SIZE];
        int r = named_files_of_config(ctx, &list, e);

        for (size_t i = 0; i < list.n && r == 0; i++) {
                const struct named_file *f = &list.v[i];

                if (!named_file_problem(f, text) || (f->shared && !ctx->files))
                        continue;
                if (f->shared && !f->optional)
                        return error_set(e, EXIT_INPUT, "%s", text);
                take_warning(v, text);
        }
        return r;
}

static void ignore_file(void *userdata, enum pki_action action, const char *file) {
        (void)userdata;
        (void)action;
        (void)file;
}

/* Issues a new cluster's certificates in memory. With a CA present, the file may describe a change instead.
 */
static int check_certificates(const struct phase_ctx *ctx, struct error *e) {
        struct pki_error why = { 0 };
        struct pki_params p;
        int r = render_pki_params(ctx, &p, e);

        if (r < 0 || !phase_will_run(ctx->config, "certs") || root_has_below("", p.cert_dir, "ca.crt"))
                return r;
        p.dry_run = true;
        p.alg = PKI_ECDSA_P256; /* RSA keys take seconds */
        r = pki_certs_ensure(&p, "all", ignore_file, NULL, &why);
        return r < 0 ? error_from_pki(e, EXIT_INPUT, &why) : 0;
}

static void warn_end_of_life(const struct config *c, struct verdict *v) {
        char notice[TMPL_NOTICE_SIZE];

        if (c->cluster && tmpl_end_of_life_notice(c->kubernetes_version, time(NULL), notice))
                take_warning(v, notice);
}

static int check_here(const struct source *s, struct verdict *v) {
        const struct config_flags flags = { .cluster = true };
        CLEANUP(init_input_done)
        struct init_input in = { .ctx.root = "", .warn = take_warning, .userdata = v };
        struct error *e = &v->error;
        bool given;
        int r;

        if ((r = init_input_parse(&in, s->text, s->size, s->name, &flags, e)) < 0)
                return r;
        warn_end_of_life(in.config, v);
        given = in.config->advertise_address;
        if ((r = init_input_resolve(&in, e)) < 0)
                return r;
        v->detected = !given;
        if ((r = init_input_import(&in, e)) < 0 || (r = init_input_check(&in, e)) < 0)
                return r;
        if ((r = check_files(&in.ctx, v, e)) < 0 || (r = check_certificates(&in.ctx, e)) < 0)
                return r;
        /* init runs this check after preflight. It reads the CAs and passwords of registries. */
        return in.config->registries.n && phase_will_run(in.config, "runtime")
                       ? phase_runtime_check(&in.ctx, e)
                       : 0;
}

/* Sets a placeholder if there is no node IP. */
static int guess_address(struct config *c, bool from_arguments) {
        const struct vip_config *vip = config_vip(c);
        struct vrrp_ip ip = config_implied_node_ip(c);

        if (c->advertise_address)
                return 0;
        if (from_arguments && !vrrp_ip_none(&ip) && !(vip && config_is_vip(vip, &ip)))
                return config_set_text(&c->advertise_address, vrrp_ip_text(&ip).v);
        if (!vip)
                return config_set_text(&c->advertise_address,
                                       strchr(c->service_ip, ':') ? "2001:db8::1" : "192.0.2.1");
        ip = vip->addresses[0].ip;
        ip.b[vrrp_ip_size(&ip) - 1] ^= 1;
        return config_set_text(&c->advertise_address, vrrp_ip_text(&ip).v);
}

static void drop_missing_paths(struct config *c, struct verdict *v) {
        for (size_t i = 0; i < c->manifests.n; i++) {
                const char *path = c->manifests.items[i];

                if (config_manifests_are_stored(path) || access(path, R_OK) == 0)
                        continue;
                add_warning(v, "manifests: %s is not readable here, so the manifests were not checked", path);
                str_list_done(&c->manifests);
                break;
        }
        if (c->patches_dir && access(c->patches_dir, F_OK) < 0) {
                add_warning(v,
                            "patches.directory: %s does not exist on this machine, so its patches were not "
                            "checked",
                            c->patches_dir);
                free(TAKE_PTR(c->patches_dir));
        }
}

/* Imports what this machine has. Unreadable shared files stay in the configuration, because the pods mount
 * them. */
static int import_available(struct init_input *in, struct verdict *v) {
        struct config *c = in->config;
        char *dir;
        int r;

        drop_missing_paths(c, v);
        if (!c->files_dir || access(c->files_dir, R_OK) == 0)
                return init_input_import(in, &v->error);
        add_warning(v, "files.directory: %s is not readable here, so its files were not checked",
                    c->files_dir);
        dir = TAKE_PTR(c->files_dir);
        r = init_input_import(in, &v->error);
        c->files_dir = dir;
        in->ctx.files = NULL;
        return r;
}

/* Checks the file for any command and any machine. `here` is the result of check_here(). */
static int check_anywhere(const struct source *s, const struct verdict *here, struct verdict *v) {
        CLEANUP(init_input_done) struct init_input in = { .warn = take_warning, .userdata = v };
        struct error *e = &v->error;
        int r;

        if ((r = config_parse_any(s->text, s->size, s->name, take_warning, v, &in.config, e)) < 0)
                return r;
        config_warnings(in.config, take_warning, v);
        warn_end_of_life(in.config, v);
        if (!in.config->cluster || !in.config->service_ip)
                return 0;
        in.ctx = (struct phase_ctx){ .config = in.config, .root = "", .guess = true };
        /* Arguments that contradict this machine's node IP remain an error. */
        if (guess_address(in.config, !here->detected) < 0)
                return error_memory(e);
        if ((r = import_available(&in, v)) < 0 || (r = init_input_check(&in, e)) < 0)
                return r;
        return check_files(&in.ctx, v, e);
}

/* Warns if a file that init accepts is of no use to an agent without a cluster. */
static void warn_agent(const struct source *s, struct verdict *v) {
        CLEANUP(verdict_done) struct verdict any = { 0 };
        CLEANUP(config_freep) struct config *c = NULL;

        if (config_parse_any(s->text, s->size, s->name, take_warning, &any, &c, &any.error) < 0)
                return;
        for (size_t i = 0; i < any.warnings.n; i++)
                take_warning(v, any.warnings.items[i]);
}

/* Reports init's error, unless a warning already explains it. */
static void warn_init(const struct error *e, struct verdict *v) {
        for (size_t i = 0; i < v->warnings.n; i++)
                if (strstr(v->warnings.items[i], CONFIG_INIT_REJECTS) ||
                    strstr(v->warnings.items[i], CONFIG_NEEDS_VIP))
                        return;
        add_warning(v, "the file may be valid elsewhere, but on this machine " CONFIG_INIT_REJECTS ": %s%s%s",
                    e->file, *e->file ? ": " : "", e->message);
}

static int print_verdict(const char *file, bool json, struct verdict *v) {
        CLEANUP(json_decrefp) json_t *warnings = json_array();
        json_t *o;

        for (size_t i = 0; i < v->warnings.n; i++)
                if (json)
                        json_array_append_new(warnings, json_repaired(v->warnings.items[i]));
                else
                        clean_line(stdout, "%s: warning: %s", file, v->warnings.items[i]);
        fflush(stdout); /* the warnings precede the error */
        if (!v->valid) {
                if (!*v->error.file)
                        snprintf(v->error.file, sizeof v->error.file, "%s", file);
                return invalid(file, json, &v->error);
        }
        if (!json) {
                clean_line(stdout, "%s: valid", file);
                return EXIT_DONE;
        }
        o = json_pack("{s:o, s:b, s:O}", "file", json_repaired(file), "valid", 1, "warnings", warnings);
        return print_json(o, &v->error) < 0 ? error_print(&v->error) : EXIT_DONE;
}

int cmd_config_validate(const char *file, bool json) {
        CLEANUP(verdict_done) struct verdict here = { 0 }, anywhere = { 0 };
        CLEANUP(secret_freep) char *text = NULL;
        struct source s = { .name = config_file_name(file) };
        int r;

        if (config_read_file(file, &text, &s.size, &here.error) < 0)
                return invalid(s.name, json, &here.error);
        s.text = text;
        r = check_here(&s, &here);
        here.valid = r >= 0;
        if (here.valid)
                warn_agent(&s, &here);
        if (here.valid || r == -E2BIG)
                return print_verdict(s.name, json, &here);
        anywhere.valid = check_anywhere(&s, &here, &anywhere) >= 0;
        if (anywhere.valid)
                warn_init(&here.error, &anywhere);
        if (!anywhere.valid && here.detected) /* this error has the real node IP */
                anywhere.error = here.error;
        return print_verdict(s.name, json, &anywhere);
}
