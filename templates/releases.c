#include "templates/releases.h"
#include <stddef.h>

/* The newest known patch levels, from Kubernetes' release schedule and the changelog of 1.37. */
static const struct {
        unsigned minor, patch;
} newest[] = {
        { 29, 14 }, { 30, 14 }, { 31, 14 }, { 32, 13 }, { 33, 13 },
        { 34, 12 }, { 35, 9 },  { 36, 5 },  { 37, 3 },
};

unsigned tmpl_patch_newest(unsigned minor) {
        for (size_t i = 0; i < sizeof newest / sizeof *newest; i++)
                if (newest[i].minor == minor)
                        return newest[i].patch;
        return 0;
}
