/* The framing of etcd's write-ahead log (WAL). A frame is a little-endian length of eight bytes, whose top
 * byte gives the padding, and a walpb.Record that is padded to a multiple of eight bytes. */
#ifndef AGENT_RECOVER_WAL_H
#define AGENT_RECOVER_WAL_H

#include "agent/base/clients/pb.h"
#include <stdio.h>

enum wal_record { WAL_METADATA = 1, WAL_ENTRY, WAL_STATE, WAL_CRC, WAL_SNAPSHOT };
enum { WAL_FIELD_TYPE = 1, WAL_FIELD_CRC, WAL_FIELD_DATA };
enum { WAL_CHANGES_MEMBERS = 1 }; /* the entry type EntryConfChange */

struct wal {
        FILE *file;
        uint32_t crc; /* of all data so far, including earlier files */
        bool failed;  /* out of memory */
};
/* Continues a CRC-32C. Not thread-safe. */
uint32_t wal_crc(uint32_t crc, const uint8_t *data, size_t size);
/* Appends a record. The caller checks w->failed and the stream. */
void wal_append(struct wal *w, uint64_t type, const uint8_t *data, size_t size);

#endif
