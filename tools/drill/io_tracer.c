/* Traces a process's changes to the files of one directory. It is preloaded into a node by `seriatim drill power`.
 *
 * SERIATIM_RECORD_FOLDER is the directory (an absolute path) and SERIATIM_RECORD_TO the trace file. Each operation that
 * changes data or directory entries is recorded before it starts, and a DONE record follows with its result; between
 * the two it may or may not have reached the disk. Syncs are recorded the same way, which shows which writes had
 * completed before a sync began.
 *
 * Writes through a memory mapping are not seen; the journal does not write data that way. sync_file_range guarantees
 * nothing and is not recorded either.
 *
 * SERIATIM_FAIL_FLUSH is NUMBER:ERRNO:PATTERN. With it every flush (a sync, or a write with O_DSYNC) is announced by a
 * FLUSH record that names its file, "." for the directory and ".." for its parent. The NUMBER-th flush of the files
 * that match PATTERN fails with ERRNO; with ERRNO 0 the process is killed before it sees the failure. Reads still
 * return what was written, as Linux's page cache does.
 *
 * SERIATIM_CLOCK_SHIFT_S moves the wall clock by that many seconds, for `seriatim drill failover`. It needs no trace.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { DONE = 1, WRITE, TRUNCATE, ALLOCATE, SYNC, CREATE, RENAME, UNLINK, MAKE_FOLDER, SYNC_FOLDER, SYNC_PARENT, FLUSH 
    };
enum { DURABLE_WHEN_DONE = 1, ZEROS = 2, FAILS = 4 };
enum { FDS_MAX = 4096, PATH_BYTES_MAX = 4096, NAME_BYTES_MAX = 64 };

/* `struct` format "<IIQQqqqQ" in tools/drill/trace.py; `payload` bytes follow. */
typedef struct {
    uint32_t kind;
    uint32_t flags;
    uint64_t id;
    uint64_t inode;
    int64_t offset;
    int64_t length;
    int64_t result;
    uint64_t payload;
} record_t;

static struct {
    uint64_t inode;
    uint32_t kind; /* 0: not traced; SYNC: a file; SYNC_FOLDER, SYNC_PARENT */
    bool is_dsync;
    char name[NAME_BYTES_MAX];
} opened[FDS_MAX];

static int record_fd = -1;
static char folder[PATH_BYTES_MAX];
static size_t folder_length;
static atomic_uint next_id;

static struct {
    bool is_set;
    unsigned number;
    int error;
    char pattern[NAME_BYTES_MAX];
    atomic_uint matched;
} fault;

static int (*real_clock_gettime)(clockid_t, struct timespec *);
static long clock_shift_s;

int clock_gettime(clockid_t id, struct timespec *now) {
    /* Another library's constructor may call this before `start`. */
    int result = real_clock_gettime ? real_clock_gettime(id, now) : (int)syscall(SYS_clock_gettime, id, now);
    if (result == 0 && (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE)) {
        now->tv_sec += clock_shift_s;
    }
    return result;
}

__attribute__((constructor)) static void start(void) {
    const char *shift = getenv("SERIATIM_CLOCK_SHIFT_S");
    clock_shift_s = shift == NULL ? 0 : atol(shift);
    real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
    const char *trace_path = getenv("SERIATIM_RECORD_TO"), *traced_folder = getenv("SERIATIM_RECORD_FOLDER");
    if (trace_path == NULL || traced_folder == NULL || strlen(traced_folder) >= sizeof folder) {
        return;
    }
    const char *fail = getenv("SERIATIM_FAIL_FLUSH");
    fault.is_set = fail != NULL && sscanf(fail, "%u:%d:%63s", &fault.number, &fault.error, fault.pattern) >= 2;
    strcpy(folder, traced_folder);
    folder_length = strlen(folder);
    record_fd = (int)syscall(SYS_openat, AT_FDCWD, trace_path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644);
}

/* One writev to a file opened with O_APPEND: records of several threads and processes never interleave. */
static uint64_t record(record_t entry, const void *payload) {
    if (entry.id == 0) {
        entry.id = (uint64_t)getpid() << 32 | atomic_fetch_add(&next_id, 1);
    }
    struct iovec parts[2] = {{&entry, sizeof entry}, {(void *)payload, entry.payload}};
    if (syscall(SYS_writev, record_fd, parts, entry.payload ? 2 : 1) != (long)(sizeof entry + entry.payload)) {
        static const char failed[] = "seriatim drill: a record could not be written\n";
        (void)!write(STDERR_FILENO, failed, sizeof failed - 1);
        abort(); /* a trace with a hole would prove nothing */
    }
    return entry.id;
}

