#include "agent/setup/init/crash_loop.h"

enum { KUBELET_EXITS = 2, SHORT_LIFE_US = 15000000, BACK_OFF_US = 10000000 };
constexpr double KUBELET_GRACE_S = 15;

bool crash_loop_kubelet(struct kubelet_exits *k, unsigned counter, double elapsed_s) {
        bool exited = k->sampled && counter > k->counter;

        if (exited)
                k->exits += counter - k->counter;
        else if (counter < k->counter) /* the operator has restarted it */
                k->exits = 0;
        k->sampled = true;
        k->counter = counter;
        return exited && k->exits >= KUBELET_EXITS && elapsed_s >= KUBELET_GRACE_S;
}

bool crash_loop_pod(struct pod_exits *p, const struct cri_exited *last, int64_t since_us) {
        if (last->status == 0 || last->finished_us - last->created_us >= SHORT_LIFE_US) {
                p->first_us = 0;
                return false;
        }
        if (p->first_us == 0)
                p->first_us = last->created_us;
        return last->created_us >= since_us && last->created_us - p->first_us >= BACK_OFF_US;
}
