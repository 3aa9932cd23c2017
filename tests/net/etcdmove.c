/* usage: etcdmove DATA-DIR MAPPING-TEXT
 * Changes the peer URLs in the files of a stopped etcd member, as `triarch cluster readdress` does. */
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/readdress/member.h"

int main(int argc, char **argv) {
        CLEANUP(mapping_done) struct mapping m = { 0 };
        struct member_dirs dirs;
        struct error e;

        if (argc != 3 || root_path(dirs.data, argv[1], "") < 0 ||
            root_path(dirs.wal, argv[1], "/member/wal") < 0)
                return EXIT_INPUT;
        if (mapping_parse(argv[2], strlen(argv[2]), "mapping", &m, &e) < 0)
                return error_print(&e);
        for (int i = 0; i < 4; i++) /* each step twice, as after an interruption */
                if ((i < 2 ? member_stage(&dirs, &m, &e) : member_commit(&dirs, &e)) < 0)
                        return error_print(&e);
        return EXIT_DONE;
}
