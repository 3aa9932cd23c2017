/* The protocol details of the VIPs, for `triarch vip status` and `triarch status -v`. The functions
 * tolerate missing fields, and expect a report whose strings are already sanitized. */
#ifndef AGENT_CLI_STATUS_VIP_H
#define AGENT_CLI_STATUS_VIP_H

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

/* Prints this node's name and address, and the agent's version and uptime. */
void status_vip_node_text(FILE *f, const json_t *report);
/* Prints each virtual router with its owner and lease, and then the members or peers. */
void status_vip_text(FILE *f, const json_t *report);
/* Prints problems with the VIP keys and, if `rejected` is set, the numbers of rejected datagrams. */
void status_vip_keys_text(FILE *f, const json_t *report, bool rejected);

#endif
