#include "agent/base/common/destroy.h"

struct destroy_decision destroy_decide(struct destroy_facts f) {
        const unsigned keep = f.discard ? 0 : f.at_risk & f.keepable;
        const unsigned lose = f.at_risk & ~keep;

        if ((f.at_risk & DESTROY_QUORUM) && !f.discard)
                return (struct destroy_decision){ .action = DESTROY_REFUSE };
        return (struct destroy_decision){ lose ? DESTROY_ASK : DESTROY_PROCEED, keep, lose };
}
