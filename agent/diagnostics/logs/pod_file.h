/* One log file of a container, plain or compressed with gzip.
 *
 * A time window in a plain file is found by bisection, which assumes that the timestamps increase. They do
 * not if the clock was set back, so the reader also samples timestamps at doubling distances on both sides of
 * the window. A step that hides lines of the window is larger than its distance from the window, and
 * therefore shows as a decrease between two samples, unless the rate of logging changed greatly. After a
 * decrease, the whole file is read. */
#ifndef AGENT_LOGS_POD_FILE_H
#define AGENT_LOGS_POD_FILE_H

#include "agent/diagnostics/logs/cri_format.h"
#include <sys/types.h>

/* The two streams of a container are stamped separately, so their lines can be out of order by this much. */
constexpr int64_t LOG_TOLERANCE_NS = LOG_SECOND;

struct pod_file {
        int fd;
        bool compressed;
        off_t size; /* when it was opened; lines that are written later may not be read */
        int64_t modified_ns;
};
#define POD_FILE_INIT { .fd = -1 }

/* All functions return 0 or a negative errno. -EBADMSG means that compressed data is damaged. */
int pod_file_open(const char *path, struct pod_file *ret);
void pod_file_close(struct pod_file *f);

/* Gets the file's first timestamp. Returns -ENODATA if there is none near its beginning. */
int pod_file_first(const struct pod_file *f, int64_t *ret_ns);
/* Returns the offset of the first line in the last `bytes` bytes of a plain file. */
off_t pod_file_tail(const struct pod_file *f, off_t bytes);
/* Passes on all lines from an offset, which must be 0 for a compressed file. A partial line at the end
 * stays in the parser: flush it, unless the container's next file is read with the same parser. */
int pod_file_read(const struct pod_file *f, off_t from, struct cri_parser *p);
/* Does the same for the lines of a window, and some lines around it. on_line may lower *until_ns. */
int pod_file_read_window(const struct pod_file *f, int64_t since_ns, const int64_t *until_ns,
                         struct cri_parser *p);

#endif
