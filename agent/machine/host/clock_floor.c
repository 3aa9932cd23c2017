#include "agent/machine/host/clock_floor.h"
#include "agent/base/clients/chrony.h"
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/file.h"
#include "pki/cert.h"
#include "pki/kubelet.h"
#include "pki/pair.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

/* Certificates are backdated by five minutes, so a small error is left to the time daemon. */
enum { TOLERANCE_S = 60 };

bool clock_floor_applies(const struct clock_floor *f) {
        /* If the node works at the clock's time but not at the saved time, the saved time is the wrong one.
         */
        if (f->not_before <= f->now && f->now < f->not_after && f->not_after <= f->saved)
                return false;
        return !f->same_boot && !f->synchronized && f->now + TOLERANCE_S < f->saved;
}

time_t clock_floor_next(const struct clock_floor *f, const struct clock_check *check) {
        const bool is_certainly_wrong =
                check->trust == CLOCK_CONTRADICTED && check->finding.doubt == CLOCK_DOUBT_NONE;

        /* Nothing has checked the hardware clock yet. The next run saves the time, a minute later. */
        if (!f->same_boot && f->saved)
                return f->saved < f->now || clock_floor_applies(f) ? f->saved : f->now;
        /* The earlier of two clocks is a safe lower bound. */
        if (is_certainly_wrong || (check->trust != CLOCK_TRUSTED && check->finding.ahead_s > 0))
                return f->now - (time_t)check->finding.ahead_s;
        return f->now;
}

static void compare_clock(struct clock_check *ret) {
        if (access(TRIARCH_CONFIG_FILE, F_OK) == 0)
                clock_check_agent(TRIARCH_SOCKET, TOLERANCE_S, ret);
        else
                clock_check_worker("", ret);
}

/* The file never has a later time than `time_s`, which a power loss could preserve. */
static int save(const struct clock_floor *f, const char *boot, time_t time_s) {
        const struct timespec times[2] = { { .tv_sec = time_s }, { .tv_sec = time_s } };
        const char *path = f->same_boot ? CLOCK_STAMP_FILE : CLOCK_STAMP_FILE ".new";
        CLEANUP(closep) int fd = -EBADF;
        int r;

        if (!f->same_boot && (r = file_write_text(path, 0644, boot)) < 0)
                return r;
        fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 || futimens(fd, times) < 0 || fsync(fd) < 0)
                return -errno;
        return f->same_boot || rename(path, CLOCK_STAMP_FILE) == 0 ? 0 : -errno;
}

static void read_validity(struct clock_floor *f) {
        CLEANUP(X509_freep) X509 *crt = NULL;
        struct pki_error unused;

        if (pki_load_cert(PKI_KUBELET_CURRENT, &crt, &unused) < 0 ||
            !pki_cert_time(X509_get0_notBefore(crt), &f->not_before) ||
            !pki_cert_time(X509_get0_notAfter(crt), &f->not_after))
                f->not_before = f->not_after = 0;
}

static struct clock_floor read_floor(const char *boot) {
        struct clock_floor f = { .now = time(NULL) };
        CLEANUP(freep) char *saved_boot = NULL;
        struct clock_state kernel;
        struct stat st;
        size_t size;

        if (file_read_stat(CLOCK_STAMP_FILE, BOOT_ID_SIZE, &saved_boot, &size, &st) < 0)
                return f;
        clock_read_kernel(TOLERANCE_S, &kernel);
        f.saved = st.st_mtime;
        f.same_boot = !strcmp(saved_boot, boot);
        f.synchronized = kernel.verdict == CLOCK_GOOD;
        if (!f.same_boot)
                read_validity(&f);
        return f;
}

int clock_floor_update(time_t *ret_s, struct error *e) {
        struct clock_check check = { .trust = CLOCK_TRUSTED };
        char boot[BOOT_ID_SIZE];
        struct clock_floor f;
        int r;

        *ret_s = 0;
        if (access("/run/systemd/container", F_OK) == 0)
                return 0;
        if ((r = boot_id(boot)) < 0)
                return error_errno(e, r, NULL, "failed to read the boot ID");
        f = read_floor(boot);
        if (f.same_boot)
                compare_clock(&check);
        if (clock_floor_applies(&f)) {
                if (clock_settime(CLOCK_REALTIME, &(struct timespec){ .tv_sec = f.saved }) < 0)
                        return error_errno(e, -errno, NULL, "failed to advance the clock");
                *ret_s = f.saved - f.now;
        }
        r = save(&f, boot, clock_floor_next(&f, &check));
        return r < 0 ? error_errno(e, r, CLOCK_STAMP_FILE, "failed to save the time") : 0;
}
