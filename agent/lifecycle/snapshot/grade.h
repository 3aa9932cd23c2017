/* The three verdicts on a snapshot. snapshot_check_verdict() gives them. */
#ifndef AGENT_SNAPSHOT_GRADE_H
#define AGENT_SNAPSHOT_GRADE_H

enum snapshot_grade {
        SNAPSHOT_GOOD,     /* current data, keys that decrypt it, and every file that a start needs */
        SNAPSHOT_DOUBTFUL, /* it restores, but the etcd member was not current */
        SNAPSHOT_UNUSABLE, /* an empty machine would not start from it */
};

/* Returns the word in messages, JSON and file names. */
static inline const char *snapshot_grade_name(enum snapshot_grade grade) {
        return grade == SNAPSHOT_GOOD ? "good" : grade == SNAPSHOT_DOUBTFUL ? "doubtful" : "unusable";
}

#endif
