/* The commands for the operator's images and manifests. */
#include "agent/cli/tree/priv.h"

const struct command tree_content[] = {
        { .path = "images",
          .needs = NEEDS_MASTER,
          .run = cmd_cluster_images,
          .summary = "keep your container images on all nodes",
          .description = "Manages the list of images that every node gets from the masters, without a "
                         "registry. For the images of Kubernetes itself, see `triarch config images`.",
          .examples = "# Put the images of an archive on all nodes\ntriarch images add app.tar" },
        { .path = "images add",
          .summary = "put the images of an archive on all nodes",
          .usage = "FILE... [OPTIONS]",
          .description = "Verifies the image archive FILE, stores it on all masters, and waits until every "
                         "node has loaded and pinned its images. A node that is off, or joins later, gets "
                         "the images by itself. A worker starts within a minute.\n"
                         "The exit status is 1 if a node that is ready does not get the images.",
          .examples = "# Distribute the output of `docker save`\ntriarch images add app.tar",
          .options = OPTIONS(FLAG("no-wait", "exit as soon as this master has the archive")),
          .args = ARGS_FILE },
        { .path = "images list",
          .summary = "list the images, and the nodes that have them",
          .usage = "[OPTIONS]",
          .description = "Lists the images that the cluster keeps on all nodes, and the state of each node.",
          .examples = "# Find nodes that lack an image\ntriarch images list",
          .options = OPTIONS(OUTPUT) },
        { .path = "images remove",
          .summary = "stop keeping images on the nodes",
          .usage = "IMAGE...",
          .description = "Removes images from the list. The nodes unpin them, so that the kubelet deletes "
                         "them when they are unused and it needs the space. The masters delete an archive "
                         "when none of its images is listed.",
          .examples = "# Release an old version\ntriarch images remove example.com/shop:1.0" },
        { .path = "manifests",
          .needs = NEEDS_MASTER,
          .run = cmd_manifests,
          .summary = "show or repair the objects of the cluster's manifests",
          .description = "Groups the commands for the manifests of the configuration and of the bundle. To "
                         "change them, use `triarch config apply`.",
          .examples = "# Show which objects are applied\ntriarch manifests status" },
        { .path = "manifests status",
          .summary = "list the objects of the manifests",
          .usage = "[OPTIONS]",
          .description = "Lists each object with its state: applied, pending, failed, or kept although it "
                         "has left the files. A failure has the file, the line and the reason.",
          .examples = "# Find out why an object is missing\ntriarch manifests status",
          .options = OPTIONS(OUTPUT) },
        { .path = "manifests apply",
          .summary = "apply the current manifests again",
          .usage = "[OPTIONS]",
          .description = "Applies the manifests of the current generation now, which restores objects that "
                         "were edited or deleted. The exit status is 1 if an object fails.",
          .examples = "# Restore an object that was deleted\ntriarch manifests apply\n# Also delete a "
                      "namespace that has left the files\ntriarch manifests apply --prune",
          .options = OPTIONS(FLAG("prune", "also delete the namespaces, CustomResourceDefinitions, volumes, "
                                           "claims and owners of volumes that have left the files"),
                             YES) },
        { 0 },
};