static int64_t done(uint64_t id, int64_t result) {
    int error = errno;
    record((record_t){.kind = DONE, .id = id, .result = result}, NULL);
    errno = error;
    return result;
}

/* Announces a flush; true if it is the one that fails. */
static bool flush_fails(int fd) {
    if (!fault.is_set) {
        return false;
    }
    const char *name = opened[fd].name;
    bool fails = fnmatch(fault.pattern, name, 0) == 0 && atomic_fetch_add(&fault.matched, 1) + 1 == fault.number;
    record((record_t){.kind = FLUSH, .flags = fails ? FAILS : 0, .payload = strlen(name)}, name);
    return fails;
}

static int fail_flush(uint64_t id) {
    done(id, -1);
    if (fault.error == 0) {
        kill(getpid(), SIGKILL);
    }
    errno = fault.error;
    return -1;
}

static bool is_tracked(int fd, uint32_t kind) {
    return record_fd >= 0 && fd >= 0 && fd < FDS_MAX && opened[fd].kind == kind;
}

/* The name of a file directly in the directory, or NULL. */
static const char *name_of(const char *path) {
    if (record_fd < 0 || path == NULL || strncmp(path, folder, folder_length) != 0 || path[folder_length] != '/') {
        return NULL;
    }
    const char *name = path + folder_length + 1;
    return *name != '\0' && strchr(name, '/') == NULL ? name : NULL;
}

static bool is_parent(const char *path) {
    const char *end = strrchr(folder, '/');
    return strlen(path) == (size_t)(end - folder) && strncmp(path, folder, (size_t)(end - folder)) == 0;
}

static bool is_zeros(const char *bytes, size_t length) {
    return length > 0 && bytes[0] == 0 && memcmp(bytes, bytes + 1, length - 1) == 0;
}

static int after_open(int fd, const char *name, int flags, bool existed) {
    if (fd < 0 || fd >= FDS_MAX) {
        return fd;
    }
    struct stat status;
    fstat(fd, &status);
    opened[fd].kind = SYNC;
    opened[fd].inode = status.st_ino;
    snprintf(opened[fd].name, NAME_BYTES_MAX, "%s", name);
    opened[fd].is_dsync = (flags & O_DSYNC) != 0; /* O_SYNC contains its bit */
    if (!existed) {
        done(record((record_t){.kind = CREATE, .inode = status.st_ino, .payload = strlen(name)}, name), 0);
    } else if (flags & O_TRUNC) {
        done(record((record_t){.kind = TRUNCATE, .inode = status.st_ino}, NULL), 0);
    }
    return fd;
}

static int open_as(const char *function, int at, const char *path, int flags, mode_t mode) {
    int (*real)(int, const char *, int, ...) = dlsym(RTLD_NEXT, function);
    const char *name = name_of(path);
    bool existed = name != NULL && faccessat(at, path, F_OK, 0) == 0;
    int fd = real(at, path, flags, mode);
    if (name != NULL) {
        return after_open(fd, name, flags, existed);
    }
    if (record_fd >= 0 && fd >= 0 && fd < FDS_MAX && path != NULL) {
        opened[fd].kind = strcmp(path, folder) == 0 ? SYNC_FOLDER : is_parent(path) ? SYNC_PARENT : 0;
        strcpy(opened[fd].name, opened[fd].kind == SYNC_PARENT ? ".." : ".");
    }
    return fd;
}

#define MODE_ARGUMENT(flags, mode) \
    mode_t mode = 0; \
    if ((flags) & (O_CREAT | O_TMPFILE)) { \
        va_list rest; va_start(rest, flags); mode = va_arg(rest, mode_t); va_end(rest); \
    }

int open(const char *path, int flags, ...) {
    MODE_ARGUMENT(flags, mode)
    return open_as("openat", AT_FDCWD, path, flags, mode);
}
int open64(const char *path, int flags, ...) {
    MODE_ARGUMENT(flags, mode)
    return open_as("openat64", AT_FDCWD, path, flags, mode);
}
int openat(int at, const char *path, int flags, ...) {
    MODE_ARGUMENT(flags, mode)
    return open_as("openat", at, path, flags, mode);
}
int openat64(int at, const char *path, int flags, ...) {
    MODE_ARGUMENT(flags, mode)
    return open_as("openat64", at, path, flags, mode);
}

