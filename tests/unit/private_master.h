/* The configurations of the master n1 at 192.0.2.1, on a private machine. */
#ifndef TESTS_PRIVATE_MASTER_H
#define TESTS_PRIVATE_MASTER_H

#include "agent/lifecycle/rollout/core/feature.h"
#include "tests/unit/private_machine.h"
#include <spawn.h>
#include <sys/wait.h>

enum { SETTINGS_SIZE = 1024 };

/* What distinguishes a configuration. NULL: nothing. */
struct settings {
        const char *vip, *agent, *cluster;
};

static inline const char *settings_text(struct settings s, char out[SETTINGS_SIZE]) {
        snprintf(out, SETTINGS_SIZE,
                 "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
                 "vip: {address: 192.0.2.100/24, interface: eth0, %s}\n%s\n---\n"
                 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\nnodeRegistration: {name: n1}\n"
                 "localAPIEndpoint: {advertiseAddress: 192.0.2.1}\n---\n"
                 "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n%s\n",
                 s.vip ?: "", s.agent ?: "", s.cluster ?: "");
        return out;
}

static inline struct config *parse(struct settings s) {
        struct config *c = NULL;
        char text[SETTINGS_SIZE];
        struct error e;

        settings_text(s, text);
        if (config_parse(text, strlen(text), "", NULL, &c, &e) < 0)
                fail_msg("%s", e.message);
        return c;
}

static inline json_t *generation_of(int64_t number, struct settings s) {
        CLEANUP(config_freep) struct config *c = parse(s);
        json_t *generation;
        struct error e;

        assert_int_equal(generation_new(number, c, NULL, &generation, &e), 0);
        return generation;
}

/* A plan needs the node IP on the VIP's interface. */
static inline int add_interface(void **state) {
        static const char script[] = "ip link set lo up && ip link add eth0 up type veth peer name eth1 && "
                                     "ip link set eth1 up && ip address add 192.0.2.1/24 dev eth0";
        const char *const argv[] = { "sh", "-c", script, NULL };
        int status = -1;
        pid_t child;

        (void)state;
        assert_int_equal(posix_spawnp(&child, "sh", NULL, NULL, (char *const *)argv, environ), 0);
        waitpid(child, &status, 0);
        return status;
}

#endif
