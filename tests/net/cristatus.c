/* What a container runtime goes by, as agent/machine/runtime/cri.h understands it: cristatus SOCKET. */
#include "agent/machine/runtime/cri.h"
#include <stdio.h>

int main(int argc, char **argv) {
        CLEANUP(cri_freep) struct cri *c = NULL;
        struct cri_status s;
        struct error e = { 0 };

        if (argc != 2 || cri_new(argv[1], &c, &e) < 0 || cri_status(c, &s, &e) < 0) {
                fprintf(stderr, "%s\n", e.message);
                return 1;
        }
        printf("sandbox %s\nruntime %s\ndriver %s\ncni %s\n", s.sandbox_image, s.default_runtime,
               s.cgroup_driver, s.cni_bin_dirs);
        return 0;
}
