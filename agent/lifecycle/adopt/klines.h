/* The line preprocessor of keepalived.conf(5), which runs before statements are parsed. It resolves
 * conditions ("@ID ...", "@^ID ...") and parameters ("$NAME=VALUE", "$NAME", "${NAME}").
 *
 * Repetitions (~SEQ) and random numbers are rejected, with file and line. */
#ifndef AGENT_ADOPT_KLINES_H
#define AGENT_ADOPT_KLINES_H

#include "agent/base/common/error.h"

enum { KLINES_MAX_PARAMETERS = 64, KLINES_ID_SIZE = 256 };

/* Separates the lines that one source line expands to. It ends a statement without advancing the line
 * number. */
#define KLINES_BREAK '\v'

/* The preprocessor's state. Parameters carry over from file to file. */
struct klines {
        char id[KLINES_ID_SIZE]; /* the ID that conditions match; "" when parsing from memory */
        char *names[KLINES_MAX_PARAMETERS], *values[KLINES_MAX_PARAMETERS];
        size_t n;
        unsigned steps; /* work done, to limit the expansion of parameters */
        unsigned line;  /* of the first condition; 0: there is none */
        char *file;     /* of that line */
};

/* Determines the configuration ID of keepalived on this host, or under `root`: the ID in its service's
 * options, or else the hostname up to the first dot. */
void klines_id(const char *root, char out[KLINES_ID_SIZE]);

/* A text that is being read. Lines are expanded on demand, because the definitions in an included file
 * apply to the lines after the include. */
struct klines_source {
        char *text; /* NUL-terminated; modified in place */
        const char *file;
        unsigned line; /* initially 0 */
        char *made;    /* the last line, if it was expanded */
};

/* Reads the next line with its line break, or several lines if parameters expand to them. The result is
 * valid until the next call, and has as many line breaks as the source text. Returns 1, 0 at the end of
 * the text, -EINVAL with *e, or -ENOMEM. */
[[nodiscard]] int klines_next(struct klines *k, struct klines_source *s, const char **ret, size_t *ret_size,
                              struct error *e);
void klines_done(struct klines *k);

#endif
