/* A writer for YAML text in memory, based on libyaml's emitter. Errors (out of memory) are sticky: later
 * calls do nothing, and yaml_out_end() reports the error. */
#ifndef TEMPLATES_YAML_OUT_H
#define TEMPLATES_YAML_OUT_H

#include <stddef.h>
#include <yaml.h>

struct yaml_out {
        yaml_emitter_t em;
        char *text;
        size_t size, room;
        bool as_kubeadm; /* write trees like ynode_render_as_kubeadm() */
        bool failed;
};

void yaml_out_begin(struct yaml_out *o);
/* Finishes the text and releases `o`, even on error. *ret is malloc'ed and has a NUL after *ret_size
 * bytes. Returns 0 or -ENOMEM. */
int yaml_out_end(struct yaml_out *o, char **ret, size_t *ret_size);

void yaml_out_document(struct yaml_out *o);
void yaml_out_document_end(struct yaml_out *o);
void yaml_out_map(struct yaml_out *o);
void yaml_out_map_end(struct yaml_out *o);
void yaml_out_list(struct yaml_out *o);
void yaml_out_list_end(struct yaml_out *o);
/* Writes a string, and quotes it if YAML could parse it as another type. */
void yaml_out_text(struct yaml_out *o, const char *value);
/* Writes a number, a boolean or one of our own keys without quotes. */
void yaml_out_plain(struct yaml_out *o, const char *value);

#endif
