/* The Kubernetes client against a server that plays replies from a script: what it sends, what it takes, when
 * it tries again, what it says. */
#include "agent/base/clients/kube_apply.h"
#include "agent/base/clients/kube_filter.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "tests/unit/kube_server.h"

#include <errno.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

/* The server adds the length. */
#define REPLY(status, body) "HTTP/1.1 " status "\r\nContent-Type: application/json\r\n\r\n" body

#define NODE "{\"kind\":\"Node\",\"metadata\":{\"name\":\"n1\"}}"
static const char node[] = REPLY("200 OK", NODE);

static const struct kube_ref n1 = { .api_version = "v1", .kind = "Node", .name = "n1" };

static struct kube *open_admin(void *state, const struct kube_server *s) {
        char path[PATH_MAX];
        struct error e = { 0 };
        struct kube *k = NULL;

        if (kube_open(tmp_path(state, KUBE_DIR "/admin.conf", path), s->url, &k, &e) < 0)
                fail_msg("%s: %s", e.file, e.message);
        kube_limits(k, 5000, 5000);
        return k;
}

static void test_get(void **state) {
        const char *const replies[] = { node, node, NULL };
        struct kube_server s;
        struct error e = { 0 };
        json_t *o = NULL;

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        assert_int_equal(kube_get(k, &n1, &o, &e), 0);
        assert_string_equal(kube_string(o, "metadata", "name", NULL), "n1");
        assert_null(kube_string(o, "metadata", "uid", NULL));
        assert_null(kube_string(o, "metadata", NULL));
        json_decref(o);
        assert_int_equal(kube_get(k, &n1, NULL, &e), 0);
        server_stop(&s);
        assert_string_equal(s.asked, "kubernetes-admin GET /api/v1/nodes/n1 - \n"
                                     "kubernetes-admin GET /api/v1/nodes/n1 - \n");
}

/* Each verb's address, query, media type and body. */
static void test_requests(void **state) {
        const char *const replies[] = { node, node, node, node, node, node, NULL };
        CLEANUP(jread_decref)
        json_t *cm = json_pack("{s:s,s:s,s:{s:s,s:s}}", "apiVersion", "v1", "kind", "ConfigMap", "metadata",
                               "name", "c:1", "namespace", "kube-system");
        CLEANUP(jread_decref) json_t *patch = json_pack("{s:n}", "a");
        struct kube_server s;
        struct error e = { 0 };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        assert_int_equal(kube_create(k, cm, NULL, &e), 0);
        assert_int_equal(kube_server_apply(k, cm, false, NULL, &e), 0);
        assert_int_equal(kube_server_apply(k, cm, true, NULL, &e), 0);
        assert_int_equal(kube_patch(k, &n1, KUBE_PATCH_STRATEGIC, patch, NULL, &e), 0);
        assert_int_equal(kube_patch(k, &n1, KUBE_PATCH_JSON, patch, NULL, &e), 0);
        assert_int_equal(kube_delete(k, &n1, &e), 0);
        server_stop(&s);
#define CM                                                                                                   \
        "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"c:1\","                      \
        "\"namespace\":\"kube-system\"}}\n"
#define AT "/api/v1/namespaces/kube-system/configmaps"
#define Q  "?fieldManager=triarch&fieldValidation=Strict"
        assert_string_equal(
                s.asked,
                "kubernetes-admin POST " AT Q " application/json " CM "kubernetes-admin PATCH " AT "/c:1" Q
                " application/apply-patch+yaml " CM "kubernetes-admin PATCH " AT "/c:1" Q
                "&force=true application/apply-patch+yaml " CM "kubernetes-admin PATCH /api/v1/nodes/n1" Q
                " application/strategic-merge-patch+json {\"a\":null}\n"
                "kubernetes-admin PATCH /api/v1/nodes/n1" Q " application/json-patch+json {\"a\":null}\n"
                "kubernetes-admin DELETE /api/v1/nodes/n1 - \n");
}

#define BUSY         "{\"kind\":\"Status\",\"message\":\"etcdserver: leader changed\"}"
#define NO_NAMESPACE "{\"kind\":\"Status\",\"reason\":\"NotFound\",\"details\":{\"kind\":\"namespaces\"}}"

