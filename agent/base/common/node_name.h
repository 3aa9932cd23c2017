/* The size of a buffer for a node name: a DNS subdomain (RFC 1123) and its NUL. */
#ifndef AGENT_BASE_NODE_NAME_H
#define AGENT_BASE_NODE_NAME_H

enum { NODE_NAME_SIZE = 254 };

#endif
