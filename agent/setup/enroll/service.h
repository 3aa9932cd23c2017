/* triarch-enroll.service: the listening sockets and the lifetime of the enrollment server. */
#ifndef AGENT_ENROLL_SERVICE_H
#define AGENT_ENROLL_SERVICE_H

#include "agent/base/common/error.h"

/* Serves until no client has connected for idle_s seconds. Uses the sockets that systemd passed, unless
 * `listen_on` gives an ADDRESS:PORT. Returns 0, or a negative errno with *e. */
[[nodiscard]] int enroll_service_run(const char *root, const char *listen_on, unsigned idle_s,
                                     struct error *e);

#endif