/* What may pass by itself is tried again, on a new connection where the old one is gone. */
static void test_tries_again(void **state) {
        const char *const replies[] = { REPLY("503 Service Unavailable", BUSY),
                                        "HTTP/1.1 429 Too Many Requests\r\nRetry-After: 1\r\n"
                                        "Content-Length: 0\r\n\r\n",
                                        HANG_UP,
                                        REPLY("500 Internal Server Error", BUSY),
                                        REPLY("404 Not Found", NO_NAMESPACE),
                                        node,
                                        NULL };
        CLEANUP(jread_decref)
        json_t *cm = json_pack("{s:s,s:s,s:{s:s,s:s}}", "apiVersion", "v1", "kind", "ConfigMap", "metadata",
                               "name", "c", "namespace", "x");
        struct kube_server s;
        struct error e = { 0 };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        kube_limits(k, 5000, 60000);
        if (kube_server_apply(k, cm, false, NULL, &e) < 0)
                fail_msg("%s", e.message);
        server_stop(&s);
        for (size_t i = 0, n = 0; s.asked[i]; i++) {
                n += s.asked[i] == '\n';
                if (!s.asked[i + 1])
                        assert_int_equal(n, 6);
        }
}

/* What does not pass is not tried again: the script has one reply. */
static void test_verdicts_are_final(void **state) {
        static const struct {
                const char *reply;
                int result;
                const char *says;
        } cases[] = {
                { REPLY("403 Forbidden", "{\"kind\":\"Status\",\"reason\":\"Forbidden\"}"), -EPERM,
                  "Node n1: the API server at https://127.0.0.1:" },
                { REPLY("500 Internal Server Error",
                        "{\"kind\":\"Status\",\"message\":\"etcdserver: request is too large\"}"),
                  -EINVAL, "too large" },
                { REPLY("404 Not Found", ""), -ENOENT, "without a Status object" },
                { "HTTP/1.1 302 Found\r\nLocation: https://127.0.0.1:1/\r\nContent-Length: 0\r\n\r\n",
                  -EBADMSG, "redirect" },
                { REPLY("200 OK", "<html/>"), -EBADMSG, "is not a JSON object: \"<html/>\"" },
                { REPLY("200 OK", "[]"), -EBADMSG, "is not a JSON object" },
        };

        server_make_pki(*state);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const char *const replies[] = { cases[i].reply, NULL };
                struct kube_server s;
                struct error e = { 0 };
                json_t *o = NULL;

                server_start(&s, *state, replies);
                CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

                assert_int_equal(kube_get(k, &n1, &o, &e), cases[i].result);
                server_stop(&s);
                if (!strstr(e.message, cases[i].says))
                        fail_msg("%s", e.message);
        }
}

static void test_too_much_is_not_taken(void **state) {
        static const struct {
                const char *reply;
                int result;
                const char *says;
        } cases[] = {
                { "HTTP/1.1 200 OK\r\nContent-Length: 99999999\r\n\r\n{", -EMSGSIZE, "larger than 16 MiB" },
                { "HTTP/1.1 200 OK\r\nContent-Length: 9999\r\n\r\n{", -EAGAIN, "with 9998 bytes" },
        };

        server_make_pki(*state);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const char *const replies[] = { cases[i].reply, NULL };
                struct kube_server s;
                struct error e = { 0 };

                server_start(&s, *state, replies);
                CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

                kube_limits(k, 5000, 0);
                assert_int_equal(kube_get(k, &n1, NULL, &e), cases[i].result);
                server_stop(&s);
                if (!strstr(e.message, cases[i].says))
                        fail_msg("%s", e.message);
        }
}

#define TOO_MANY REPLY("429 Too Many Requests", "Too many requests, please try again later.")
#define PAGE(name, token)                                                                                    \
        REPLY("200 OK",                                                                                      \
              "{\"metadata\":{\"continue\":\"" token "\"},\"items\":[{\"metadata\":{\"name\":\"" name        \
              "\"},\"spec\":{\"containers\":[]}}]}")
#define PODS(limit, token)                                                                                   \
        "kubernetes-admin GET /api/v1/pods?limit=" limit "&fieldSelector=spec.nodeName%3Dn1" token " - \n"

