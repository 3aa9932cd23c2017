/* The control socket requests with which root changes the VIP owner, standby and the keys. */
#include "agent/failover/daemon/priv.h"
#include "agent/failover/daemon/services.h"
#include <jansson.h>

void agent_answer(struct control_page *ret, json_t *o) {
        ret->status = 200;
        ret->type = "application/json";
        ret->body = o ? json_dumps(o, 0) : NULL;
        ret->size = ret->body ? strlen(ret->body) : 0;
        ret->status = ret->body ? 200 : 0;
        json_decref(o);
}

/* ---- parsing requests ---- */

bool agent_request_parse(const struct control_request *q, json_t **ret_doc, struct agent_request *req,
                         struct control_page *ret) {
        json_int_t vrid = 0;
        json_error_t e;

        *req = (struct agent_request){ .on = -1 };
        *ret_doc = json_loadb(q->size ? q->body : "{}", q->size ? q->size : 2, JSON_REJECT_DUPLICATES, &e);
        if (!*ret_doc || json_unpack_ex(*ret_doc, &e, JSON_STRICT, "{s?s, s?I, s?b, s?b, s?b, s?b}", "to",
                                        &req->to, "group", &vrid, "on", &req->on, "force", &req->force,
                                        "upkeep", &req->maintenance, "services", &req->services) < 0) {
                control_refuse(ret, 400, "invalid request: %s", e.text);
                return false;
        }
        req->vrid = vrid;
        return true;
}

static size_t count(const struct agent *a, int64_t vrid) {
        size_t n = 0;

        for (size_t i = 0; i < a->n_groups; i++)
                n += vrid == 0 || a->groups[i].vip->vrid == vrid;
        return n;
}

/* Lists as many of the configured groups as fit, as in "51 (10.0.0.9), 52 (fd00::9)". */
static void groups_text(const struct agent *a, char *out, size_t size) {
        const struct vip_list *vips = &a->config->vips;
        size_t n = 0;

        *out = '\0';
        for (size_t i = 0; i < vips->n; i++) {
                const struct vip_config *v = &vips->items[i];
                char one[80];

                snprintf(one, sizeof one, "%s%d (%s)", i ? ", " : "", v->vrid,
                         vrrp_ip_text(&v->addresses[0].ip).v);
                if (n + strlen(one) + sizeof " and 255 more" > size) {
                        snprintf(out + n, size - n, " and %zu more", vips->n - i);
                        return;
                }
                n += (size_t)snprintf(out + n, size - n, "%s", one);
        }
}

static void refuse_count(const struct agent *a, size_t n, int64_t vrid, struct control_page *ret) {
        char groups[320];

        groups_text(a, groups, sizeof groups);
        if (n > 0)
                control_refuse(ret, 400,
                               "%zu groups match. Select one by its virtualRouterID with --group: %s", n,
                               groups);
        else if (a->n_groups == 0)
                control_refuse(ret, 404, "no VIP is configured");
        else
                control_refuse(ret, 404, "group %lld does not exist. Configured groups: %s", (long long)vrid,
                               groups);
}

/* Returns the single group that the request selects, or NULL with an error response in *ret. */
struct agent_group *agent_request_group(struct agent *a, const struct agent_request *req,
                                        struct control_page *ret) {
        size_t n = count(a, req->vrid);

        if (n != 1)
                refuse_count(a, n, req->vrid, ret);
        for (size_t i = 0; i < a->n_groups && n == 1; i++)
                if (req->vrid == 0 || a->groups[i].vip->vrid == req->vrid)
                        return &a->groups[i];
        return NULL;
}

/* Parses a request that must have the field "on". */
static bool parse_switch(const struct control_request *q, json_t **doc, struct agent_request *req,
                         struct control_page *ret) {
        if (!agent_request_parse(q, doc, req, ret))
                return false;
        if (req->on < 0)
                control_refuse(ret, 400, "missing field \"on\": expected true or false");
        return req->on >= 0;
}

/* ---- POST /v1/vip/standby ---- */

/* Checks that another node can take over the VIP before this node enters standby. */
static bool may_enter_standby(const struct agent_group *g, struct control_page *ret) {
        struct vrrp_router_status s;

        vrrp_router_status(g->router, &s);
        if (s.state != VRRP_ACTIVE || agent_other_is_fit(g))
                return true;
        control_refuse(ret, 409,
                       "no other node is known to be able to take over VIP %s%s. Use --force to enter "
                       "standby anyway",
                       agent_group_name(g).v,
                       g->transport ? "" : " (with transport ip, backups do not send advertisements)");
        return false;
}