int close(int fd) {
    if (fd >= 0 && fd < FDS_MAX) {
        opened[fd].kind = 0;
    }
    int (*real)(int) = dlsym(RTLD_NEXT, "close");
    return real(fd);
}

/* True if this thread's last recorded write is a flush that fails. */
static _Thread_local bool write_fails;

static ssize_t written(uint64_t id, ssize_t result) { return write_fails ? fail_flush(id) : done(id, result); }

static uint64_t record_write(int fd, const void *bytes, size_t length, off_t offset) {
    write_fails = opened[fd].is_dsync && flush_fails(fd);
    bool zeros = is_zeros(bytes, length);
    uint32_t flags = (opened[fd].is_dsync ? DURABLE_WHEN_DONE : 0) | (zeros ? ZEROS : 0) | (write_fails ? FAILS : 0);
    record_t entry = {
        .kind = WRITE, .flags = flags, .inode = opened[fd].inode, .offset = offset, .length = (int64_t)length
    };
    entry.payload = zeros ? 0 : length;
    return record(entry, bytes);
}

/* The file position of a write without an explicit offset. */
static off_t position_of(int fd) {
    return fcntl(fd, F_GETFL) & O_APPEND ? lseek(fd, 0, SEEK_END) : lseek(fd, 0, SEEK_CUR);
}

static ssize_t pwrite_as(const char *function, int fd, const void *bytes, size_t length, off_t offset) {
    ssize_t (*real)(int, const void *, size_t, off_t) = dlsym(RTLD_NEXT, function);
    if (!is_tracked(fd, SYNC)) {
        return real(fd, bytes, length, offset);
    }
    uint64_t id = record_write(fd, bytes, length, offset);
    return written(id, real(fd, bytes, length, offset));
}

ssize_t pwrite(int fd, const void *bytes, size_t length, off_t offset) {
    return pwrite_as("pwrite", fd, bytes, length, offset);
}
ssize_t pwrite64(int fd, const void *bytes, size_t length, off_t offset) {
    return pwrite_as("pwrite64", fd, bytes, length, offset);
}

ssize_t write(int fd, const void *bytes, size_t length) {
    ssize_t (*real)(int, const void *, size_t) = dlsym(RTLD_NEXT, "write");
    if (!is_tracked(fd, SYNC)) {
        return real(fd, bytes, length);
    }
    uint64_t id = record_write(fd, bytes, length, position_of(fd));
    return written(id, real(fd, bytes, length));
}

/* Several pieces are recorded as one write. */
static uint64_t record_vector(int fd, const struct iovec *parts, int count, off_t offset) {
    size_t length = 0, filled = 0;
    for (int part = 0; part < count; part++) {
        length += parts[part].iov_len;
    }
    char *joined = malloc(length + 1);
    if (joined == NULL) {
        abort();
    }
    for (int part = 0; part < count; filled += parts[part].iov_len, part++) {
        memcpy(joined + filled, parts[part].iov_base, parts[part].iov_len);
    }
    uint64_t id = record_write(fd, joined, length, offset);
    free(joined);
    return id;
}

ssize_t writev(int fd, const struct iovec *parts, int count) {
    ssize_t (*real)(int, const struct iovec *, int) = dlsym(RTLD_NEXT, "writev");
    if (!is_tracked(fd, SYNC)) {
        return real(fd, parts, count);
    }
    uint64_t id = record_vector(fd, parts, count, position_of(fd));
    return written(id, real(fd, parts, count));
}

static ssize_t pwritev_as(const char *function, int fd, const struct iovec *parts, int count, off_t offset) {
    ssize_t (*real)(int, const struct iovec *, int, off_t) = dlsym(RTLD_NEXT, function);
    if (!is_tracked(fd, SYNC)) {
        return real(fd, parts, count, offset);
    }
    uint64_t id = record_vector(fd, parts, count, offset);
    return written(id, real(fd, parts, count, offset));
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t offset) {
    return pwritev_as("pwritev", fd, parts, count, offset);
}
ssize_t pwritev64(int fd, const struct iovec *parts, int count, off_t offset) {
    return pwritev_as("pwritev64", fd, parts, count, offset);
}

