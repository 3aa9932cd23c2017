#include "agent/cli/change/content.h"
#include "agent/base/common/progress.h"
#include "agent/base/util/text.h"
#include "agent/cli/change/workflow.h"
#include "agent/lifecycle/node/report.h"
#include "agent/machine/images/edit.h"
#include "agent/state/manifests/admission.h"
#include <errno.h>

/* A worker without a watch asks for the list about once a minute. */
constexpr double SILENT_S = 150;
constexpr unsigned POLL_MS = 1000;
enum { LOCK_WAIT_S = 600 };
/* How long the next node may take. The rate is for the size on disk, which is 2 to 4 times the download. */
enum { PATIENCE_S = 300 };
constexpr double SLOWEST_BYTES_PER_S = 2 << 20;
enum { NAMED_NODES = 3 };

int stdout_divert(bool json) {
        int saved = json ? dup(STDOUT_FILENO) : -1;

        fflush(stdout);
        if (saved >= 0)
                dup2(STDERR_FILENO, STDOUT_FILENO);
        return saved;
}

void stdout_restore(int *saved) {
        fflush(stdout);
        if (*saved >= 0)
                dup2(*saved, STDOUT_FILENO);
        closep(saved);
}

int content_open(struct session *s, struct kube **ret, struct error *e) {
        int r = change_open(s, e);

        if (r == 0 && s->own->witness)
                return error_set(e, EXIT_FAILED, "this machine is a witness. Run the command on a master");
        return r < 0 ? r : content_kube(s->own, ret, e);
}

/* ---- images ---- */

void image_progresses_done(struct image_progresses *all) {
        free(all->v);
        *all = (struct image_progresses){ 0 };
}

int image_progresses_read(struct kube *k, const struct image_list *list, struct image_progresses *ret,
                          struct error *e) {
        CLEANUP(jread_decref) json_t *nodes = NULL;
        int r = kube_list(k, &(struct kube_ref){ "v1", "Node", NULL, NULL }, &nodes, e);

        image_progresses_done(ret);
        if (r < 0)
                return r;
        if (!(ret->v = calloc(json_array_size(nodes) + 1, sizeof *ret->v)))
                return error_memory(e);
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                struct image_progress *p = &ret->v[ret->n];
                struct node_info n;

                node_info_read(json_array_get(nodes, i), &n);
                if (n.role == NODE_WITNESS)
                        continue;
                *p = (struct image_progress){ .offline = !n.ready,
                                              .unmanaged = n.role == NODE_WORKER && !n.syncs };
                memcpy(p->name, n.name, sizeof p->name);
                image_report_read(json_array_get(nodes, i), list, &p->report);
                ret->n++;
        }
        return 0;
}

static bool is_done(const struct image_progress *p) {
        return p->report.state == IMAGES_READY || p->report.state == IMAGES_FAILED;
}

/* A node without a pod network is not ready, but it does report. */
const char *image_progress_word(const struct image_progress *p, const char **ret_why) {
        *ret_why = p->report.why;
        if (!is_done(p) && p->unmanaged) {
                *ret_why = "it does not follow the cluster. Run `triarch node enable` there";
                return "unmanaged";
        }
        if (!is_done(p) && p->offline) {
                *ret_why = "it gets the images when it is back";
                return "offline";
        }
        return image_state_word(p->report.state);
}

static bool is_awaited(const struct image_progress *p, double seconds) {
        return !is_done(p) && !p->offline && !p->unmanaged &&
               (p->report.state != IMAGES_UNKNOWN || seconds < SILENT_S);
}

struct image_wait image_wait_begin(const struct image_list *list) {
        struct image_wait w = { .patience_s = PATIENCE_S };

        for (size_t i = 0; i < list->n; i++)
                w.patience_s += (double)list->v[i].disk_size / SLOWEST_BYTES_PER_S;
        return w;
}

static void describe_wait(struct image_wait *w, const struct image_progresses *all, double seconds,
                          size_t awaited) {
        size_t named = 0;

        snprintf(w->what, sizeof w->what, "for %zu of %zu nodes", awaited, all->n);
        for (const struct image_progress *p = all->v; p < all->v + all->n && named < NAMED_NODES; p++)
                if (is_awaited(p, seconds))
                        text_append(w->what, sizeof w->what, "%s %.63s (%s)", named++ ? "," : ":", p->name,
                                    image_state_word(p->report.state));
        if (awaited > named)
                text_append(w->what, sizeof w->what, " and %zu more", awaited - named);
}

bool image_wait_continues(struct image_wait *w, const struct image_progresses *all, double seconds) {
        size_t awaited = 0, done = 0;

        for (size_t i = 0; i < all->n; i++) {
                awaited += is_awaited(&all->v[i], seconds);
                done += is_done(&all->v[i]);
        }
        /* The nodes share the masters' bandwidth, so the time counts from the last completion. */
        if (done > w->most_done) {
                w->most_done = done;
                w->completed_s = seconds;
        }
        describe_wait(w, all, seconds, awaited);
        return awaited > 0 && seconds < w->completed_s + w->patience_s;
}

