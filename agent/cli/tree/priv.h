/* Notation for the tables of the command tree, and the options that several groups share. */
#ifndef AGENT_CLI_TREE_PRIV_H
#define AGENT_CLI_TREE_PRIV_H

#include "agent/base/common/paths.h"
#include "agent/cli/command.h"
#include "agent/cli/tree.h"

// clang-format off
#define OPTIONS(...)           ((const struct command_option[]){ __VA_ARGS__, { 0 } })
#define NAMES(...)             ((const char *const[]){ __VA_ARGS__, NULL })
#define FLAG(name, help)       { name, 0, OPT_FLAG, NULL, help }
#define VALUE(name, arg, help) { name, 0, OPT_STRING, arg, help }
#define LIST(name, arg, help)  { name, 0, OPT_LIST, arg, help }

#define OUTPUT        { "output", 'o', OPT_STRING, "text|json", "output format; default: text" }
#define EVENTS        { "output", 'o', OPT_STRING, "text|json", "output format; json prints one event per line; default: text" }
#define VERBOSE(help)                                                                                        \
        { "v", 'v', OPT_LEVEL, "[N]", help "; N is the level, 0 to 99 (default: 1)" },                       \
        FLAG("verbose", "same as -v")
// clang-format on

#define ROOT       VALUE("root", "DIR", "operate on the directory tree under DIR and do not start services")
#define CONFIG     VALUE("config", "FILE", "configuration file; default: " TRIARCH_CONFIG_FILE)
#define SOCKET     VALUE("socket", "PATH", "the agent's control socket; default: " TRIARCH_SOCKET)
#define CERT_DIR   VALUE("cert-dir", "DIR", "certificate directory; default: /etc/kubernetes/pki")
#define CRI_SOCKET VALUE("cri-socket", "URI", "the container runtime's socket")
#define NODE_NAME  VALUE("node-name", "NAME", "node name; default: the host name")
#define KUBERNETES_VERSION VALUE("kubernetes-version", "VERSION", "Kubernetes version of the control plane")
#define IMAGE_REPOSITORY   VALUE("image-repository", "NAME", "registry to pull the images from")
#define IGNORE_CLOCK       FLAG("ignore-clock", "override the clock check")
#define DISABLE_EVICTION FLAG("disable-eviction", "drain by deleting pods, ignoring all PodDisruptionBudgets")
#define MAX_UNAVAILABLE                                                                                      \
        VALUE("max-unavailable", "N", "number or percentage of workers to update at a time; default: 10%")
#define APPLICATION_TIMEOUT                                                                                  \
        VALUE("application-timeout", "DURATION",                                                             \
              "time that a missing replica gets to return before a node of its application stops; "          \
              "also raises the limit of a rollout's drain; default: 15m")
#define YES { "yes", 'y', OPT_FLAG, NULL, "do not ask for confirmation" }
#define CONTROL_OPTIONS                                                                                      \
        YES,                                                                                                 \
                VALUE("settle", "DURATION",                                                                  \
                      "time that the first master must stay healthy; the others get half of it; default: "   \
                      "2m"),                                                                                 \
                APPLICATION_TIMEOUT, FLAG("no-wait", "exit as soon as the rollout has started"),             \
                FLAG("overwrite",                                                                            \
                     "overwrite files that were changed outside triarch (drift), and keep backup copies"),   \
                EVENTS
#define ROLLOUT_OPTIONS                                                                                      \
        FLAG("again",                                                                                        \
             "retry a change that failed or is being rolled back; see also `triarch rollout retry`"),        \
                CONTROL_OPTIONS
#define WORKER_OPTIONS                                                                                       \
        MAX_UNAVAILABLE,                                                                                     \
                FLAG("skip-workers", "leave the workers out; `triarch node rollout` updates them later")
#define DOWNLOAD_OPTIONS                                                                                     \
        VALUE("mirror", "URL",                                                                               \
              "download from this mirror, or with the value cn from public mirrors in China"),               \
                VALUE("digests", "FILE", "SHA-256 digests of the files and images, in sha256sum's format")
#define BUNDLE_OPTIONS(action)                                                                               \
        VALUE("bundle", "FILE", action " from this bundle"),                                                 \
                FLAG("download", action " from a bundle that is downloaded first"), DOWNLOAD_OPTIONS
/* The options that determine the names in a master's certificates. */
#define ADDRESS_OPTIONS                                                                                      \
        VALUE("vip", "ADDR/PREFIX",                                                                          \
              "virtual IP (VIP); the prefix length defaults to that of the node's network"),                 \
                NODE_NAME,                                                                                   \
                VALUE("apiserver-advertise-address", "ADDR",                                                 \
                      "node IP; default: the address of the VIP's interface"),                               \
                VALUE("control-plane-endpoint", "HOST[:PORT]",                                               \
                      "endpoint that clients use to reach the API; default: the VIP")

extern const struct command tree_setup[], tree_operate[], tree_config[], tree_backup[], tree_diagnose[],
        tree_content[], tree_site[], tree_other[];

#endif
