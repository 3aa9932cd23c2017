/* Small helpers for the whole program: cleanup attributes, ownership transfer and array sizes. They are
 * header-only, so that no module depends on another module for them. */
#ifndef AGENT_UTIL_MACROS_H
#define AGENT_UTIL_MACROS_H

#include <dirent.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CLEANUP(f)        __attribute__((cleanup(f)))
#define ARRAY_SIZE(a)     (sizeof(a) / sizeof((a)[0]))
#define PRINTF_LIKE(a, b) __attribute__((format(printf, a, b)))

/* Transfers ownership of a pointer. The variable is set to NULL, so its cleanup does nothing. */
#define TAKE_PTR(p)                                                                                          \
        ({                                                                                                   \
                typeof(p) taken_ = (p);                                                                      \
                (p) = NULL;                                                                                  \
                taken_;                                                                                      \
        })

/* Does the same for a file descriptor, which is set to -1. */
#define TAKE_FD(fd)                                                                                          \
        ({                                                                                                   \
                int taken_ = (fd);                                                                           \
                (fd) = -1;                                                                                   \
                taken_;                                                                                      \
        })

/* Reallocates the array `v` for n > 0 elements. Without memory, returns false and leaves `v` unchanged. */
#define ARRAY_RESIZE(v, n)                                                                                   \
        ({                                                                                                   \
                typeof(v) resized_ = reallocarray((v), (n), sizeof *(v));                                    \
                if (resized_)                                                                                \
                        (v) = resized_;                                                                      \
                resized_ != NULL;                                                                            \
        })

/* DEFINE_CLEANUP(EVP_PKEY *, EVP_PKEY_free) defines EVP_PKEY_freep() for CLEANUP(). */
#define DEFINE_CLEANUP(type, func)                                                                           \
        [[maybe_unused]] static inline void func##p(typeof(type) *p) {                                       \
                if (*p)                                                                                      \
                        func(*p);                                                                            \
        }

static inline void freep(void *p) {
        free(*(void **)p);
}

[[maybe_unused]] static inline void closep(int *fd) {
        if (*fd >= 0)
                close(*fd);
}

[[maybe_unused]] static inline void fclosep(FILE **f) {
        if (*f)
                fclose(*f);
}

DEFINE_CLEANUP(DIR *, closedir)

#endif
