#include "agent/base/clients/kube_event.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include <errno.h>
#include <openssl/sha.h>

static json_t *event_object(const struct kube_event *event) {
        const struct kube_ref *ref = &event->object;
        char now[TIME_TEXT_SIZE], text[1024], suffix[2 * 8 + 1];
        unsigned char digest[SHA256_DIGEST_LENGTH];

        snprintf(text, sizeof text, "%s%s", event->uid, event->occasion);
        SHA256((const unsigned char *)text, strlen(text), digest);
        hex_encode(digest, sizeof suffix / 2, suffix);
        time_text((struct timespec){ .tv_sec = time(NULL) }, now);
        return json_pack(
                "{s:s, s:s, s:{s:s, s:o}, s:{s:s, s:s, s:s?, s:s, s:s}, s:{s:s, s:s}, s:s, s:s, s:s, "
                "s:s, s:s, s:i}",
                "apiVersion", "v1", "kind", "Event", "metadata", "namespace",
                ref->namespace ? ref->namespace : "default", "name",
                json_sprintf("%.236s.%s", ref->name, suffix), "involvedObject", "apiVersion",
                ref->api_version, "kind", ref->kind, "namespace", ref->namespace, "name", ref->name, "uid",
                event->uid, "source", "component", event->component, "host", event->host, "type", event->type,
                "reason", event->reason, "message", event->message, "firstTimestamp", now, "lastTimestamp",
                now, "count", 1);
}

int kube_event_write(struct kube *k, const struct kube_event *event, struct error *e) {
        CLEANUP(jread_decref) json_t *object = event_object(event), *patch = NULL;
        struct kube_ref ref;
        int r = object ? kube_create(k, object, NULL, e) : error_memory(e);

        if (r != -EEXIST || !event->renew || (r = kube_ref_of(object, &ref, e)) < 0)
                return r;
        patch = json_pack("{s:O}", "lastTimestamp", json_object_get(object, "lastTimestamp"));
        return patch ? kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
}
