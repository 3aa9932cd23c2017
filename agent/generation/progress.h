/* How a change goes from master to master: whose go it is, and what comes after. Pure: each function changes
 * the record in memory, and the caller writes it by compare-and-set.
 *
 * Claims, which tests/unit/declared/test_progress.c tries on random histories:
 *
 *   C1  apart from DECLARED_PREPARE, it is the go of one master at most
 *   C2  a master is in `touched` before it changes anything, so each way back includes it
 *   C3  what one master has refuted begins on no other, until a person says so
 *   C4  a generation is proven only when each listed master has it; a master that is off is waited for
 *   C5  a change that ends otherwise leaves each listed master with the proven generation
 *   C6  once `passed`, no way back begins but of a master that has refuted it, and that only if it is alone
 *
 * `listed` is a JSON array: the names of the masters, as etcd has them now. */
#ifndef AGENT_GENERATION_PROGRESS_H
#define AGENT_GENERATION_PROGRESS_H

#include "agent/generation/record.h"

bool names_have(const json_t *names, const char *name);

/* With route, kind, options and the lists of masters set. */
void progress_begin(struct declared *d, int64_t id);

/* Versions fall on this way: kubelets before API servers, these before etcd. */
bool progress_descends(const struct declared *d);
/* The master that is waited for, of several the first. NULL: none is, and progress_advance() is due, unless
 * it is halted or over. Borrowed. */
const char *progress_whose(const struct declared *d, const json_t *listed);
/* Has this master something to do: its part, or progress_advance()? */
bool progress_concerns(const struct declared *d, const json_t *listed, const char *name);
/* Have all others done this stage? */
bool progress_is_last(const struct declared *d, const json_t *listed, const char *name);

/* Before it changes its files or the cluster's objects. False: the record says so already. */
bool progress_touch(struct declared *d, const char *name);
/* It has done its part of this stage. */
void progress_done(struct declared *d, const json_t *listed, const char *name);
/* Past each stage in which nobody is waited for: perhaps to the next generation, or to the end. */
void progress_advance(struct declared *d, const json_t *listed);

void progress_refute(struct declared *d, const json_t *listed, const char *name, const char *why);
/* A person: back to the proven generation; forth again. */
void progress_undo(struct declared *d, const json_t *listed);
void progress_again(struct declared *d);
/* For people, at the end. Each text once; the first 32 stay. */
void progress_note(struct declared *d, const char *text);

#endif