static const struct kube_query pods_of_n1 = { .ref = { .api_version = "v1", .kind = "Pod" },
                                              .node = "n1",
                                              .fields = "metadata{name} spec{nodeName}" };

/* Returns a page with one pod whose member `name` of the metadata has 17 MiB. */
static char *huge_page(const char *name) {
        char *body, *reply;
        int n = asprintf(&body, "{\"items\":[{\"metadata\":{\"%s\":\"%*s\",\"uid\":\"1\"}}]}", name, 17 << 20,
                         "");

        assert_true(n > 0);
        assert_true(asprintf(&reply, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s",
                             n, body) > 0);
        free(body);
        return reply;
}

static void test_list_survives_overload_size_and_compaction(void **state) {
        CLEANUP(freep) char *too_large = huge_page("name");
        const char *const replies[] = { TOO_MANY,
                                        too_large,
                                        PAGE("stale", "t1"),
                                        REPLY("410 Gone", "{\"kind\":\"Status\",\"reason\":\"Expired\"}"),
                                        PAGE("a", "t2"),
                                        REPLY("500 Internal Server Error", BUSY),
                                        PAGE("b", ""),
                                        NULL };
        CLEANUP(jread_decref) json_t *pods = NULL;
        struct kube_server s;
        struct error e = { 0 };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        kube_limits(k, 5000, 0);
        if (kube_query_list(k, &pods_of_n1, &pods, &e) < 0)
                fail_msg("%s", e.message);
        server_stop(&s);
        assert_string_equal(s.asked,
                            PODS("100", "") PODS("100", "") PODS("25", "") PODS("25", "&continue=t1")
                                    PODS("25", "") PODS("25", "&continue=t2") PODS("25", "&continue=t2"));
        assert_int_equal(json_array_size(pods), 2);
        assert_string_equal(kube_string(json_array_get(pods, 0), "metadata", "name", NULL), "a");
        assert_int_equal(json_object_size(json_object_get(json_array_get(pods, 1), "spec")), 0);
}

static void test_slow_page_is_made_smaller(void **state) {
        const char *const replies[] = { "HTTP/1.1 200 OK\r\nContent-Length: 9999\r\n\r\n{", PAGE("a", ""),
                                        NULL };
        CLEANUP(jread_decref) json_t *pods = NULL;
        struct kube_server s;
        struct error e = { 0 };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        kube_limits(k, 5000, 0);
        assert_int_equal(kube_query_list(k, &pods_of_n1, &pods, &e), 0);
        server_stop(&s);
        assert_string_equal(s.asked, PODS("100", "") PODS("25", ""));
}

#define CACHED_PODS                                                                                          \
        "kubernetes-admin GET /api/v1/pods?limit=100&resourceVersion=0&fieldSelector=spec.nodeName%3Dn1 - "  \
        "\n"

static void test_only_the_wanted_fields_count_toward_the_limit(void **state) {
        CLEANUP(freep) char *unwanted = huge_page("annotations"), *wanted = huge_page("name");
        const char *const replies[] = { unwanted, wanted, PAGE("a", ""), NULL };
        CLEANUP(jread_decref) json_t *first = NULL, *second = NULL;
        struct kube_query q = pods_of_n1;
        struct kube_server s;
        struct error e = { 0 };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        kube_limits(k, 60000, 0);
        q.cached = true;
        assert_int_equal(kube_query_list(k, &q, &first, &e), 0);
        assert_int_equal(json_array_size(first), 1);
        assert_int_equal(kube_query_list(k, &q, &second, &e), 0);
        assert_string_equal(kube_string(json_array_get(second, 0), "metadata", "name", NULL), "a");
        server_stop(&s);
        assert_string_equal(s.asked, CACHED_PODS CACHED_PODS PODS("100", "")); /* the cache has no pages */
}

