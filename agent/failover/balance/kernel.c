#include "agent/failover/balance/rules.h"
#include <dlfcn.h>
#include <errno.h>
#include <linux/netlink.h>
#include <nftables/libnftables.h>
#include <sys/socket.h>

#define SONAME "libnftables.so.1"

/* The library functions that are loaded, under their original names. */
#define FUNCTIONS(X)                                                                                         \
        X(nft_ctx_new)                                                                                       \
        X(nft_ctx_free)                                                                                      \
        X(nft_ctx_buffer_error)                                                                              \
        X(nft_ctx_buffer_output)                                                                             \
        X(nft_ctx_get_error_buffer)                                                                          \
        X(nft_run_cmd_from_buffer)

struct balance_kernel {
        void *handle;
        struct nft_ctx *ctx; /* its netlink socket owns the table */
#define MEMBER(name) typeof (&(name))(name);
        FUNCTIONS(MEMBER)
#undef MEMBER
};

static int load(struct balance_kernel *k, char why[BALANCE_ERROR]) {
        if (!(k->handle = dlopen(SONAME, RTLD_NOW | RTLD_LOCAL))) {
                snprintf(why, BALANCE_ERROR, "failed to load %s: %s. Install libnftables1", SONAME,
                         dlerror());
                return -ENOSYS;
        }
#define LOAD(name)                                                                                           \
        if (!(k->name = (typeof(&(name)))dlsym(k->handle, #name))) {                                         \
                snprintf(why, BALANCE_ERROR, SONAME " has no function " #name);                              \
                return -ENOSYS;                                                                              \
        }
        FUNCTIONS(LOAD)
#undef LOAD
        return 0;
}

/* libnftables calls exit() if it cannot open its socket, as on a kernel that cannot load nfnetlink. */
static int check_netlink(char why[BALANCE_ERROR]) {
        CLEANUP(closep) int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        const int r = fd < 0 ? -errno : 0;

        if (r < 0)
                snprintf(why, BALANCE_ERROR, "failed to open a netlink socket for nftables: %s",
                         strerror(-r));
        return r;
}

static int open_ctx(struct balance_kernel *k, char why[BALANCE_ERROR]) {
        const int r = k->ctx ? 0 : check_netlink(why);

        if (r < 0)
                return r;
        if (!k->ctx && !(k->ctx = k->nft_ctx_new(NFT_CTX_DEFAULT)))
                return -ENOMEM;
        k->nft_ctx_buffer_error(k->ctx);
        k->nft_ctx_buffer_output(k->ctx);
        return 0;
}

/* Closes the netlink socket, which makes the kernel remove the table. */
static void close_ctx(struct balance_kernel *k) {
        if (k->ctx)
                k->nft_ctx_free(k->ctx);
        k->ctx = NULL;
}

int balance_kernel_new(struct balance_kernel **ret, char why[BALANCE_ERROR]) {
        CLEANUP(balance_kernel_freep) struct balance_kernel *k = calloc(1, sizeof *k);
        int r;

        snprintf(why, BALANCE_ERROR, "out of memory");
        if (!k)
                return -ENOMEM;
        if ((r = load(k, why)) < 0)
                return r;
        if ((r = open_ctx(k, why)) < 0)
                return r;
        why[0] = '\0';
        *ret = TAKE_PTR(k);
        return 0;
}

/* Copies the first line of an nft error. The following lines repeat the command and underline it. */
static void first_line(const char *text, char why[BALANCE_ERROR]) {
        snprintf(why, BALANCE_ERROR, "%.*s", (int)strcspn(text, "\n"), text);
}

int balance_kernel_run(struct balance_kernel *k, const char *commands, char why[BALANCE_ERROR]) {
        why[0] = '\0';
        if (k->nft_run_cmd_from_buffer(k->ctx, commands) == 0)
                return 0;
        first_line(k->nft_ctx_get_error_buffer(k->ctx), why);
        return -EIO;
}

static int set(struct balance_kernel *k, const struct balance *b, char why[BALANCE_ERROR]) {
        char text[BALANCE_TEXT];
        int r;

        snprintf(why, BALANCE_ERROR, "out of memory");
        if ((r = open_ctx(k, why)) < 0)
                return r;
        snprintf(why, BALANCE_ERROR, "too many addresses");
        if ((r = balance_text(b, text, sizeof text)) < 0)
                return r;
        return balance_kernel_run(k, text, why);
}

int balance_kernel_set(struct balance_kernel *k, const struct balance *b, char why[BALANCE_ERROR]) {
        int r = set(k, b, why);

        if (r < 0)
                close_ctx(k);
        return r;
}

void balance_kernel_free(struct balance_kernel *k) {
        if (!k)
                return;
        close_ctx(k);
        if (k->handle)
                dlclose(k->handle);
        free(k);
}
