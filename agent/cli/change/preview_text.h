/* The preview of a change as text. Findings and diffs that several masters share are
 * printed once. */
#ifndef AGENT_CLI_CHANGE_PREVIEW_TEXT_H
#define AGENT_CLI_CHANGE_PREVIEW_TEXT_H

#include "agent/lifecycle/rollout/propose/preview.h"

struct preview_style {
        bool diff;        /* an upgrade shows its diffs; other changes always do */
        bool brief;       /* an upgrade leaves out the notes and the workers' commands */
        const char *next; /* the command that would start the upgrade, or NULL */
};

/* Prints everything but the steps. An upgrade begins with the verdict and a table of versions. */
void preview_print(const struct preview *p, const struct preview_style *style, FILE *f);
/* Prints the commands for the workers that need action. */
void preview_print_workers(const struct preview_workers *all, FILE *f);

#endif
