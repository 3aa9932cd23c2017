#include "agent/base/clients/etcd.h"
#include "agent/base/clients/etcd_call.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/etcd_reply.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/rootpath.h"
#include <errno.h>

static int list(const struct etcd_client *c, bool linearizable, struct etcd_members *ret, struct error *e) {
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        int r = etcd_call(c, etcd_pb_member_list(linearizable), &reply, e);

        return r < 0 ? r : etcd_reply_member_list(reply.data, reply.size, ret, e);
}

int etcd_member_list_local(const struct etcd_client *c, struct etcd_members *ret, struct error *e) {
        return list(c, false, ret, e);
}

/* By default, every etcd version answers from the state that the queried member has applied, so a
 * partitioned or slow member returns a stale list. Since 3.5, `linearizable` makes the member wait, but
 * 3.4 silently ignores the field. This function therefore does a linearizable read first. A member answers
 * that read once it has applied everything that was committed when the read began. This includes
 * membership changes: they are applied in the same order as writes, and before the index that the read
 * waits for is advanced.
 *
 * The read proves nothing about another member's list. If the endpoint leads to several members (a load
 * balancer, or a name with several addresses), the second request may reach one that lags. Both responses
 * must therefore come from the same member. */
int etcd_member_list(const struct etcd_client *c, struct etcd_members *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value read = { 0 };
        struct etcd_members members;
        int r;

        if ((r = etcd_get(c, "/triarch/none", &read, e)) < 0 || (r = list(c, true, &members, e)) < 0)
                return r;
        if (members.from != read.from) {
                error_set(e, EXIT_FAILED,
                          "etcd member/list: the endpoint %s leads to several members, whose member lists "
                          "may differ. Specify the endpoint of a single member",
                          c->endpoint);
                return -EAGAIN;
        }
        *ret = members;
        return 0;
}

int etcd_member_add_learner(const struct etcd_client *c, const char *peer_url, uint64_t *ret_id,
                            struct etcd_members *ret, struct error *e) {
        CLEANUP(etcd_response_done) struct etcd_response reply = { 0 };
        uint64_t id;
        int r;

        if ((r = etcd_call(c, etcd_pb_member_add_learner(peer_url), &reply, e)) < 0 ||
            (r = etcd_reply_member_add(reply.data, reply.size, ret, &id, e)) < 0)
                return r;
        if (!id) {
                error_set(e, EXIT_FAILED, "etcd member/add: the response does not contain the new member");
                return -EBADMSG;
        }
        *ret_id = id;
        return 0;
}

int etcd_member_promote(const struct etcd_client *c, uint64_t id, struct error *e) {
        return etcd_call(c, etcd_pb_member_promote(id), NULL, e);
}

int etcd_member_remove(const struct etcd_client *c, uint64_t id, struct error *e) {
        return etcd_call(c, etcd_pb_member_remove(id), NULL, e);
}

int etcd_version(const struct etcd_client *c, struct etcd_version *ret, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *reply = NULL;
        const char *server, *cluster;
        size_t size;
        int r;

        if ((r = etcd_call_get(c, "/version", &reply, &size, e)) < 0)
                return r;
        o = jread_parse(reply, size);
        server = json_string_value(json_object_get(o, "etcdserver"));
        cluster = json_string_value(json_object_get(o, "etcdcluster"));
        if (!server || !cluster)
                return error_set(e, EXIT_FAILED, "etcd at %s did not report its version", c->endpoint),
                       -EBADMSG;
        snprintf(ret->server, sizeof ret->server, "%s", server);
        snprintf(ret->cluster, sizeof ret->cluster, "%s", cluster);
        return 0;
}

int etcd_files_init(struct etcd_files *f, const char *root, const char *cert_dir) {
        int r = root_path_below(f->ca, root, cert_dir, "etcd/ca.crt");

        if (r == 0)
                r = root_path_below(f->crt, root, cert_dir, "etcd/healthcheck-client.crt");
        return r < 0 ? r : root_path_below(f->key, root, cert_dir, "etcd/healthcheck-client.key");
}

struct etcd_client etcd_client_with(const struct etcd_files *f, const char *endpoint, unsigned timeout_ms) {
        return (struct etcd_client){ .endpoint = endpoint,
                                     .ca_file = f->ca,
                                     .cert_file = f->crt,
                                     .key_file = f->key,
                                     .timeout_ms = timeout_ms };
}
