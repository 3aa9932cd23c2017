#include "agent/failover/daemon/memory.h"
#include <errno.h>
#include <link.h>
#include <malloc.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22 /* glibc 2.35 */
#endif

enum { STACK_BYTES = 64 << 10, HEAP_BYTES = 64 << 20, MAX_SEGMENTS = 8 };

typedef void (*segment_fn)(void *start, size_t size);

/* Releases read-only, file-backed pages, which the kernel reads again on use. This is best effort, because
 * it only saves memory. */
static void release_pages(void *start, size_t size) {
        (void)madvise(start, size, MADV_DONTNEED);
}

/* Faults pages in. This is also best effort: kernels before 5.14 reject it, and load the pages on use. */
static void prefault(void *start, size_t size) {
        (void)madvise(start, size, MADV_POPULATE_READ);
}

/* The list of segments is itself in the first segment, so read all of it before calling `fn`. */
static void each_read_only_segment(const struct dl_phdr_info *info, segment_fn fn) {
        uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
        struct {
                uintptr_t begin, end;
        } found[MAX_SEGMENTS];
        size_t n = 0;

        for (size_t i = 0; i < info->dlpi_phnum && n < MAX_SEGMENTS; i++) {
                const ElfW(Phdr) *p = &info->dlpi_phdr[i];
                uintptr_t begin = info->dlpi_addr + p->p_vaddr;

                if (p->p_type != PT_LOAD || (p->p_flags & PF_W))
                        continue;
                found[n].begin = begin & ~(page - 1);
                found[n++].end = (begin + p->p_memsz + page - 1) & ~(page - 1);
        }
        while (n-- > 0)
                fn((void *)found[n].begin, found[n].end - found[n].begin);
}

static int release_object(struct dl_phdr_info *info, size_t size, void *userdata) {
        (void)size, (void)userdata;
        each_read_only_segment(info, release_pages);
        return 0;
}

/* An empty name is the program itself. */
static int prefault_object(struct dl_phdr_info *info, size_t size, void *userdata) {
        static const char *const urgent[] = { "libc.so", "libmnl.so" };
        const char *slash = strrchr(info->dlpi_name, '/'), *base = slash ? slash + 1 : info->dlpi_name;

        (void)size, (void)userdata;
        if (!*base)
                each_read_only_segment(info, prefault);
        for (size_t i = 0; i < sizeof urgent / sizeof *urgent; i++)
                if (strncmp(base, urgent[i], strlen(urgent[i])) == 0)
                        each_read_only_segment(info, prefault);
        return 0;
}

static void __attribute__((noinline)) prefault_stack(void) {
        volatile char room[STACK_BYTES];

        for (size_t i = 0; i < sizeof room; i += 1024)
                room[i] = 0;
}

int memory_lock(void) {
        /* Keep freed memory, so that time-critical code never has to request it from the kernel again. */
        mallopt(M_TRIM_THRESHOLD, HEAP_BYTES);
        dl_iterate_phdr(release_object, NULL);
        if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) < 0)
                return -errno;
        dl_iterate_phdr(prefault_object, NULL);
        prefault_stack();
        return 0;
}