static void test_a_page_is_split_into_its_items(void **state) {
        static const struct {
                const char *reply, *items;
        } cases[] = {
                { REPLY("200 OK", "{\"items\":null,\"metadata\":{\"a\":{}}}"), "[]" },
                { REPLY("200 OK", "{\"x\":[{}], \"items\": [ {\"a\":\"}]\\\"\"} ,\n{\"b\":[{}]} ]}"),
                  "[{\"a\":\"}]\\\"\"},{\"b\":[{}]}]" },
                { REPLY("200 OK", "{\"items\":[{\"metadata\":{\"managedFields\":[],\"a\":\"\\u0000\"}}]}"),
                  "[{\"metadata\":{\"a\":\"\uFFFD\"}}]" },
                { REPLY("200 OK", "{\"items\":[{}"), NULL },
                { REPLY("200 OK", "{\"items\":[{x}]}"), NULL },
                { REPLY("200 OK", "<html/>"), NULL },
        };

        server_make_pki(*state);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const char *const replies[] = { cases[i].reply, NULL };
                CLEANUP(jread_decref) json_t *items = NULL;
                CLEANUP(freep) char *text = NULL;
                struct kube_server s;
                struct error e = { 0 };

                server_start(&s, *state, replies);
                CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

                assert_int_equal(
                        kube_query_list(k,
                                        &(struct kube_query){ .ref = { .api_version = "v1", .kind = "Pod" } },
                                        &items, &e),
                        cases[i].items ? 0 : -EBADMSG);
                server_stop(&s);
                if (!cases[i].items)
                        continue;
                text = json_dumps(items, JSON_COMPACT);
                assert_string_equal(text, cases[i].items);
        }
}

