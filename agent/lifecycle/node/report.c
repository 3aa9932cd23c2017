#include "agent/lifecycle/node/report.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/decimal.h"

enum { REPORT_MAX = 4096 };

static const char *const states[SYNC_STATES] = { "idle",     "preparing", "blocked", "package",
                                                 "prepared", "applying",  "failed",  "synced" };
static const char *const packagings[PACKAGINGS] = { "apt", "apt-held", "dnf", "dnf-excluded", "dnf-locked" };
static const char *const cgroups[CGROUPS_KINDS] = { "", "v1", "v1-allowed", "v2" };

const char *sync_state_word(enum sync_state s) {
        return states[s];
}

/* ---- writing ---- */

static json_t *tokens_json(const struct token_files *t) {
        json_t *files = json_array();

        for (size_t i = 0; i < t->n; i++)
                json_array_append_new(
                        files, json_pack("{s:s, s:s}", "path", t->v[i].path, "signer", t->v[i].signer.v));
        return json_pack("{s:b, s:o}", "complete", t->complete, "files", files);
}

static char *render(const struct node_report *r) {
        CLEANUP(jread_decref) json_t *o = NULL;
        char why[NODE_WHY], ca[ROTATION_TEXT];

        memcpy(why, r->why, sizeof why);
        clean_blank(why);
        o = json_pack("{s:s, s:s, s:I, s:s, s:s, s:I, s:s, s:s, s:s*, s:o, s:s}", "release", r->release,
                      "applied", r->applied, "generation", (json_int_t)r->generation, "spec", r->spec,
                      "state", states[r->state], "attempt", (json_int_t)r->attempt, "packaging",
                      packagings[r->packaging], "why", why, "ca", *rotation_format(&r->ca, ca) ? ca : NULL,
                      "tokens", tokens_json(&r->tokens), "cgroups", cgroups[r->cgroups]);
        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

json_t *node_report_patch(const struct node_report *r) {
        CLEANUP(freep) char *text = r ? render(r) : NULL;
        const char *label = !r ? NULL : r->state == SYNC_DONE ? NODE_LABEL_SYNCED : NODE_LABEL_PENDING;

        if (r && !text)
                return NULL;
        return json_pack("{s:{s:{s:s?}, s:{s:s?}}}", "metadata", "annotations", NODE_REPORT, text, "labels",
                         NODE_LABEL, label);
}

json_t *node_signal_patch(const char *spec, int64_t attempt) {
        return json_pack("{s:{s:{s:o}}}", "metadata", "annotations", NODE_SIGNAL,
                         spec ? json_sprintf("%s/%lld", spec, (long long)attempt) : json_null());
}

/* ---- reading ---- */

static void copy_clean(char *out, size_t size, const char *text) {
        snprintf(out, size, "%s", text ? text : "");
        clean_blank(out);
}

/* Copies a version or an ID, which must not carry a sentence into a message. */
static void copy_word(char *out, size_t size, const char *text) {
        static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-._~:/";

        text = text ? text : "";
        snprintf(out, size, "%.*s", (int)strspn(text, letters), text);
}

/* Returns 0 for an unknown word. */
static unsigned find_word(const char *const *words, unsigned n, const char *text) {
        while (--n > 0 && strcmp(words[n], text) != 0)
                ;
        return n;
}

static int64_t read_count(const json_t *o, const char *key) {
        json_int_t n = json_int(o, key);

        return n < 0 ? 0 : n;
}

static void read_tokens(const json_t *o, struct token_files *ret) {
        const json_t *files = json_object_get(o, "files");

        ret->complete = json_flag(o, "complete");
        for (ret->n = 0; ret->n < json_array_size(files) && ret->n < TOKEN_FILES_MAX; ret->n++) {
                const json_t *file = json_array_get(files, ret->n);
                struct token_file *f = &ret->v[ret->n];

                copy_clean(f->path, sizeof f->path, json_text(file, "path"));
                copy_word(f->signer.v, sizeof f->signer.v, json_text(file, "signer"));
        }
}

static void read_report(const char *text, struct node_report *ret) {
        CLEANUP(jread_decref) json_t *o = strlen(text) <= REPORT_MAX ? jread_parse(text, strlen(text)) : NULL;

        copy_word(ret->release, sizeof ret->release, json_text(o, "release"));
        copy_word(ret->applied, sizeof ret->applied, json_text(o, "applied"));
        copy_word(ret->spec, sizeof ret->spec, json_text(o, "spec"));
        copy_clean(ret->why, sizeof ret->why, json_text(o, "why"));
        (void)rotation_parse(json_text(o, "ca"), &ret->ca);
        read_tokens(json_object_get(o, "tokens"), &ret->tokens);
        ret->generation = read_count(o, "generation");
        ret->attempt = read_count(o, "attempt");
        ret->state = (enum sync_state)find_word(states, SYNC_STATES, json_text(o, "state"));
        ret->cgroups = (enum node_cgroups)find_word(cgroups, CGROUPS_KINDS, json_text(o, "cgroups"));
        ret->packaging = (enum package_manager)find_word(packagings, PACKAGINGS, json_text(o, "packaging"));
}

static void read_signal(const char *text, struct node_info *ret) {
        const char *slash = text ? strchr(text, '/') : NULL;
        uint64_t attempt;

        if (!slash || slash - text >= NODE_SPEC_ID || !decimal_parse(slash + 1, 1, INT64_MAX, &attempt))
                return;
        copy_word(ret->signal_spec, (size_t)(slash - text) + 1, text);
        ret->signal_attempt = (int64_t)attempt;
}

static enum node_role role_of(const json_t *node) {
        if (kube_string(node, "metadata", "labels", CONFIG_WITNESS_ROLE, NULL))
                return NODE_WITNESS;
        return kube_string(node, "metadata", "labels", "node-role.kubernetes.io/control-plane", NULL)
                       ? NODE_MASTER
                       : NODE_WORKER;
}

void node_info_read(const json_t *node, struct node_info *ret) {
        const char *report = kube_string(node, "metadata", "annotations", NODE_REPORT, NULL);

        *ret = (struct node_info){
                .role = role_of(node),
                .ready = !strcmp(json_text(kube_condition(node, "Ready"), "status"), "True"),
                .cordoned = json_flag(json_object_get(node, "spec"), "unschedulable"),
        };
        copy_word(ret->name, sizeof ret->name, kube_string(node, "metadata", "name", NULL));
        copy_word(
                ret->address, sizeof ret->address,
                json_text(json_find(json_at(node, "status", "addresses"), "type", "InternalIP"), "address"));
        copy_word(ret->kubelet, sizeof ret->kubelet,
                  kube_string(node, "status", "nodeInfo", "kubeletVersion", NULL));
        copy_word(ret->runtime, sizeof ret->runtime,
                  kube_string(node, "status", "nodeInfo", "containerRuntimeVersion", NULL));
        copy_word(ret->machine_id, sizeof ret->machine_id,
                  kube_string(node, "status", "nodeInfo", "machineID", NULL));
        read_signal(kube_string(node, "metadata", "annotations", NODE_SIGNAL, NULL), ret);
        ret->syncs = report && ret->role == NODE_WORKER;
        if (ret->syncs)
                read_report(report, &ret->report);
}
