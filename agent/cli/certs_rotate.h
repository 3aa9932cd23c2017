/* `triarch certs rotate-ca`. argv[0] is "rotate-ca". Returns the exit status. */
#ifndef AGENT_CLI_CERTS_ROTATE_H
#define AGENT_CLI_CERTS_ROTATE_H

int certs_rotate(int argc, char **argv);

#endif