/* Automatic maintenance only ends a standby that it started itself, in this process. `adopt --finish` relies
 * on that: its standby, from the configuration file or a request, keeps VRRP and the lease apart. */
static void set_standby(struct agent_group *g, const struct agent_request *req) {
        bool other_reason = g->standby && !g->standby_for_step;

        g->standby_for_step = req->maintenance && req->on && !other_reason;
        agent_group_standby(g, req->on || (req->maintenance && other_reason));
}

void agent_control_standby(void *userdata, const struct control_request *q, struct control_page *ret) {
        CLEANUP(json_decrefp) json_t *doc = NULL;
        struct agent *a = userdata;
        struct agent_request req;

        if (!parse_switch(q, &doc, &req, ret))
                return;
        if (count(a, req.vrid) == 0) {
                refuse_count(a, 0, req.vrid, ret);
                return;
        }
        for (size_t i = 0; i < a->n_groups && req.on && !req.force; i++)
                if ((req.vrid == 0 || a->groups[i].vip->vrid == req.vrid) && a->groups[i].router &&
                    !may_enter_standby(&a->groups[i], ret))
                        return;
        for (size_t i = 0; i < a->n_groups; i++)
                if (req.vrid == 0 || a->groups[i].vip->vrid == req.vrid)
                        set_standby(&a->groups[i], &req);
        if (req.vrid == 0 &&
            !req.maintenance) /* Service addresses stay while a control plane component restarts */
                agent_services_standby(a, req.on);
        agent_record(a,
                     &(struct journal_entry){ .priority = LOG_NOTICE,
                                              .what = "standby",
                                              .from = req.on ? "off" : "on",
                                              .to = req.on ? "on" : "off",
                                              .reason = req.maintenance ? "requested by automatic maintenance"
                                                                        : "requested by the operator" });
        agent_answer(ret, json_pack("{s:b}", "standby", req.on));
}

/* ---- POST /v1/upkeep ---- */

/* Sets whether this machine is running a maintenance step. While it is, no other master starts one. */
void agent_control_maintenance(void *userdata, const struct control_request *q, struct control_page *ret) {
        CLEANUP(json_decrefp) json_t *doc = NULL;
        struct agent *a = userdata;
        struct agent_request req;

        if (!parse_switch(q, &doc, &req, ret))
                return;
        a->maintenance = req.on;
        agent_services_maintenance(a, req.on && req.services);
        agent_exchange_changed(a);
        agent_answer(ret, json_pack("{s:b}", "upkeep", req.on));
}

/* ---- POST /v1/keys/reload ---- */

static void answer_keys(const struct agent *a, struct control_page *ret) {
        json_t *files = json_array();

        for (size_t i = 0; i < a->n_keys; i++) {
                const struct agent_keys *k = &a->keys[i];

                if (*k->problem) {
                        json_decref(files);
                        control_refuse(ret, 422, "%s%s", k->problem,
                                       k->good ? " (the previous keys remain in use)" : "");
                        return;
                }
                json_array_append_new(files, json_pack("{s:s, s:i}", "file", k->path, "sends",
                                                       (int)k->keys.v[k->keys.send].id));
        }
        agent_answer(ret, json_pack("{s:o}", "keys", files));
}

/* Responds after the worker, which may wait for a disk, has read the files. */
void agent_control_reload(void *userdata, const struct control_request *q, struct control_page *ret) {
        struct agent *a = userdata;

        if (a->n_waits_for_keys == AGENT_WAITING) {
                control_refuse(ret, 503, "too many concurrent reload requests");
                return;
        }
        agent_keys_reload(a);
        if (!agent_keys_reading(a)) { /* no key files are configured */
                answer_keys(a, ret);
                return;
        }
        a->waits_for_keys[a->n_waits_for_keys++] = q->ticket;
        ret->status = CONTROL_LATER;
}

void agent_control_keys_read(struct agent *a) {
        size_t n = a->n_waits_for_keys;

        if (agent_keys_reading(a))
                return;
        a->n_waits_for_keys = 0;
        for (size_t i = 0; i < n; i++) {
                struct control_page page = { 0 };

                answer_keys(a, &page);
                control_answer(a->waits_for_keys[i], &page);
        }
}
