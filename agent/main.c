#include "agent/base/error.h"
#include "agent/base/jread.h"
#include "agent/base/opt_front.h"
#include "agent/cli/command.h"
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

static const struct command {
        const char *name;
        command_fn run;
        const char *help;
} commands[] = {
        { "agent", cmd_agent, "run the node agent, which manages the VIP and checks health" },
        { "certs", cmd_certs, "check and renew this machine's certificates" },
        { "config", cmd_config, "print, validate or change the configuration of all masters" },
        { "upgrade", cmd_upgrade, "upgrade the masters to another Kubernetes version" },
        { "init", cmd_init, "set up this machine as the first master" },
        { "join", cmd_join, "join this machine to a cluster as a master, witness or worker" },
        { "adopt", cmd_adopt, "take over a running master that uses kubeadm and keepalived" },
        { "enroll", cmd_enroll, "run the enrollment server for joining machines (triarch-enroll.service)" },
        { "token", cmd_token, "create, list and delete join tokens" },
        { "master", cmd_master, "list, remove or replace masters" },
        { "reset", cmd_reset, "revert the changes that init or join made to this machine" },
        { "status", cmd_status, "show the status reported by this machine's agent" },
        { "vip", cmd_vip, "show and manage the virtual IP (VIP)" },
        { "drill", cmd_drill, "test failover: move the VIP to each master and measure the downtime" },
        { "maintenance", cmd_maintenance, "reboot or patch the masters, one at a time" },
        { "upkeep", cmd_upkeep, "manage automatic maintenance: required restarts, one master at a time" },
        { "reconcile", cmd_reconcile, "keep the VIP member list in sync with etcd's members" },
        { "snapshot", cmd_snapshot, "back up the cluster's data, keys and configuration to one file" },
        { "recover", cmd_recover, "recover the cluster on this machine alone after most masters are lost" },
        { "report", cmd_report, "collect a support archive that contains no secrets" },
        { "version", cmd_version, "print the version" },
};

static void usage(FILE *f) {
        fputs("triarch - a highly available Kubernetes control plane on three machines\n\n"
              "Usage: triarch COMMAND [OPTIONS]\n\nCommands:\n",
              f);
        for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
                fprintf(f, "  %-11s %s\n", commands[i].name, commands[i].help);
        fputs("\nRun `triarch COMMAND --help` for a command's options. See triarch(8) for details.\n", f);
}

/* Flushes standard output and returns the exit status. A command that succeeded still fails if its output
 * was lost, for example on a full disk. */
static int flushed(int status) {
        if (status || (fflush(stdout) == 0 && !ferror(stdout)))
                return status;
        fputs("triarch: failed to write to standard output\n", stderr);
        return 1;
}

/* Finds a command by name or alias. The conventional --version is an alias of `version`. */
static command_fn find(const char *name) {
        if (!strcmp(name, "--version"))
                name = "version";
        if (!strcmp(name, "member")) /* etcdctl's term */
                name = "master";
        for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
                if (!strcmp(name, commands[i].name))
                        return commands[i].run;
        return NULL;
}

static int run(int argc, char **argv) {
        struct error e;
        command_fn command;

        if (argc > 1 && (!strcmp(argv[1], "--help") || !strcmp(argv[1], "-h") || !strcmp(argv[1], "help"))) {
                usage(stdout);
                return EXIT_DONE;
        }
        if (argc < 2 ||
            (*argv[1] == '-' && strcmp(argv[1], "--version") != 0)) { /* options without a command */
                usage(stderr);
                return EXIT_INPUT;
        }
        if ((command = find(argv[1])))
                return command(argc - 1, argv + 1);
        error_set(&e, EXIT_INPUT, "unknown command \"%s\". Run `triarch --help` to list the commands",
                  argv[1]);
        return error_print(&e);
}

int main(int argc, char **argv) {
        struct error e;
        char **words;
        int n, status;

        /* Disable core dumps: most commands hold the cluster's keys in memory. */
        setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
        if (opt_front(argc, argv, &words, &n, &e) < 0)
                return error_print(&e);
        jread_wipe_on_free(); /* most commands pass tokens and keys through JSON */
        status = flushed(run(n, words));
        free(words);
        return status;
}
