/* The scheduling policy that lets the agent meet its deadlines while the CPU is busy. */
#ifndef AGENT_DAEMON_REALTIME_H
#define AGENT_DAEMON_REALTIME_H

/* Sets SCHED_RR for the calling thread. Its children and new threads do not inherit the policy. Returns 0
 * or a negative errno; -EPERM without root, CAP_SYS_NICE or RLIMIT_RTPRIO. */
int realtime_policy(void);

#endif
