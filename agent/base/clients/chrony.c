#include "agent/base/clients/chrony.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/util/macros.h"
#include "vrrp/protocol/bytes.h"
#include <arpa/inet.h>
#include <errno.h>
#include <math.h>
#include <poll.h>
#include <sys/random.h>
#include <sys/socket.h>

enum {
        VERSION = 6,
        TYPE_REQUEST = 1,
        TYPE_REPLY = 2,
        COMMAND_TRACKING = 33,
        REPLY_TRACKING = 5,
        COMMAND_SOURCE = 15,
        REPLY_SOURCE = 3,
        SOURCE_SELECTED = 0,
        SOURCE_REFERENCE_CLOCK = 2,
        SOURCES_MAX = 64,
        STATUS_SUCCESS = 0,
        FAMILY_IPV4 = 1,
        FAMILY_IPV6 = 2,
        LEAP_LAST = 3,
};
constexpr uint32_t HIGH_SECONDS_ABSENT = 0x7fffffff;

/* Reads chrony's float format: a signed 7-bit exponent and a signed 25-bit coefficient without a hidden
 * bit. */
static double read_float(struct vrrp_reader *r) {
        uint32_t x = vrrp_read_u32(r);
        int32_t exponent = (int32_t)(x >> 25), coefficient = (int32_t)(x & 0x1ffffff);

        if (exponent >= 64)
                exponent -= 128;
        if (coefficient >= 1 << 24)
                coefficient -= 1 << 25;
        return ldexp(coefficient, exponent - 25);
}

static struct timespec read_timespec(struct vrrp_reader *r) {
        uint32_t high = vrrp_read_u32(r), low = vrrp_read_u32(r), ns = vrrp_read_u32(r);

        if (high == HIGH_SECONDS_ABSENT)
                high = 0;
        if (ns > 999999999)
                r->bad = true;
        return (struct timespec){ .tv_sec = (time_t)((uint64_t)high << 32 | low), .tv_nsec = (long)ns };
}

static void read_address(struct vrrp_reader *r, char out[46]) {
        const uint8_t *p = vrrp_read(r, 16);
        uint16_t family = vrrp_read_u16(r);

        vrrp_read_u16(r);
        out[0] = '\0';
        if (p && family == FAMILY_IPV4)
                inet_ntop(AF_INET, p, out, 46);
        else if (p && family == FAMILY_IPV6)
                inet_ntop(AF_INET6, p, out, 46);
}

/* Pads the request to the length of the reply, because chronyd ignores a request that is shorter than its
 * reply. */
static void put_request(uint8_t out[CHRONY_REQUEST_SIZE], uint16_t command, uint32_t sequence,
                        uint16_t attempt) {
        memset(out, 0, CHRONY_REQUEST_SIZE);
        out[0] = VERSION;
        out[1] = TYPE_REQUEST;
        vrrp_put_u16(out + 4, command);
        vrrp_put_u16(out + 6, attempt);
        vrrp_put_u16(out + 8, (uint16_t)(sequence >> 16));
        vrrp_put_u16(out + 10, (uint16_t)sequence);
}

void chrony_request_tracking(uint8_t out[CHRONY_REQUEST_SIZE], uint32_t sequence, uint16_t attempt) {
        put_request(out, COMMAND_TRACKING, sequence, attempt);
}

/* Leaves the reader at the reply's data. */
static int parse_header(struct vrrp_reader *r, uint32_t sequence, uint16_t want_command, uint16_t want_reply,
                        uint16_t *ret_status) {
        uint8_t version = vrrp_read_u8(r), type = vrrp_read_u8(r);
        uint16_t reserved = vrrp_read_u16(r), command = vrrp_read_u16(r), reply = vrrp_read_u16(r),
                 status = vrrp_read_u16(r);
        uint32_t echoed;

        vrrp_read(r, 6);
        echoed = vrrp_read_u32(r);
        vrrp_read(r, 8);
        if (r->bad || version != VERSION || type != TYPE_REPLY || reserved != 0 || command != want_command ||
            echoed != sequence)
                return -EBADMSG;
        *ret_status = status;
        if (status != STATUS_SUCCESS)
                return -EPROTO;
        return reply == want_reply ? 0 : -EBADMSG;
}

static void parse_data(struct vrrp_reader *r, struct chrony_tracking *t) {
        t->ref_id = vrrp_read_u32(r);
        read_address(r, t->source);
        t->stratum = vrrp_read_u16(r);
        t->leap = vrrp_read_u16(r);
        t->ref_time = read_timespec(r);
        t->correction = read_float(r);
        vrrp_read(r, 20); /* last and RMS offset, frequency, residual frequency, skew */
        t->root_delay = read_float(r);
        t->root_dispersion = read_float(r);
        t->update_interval = read_float(r);
}

