/* The table printer of all commands. A column is as wide as its widest cell on a terminal. Cells may be
 * untrusted text (agent/base/common/clean.h), and are never truncated. */
#ifndef AGENT_CLI_COMMON_TABLE_H
#define AGENT_CLI_COMMON_TABLE_H

#include "agent/base/common/clean.h"

enum { TABLE_COLUMNS_MAX = 8 };

/* The caller sets the first three fields and zeroes the others. */
struct table {
        size_t columns;
        int indent;
        bool kubeadm; /* kubeadm's layout: wider gaps, and empty cells stay blank */
        char **cells;
        size_t n;
        bool out_of_memory;
};

/* Appends a cell. A row ends after `columns` cells. An empty cell is printed as "-", except in the last
 * column. */
void table_cell(struct table *t, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Appends a cell for each string, up to a NULL. */
void table_cells(struct table *t, const char *const *texts);
#define TABLE_CELLS(t, ...) table_cells(t, (const char *const[]){ __VA_ARGS__, NULL })
/* Prints the rows and frees them. Reports on standard error if rows were lost for lack of memory. */
void table_flush(struct table *t, FILE *f);

#endif