static const char *why_unfinished(const struct image_progress *p) {
        return p->report.state == IMAGES_UNKNOWN
                       ? "it has not responded. Check that it has this release of triarch"
                       : "it has not finished, and continues in the background";
}

static int conclude(const struct image_progresses *all, bool strict, struct error *e) {
        size_t ready = 0, failed = 0;

        for (const struct image_progress *p = all->v; p < all->v + all->n; p++) {
                const char *why, *word = image_progress_word(p, &why);

                ready += p->report.state == IMAGES_READY;
                failed += p->report.state == IMAGES_FAILED || (strict && !is_done(p) && !p->offline);
                if (p->report.state != IMAGES_READY)
                        progress_print("[images] %s (%s): %s", p->name, word, *why ? why : why_unfinished(p));
        }
        progress_print("[images] %zu of %zu nodes have all images", ready, all->n);
        return failed ? error_set(e, EXIT_FAILED,
                                  "%zu %s the images. Fix the cause; each node tries again every minute. "
                                  "`triarch images list` shows the progress",
                                  failed, failed == 1 ? "node lacks" : "nodes lack")
                      : 0;
}

/* Polling adds about 3% to the wait, and more where the list of nodes is expensive. */
static unsigned poll_pause_ms(double seconds, size_t nodes) {
        double ms = 30 + 30 * seconds;

        return (ms < POLL_MS ? (unsigned)ms : POLL_MS) + (unsigned)nodes * 10;
}

/* Another command may change the list meanwhile, and the nodes then report on that one. */
int content_await_images(const struct session *s, struct kube *k, const struct image_list *list, bool strict,
                         struct error *e) {
        CLEANUP(image_progresses_done) struct image_progresses all = { 0 };
        struct waiting w = wait_begin(UINT32_MAX * UINT64_C(1000), POLL_MS);
        struct progress progress = { .phase = "images" };
        struct image_wait nodes = image_wait_begin(list);
        int r = content_announce(s, list, e);

        kube_limits(k, 0, KUBE_PATIENCE_MS);
        while (r == 0) {
                CLEANUP(image_list_done) struct image_list now = { 0 };

                if ((r = image_list_load(k, &now, e)) < 0 ||
                    (r = image_progresses_read(k, &now, &all, e)) < 0 ||
                    !image_wait_continues(&nodes, &all, wait_seconds(&w)))
                        break;
                progress_update(&progress, &w, nodes.what, NULL);
                wait_pause(poll_pause_ms(wait_seconds(&w), all.n));
        }
        progress_clear();
        return r < 0 ? r : conclude(&all, strict, e);
}

/* ---- rollouts ---- */

/* The images go first, so that the pods of the new manifests find them. */
int content_before_rollout(const struct session *s, const struct proposal *p,
                           const struct bundle_source *bundle, struct error *e) {
        const bool has_images = bundle && bundle->file && image_list_wants_bundle(s->own, &bundle->bundle);
        const struct manifests_given *given = &p->manifests;
        CLEANUP(image_list_done) struct image_list list = { 0 };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (!has_images && !(given->own && given->own->n) && !(given->bundle && given->bundle->n))
                return 0;
        if ((r = content_kube(s->own, &k, e)) < 0)
                return r;
        if (has_images) /* their list is a ConfigMap */
                admission_unblock_rollout(k, s->own, false);
        if (has_images && ((r = image_list_add_bundle(k, s->own, &bundle->bundle, &list, e)) < 0 ||
                           (r = bundle->manifests.n ? content_await_images(s, k, &list, false, e)
                                                    : content_announce(s, &list, e)) < 0))
                return r;
        return manifests_store(k, given, e);
}

static bool uses_manifests(const struct record *rec) {
        return strstr(generation_text(rec->current_gen), CONFIG_MANIFESTS_STORED) ||
               strstr(generation_text(rec->previous), CONFIG_MANIFESTS_STORED);
}

int content_apply_and_wait(struct session *s, enum content_mode mode, struct error *e) {
        struct waiting w = wait_begin(LOCK_WAIT_S * UINT64_C(1000000), POLL_MS);
        CLEANUP(inventory_done) struct inventory x = { 0 };
        struct progress progress = { .phase = "manifests" };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r;

        if (mode == CONTENT_IF_DUE && (s->own->witness || !uses_manifests(&s->record)))
                return 0;
        if ((r = content_kube(s->own, &k, e)) < 0)
                return r;
        while ((r = content_apply(s, k, mode, &x, e)) == -EBUSY && wait_more(&w)) {
                progress_update(&progress, &w, "for the run in progress", NULL);
                inventory_done(&x);
        }
        progress_clear();
        manifests_print_warnings(&x);
        if (r < 0 || manifests_failure(&x, e))
                return r < 0 ? r : -EIO;
        progress_print("[manifests] objects applied: %zu", inventory_count(&x, INVENTORY_APPLIED));
        if (inventory_count(&x, INVENTORY_KEPT))
                progress_print("[manifests] objects kept to protect their data: %zu. `triarch manifests "
                               "status` lists them",
                               inventory_count(&x, INVENTORY_KEPT));
        return 0;
}
