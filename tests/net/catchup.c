/* catchup FILE   updates the objects of a real API server as `recover --from FILE` does after the restore */
#include "agent/base/clients/kube.h"
#include "agent/lifecycle/readdress/job.h"
#include "agent/lifecycle/recover/priv.h"

int main(int argc, char **argv) {
        CLEANUP(recover_done) struct recover x = { .root = "", .map_text = readdress_map_text };
        struct error e = { .status = EXIT_INPUT, .message = "usage: catchup FILE" };
        CLEANUP(kube_freep) struct kube *k = NULL;

        if (argc != 2 || source_from_file(argv[1], NULL, &x.source, &e) < 0 ||
            recover_machine_read(&x, &e) < 0 || recover_generation_store(&x, &e) < 0 ||
            kube_open_local(x.config, &k, &e) < 0)
                return error_print(&e);
        recover_catch_up(&x, k);
        return 0;
}
