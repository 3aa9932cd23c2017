/* The names of the systemd units that are named after a path (systemd.unit(5)). Pure. */
#ifndef AGENT_UTIL_UNIT_NAME_H
#define AGENT_UTIL_UNIT_NAME_H

enum { UNIT_NAME_SIZE = 256 };

/* Escapes a path that does not end with a slash: "/dev/sda2" and ".swap" give "dev-sda2.swap". Returns 0 or
 * -ENAMETOOLONG. */
int unit_name_of_path(const char *path, const char *suffix, char out[UNIT_NAME_SIZE]);

#endif
