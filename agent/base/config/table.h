/* The macros for the rows of the field tables. Private to tables*.c. */
#ifndef AGENT_CONFIG_TABLE_H
#define AGENT_CONFIG_TABLE_H

#include "agent/base/config/fields.h"

#define AT(member) .offset = offsetof(struct config, member), .size = sizeof(((struct config *)0)->member)
#define IN(type, member) .offset = offsetof(struct type, member), .size = sizeof(((struct type *)0)->member)
#define FROM(member)     .offset = offsetof(struct config, member)
/* Required in each stored field of a document or GROUP, and valid for all that the field contains: RESTART or
 * NO_RESTART (enum field_agent), and ALL or MASTERS (enum field_nodes). */
#define USE(restart, readers) .agent = FIELD_AGENT_##restart, .nodes = FIELD_NODES_##readers
/* A known field that is rejected, with the reason or the alternative. */
#define REFUSED(name, why) { .key = (name), .refused = (why) }
/* A field that accepts only its default value. */
#define ONLY(name, value, why) { .key = (name), .ops = &op_only, .def = (value), .refused = (why) }
#define GROUP(name, ...)       SUBTABLE(name, op_map, __VA_ARGS__)
#define LOCAL_ETCD(...)        SUBTABLE("local", op_local_etcd, __VA_ARGS__)
#define SUBTABLE(name, group, ...)                                                                           \
        {                                                                                                    \
                .key = (name), .ops = &(group), .sub = (const struct field[]) {                              \
                        __VA_ARGS__, { 0 }                                                                   \
                }                                                                                            \
        }
/* A list of maps. `type` is the item's type. */
#define LIST(type, table)  .size = sizeof(struct type), .ops = &op_list, .sub = (table)
#define KEYED(type, table) .size = sizeof(struct type), .ops = &op_keyed, .sub = (table)
#define MS(n)              (UINT64_C(1000) * (n))
#define SEC(n)             (UINT64_C(1000000) * (n))
#define TIMEOUT            .min = SEC(1), .max = SEC(3600)

#endif
