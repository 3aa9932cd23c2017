/* Preloaded into a program: its wall clock is ahead by what the file TRIARCH_CLOCK_SHIFT says (8 bytes,
 * nanoseconds, in the machine's order), so that one network namespace can have a system clock of its own.
 * With TRIARCH_CLOCK=boottime it is that clock, which goes on while the machine is suspended. With
 * TRIARCH_CLOCK=time, time() is shifted too, and so the validity of certificates. */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *shift;
static clockid_t shifted = CLOCK_REALTIME;
static int shifts_time;
static int (*real)(clockid_t, struct timespec *);

__attribute__((constructor)) static void open_shift(void) {
        const char *path = getenv("TRIARCH_CLOCK_SHIFT"), *which = getenv("TRIARCH_CLOCK");
        int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        void *at = fd < 0 ? MAP_FAILED : mmap(NULL, sizeof *shift, PROT_READ, MAP_SHARED, fd, 0);

        if (which && which[0] == 'b')
                shifted = CLOCK_BOOTTIME;
        shifts_time = which && which[0] == 't';
        if (fd >= 0)
                close(fd);
        if (at != MAP_FAILED)
                shift = at;
}

int clock_gettime(clockid_t id, struct timespec *t) {
        int r;

        if (!real)
                *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
        r = real(id, t);
        if (r == 0 && id == shifted && shift) {
                int64_t ns = (int64_t)t->tv_sec * 1000000000 + t->tv_nsec + *shift;

                t->tv_sec = ns / 1000000000;
                t->tv_nsec = ns % 1000000000;
        }
        return r;
}

time_t time(time_t *ret) {
        time_t (*next)(time_t *), now;

        *(void **)&next = dlsym(RTLD_NEXT, "time");
        now = next(NULL) + (shifts_time && shift ? *shift / 1000000000 : 0);
        if (ret)
                *ret = now;
        return now;
}

/* The kernel reports a clock that was set as unsynchronized, whatever the host's time service does. */
int adjtimex(struct timex *tx) {
        const int r = ntp_adjtime(tx);

        if (r >= 0 && shifted == CLOCK_REALTIME && shift && *shift)
                tx->maxerror = 16000000;
        return r;
}
