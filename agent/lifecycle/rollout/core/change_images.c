#include "agent/lifecycle/rollout/core/change_images.h"
#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include "agent/machine/runtime/images.h"
#include <errno.h>

/* Keeps only the images that are neither in `known` nor in the runtime. With the configuration `repair`, an
 * image that remains damaged counts as missing. */
static int keep_missing(struct cri *cri, const struct config *repair, const struct str_list *known,
                        struct str_list *list, struct error *e) {
        for (size_t i = list->n; i-- > 0;) {
                struct cri_image unused;
                int r = str_list_has(known, list->items[i])
                                ? 1
                                : cri_image_status(cri, list->items[i], &unused, e);

                if (r < 0)
                        return r;
                if (r == 0 || (repair && !str_list_has(known, list->items[i]) &&
                               images_verify(repair, list->items[i], false, e) < 0))
                        continue;
                free(list->items[i]);
                memmove(list->items + i, list->items + i + 1, (list->n-- - i) * sizeof *list->items);
        }
        return 0;
}

static void report_missing(const struct transition *t, const struct config *c, const struct str_list *missing,
                           const char *archive) {
        char places[IMAGES_PLACES];

        for (size_t i = 0; i < missing->n; i++) {
                images_places(c, missing->items[i], places);
                if (!*archive && c->image_pull_policy == IMAGE_PULL_NEVER)
                        finding_add(t->findings, FINDING_ERROR,
                                    "image %s is not present, and imagePullPolicy is Never. Load it with "
                                    "`triarch config images load FILE`",
                                    missing->items[i]);
                else
                        finding_add(t->findings, FINDING_NOTE,
                                    "image %s is not present yet and will be fetched from %s",
                                    missing->items[i], *archive ? archive : places);
        }
}

static int pull(const struct transition *t, const struct config *c, const struct str_list *missing,
                struct error *e) {
        const struct images_pull q = { .config = c,
                                       .policy = c->image_pull_policy,
                                       .parallel = c->image_pull_serial ? 1 : IMAGES_PARALLEL };
        CLEANUP(freep) struct image_result *results = calloc(missing->n + 1, sizeof *results);
        int r = results ? images_pull(&q, missing, results, e) : error_memory(e);

        for (size_t i = 0; results && i < missing->n; i++)
                if (results[i].outcome == IMAGE_FAILED)
                        finding_add(t->findings, FINDING_ERROR, "%s", results[i].error.message);
        return r == -ENOENT && finding_first_error(t->findings) ? 0 : r;
}

/* Loads the whole archive, which may not contain the missing image. The current configuration is passed,
 * so that its images stay pinned for a rollback. */
static int load(const struct transition *t, const char *archive) {
        struct error why;
        int r = images_load(t->own, &(struct str_list){ 0 }, archive, &why);

        if (r < 0)
                finding_add_error(t->findings, &why);
        return r;
}

static int of_generation(const struct transition *t, struct cri *cri, const struct str_list *known,
                         const char *archive, bool fetch, struct error *e) {
        CLEANUP(str_list_done) struct str_list missing = { 0 };
        CLEANUP(rendered_done) struct rendered s = { 0 };
        struct transition quiet = *t;
        int r;

        quiet.findings = NULL;
        if ((r = rendered_after(&quiet, &s, e)) < 0 || (r = images_list(s.config, &missing, e)) < 0 ||
            (r = keep_missing(cri, fetch ? t->own : NULL, known, &missing, e)) < 0 || missing.n == 0)
                return r;
        if (*archive && access(archive, R_OK) < 0) {
                finding_add(t->findings, FINDING_ERROR,
                            "failed to read %s: %s. Copy the archive to the same path on every master, "
                            "outside /tmp and /var/tmp",
                            archive, strerror(errno));
                return 0;
        }
        if (!fetch) {
                report_missing(t, s.config, &missing, archive);
                return 0;
        }
        if (*archive && load(t, archive) < 0)
                return 0;
        r = keep_missing(cri, t->own, known, &missing, e);
        return r < 0 || missing.n == 0 ? r : pull(t, s.config, &missing, e);
}

int change_images(const struct transition *t, const json_t *route, const char *archive, bool fetch,
                  struct error *e) {
        CLEANUP(str_list_done) struct str_list known = { 0 };
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct transition each = *t;
        char file[PATH_MAX];
        int r;

        if (t->kind == RECORD_ADOPT && !t->own->witness) /* the images are already running */
                return 0;
        if (!rollout_bundle_prepare(t, route, archive, fetch, file))
                return 0;
        if ((r = images_list(t->own, &known, e)) < 0 || (r = cri_new(t->own->cri_socket, &cri, e)) < 0)
                return r;
        for (size_t i = 0; i < json_array_size(route) && r == 0; i++) {
                each.to = json_array_get(route, i);
                r = of_generation(&each, cri, &known, file, fetch, e);
        }
        return r;
}