static int truncate_as(const char *function, int fd, off_t length) {
    int (*real)(int, off_t) = dlsym(RTLD_NEXT, function);
    if (!is_tracked(fd, SYNC)) {
        return real(fd, length);
    }
    uint64_t id = record((record_t){.kind = TRUNCATE, .inode = opened[fd].inode, .length = length}, NULL);
    return (int)done(id, real(fd, length));
}

int ftruncate(int fd, off_t length) { return truncate_as("ftruncate", fd, length); }
int ftruncate64(int fd, off_t length) { return truncate_as("ftruncate64", fd, length); }

static uint64_t record_allocate(int fd, off_t offset, off_t length) {
    return record((record_t){.kind = ALLOCATE, .inode = opened[fd].inode, .offset = offset, .length = length}, NULL);
}

static int posix_allocate_as(const char *function, int fd, off_t offset, off_t length) {
    int (*real)(int, off_t, off_t) = dlsym(RTLD_NEXT, function);
    if (!is_tracked(fd, SYNC)) {
        return real(fd, offset, length);
    }
    uint64_t id = record_allocate(fd, offset, length);
    int error = real(fd, offset, length);
    done(id, -error);
    return error;
}

int posix_fallocate(int fd, off_t offset, off_t length) {
    return posix_allocate_as("posix_fallocate", fd, offset, length);
}
int posix_fallocate64(int fd, off_t offset, off_t length) {
    return posix_allocate_as("posix_fallocate64", fd, offset, length);
}

static int allocate_as(const char *function, int fd, int mode, off_t offset, off_t length) {
    int (*real)(int, int, off_t, off_t) = dlsym(RTLD_NEXT, function);
    if (!is_tracked(fd, SYNC)) {
        return real(fd, mode, offset, length);
    }
    if (mode != 0) {
        errno = EOPNOTSUPP; /* the journal uses only mode 0; other modes would need their own record kind */
        return -1;
    }
    uint64_t id = record_allocate(fd, offset, length);
    return (int)done(id, real(fd, mode, offset, length));
}

int fallocate(int fd, int mode, off_t offset, off_t length) {
    return allocate_as("fallocate", fd, mode, offset, length);
}
int fallocate64(int fd, int mode, off_t offset, off_t length) {
    return allocate_as("fallocate64", fd, mode, offset, length);
}

static int sync_as(const char *function, int fd) {
    int (*real)(int) = dlsym(RTLD_NEXT, function);
    if (record_fd < 0 || fd < 0 || fd >= FDS_MAX || opened[fd].kind == 0) {
        return real(fd);
    }
    bool fails = flush_fails(fd);
    uint64_t id = record((record_t){.kind = opened[fd].kind, .inode = opened[fd].inode}, NULL);
    return fails ? fail_flush(id) : (int)done(id, real(fd));
}

int fsync(int fd) { return sync_as("fsync", fd); }
int fdatasync(int fd) { return sync_as("fdatasync", fd); }

int rename(const char *from, const char *to) {
    int (*real)(const char *, const char *) = dlsym(RTLD_NEXT, "rename");
    const char *old = name_of(from), *new = name_of(to);
    if (old == NULL || new == NULL) {
        return real(from, to);
    }
    char names[PATH_BYTES_MAX];
    size_t old_length = strlen(old) + 1, length = old_length + strlen(new);
    if (length > sizeof names) {
        abort();
    }
    memcpy(names, old, old_length);
    memcpy(names + old_length, new, length - old_length);
    uint64_t id = record((record_t){.kind = RENAME, .payload = length}, names);
    return (int)done(id, real(from, to));
}

int unlink(const char *path) {
    int (*real)(const char *) = dlsym(RTLD_NEXT, "unlink");
    const char *name = name_of(path);
    if (name == NULL) {
        return real(path);
    }
    uint64_t id = record((record_t){.kind = UNLINK, .payload = strlen(name)}, name);
    return (int)done(id, real(path));
}

int mkdir(const char *path, mode_t mode) {
    int (*real)(const char *, mode_t) = dlsym(RTLD_NEXT, "mkdir");
    if (record_fd < 0 || strcmp(path, folder) != 0) {
        return real(path, mode);
    }
    uint64_t id = record((record_t){.kind = MAKE_FOLDER}, NULL);
    return (int)done(id, real(path, mode));
}