static void test_filter(void **state) {
        static const char *const cases[][3] = {
                /* the fields, the input and the output, with single quotes */
                { "b", "{'a':1,'b':{'x':2},'c':3}", "{'b':{'x':2}}" },
                { "a c", "{'a':1,'b':[{'a':1},','],'c':3}", "{'a':1,'c':3}" },
                { "", "{'a':1,'b':2}", "{}" },
                { "ab", "{'a':1,'abc':2,'ab':3,'':4}", "{'ab':3}" },
                { "a{x{y}} y", "{'a':[{'x':{'y':1,'z':2},'y':3},{'y':4}],'x':5,'y':6}",
                  "{'a':[{'x':{'y':1}},{}],'y':6}" },
                { "a{-x *} *", "{'a':{'x':1,'y':{'x':2}},'x':{'x':3}}", "{'a':{'y':{'x':2}},'x':{'x':3}}" },
                { "a{x}", "{'a':'\\\\','b':'\\'},:{','a\\'':1}", "{'a':'\\\\'}" },
                { "a", "{ 'a' : 1 , 'b' : 2 }", "{ 'a' : 1 }" },
                { "a.b/c", "{'a.b/c':null,'a':null}", "{'a.b/c':null}" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct kube_filter f = kube_filter_begin(cases[i][0]);
                char out[100];
                size_t size = 0;

                for (const char *c = cases[i][1]; *c; c++)
                        size = kube_filter_feed(&f, *c == '\'' ? "\"" : c, 1, out, size);
                out[size] = '\0';
                for (char *c = out; (c = strchr(c, '"')); c++)
                        *c = '\'';
                assert_string_equal(out, cases[i][2]);
        }
}

/* Each call that retried would consume the next call's reply. */
static void test_disruption_budget_is_not_retried(void **state) {
        const char *const replies[] = {
                REPLY("429 Too Many Requests",
                      "{\"kind\":\"Status\",\"details\":{\"causes\":[{\"reason\":\"DisruptionBudget\"}]}}"),
                node, NULL
        };
        const struct kube_ref pod = { "v1", "Pod", "default", "web" };
        struct kube_server s;
        struct error e = { 0 };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        assert_int_equal(kube_evict(k, &pod, &e), -EAGAIN);
        assert_int_equal(kube_evict(k, &pod, &e), 0);
        server_stop(&s);
}

static void test_any_string_of_a_workload_is_read(void **state) {
        static const char *const cases[][2] = {
                { "a\\u0000b", "a\uFFFDb" },
                { "\\\\u0000 \\u0000", "\\u0000 \uFFFD" },
                { "\\ud83d\\ude00 \\ud83d \\ude00", "\U0001F600 \uFFFD \uFFFD" },
                { "\u00E4 \xff \xed\xa0\x80 \xe2\x82", "\u00E4 ? ??? ??" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char body[200];
                int n = snprintf(body, sizeof body, "{\"%s\":1,\"message\":\"%s\"}", cases[i][0],
                                 cases[i][0]);
                CLEANUP(jread_decref)
                json_t *o = kube_reply_json(&(struct kube_reply){ 200, body, (size_t)n });

                assert_string_equal(json_text(o, "message"), cases[i][1]);
        }
}

static void test_any_nesting_of_a_workload_is_read(void **state) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *body = NULL;
        size_t size;
        FILE *f = open_memstream(&body, &size);

        (void)state;
        for (int i = 0; i < 5000; i++)
                fputs("{\"a\\\"}[\\\\\":", f);
        fputs("1", f);
        for (int i = 1; i < 5000; i++)
                fputs("}", f);
        fputs(",\"message\":\"kept\"}", f);
        assert_int_equal(fclose(f), 0);
        o = kube_reply_json(&(struct kube_reply){ 200, body, size });
        assert_string_equal(json_text(o, "message"), "kept");
}

static void test_patience_ends(void **state) {
        struct kube_server s;
        struct error e = { 0 };
        const char *const replies[] = { NULL };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        server_stop(&s);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        kube_limits(k, 1000, 300);
        assert_int_equal(kube_get(k, &n1, NULL, &e), -EAGAIN);
        assert_non_null(strstr(e.message, "Node n1: request to https://127.0.0.1:"));
        assert_non_null(strstr(e.message, "Check that kube-apiserver is running there"));
}

/* Another CA than the one in the kubeconfig: nothing is sent. */
static void test_a_stranger_is_not_spoken_to(void **state) {
        const char *const replies[] = { node, NULL };
        CLEANUP(secret_freep) char *crt = NULL;
        char path[PATH_MAX];
        struct kube_server s;
        struct error e = { 0 };
        struct kube *k = NULL;
        size_t size;

        server_make_pki(*state);
        server_start(&s, *state, replies);
        assert_int_equal(
                file_read(tmp_path(*state, CERT_DIR "/front-proxy-ca.crt", path), 65536, &crt, &size), 0);
        assert_int_equal(
                kube_new(&(struct kube_identity){ .server = s.url, .ca_pem = crt, .token = "t" }, &k, &e), 0);
        assert_int_equal(kube_get(k, &n1, NULL, &e), -EACCES);
        kube_free(k);
        server_stop(&s);
        assert_string_equal(s.asked, "");
}

static void test_identities(void **state) {
        const char *const replies[] = { node, NULL };
        CLEANUP(freep) char *ca = NULL;
        char path[PATH_MAX];
        struct kube_server s;
        struct error e = { 0 };
        struct kube *k = NULL;
        size_t size;

        server_make_pki(*state);
        server_start(&s, *state, replies);
        assert_int_equal(file_read(tmp_path(*state, CERT_DIR "/ca.crt", path), 65536, &ca, &size), 0);
        const struct kube_identity bad[] = {
                { .server = "http://127.0.0.1:1", .ca_pem = ca },
                { .server = s.url, .token = "t" }, /* a token to whoever answers */
                { .server = s.url, .ca_pem = ca, .token = "a\r\nX: y" },
                { .server = s.url, .ca_pem = ca, .token = "" },
                { .server = s.url, .ca_pem = ca, .crt_pem = ca },
        };

        for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
                assert_int_equal(kube_new(&bad[i], &k, &e), -EINVAL);
        assert_int_equal(kube_new(&(struct kube_identity){ .server = s.url,
                                                           .ca_pem = ca,
                                                           .token = "abcdef.0123456789abcdef" },
                                  &k, &e),
                         0);
        assert_int_equal(kube_get(k, &n1, NULL, &e), 0);
        kube_free(k);
        server_stop(&s);
        assert_string_equal(s.asked, "Bearer abcdef.0123456789abcdef GET /api/v1/nodes/n1 - \n");
}

static void test_no_kubeconfig(void **state) {
        char path[PATH_MAX];
        struct error e = { 0 };
        struct kube *k = NULL;

        assert_int_equal(kube_open(tmp_path(*state, "admin.conf", path), NULL, &k, &e), -ENOENT);
        assert_string_equal(e.file, path);
        assert_int_equal(file_write(path, 0600, (gid_t)-1, "a: b\n", 5, 0), 0);
        assert_int_equal(kube_open(path, NULL, &k, &e), -EINVAL);
        assert_string_equal(e.message, "the kubeconfig has no current-context");
}

#define CM_AT(version)                                                                                       \
        "{\"kind\":\"ConfigMap\",\"metadata\":{\"resourceVersion\":\"" version "\"},\"data\":{\"a\":\"b\"}}"

struct seen {
        char text[256];
};

static void on_object(void *userdata, enum kube_outcome outcome, const char *object) {
        struct seen *s = userdata;
        size_t n = strlen(s->text);

        snprintf(s->text + n, sizeof s->text - n, "%d %s\n", (int)outcome, object);
}

/* Made, changed and kept are told by the resourceVersion. */
static void test_apply(void **state) {
        static const char text[] = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: x}\n---\n"
                                   "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b, namespace: x}\n---\n"
                                   "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: c, namespace: x}\n";
        const char *const replies[] = { REPLY("404 Not Found", ""),  REPLY("201 Created", CM_AT("1")),
                                        REPLY("200 OK", CM_AT("1")), REPLY("200 OK", CM_AT("2")),
                                        REPLY("200 OK", CM_AT("3")), REPLY("200 OK", CM_AT("3")),
                                        REPLY("200 OK", CM_AT("4")), REPLY("200 OK", CM_AT("4")),
                                        REPLY("200 OK", CM_AT("4")), NULL };
        struct kube_text t = { .name = "text", .text = text, .size = strlen(text), .mode = KUBE_OURS };
        struct seen seen = { "" };
        struct kube_server s;
        struct error e = { 0 };

        server_make_pki(*state);
        server_start(&s, *state, replies);
        CLEANUP(kube_freep) struct kube *k = open_admin(*state, &s);

        if (kube_apply(k, &t, on_object, &seen, &e) < 0)
                fail_msg("%s", e.message);
        assert_string_equal(seen.text, "1 ConfigMap x/a\n2 ConfigMap x/b\n0 ConfigMap x/c\n");
        /* What is there is not touched. */
        memset(&seen, 0, sizeof seen);
        memset(s.asked, 0, sizeof s.asked);
        t.mode = KUBE_ONCE;
        assert_int_equal(kube_apply(k, &t, on_object, &seen, &e), 0);
        server_stop(&s);
        assert_string_equal(seen.text, "0 ConfigMap x/a\n0 ConfigMap x/b\n0 ConfigMap x/c\n");
        assert_null(strstr(s.asked, "PATCH"));
}

