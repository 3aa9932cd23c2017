/* The rule for commands that delete or overwrite. Before its first change, a command works out what it would
 * lose for good, and passes that to destroy_decide(). It keeps what it can keep, and says where. If it would
 * break a working quorum, it refuses. --yes only answers the question of prompt_confirm(), so it is not among
 * the facts. Pure. */
#ifndef AGENT_BASE_DESTROY_H
#define AGENT_BASE_DESTROY_H

/* The members of a set of losses. An emptyDir is not a loss. */
enum destroy_loss {
        DESTROY_QUORUM = 1 << 0,    /* a quorum that works now */
        DESTROY_ETCD_DATA = 1 << 1, /* the last copy of etcd's data */
        DESTROY_KEY = 1 << 2,       /* the last copy of a key */
        DESTROY_VOLUME = 1 << 3,    /* a persistent volume, also through a second pod that writes to it */
        DESTROY_POD = 1 << 4,       /* a pod that no controller creates again */
};

struct destroy_facts {
        unsigned at_risk;  /* what the command would lose. A loss that it cannot rule out belongs here */
        unsigned keepable; /* what it could keep, and still do its work */
        bool discard;      /* the operator has given the command's option to keep nothing, such as --prune */
};

enum destroy_action {
        DESTROY_PROCEED, /* nothing is lost */
        DESTROY_ASK,     /* name the losses, then call prompt_confirm() */
        DESTROY_REFUSE,  /* change nothing */
};

struct destroy_decision {
        enum destroy_action action;
        unsigned keep, lose; /* disjoint parts of at_risk; both are empty after a refusal */
};

struct destroy_decision destroy_decide(struct destroy_facts f);

#endif
