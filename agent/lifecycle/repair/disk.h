/* The disk on which a directory is, or should be. */
#ifndef AGENT_REPAIR_DISK_H
#define AGENT_REPAIR_DISK_H

struct disk {
        char device[128], mount_point[256]; /* "": unknown */
        bool unmounted;                     /* /etc/fstab or a mount unit lists it, but it is not mounted */
};
/* Finds the innermost mount that is configured or present for the directory, which need not exist. Without a
 * root, it asks systemd for the mount units, and blocks. */
struct disk disk_of(const char *root, const char *dir);

#endif
