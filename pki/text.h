/* Text as people save it: editors and shells of Windows put a byte-order mark in front, and some write
 * UTF-16. */
#ifndef PKI_TEXT_H
#define PKI_TEXT_H

#include <stdbool.h>
#include <stddef.h>

/* file_read() (agent/util/file.h) without a UTF-8 mark at the beginning; -EILSEQ: it is UTF-16, which
 * nothing here reads. */
int pki_text_read(const char *path, size_t max, char **ret, size_t *ret_size);
/* For what a command line names: "-" is standard input, and a pipe is read to its end, too, which is waited
 * for. */
int pki_text_read_given(const char *path, size_t max, char **ret, size_t *ret_size);
/* The same with a text that is here already. */
int pki_text_settle(char *text, size_t *size);
/* Neither with a mark nor UTF-16: for what other programs read, too, and not all of them as well. */
bool pki_text_is_plain(const char *text, size_t size);
/* Why it returned r, with the remedy, to follow "FILE: cannot be read: ". */
const char *pki_text_why(int r);

#endif
