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
        { "agent", cmd_agent, "run the node agent: virtual IP and health" },
        { "certs", cmd_certs, "the certificates of this machine" },
        { "config", cmd_config, "print, check a configuration; change it on all masters" },
        { "upgrade", cmd_upgrade, "take the masters to another version of Kubernetes" },
        { "init", cmd_init, "make this machine the first master" },
        { "join", cmd_join, "make this machine another master" },
        { "adopt", cmd_adopt, "take over a running master of kubeadm's and keepalived's" },
        { "enroll", cmd_enroll, "serve machines that join (triarch-enroll.service)" },
        { "token", cmd_token, "make, list, delete tokens for machines that join" },
        { "master", cmd_master, "list the masters; remove or replace one" },
        { "reset", cmd_reset, "take this machine back to before init or join" },
        { "status", cmd_status, "what the agent of this machine knows" },
        { "vip", cmd_vip, "the virtual address: who has it; remove it" },
        { "drill", cmd_drill, "walk the virtual address over all masters, and measure" },
        { "maintenance", cmd_maintenance, "reboot or patch the masters, one after the other" },
        { "upkeep", cmd_upkeep, "restarts that have to be, one master after the other" },
        { "reconcile", cmd_reconcile, "keep the address's members in step with etcd's" },
        { "snapshot", cmd_snapshot, "the cluster's data, keys and configuration in one file" },
        { "recover", cmd_recover, "go on with this machine alone, when most masters are lost" },
        { "report", cmd_report, "one archive for support, without secrets" },
        { "version", cmd_version, "print the version" },
};

static void usage(FILE *f) {
        fputs("triarch - a Kubernetes control plane on three machines that does not go down\n\n"
              "Usage: triarch COMMAND [OPTIONS]\n\nCommands:\n",
              f);
        for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
                fprintf(f, "  %-11s %s\n", commands[i].name, commands[i].help);
        fputs("\n`triarch COMMAND --help` tells the options of a command; triarch(8) has the rest.\n", f);
}

/* Output that got lost, as on a full disk, is a failure of whoever succeeded otherwise. */
static int flushed(int status) {
        if (status || (fflush(stdout) == 0 && !ferror(stdout)))
                return status;
        fputs("triarch: the output could not be written\n", stderr);
        return 1;
}

/* Also --version, as every program has it. */
static command_fn find(const char *name) {
        if (!strcmp(name, "--version"))
                name = "version";
        if (!strcmp(name, "member")) /* as etcdctl has it */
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
        if (argc < 2 || (*argv[1] == '-' && strcmp(argv[1], "--version") != 0)) { /* options alone */
                usage(stderr);
                return EXIT_INPUT;
        }
        if ((command = find(argv[1])))
                return command(argc - 1, argv + 1);
        error_set(&e, EXIT_INPUT, "unknown command \"%s\"; `triarch --help` lists them", argv[1]);
        return error_print(&e);
}

int main(int argc, char **argv) {
        struct error e;
        char **words;
        int n, status;

        /* Most commands have the cluster's keys in memory: none of it goes into a file that nobody watches.
         */
        setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
        if (opt_front(argc, argv, &words, &n, &e) < 0)
                return error_print(&e);
        jread_wipe_on_free(); /* tokens and keys go through JSON in most of them */
        status = flushed(run(n, words));
        free(words);
        return status;
}