static void test_a_rejected_option_ends_the_program(void **state) {
        char text[512] = "";
        int fds[2], status;
        pid_t pid;

        (void)state;
        assert_int_equal(pipe(fds), 0);
        if ((pid = fork()) == 0) {
                setrlimit(RLIMIT_CORE, &(struct rlimit){ 0 });
                dup2(fds[1], STDERR_FILENO);
                curl_set(curl_easy_init(), CURLOPT_SSLVERSION, -1L);
                _exit(0);
        }
        close(fds[1]);
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
        assert_true(read(fds[0], text, sizeof text - 1) > 0);
        close(fds[0]);
        assert_non_null(strstr(text, "failed to set libcurl's option CURLOPT_SSLVERSION"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_get),
                tmp_test(test_requests),
                tmp_test(test_tries_again),
                tmp_test(test_verdicts_are_final),
                tmp_test(test_too_much_is_not_taken),
                tmp_test(test_patience_ends),
                tmp_test(test_list_survives_overload_size_and_compaction),
                tmp_test(test_slow_page_is_made_smaller),
                tmp_test(test_only_the_wanted_fields_count_toward_the_limit),
                tmp_test(test_a_page_is_split_into_its_items),
                cmocka_unit_test(test_filter),
                tmp_test(test_disruption_budget_is_not_retried),
                tmp_test(test_any_string_of_a_workload_is_read),
                cmocka_unit_test(test_any_nesting_of_a_workload_is_read),
                tmp_test(test_a_stranger_is_not_spoken_to),
                tmp_test(test_identities),
                tmp_test(test_no_kubeconfig),
                tmp_test(test_apply),
                cmocka_unit_test(test_a_rejected_option_ends_the_program),
        };

        signal(SIGPIPE, SIG_IGN);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
