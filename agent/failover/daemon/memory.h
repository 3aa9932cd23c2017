/* Memory locking for a process with deadlines, which must never wait for a page to be read from disk.
 *
 * Locking whole mappings would pin 20 MiB of linked libraries, of which a running agent uses a quarter.
 * Pages are therefore locked on first use (MCL_ONFAULT). Pages that time-critical code may need for the
 * first time are faulted in immediately: the program itself, the C library, libmnl (which adds and
 * announces the VIP), and the stack. Pages that only the startup needed are released first. libcrypto is
 * the largest part of what remains. */
#ifndef AGENT_DAEMON_MEMORY_H
#define AGENT_DAEMON_MEMORY_H

/* Locks the memory. Call it once, after initialization and before any time-critical work. Returns 0, or a
 * negative errno if locking is not permitted (RLIMIT_MEMLOCK without CAP_IPC_LOCK). The process can
 * continue in that case. */
int memory_lock(void);

#endif
