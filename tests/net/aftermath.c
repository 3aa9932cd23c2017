/* The parts of `recover --from FILE` that follow the restore, against a real etcd and API server.
 *
 * aftermath keys FILE                  prints triarch's keys that the new etcd would get
 * aftermath same|new FILE LOST-NODE    cleans up on the same or on a new machine, and prints what is missing
 * aftermath missing ROOT               prints what a recovered tree still lacks
 */
#include "agent/lifecycle/recover/aftermath.h"
#include "agent/lifecycle/recover/priv.h"

static int print_own_key(void *userdata, const struct database_key *key) {
        (void)userdata;
        if (span_begins(key->name, "/triarch/"))
                printf("%.*s\n", (int)key->name.size, key->name.data);
        return 0;
}

static int clean_up(struct recover *x, bool bare, const char *lost, struct error *e) {
        struct vrrp_list_member *m = &x->journal.masters.v[x->journal.masters.n++];
        int r = recover_machine_read(x, e);

        if (r < 0)
                return r;
        x->bare = bare;
        snprintf(m->name, sizeof m->name, "%s", lost);
        (void)vrrp_ip_parse("10.9.0.2", &m->address);
        if ((r = recover_omitted_store(x, e)) < 0 || (r = recover_objects(x, e)) < 0)
                return r;
        recover_print_missing(x);
        return 0;
}

static int print_missing(struct recover *x, const char *root, struct error *e) {
        x->root = root;
        if (recover_machine_read(x, e) < 0)
                return error_print(e);
        recover_print_missing(x);
        return 0;
}

int main(int argc, char **argv) {
        CLEANUP(recover_done) struct recover x = { .root = "" };
        struct error e = { .status = EXIT_INPUT,
                           .message = "usage: aftermath keys|same|new FILE [LOST-NODE]" };

        if (argc == 3 && !strcmp(argv[1], "missing"))
                return print_missing(&x, argv[2], &e);
        if (argc < 3 || source_from_file(argv[2], NULL, &x.source, &e) < 0)
                return error_print(&e);
        if (!strcmp(argv[1], "keys"))
                return database_each(&x.source->db, print_own_key, NULL) < 0;
        return argc != 4 || clean_up(&x, !strcmp(argv[1], "new"), argv[3], &e) < 0 ? error_print(&e) : 0;
}
