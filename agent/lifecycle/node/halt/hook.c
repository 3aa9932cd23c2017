#include "agent/lifecycle/node/halt/hook.h"
#include "agent/base/clients/curl.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/settings.h"
#include "agent/machine/runtime/cri_container.h"
#include <errno.h>

static json_t *parse(const char *text) {
        return text ? jread_parse(text, strlen(text)) : NULL;
}

static int run_command(struct cri *c, const char *id, const json_t *words, unsigned limit_s,
                       struct error *e) {
        CLEANUP(freep) const char **argv = calloc(json_array_size(words) + 1, sizeof *argv);
        int32_t status;
        int r;

        if (!argv)
                return error_memory(e);
        for (size_t i = 0; i < json_array_size(words); i++)
                argv[i] = json_string_value(json_array_get(words, i));
        if ((r = cri_container_exec(c, id, argv, limit_s, &status, e)) < 0)
                return r;
        return status == 0 ? 0 : error_file(e, -EIO, NULL, "its command exited with status %d", (int)status);
}

/* The port is a number, the name of one of the container's ports, or a number as a string. */
static long long port_of(const struct cri_running *x, const json_t *port) {
        CLEANUP(jread_decref) json_t *ports = parse(x->ports);
        const char *name = json_string_value(port);
        const json_t *named = name ? json_find(ports, "name", name) : NULL;

        if (!name)
                return json_integer_value(port);
        return named ? json_int(named, "containerPort") : strtoll(name, NULL, 10);
}

bool halt_hook_url(const struct cri_running *x, const char *node_ip, char out[HALT_URL_SIZE]) {
        CLEANUP(jread_decref) json_t *hook = parse(x->pre_stop);
        const json_t *get = json_object_get(hook, "httpGet");
        const char *host = json_text(get, "host"), *path = json_text(get, "path");
        const long long port = port_of(x, json_object_get(get, "port"));
        const bool tls = !strcmp(json_text(get, "scheme"), "HTTPS");
        char address[CONFIG_HOST_PORT_SIZE];

        if (!*host)
                host = x->host_network ? node_ip : x->pod_ip;
        if (!host || !*host || port < 1 || port > UINT16_MAX)
                return false;
        config_host_port(host, (unsigned)port, address);
        return snprintf(out, HALT_URL_SIZE, "%s://%s/%s", tls ? "https" : "http", address,
                        path + (*path == '/')) < HALT_URL_SIZE;
}

static struct curl_slist *headers_of(const json_t *get) {
        struct curl_slist *list = NULL;
        const json_t *header;
        size_t i;

        json_array_foreach(json_object_get(get, "httpHeaders"), i, header) {
                CLEANUP(freep) char *line = NULL;
                struct curl_slist *longer;

                if (asprintf(&line, "%s: %s", json_text(header, "name"), json_text(header, "value")) < 0)
                        line = NULL;
                if (!line || strpbrk(line, "\r\n"))
                        continue;
                longer = curl_slist_append(list, line);
                if (longer)
                        list = longer;
        }
        return list;
}

/* Like the kubelet, it accepts any certificate and any status. */
static int send_request(const char *url, const json_t *get, unsigned limit_s, struct error *e) {
        CLEANUP(curl_slist_free_allp) struct curl_slist *headers = headers_of(get);
        CLEANUP(curl_easy_cleanupp) CURL *easy = curl_easy_init();
        CURLcode code;

        if (!easy)
                return error_memory(e);
        curl_defaults(easy, url, "http,https");
        curl_set(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_set(easy, CURLOPT_SSL_VERIFYHOST, 0L);
        curl_set(easy, CURLOPT_HTTPHEADER, headers);
        curl_set(easy, CURLOPT_WRITEFUNCTION, curl_discard);
        curl_set(easy, CURLOPT_TIMEOUT, (long)limit_s);
        code = curl_easy_perform(easy);
        return code == CURLE_OK ? 0 : error_file(e, -EIO, NULL, "%s", curl_easy_strerror(code));
}

int halt_hook_run(struct cri *c, const struct cri_running *x, const char *node_ip, unsigned limit_s,
                  struct error *e) {
        CLEANUP(jread_decref) json_t *hook = parse(x->pre_stop);
        const json_t *command = json_at(hook, "exec", "command"), *get = json_object_get(hook, "httpGet");
        const json_int_t sleep_s = json_int(json_object_get(hook, "sleep"), "seconds");
        char url[HALT_URL_SIZE];

        if (limit_s == 0) /* the runtime and libcurl would take that for no limit */
                return 0;
        if (command)
                return run_command(c, x->id, command, limit_s, e);
        if (get && !halt_hook_url(x, node_ip, url))
                return error_file(e, -EINVAL, NULL, "the address or port of its httpGet is unknown");
        if (get)
                return send_request(url, get, limit_s, e);
        if (sleep_s > 0)
                wait_pause(1000 * (sleep_s < limit_s ? (unsigned)sleep_s : limit_s));
        return 0;
}
