// SPDX-License-Identifier: Apache-2.0
//
// What both back ends need and POSIX does not specify, for Linux. Only posix.h includes this file.

#include <malloc.h>

extern char **environ;
extern int pthread_setname_np(pthread_t thread, const char *name);

#define CPOSIX_OPENSSL_LIBRARY "libssl.so.3"
#define CPOSIX_OPENSSL_ADVICE "install the package libssl3 or openssl-libs"

/// A folder with one name for each open descriptor of the process.
#define CPOSIX_DESCRIPTOR_FOLDER "/proc/self/fd"

/// A monotonic clock that counts the time for which the machine sleeps.
static const clockid_t cposix_steady_clock = CLOCK_BOOTTIME;

/// A monotonic clock that may lag by a few milliseconds.
static const clockid_t cposix_coarse_clock = CLOCK_MONOTONIC_COARSE;

/// A bound on the descriptors of a process, in addition to its resource limit.
static const uint64_t cposix_most_descriptors = UINT64_MAX;

/// The signal for a thread whose stack has overflowed.
static const int cposix_overflow_signal = SIGSEGV;

/// True if a process has sent the signal, and false if an instruction has caused it.
static inline _Bool cposix_was_sent(const siginfo_t *info) { return info->si_code <= 0; }

/// The TCP option for the seconds of silence before the first keepalive probe.
static const int cposix_keepalive_idle = TCP_KEEPIDLE;

/// Fails a connection whose data is not acknowledged in time.
static inline int cposix_limit_retransmission(int fd, int64_t seconds) {
    int milliseconds = seconds < INT_MAX / 1000 ? (int)seconds * 1000 : INT_MAX;
    return setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &milliseconds, sizeof milliseconds);
}

/// The result of `poll` for one descriptor, in which POLLHUP means that both directions are closed.
static inline short cposix_ready_events(struct pollfd entry) { return entry.revents; }

/// Makes a file or directory durable, past the drive's cache.
static inline int cposix_sync(int fd) { return fsync(fd); }

static inline struct timespec cposix_modified(const struct stat *status) { return status->st_mtim; }

/// Writes the path of an open file into a buffer of PATH_MAX bytes. Returns its length, or -1.
static inline long cposix_descriptor_path(int fd, char *path) {
    char link[32];
    snprintf(link, sizeof link, CPOSIX_DESCRIPTOR_FOLDER "/%d", fd);
    return readlink(link, path, PATH_MAX);
}

/// Writes the path of the running program into a buffer of PATH_MAX bytes. Returns its length, or -1.
static inline long cposix_executable_path(char *path) { return readlink("/proc/self/exe", path, PATH_MAX); }

static inline int cposix_executable_status(struct stat *status) { return stat("/proc/self/exe", status); }

static inline char **cposix_environment(void) { return environ; }

/// Keeps a descriptor open in a child, although it is closed on exec.
static inline int cposix_inherit(posix_spawn_file_actions_t *actions, int fd) {
    return posix_spawn_file_actions_adddup2(actions, fd, fd);
}

static inline void cposix_name_thread(const char *name) { pthread_setname_np(pthread_self(), name); }

static inline int cposix_condition_init(pthread_cond_t *condition) {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    int code = pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
    return code;
}

/// Waits with a timeout that a change of the wall clock does not affect.
static inline int cposix_condition_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, int64_t nanoseconds) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t total = now.tv_nsec + nanoseconds;
    struct timespec end = {now.tv_sec + total / 1000000000, total % 1000000000};
    return pthread_cond_timedwait(condition, mutex, &end);
}

/// The number after the first occurrence of a label in the first 4 KiB of a file, or 0.
static inline long cposix_number_after(const char *label, const char *path) {
    char text[4096];
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    ssize_t count = read(fd, text, sizeof text - 1);
    close(fd);
    text[count > 0 ? count : 0] = 0;
    const char *found = strstr(text, label);
    return found ? strtol(found + strlen(label), NULL, 10) : 0;
}

/// The physical memory of the process, or 0 if it is unknown.
static inline long cposix_resident_bytes(void) { return cposix_number_after(" ", "/proc/self/statm") * getpagesize(); }

/// The highest value of that. The figure of `getrusage` would include the program that has started this one.
static inline long cposix_peak_resident_bytes(void) { return cposix_number_after("VmHWM:", "/proc/self/status") * 1024; }

/// Returns the allocator's free memory to the system.
static inline void cposix_trim_memory(void) { malloc_trim(0); }