int chrony_parse_tracking(const uint8_t *data, size_t size, uint32_t sequence, struct chrony_tracking *ret,
                          uint16_t *ret_status) {
        struct vrrp_reader r = { .p = data, .left = size };
        struct chrony_tracking t = { 0 };
        int k = parse_header(&r, sequence, COMMAND_TRACKING, REPLY_TRACKING, ret_status);

        if (k < 0)
                return k;
        parse_data(&r, &t);
        if (r.bad || t.leap > LEAP_LAST)
                return -EBADMSG;
        *ret = t;
        return 0;
}

int chrony_parse_source(const uint8_t *data, size_t size, uint32_t sequence, time_t now,
                        struct chrony_tracking *t) {
        struct vrrp_reader r = { .p = data, .left = size }, address;
        struct chrony_tracking source = *t;
        uint16_t status, stratum, state, mode, reach;
        int k = parse_header(&r, sequence, COMMAND_SOURCE, REPLY_SOURCE, &status);

        if (k < 0)
                return k;
        address = r;
        source.ref_id = vrrp_read_u32(&address);
        read_address(&r, source.source);
        vrrp_read_u16(&r); /* poll */
        stratum = vrrp_read_u16(&r);
        source.stratum = (uint16_t)(stratum + 1);
        state = vrrp_read_u16(&r);
        mode = vrrp_read_u16(&r);
        vrrp_read_u16(&r); /* flags */
        reach = vrrp_read_u16(&r);
        source.ref_time = (struct timespec){ .tv_sec = now - (time_t)vrrp_read_u32(&r) };
        vrrp_read(&r, 8); /* the last sample's offsets */
        source.root_dispersion = read_float(&r);
        if (r.bad)
                return -EBADMSG;
        if (stratum == t->stratum + 1 && reach != 0)
                memcpy(t->follower, source.source, sizeof t->follower);
        if (state != SOURCE_SELECTED || reach == 0)
                return 0;
        if (mode == SOURCE_REFERENCE_CLOCK)
                source.source[0] = '\0'; /* its address field holds the reference ID */
        *t = source;
        return 1;
}

int chrony_open(uint16_t port) {
        struct sockaddr_in to = { .sin_family = AF_INET,
                                  .sin_port = htons(port),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        CLEANUP(closep) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

        if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof to) < 0)
                return -errno;
        return TAKE_FD(fd);
}

int chrony_send(int fd, struct chrony_exchange *x) {
        uint8_t request[CHRONY_REQUEST_SIZE];

        *x = (struct chrony_exchange){ 0 };
        if (getrandom(&x->sequence, sizeof x->sequence, GRND_NONBLOCK) != sizeof x->sequence)
                return -EAGAIN; /* no entropy yet, early during boot */
        chrony_request_tracking(request, x->sequence, 0);
        return send(fd, request, sizeof request, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

static int request_next_source(int fd, struct chrony_exchange *x) {
        uint8_t request[CHRONY_REQUEST_SIZE];

        put_request(request, COMMAND_SOURCE, ++x->sequence, 0);
        vrrp_put_u16(request + 22, (uint16_t)x->sources++); /* the low half of the index */
        return send(fd, request, sizeof request, MSG_NOSIGNAL) < 0 ? -errno : -EAGAIN;
}

static int handle_reply(int fd, struct chrony_exchange *x, const uint8_t *reply, size_t size) {
        uint16_t status;
        int r = x->sources ? chrony_parse_source(reply, size, x->sequence, time(NULL), &x->tracking)
                           : chrony_parse_tracking(reply, size, x->sequence, &x->tracking, &status);

        if (r == -EPROTO && x->sources)
                return 0; /* the end of the list */
        if (r < 0)
                return r;
        return x->tracking.ref_id == CHRONY_REF_LOCAL && x->sources < SOURCES_MAX ? request_next_source(fd, x)
                                                                                  : 0;
}

int chrony_receive(int fd, struct chrony_exchange *x) {
        uint8_t reply[CHRONY_REPLY_MAX];
        ssize_t n;
        int r;

        do {
                n = recv(fd, reply, sizeof reply, 0);
                if (n < 0)
                        return -errno;
                r = handle_reply(fd, x, reply, (size_t)n);
        } while (r == -EBADMSG);
        return r;
}

int chrony_query(uint16_t port, unsigned timeout_ms, struct chrony_tracking *ret) {
        int64_t left_us, end_us = monotonic_us() + (int64_t)timeout_ms * 1000;
        CLEANUP(closep) int fd = chrony_open(port);
        struct chrony_exchange x;
        int r;

        if (fd < 0)
                return fd;
        if ((r = chrony_send(fd, &x)) < 0)
                return r;
        while ((left_us = end_us - monotonic_us()) >= 0) {
                struct pollfd p = { .fd = fd, .events = POLLIN };

                if (poll(&p, 1, (int)(left_us / 1000) + 1) < 0 && errno != EINTR)
                        return -errno;
                if ((r = chrony_receive(fd, &x)) == 0)
                        *ret = x.tracking;
                if (r != -EAGAIN)
                        return r;
        }
        return -ETIMEDOUT;
}
