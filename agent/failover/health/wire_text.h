/* A text in a health message: one byte of length, then printable ASCII. Other characters become '?'. Pure. */
#ifndef AGENT_HEALTH_WIRE_TEXT_H
#define AGENT_HEALTH_WIRE_TEXT_H

#include "vrrp/protocol/bytes.h"

void wire_text_write(struct vrrp_writer *w, const char *text);      /* at most 255 characters */
void wire_text_read(struct vrrp_reader *r, char *out, size_t size); /* truncates a longer text */

#endif
