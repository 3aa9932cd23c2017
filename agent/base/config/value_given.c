/* The readers for values that have several spellings. Each normalizes its value to the form that other
 * modules expect. */
#include "agent/base/config/fields.h"

/* Validates the text with f's check and stores a copy in the target. */
static int read_text(struct config_reader *r, const struct field *f, const struct ynode *n, char *text,
                     void *target) {
        struct ynode written = *n;

        written.value = text;
        return config_read_string(r, f, &written, target);
}

/* Converts the node name to lower case, as kubeadm and the kubelet do. */
int config_read_node_name(struct config_reader *r, const struct field *f, const struct ynode *n,
                          void *target) {
        char text[256];
        int k = config_want_string(r, n);

        if (k < 0)
                return k;
        snprintf(text, sizeof text, "%s", n->value);
        for (char *s = text; *s; s++)
                if (*s >= 'A' && *s <= 'Z')
                        *s = (char)(*s - 'A' + 'a');
        return strlen(n->value) < sizeof text && !f->check(text) ? read_text(r, f, n, text, target)
                                                                 : config_read_string(r, f, n, target);
}

static void clear_host_bits(struct network *n) {
        for (unsigned i = n->prefix; i < vrrp_ip_bits(&n->address); i++)
                n->address.b[i / 8] &= (uint8_t)~(0x80U >> i % 8);
}

/* Normalizes input such as "10.244.0.1/16, fd00:10::/56". kubeadm accepts host bits in a network, and
 * users often put spaces after commas. */
int config_read_networks(struct config_reader *r, const struct field *f, const struct ynode *n,
                         void *target) {
        char text[2 * (INET6_ADDRSTRLEN + 5)] = "", *end = text;
        struct network networks[NETWORKS_MAX];
        size_t count;
        int k = config_want_string(r, n);

        if (k < 0)
                return k;
        for (const char *s = n->value; *s && end < text + sizeof text - 1; s++)
                if (*s != ' ')
                        *end++ = *s;
        *end = '\0';
        count = networks_parse(text, networks);
        if (count == 0 ||
            (!network_has_host_bits(&networks[0]) && (count == 1 || !network_has_host_bits(&networks[1]))))
                return read_text(r, f, n, count ? text : n->value, target);
        for (size_t i = 0; i < count; i++) {
                size_t len = i ? strlen(text) : 0;

                clear_host_bits(&networks[i]);
                snprintf(text + len, sizeof text - len, "%s%s/%u", i ? "," : "",
                         vrrp_ip_text(&networks[i].address).v, networks[i].prefix);
        }
        return read_text(r, f, n, text, target);
}

/* Adds unix:// before a plain path, as kubeadm does. Also accepts unix:/run/..., as gRPC does. */
int config_read_cri_socket(struct config_reader *r, const struct field *f, const struct ynode *n,
                           void *target) {
        char text[PATH_MAX];
        const char *path;
        int k = config_want_string(r, n);

        if (k < 0)
                return k;
        path = !strncmp(n->value, "unix:/", 6) && n->value[6] != '/' ? n->value + 5 : n->value;
        if (*path != '/' || strlen(path) >= sizeof text - 8)
                return config_read_string(r, f, n, target);
        snprintf(text, sizeof text, "unix://%s", path);
        return read_text(r, f, n, text, target);
}
