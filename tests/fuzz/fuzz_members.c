/* Lists of members: what is accepted is a valid list, and written again it is the same. */
#include "agent/setup/reset/steps.h"
#include "agent/state/members/list.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/retired.h"
#include "agent/state/members/vip_record.h"
#include "tests/unit/lease_look.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void again(const struct vrrp_list *list) {
        struct vrrp_list same;
        json_t *o = members_to_json(list);

        if (o && (members_from_json(o, &same) < 0 || !vrrp_list_equal(list, &same)))
                abort();
        json_decref(o);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        struct vip_record record;
        struct vrrp_list list;
        struct vip_seen seen;
        struct retired retired;
        struct lost gone;

        if (members_parse((const char *)data, size, "x", &list, NULL) == 0)
                again(&list);
        if (vip_record_parse((const char *)data, size, &record) == 0)
                again(&record.list);
        (void)vip_seen_parse((const char *)data, size, &seen);
        (void)retired_parse((const char *)data, size, &retired);
        (void)reset_journal_parse((const char *)data, size, &(struct reset_journal){ 0 });
        if (lost_parse((const char *)data, size, &gone) == 0) {
                CLEANUP(freep) char *text = lost_render(&gone);

                if (text && lost_parse(text, strlen(text), &gone) < 0)
                        abort();
        }
        return 0;
}
