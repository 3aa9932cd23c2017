/* The detection of blocking chains, with real rules in a new network namespace for each case. */
#include "agent/machine/host/parts.h"
#include "tests/unit/tmpdir.h"
#include "tests/unit/two_hosts.h"
#include <sched.h>

struct example {
        const char *script;
        int input, forward; /* the number of blocking chains */
};

static void check(const char *program, const struct example *x) {
        char chains[4][HOST_CHAIN_SIZE], command[1024];

        snprintf(command, sizeof command, "%s %s >/dev/null 2>&1", program,
                 strcmp(program, "nft") ? "-S" : "list tables");
        if (unshare(CLONE_NEWNET) < 0 || !HOST_RUN("sh", "-c", command))
                skip();
        snprintf(command, sizeof command, "set -e; t=%s; %s", program, x->script);
        assert_true(HOST_RUN("sh", "-c", command));
        if (host_dropping_chains(false, chains, 4) != x->input ||
            host_dropping_chains(true, chains, 4) != x->forward)
                fail_msg("wrong result for: %s", command);
}

static void test_iptables(void **state) {
        static const struct example examples[] = {
                { "$t -P INPUT DROP; $t -P FORWARD DROP", 1, 0 },
                { "$t -P INPUT DROP; $t -A INPUT -j ACCEPT", 0, 0 },
                { "$t -A INPUT -i lo -j ACCEPT; $t -A INPUT -j REJECT; $t -A FORWARD -j REJECT", 1, 1 },
                { "$t -A INPUT -m comment --comment all -j DROP; $t -A INPUT -p tcp --dport 6443 -j ACCEPT",
                  1, 0 },
                { "$t -N site; $t -A site -j DROP; $t -A INPUT -j site", 1, 0 },
                { "$t -N site; $t -A INPUT -j site; $t -A INPUT -j DROP", 1, 0 },
                { "$t -N site; $t -A site -j RETURN; $t -A site -j DROP; $t -A INPUT -j site", 0, 0 },
                { "$t -A INPUT -m conntrack --ctstate NEW -j DROP", 1, 0 },
                { "$t -A INPUT -m conntrack --ctstate INVALID -j DROP", 0, 0 },
                { "$t -A INPUT -s 192.0.2.1 -j DROP; $t -A INPUT -p tcp --dport 23 -j REJECT", 0, 0 },
        };

        for (size_t i = 0; i < ARRAY_SIZE(examples); i++)
                check(*state, &examples[i]);
}

#define CHAIN(hook, rules)                                                                                   \
        "nft 'table inet t { chain c { type filter hook " hook " priority 0; " rules "; }; }'"

static void test_nftables(void **state) {
        static const struct example examples[] = {
                { CHAIN("input", "tcp dport 22 accept; drop"), 1, 0 },
                { CHAIN("input", "ct state new drop"), 1, 0 },
                { CHAIN("input", "iifname eth0 drop"), 1, 0 },
                { CHAIN("input", "meta l4proto tcp drop"), 1, 0 },
                { CHAIN("input", "ct state invalid drop; meta l4proto icmp drop; tcp dport 23 drop"), 0, 0 },
                { CHAIN("forward", "policy drop"), 0, 1 },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(examples); i++)
                check("nft", &examples[i]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_prestate(test_iptables, (char *)"iptables-nft"),
                cmocka_unit_test_prestate(test_iptables, (char *)"iptables-legacy"),
                cmocka_unit_test(test_nftables),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
