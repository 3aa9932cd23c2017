#include "agent/lifecycle/recover/wal.h"
#include "agent/base/util/macros.h"
#include <endian.h>

uint32_t wal_crc(uint32_t crc, const uint8_t *data, size_t size) {
        static uint32_t table[256];

        for (uint32_t i = 0; !table[255]; i++) {
                table[i] = i;
                for (unsigned bit = 0; bit < 8; bit++)
                        table[i] = table[i] >> 1 ^ (table[i] & 1 ? 0x82f63b78 : 0);
        }
        crc = ~crc;
        for (size_t i = 0; i < size; i++)
                crc = crc >> 8 ^ table[(crc ^ data[i]) & 0xff];
        return ~crc;
}

void wal_append(struct wal *w, uint64_t type, const uint8_t *data, size_t size) {
        CLEANUP(pb_out_done) struct pb_out record = { 0 };
        uint64_t padding, length, zeroes = 0;

        w->crc = wal_crc(w->crc, data, size);
        pb_number(&record, WAL_FIELD_TYPE, type);
        pb_number(&record, WAL_FIELD_CRC, w->crc);
        pb_bytes(&record, WAL_FIELD_DATA, data, size);
        if ((w->failed |= record.failed))
                return;
        padding = -record.size & 7;
        length = htole64(record.size | (padding ? (0x80 | padding) << 56 : 0));
        fwrite(&length, sizeof length, 1, w->file);
        fwrite(record.data, 1, record.size, w->file);
        fwrite(&zeroes, 1, (size_t)padding, w->file);
}
