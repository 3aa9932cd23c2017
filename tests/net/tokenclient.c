/* The tokens and positions of a master's tree, beside the etcd at 127.0.0.1 whose files are below PKI.
 *
 * usage: tokenclient PKI ROOT create COUNT TTL USES | use ID NAME | delete ID | list | any | place NAME
 * ADDRESS */
#include "agent/setup/enroll/position.h"
#include <errno.h>
#include <time.h>

static int create(const struct token_store *s, char **args, struct error *e) {
        const struct token_terms terms = { .ttl_s = (unsigned)atoi(args[1]),
                                           .uses = (unsigned)atoi(args[2]) };
        char token[PKI_TOKEN_SIZE];
        int r = 0;

        for (int i = 0; i < atoi(args[0]) && r == 0; i++)
                if ((r = token_create(s, s->etcd->key_file, &terms, token, e)) >= 0)
                        printf("%.6s\n", token);
        return r;
}

static int use(const struct token_store *s, char **args, struct error *e) {
        struct enroll_request q = { 0 };
        int r;

        snprintf(q.token_id, sizeof q.token_id, "%s", args[0]);
        snprintf(q.node_name, sizeof q.node_name, "%s", args[1]);
        if ((r = token_consume(s, time(NULL), &q, e)) == 0)
                printf("in %s\n", args[1]);
        return r;
}

static int place(const struct token_store *s, char **args, struct error *e) {
        const struct enroll_newcomer who = { args[0], args[1], "", &(struct etcd_members){ .n = 0 } };
        unsigned position;
        int r = enroll_position_take(s, &who, &position, e);

        if (r == 0)
                printf("%u\n", position);
        return r;
}

static int print(void *userdata, const struct token *t) {
        (void)userdata;
        printf("%s %u\n", t->id, t->uses_left);
        return 0;
}

static int run(const struct token_store *s, const char *verb, char **args, int n, struct error *e) {
        if (!strcmp(verb, "create") && n == 3)
                return create(s, args, e);
        if (!strcmp(verb, "use") && n == 2)
                return use(s, args, e);
        if (!strcmp(verb, "place") && n == 2)
                return place(s, args, e);
        if (!strcmp(verb, "delete") && n == 1)
                return token_delete(s, args[0], e);
        if (!strcmp(verb, "list"))
                return token_list(s, print, NULL, e);
        if (strcmp(verb, "any") != 0)
                return error_set(e, EXIT_INPUT, "%s: no such command", verb);
        puts(token_any(s) ? "some" : "none");
        return 0;
}

int main(int argc, char **argv) {
        struct etcd_client client;
        struct etcd_files files;
        struct error e = { 0 };
        int r;

        if (argc < 4 || etcd_files_init(&files, "", argv[1]) < 0)
                return EXIT_INPUT;
        client = etcd_client_with(&files, "https://127.0.0.1:2379", 30000);
        if ((r = run(&(struct token_store){ argv[2], &client }, argv[3], argv + 4, argc - 4, &e)) != 0)
                puts(e.message);
        return r < 0;
}
