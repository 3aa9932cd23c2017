/* The entry points of the commands, by the folder that defines them. tree.h describes the commands. */
#ifndef AGENT_CLI_COMMAND_H
#define AGENT_CLI_COMMAND_H

/* Runs a subcommand, whose name is argv[0]. Prints any error itself, and returns the exit status. */
typedef int (*command_fn)(int argc, char **argv);

int cmd_help(int argc, char **argv);
int cmd_completion(int argc, char **argv);
int cmd_complete(int argc, char **argv); /* the hidden `__complete`; see completion.c */
int cmd_version(int argc, char **argv);

/* status/ */
int cmd_status(int argc, char **argv);

/* setup/ */
int cmd_init(int argc, char **argv);
int cmd_join(int argc, char **argv);
int cmd_token(int argc, char **argv);
int cmd_enroll(int argc, char **argv);
int cmd_bundle(int argc, char **argv);
int cmd_adopt(int argc, char **argv);
int cmd_reset(int argc, char **argv);

/* operate/ */
int cmd_master(int argc, char **argv);
int cmd_node(int argc, char **argv);
int cmd_vip(int argc, char **argv);
int cmd_services(int argc, char **argv);
int cmd_maintenance(int argc, char **argv);
int cmd_maintenance_units(int argc, char **argv);
int cmd_cluster(int argc, char **argv);
int cmd_agent(int argc, char **argv);
int cmd_reconcile(int argc, char **argv);

/* config/ */
int cmd_config(int argc, char **argv);
int cmd_config_validate(const char *file, bool json);
/* Returns true if cmd_config_change() handles the verb: show, diff, apply, undo or accept. That function
 * expects the verb in argv[0]. */
bool config_change_has(const char *verb);
int cmd_config_change(int argc, char **argv);
int cmd_upgrade(int argc, char **argv);
int cmd_secrets_encrypt(int argc, char **argv);
int cmd_images(int argc, char **argv); /* config images */
int cmd_rollout(int argc, char **argv);

/* applications/ */
int cmd_cluster_images(int argc, char **argv);
int cmd_manifests(int argc, char **argv);

/* certs/ */
int cmd_certs(int argc, char **argv);
int certs_check_expiration(int argc, char **argv);
int certs_renew(int argc, char **argv);
int certs_kubeconfig(int argc, char **argv);
int certs_rotate(int argc, char **argv);
int certs_generate_csr(int argc, char **argv);

/* backup/ */
int cmd_snapshot(int argc, char **argv);
int cmd_recover(int argc, char **argv);

/* diagnose/ */
int cmd_check(int argc, char **argv);
int cmd_check_probe(int argc, char **argv);
int cmd_drill(int argc, char **argv);
int cmd_logs(int argc, char **argv);
int cmd_log_server(int argc, char **argv);
int cmd_report(int argc, char **argv);

#endif
