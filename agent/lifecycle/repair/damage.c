#include "agent/lifecycle/repair/damage.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/lifecycle/maintenance/facts.h"
#include <sys/param.h>
#include <sys/stat.h>

enum { FRESH_S = 420 }; /* the kubelet restarts a container after at most five minutes */

/* The wording of etcd 3.5 and 3.6. */
static const char *const signs[] = {
        /* The write-ahead log. etcd reports most startup errors as "discovery failed". */
        "crc mismatch",
        "discovery failed: proto:", /* a space or a no-break space follows */
        "failed to read WAL, cannot be repaired",
        "max entry size limit exceeded",
        "wal: file not found",
        "wal: file sequence numbers",
        "cannot use none as id", /* the first record, which has the member ID, is missing */
        /* The log has lost entries that this member had acknowledged. */
        "Was the raft log corrupted, truncated, or lost?",
        " state.commit ",
        /* The database. */
        "failed to open database: invalid database",
        "failed to open database: checksum error",
        "failed to open database: file size too small",
        "assertion failed: Page expected to be",
        "has unexpected type/flags",
        "invalid freelist page",
        "freepages: failed to get all reachable pages",
        "failed to unmarshal mvccpb.KeyValue",
        "failed to Unmarshal lease proto item",
        /* The database is older than the log, or missing. */
        "snap: snapshot file doesn't exist",
        "does not match with snapshot (index",
        "of the backend is missing",
};

/* Causes that new data would not fix. They count anywhere in the log: on a full disk, etcd fails to fix a
 * torn last record, and its fatal error names only that record. */
static const char *const other_causes[] = {
        "no space left",         "quota exceeded",     "permission denied",      "operation not permitted",
        "read-only file system", "input/output error", "cannot allocate memory", "too many open files",
};

static bool contains_any(const char *log, size_t size, const char *const *texts, size_t n) {
        for (size_t i = 0; i < n; i++)
                if (memmem(log, size, texts[i], strlen(texts[i])))
                        return true;
        return false;
}

/* bbolt maps the database into memory, so reading past the end of a truncated file raises SIGBUS. */
static bool is_truncated_database(const char *log, size_t size) {
        static const char signal[] = "[signal SIGBUS", frame[] = "go.etcd.io/bbolt";
        const size_t first_frames = 1500;
        const char *at = memmem(log, size, signal, strlen(signal));

        return at && memmem(at, MIN(size - (size_t)(at - log), first_frames), frame, strlen(frame));
}

static const char *find(const char *from, const char *end, const char *text) {
        return memmem(from, (size_t)(end - from), text, strlen(text));
}

/* Only bbolt's meta pages have checksums, so it follows the offsets in a garbled page until Go stops it. That
 * counts only while etcd loads the database: a race in a running etcd could crash in the same way. */
static bool is_garbled_page(const char *log, size_t size, const char *line) {
        static const char *const crashes[] = {
                "runtime error: slice bounds out of range",
                "runtime error: index out of range",
                "fatal error: fault",
        };
        static const char *const loaders[] = { "bbolt.Open(", "bbolt.(*DB).freepages",
                                               "etcdserver.NewServer(" };
        const char *end = log + size, *stack, *next_stack, *frame;

        if (!contains_any(line, strlen(line), crashes, ARRAY_SIZE(crashes)))
                return false;
        /* Go prints the goroutine that crashed first. */
        if (!(stack = find(log, end, " [running]:")))
                return false;
        if ((next_stack = find(stack, end, "goroutine ")))
                end = next_stack;
        frame = find(stack, end, "go.etcd.io/");
        if (!frame || frame != find(stack, end, "go.etcd.io/bbolt"))
                return false;
        return contains_any(frame, (size_t)(end - frame), loaders, ARRAY_SIZE(loaders));
}

bool damage_in_log(const char *log, size_t size, char line[LOG_TAIL_SIZE]) {
        if (!log_tail_pick(log, size, line) ||
            contains_any(log, size, other_causes, ARRAY_SIZE(other_causes)))
                return false;
        return contains_any(line, strlen(line), signs, ARRAY_SIZE(signs)) ||
               is_truncated_database(log, size) || is_garbled_page(log, size, line);
}

/* Files from the future are ignored: after a power cut, the clock may be years behind. */
bool damage_find(const char *root, char line[LOG_TAIL_SIZE]) {
        const time_t now = time(NULL), uptime = (time_t)(facts_now_us() / 1000000);
        time_t since = now - MIN(uptime, FRESH_S);
        CLEANUP(freep) char *log = NULL;
        char manifest[PATH_MAX];
        struct stat st;
        size_t size;

        *line = '\0';
        if (root_path(manifest, root, KUBE_ETCD_MANIFEST) < 0 || stat(manifest, &st) < 0)
                return false;
        if (st.st_mtime > since && st.st_mtime <= now)
                since = st.st_mtime;
        log = log_tail_read(root, "etcd", since, now + 1, &size);
        return log && damage_in_log(log, size, line);
}
