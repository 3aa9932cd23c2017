/* Reads any input as the workers' ConfigMap, as a kubelet's files, as a Node, and as a worker's report. What
 * a worker writes must never reach a terminal raw, or make the coordinator's record unreadable. */
#include "agent/base/common/clean.h"
#include "agent/base/common/release.h"
#include "agent/lifecycle/node/kubelet.h"
#include "agent/lifecycle/node/workers/batch.h"
#include "tests/fuzz/exact.h"

static void read_as_worker(const char *text, size_t size) {
        CLEANUP(node_desired_done) struct node_desired d = { 0 }, again = { 0 };
        struct kubelet_merge m = { .old = "{a: 1, m: {b: 1}}", .new = text, .live = "{a: 1, m: {b: 2}}" };
        CLEANUP(freep) char *rendered = NULL, *config = NULL, *flags = NULL;
        char socket[KUBELET_SOCKET];
        struct pki_id signer;
        struct error e;

        if (node_desired_parse(text, size, &d, &e) == 0) {
                m.new = d.spec.kubelet;
                rendered = node_desired_render(&d);
                if (rendered && node_desired_parse(rendered, strlen(rendered), &again, &e) == 0)
                        (void)node_spec_changes(&d.spec, &again.spec);
        }
        (void)kubelet_config_merge(&m, &config, &e);
        (void)kubelet_flags_upgrade(text, "v1.35.0", &flags);
        kubelet_cri_socket(text, text, socket);
        while (token_files_next_signer(&text, 1000, &signer))
                ;
}

static void check_clean(const char *text) {
        char copy[WORKERS_TEXT];

        snprintf(copy, sizeof copy, "%s", text);
        clean_blank(copy);
        if (strcmp(copy, text) != 0)
                abort();
}

/* The first round may begin a batch, and the second one reads the report as its result. */
static void read_as_master(const json_t *node) {
        char version[] = "v1.34.3";
        struct config c = { .kubernetes_version = version };
        const struct node_desired d = { .spec = { .id = "1", .config = &c } };
        const struct workers_goal goal = { .applies = true, .options = WORKERS_DEFAULTS };
        CLEANUP(workers_record_done) struct workers_record r = { 0 };
        struct node_info n;

        node_info_read(node, &n);
        check_clean(n.name);
        check_clean(n.kubelet);
        check_clean(n.report.release);
        (void)release_support_of(n.report.release);
        check_clean(n.report.why);
        for (size_t i = 0; i < n.report.tokens.n; i++)
                check_clean(n.report.tokens.v[i].path);
        if (workers_record_parse(NULL, 0, &r) < 0)
                return;
        for (int64_t now_s = 1; now_s < 3000; now_s += 1000) {
                CLEANUP(freep) char *text = NULL;

                workers_decide(&r, &(struct workers_facts){ &goal, &d, NULL, &n, 1, now_s });
                if (!(text = workers_record_render(&r)) || workers_record_parse(text, strlen(text), &r) < 0)
                        abort();
                if (r.n_members > 0 && r.members[0].step == WORKERS_CORDON)
                        workers_enter(&r.members[0], WORKERS_WAIT, now_s);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        CLEANUP(freep) char *text = strndup((const char *)data, size);
        CLEANUP(jread_decref) json_t *node = jread_parse(data, size), *reporting = NULL;

        if (!text)
                return 0;
        read_as_worker(text, strlen(text));
        reporting = json_pack("{s:{s:s, s:{s:s, s:s}}, s:{s:[{s:s, s:s}]}}", "metadata", "name", "w",
                              "annotations", NODE_REPORT, text, NODE_SIGNAL, text, "status", "conditions",
                              "type", "Ready", "status", "True");
        read_as_master(node);
        read_as_master(reporting);
        return 0;
}
