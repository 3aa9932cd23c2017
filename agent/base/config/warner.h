/* The receiver of configuration warnings. Private to this folder. */
#ifndef AGENT_CONFIG_WARNER_H
#define AGENT_CONFIG_WARNER_H

#include "agent/base/config/settings.h"

struct warner {
        void (*warn)(void *userdata, const char *text);
        void *userdata;
};

void config_warn(const struct warner *w, const char *fmt, ...) PRINTF_LIKE(2, 3);
void config_warn_ports(const struct warner *w, const struct config *c);

#endif
