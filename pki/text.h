/* Readers for text files that users write. Editors and shells on Windows add a byte-order mark, and some
 * of them write UTF-16. */
#ifndef PKI_TEXT_H
#define PKI_TEXT_H

#include <stddef.h>

/* Reads like file_read() (agent/base/util/file.h), and strips a leading UTF-8 byte-order mark. Returns
 * -EILSEQ for UTF-16, which is not supported. */
int pki_text_read(const char *path, size_t max, char **ret, size_t *ret_size);
/* Reads like pki_text_read(), for a path from the command line. "-" means standard input. A pipe is also
 * accepted, and the call blocks until its end. */
int pki_text_read_given(const char *path, size_t max, char **ret, size_t *ret_size);
/* Strips the byte-order mark from a text in memory. Returns -EILSEQ for UTF-16. */
int pki_text_settle(char *text, size_t *size);
/* Returns true if the text has no byte-order mark and is not UTF-16. Use it for files that are shared with
 * less tolerant programs. */
bool pki_text_is_plain(const char *text, size_t size);
/* Describes the error r of a reader, with a remedy, as text to follow "FILE: failed to read: ". */
const char *pki_text_strerror(int r);

#endif
