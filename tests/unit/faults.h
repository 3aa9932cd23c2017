/* Faults at system calls of a child of the test: at one it is killed, or told that the disk is full. fsync(),
 * linkat(), ... here take the place of the C library's, and each counts one point at which that can be. */
#ifndef TESTS_FAULTS_H
#define TESTS_FAULTS_H

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Set in the child, before the program runs. */
static struct fault {
        long countdown; /* 0: none; at 1 the fault comes */
        bool full;      /* from then on ENOSPC, instead of SIGKILL; what needs no room is no point then */
        int log;        /* the points passed are counted by a byte each */
} fault = { .log = -1 };

static inline bool at_fault_point(bool needs_room) {
        if (fault.full && !needs_room)
                return false;
        if (fault.log >= 0)
                syscall(SYS_write, fault.log, ".", 1);
        if (!fault.countdown || (fault.countdown > 1 && fault.countdown--))
                return false;
        if (!fault.full)
                raise(SIGKILL);
        errno = ENOSPC;
        return true;
}

/* A process that is killed loses nothing of what the kernel has: to wait for the disk would take a minute
 * here, and show no more. */
int fsync(int fd) {
        return at_fault_point(true) || fcntl(fd, F_GETFD) < 0 ? -1 : 0;
}
int mkdir(const char *path, mode_t mode) {
        return at_fault_point(true) ? -1 : (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
}
int symlink(const char *target, const char *path) {
        return at_fault_point(true) ? -1 : (int)syscall(SYS_symlinkat, target, AT_FDCWD, path);
}
int linkat(int from, const char *a, int to, const char *b, int flags) {
        return at_fault_point(true) ? -1 : (int)syscall(SYS_linkat, from, a, to, b, flags);
}
int renameat(int from, const char *a, int to, const char *b) {
        return at_fault_point(true) ? -1 : (int)syscall(SYS_renameat2, from, a, to, b, 0);
}
int unlinkat(int dir, const char *path, int flags) {
        at_fault_point(false);
        return (int)syscall(SYS_unlinkat, dir, path, flags);
}
/* Half of it arrives when the disk becomes full. Messages and sockets are not the disk. */
ssize_t write(int fd, const void *data, size_t size) {
        bool was_full = fault.full && fault.countdown == 1;
        struct stat st;

        if (fd > 2 && (fstat(fd, &st) < 0 || !S_ISSOCK(st.st_mode)) && at_fault_point(true)) {
                if (size > 1 && !was_full)
                        return syscall(SYS_write, fd, data, size / 2);
                return -1;
        }
        return syscall(SYS_write, fd, data, size);
}

#endif
