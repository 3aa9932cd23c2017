/* Base64 for texts such as PEM, in allocated strings. */
#ifndef PKI_BASE64_H
#define PKI_BASE64_H

/* Returns the encoding as one malloc'ed line, or NULL if out of memory. */
char *pki_base64_encode(const char *text);
/* Decodes the text, skipping white space. *ret is malloc'ed. Returns -EINVAL if the text is not base64 or
 * the result contains a NUL byte. */
int pki_base64_decode(const char *text, char **ret);

#endif
