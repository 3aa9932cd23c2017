/* The steps that the commands for images, manifests and rollouts share. They print to standard output, and
 * return 0, or a negative errno with *e. */
#ifndef AGENT_CLI_CHANGE_CONTENT_H
#define AGENT_CLI_CHANGE_CONTENT_H

#include "agent/lifecycle/features/content/service.h"
#include "agent/lifecycle/rollout/propose/proposal.h"
#include "agent/machine/bundle/source.h"

/* Sends standard output to standard error if `json` is set, until stdout_restore(). Returns its argument. */
int stdout_divert(bool json);
void stdout_restore(int *saved);

/* Opens a session and a client on a master that is not a witness. */
[[nodiscard]] int content_open(struct session *s, struct kube **ret, struct error *e);

/* A node's progress with the list of images. */
struct image_progress {
        char name[NODE_NAME_SIZE];
        struct image_report report;
        bool offline;   /* it is not ready */
        bool unmanaged; /* a worker that does not follow the cluster */
};
struct image_progresses {
        struct image_progress *v;
        size_t n;
};
void image_progresses_done(struct image_progresses *all);
/* Reads all nodes except witnesses. */
[[nodiscard]] int image_progresses_read(struct kube *k, const struct image_list *list,
                                        struct image_progresses *ret, struct error *e);
/* Returns the state of a node for the operator, and its explanation, which may be "". */
const char *image_progress_word(const struct image_progress *p, const char **ret_why);

/* The time limit of a wait for the nodes. Times count from the beginning of the wait. */
struct image_wait {
        double patience_s;  /* for the next node to finish */
        double completed_s; /* when `most_done` last grew */
        size_t most_done;
        char what[320]; /* names the awaited nodes, for progress_update() */
};
struct image_wait image_wait_begin(const struct image_list *list);
/* Decides whether to keep waiting, and updates `what`. Pure. */
bool image_wait_continues(struct image_wait *w, const struct image_progresses *all, double seconds);
/* Waits until each node that is ready has the images, or the time limit expires. Fails if one reports a
 * failure. With `strict`, also fails if one does not take part or does not finish. */
[[nodiscard]] int content_await_images(const struct session *s, struct kube *k, const struct image_list *list,
                                       bool strict, struct error *e);

/* Stores the new manifests of a change, and distributes the images of its bundle, which may be NULL. */
[[nodiscard]] int content_before_rollout(const struct session *s, const struct proposal *p,
                                         const struct bundle_source *bundle, struct error *e);
/* Applies the manifests, after any run in progress. Fails if an object fails. */
[[nodiscard]] int content_apply_and_wait(struct session *s, enum content_mode mode, struct error *e);

#endif
