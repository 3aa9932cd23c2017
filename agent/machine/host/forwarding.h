/* The kernel's switches for IP forwarding. */
#ifndef AGENT_HOST_FORWARDING_H
#define AGENT_HOST_FORWARDING_H

enum { HOST_FORWARDING_KEY = 64 };

/* Tells whether the kernel forwards the packets of an address family that arrive on `interface`, which may be
 * "". Writes the sysctl that must be set to 1, or "". A switch that cannot be read counts as on. May block.
 */
bool host_forwards(int family, const char *interface, char ret_key[HOST_FORWARDING_KEY]);

#endif
