// SPDX-License-Identifier: Apache-2.0
//
// What the portable back end needs and POSIX does not specify, for macOS. Only posix.h includes this file.
// glibc.h says what each name is for. The comments here say why macOS differs.

#include <crt_externs.h>
#include <libproc.h>
#include <malloc/malloc.h>

// Homebrew's copy, by its full path. A search could find the system's unversioned library, which aborts when it is loaded.
#ifdef __arm64__
#define CPOSIX_OPENSSL_LIBRARY "/opt/homebrew/opt/openssl@3/lib/libssl.3.dylib"
#else
#define CPOSIX_OPENSSL_LIBRARY "/usr/local/opt/openssl@3/lib/libssl.3.dylib"
#endif
#define CPOSIX_OPENSSL_ADVICE "run brew install openssl@3"

#define CPOSIX_DESCRIPTOR_FOLDER "/dev/fd"

// This clock counts sleep. Its cheaper variant advances only at a context switch, so it cannot end a time slice.
static const clockid_t cposix_steady_clock = CLOCK_MONOTONIC_RAW;
static const clockid_t cposix_coarse_clock = CLOCK_MONOTONIC_RAW;

// `poll` refuses more entries, even though the hard limit is usually infinite.
static const uint64_t cposix_most_descriptors = OPEN_MAX;

// A thread's guard page causes a protection fault.
static const int cposix_overflow_signal = SIGBUS;

// On Arm, a trap has the code 0, so only the sender tells it from a signal that was sent.
static inline _Bool cposix_was_sent(const siginfo_t *info) { return info->si_pid != 0; }

static const int cposix_keepalive_idle = TCP_KEEPALIVE;

static inline int cposix_limit_retransmission(int fd, int64_t seconds) {
    // The kernel converts the value to milliseconds in an int.
    int value = seconds < INT_MAX / 1000 ? (int)seconds : INT_MAX / 1000;
    return setsockopt(fd, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, &value, sizeof value);
}

static inline short cposix_ready_events(struct pollfd entry) {
    // `poll` cannot watch some devices. Report them as ready, as Linux does for /dev/null.
    if ((entry.revents & POLLNVAL) && fcntl(entry.fd, F_GETFD) >= 0) return entry.events;
    if (!(entry.revents & POLLHUP)) return entry.revents;
    // POLLHUP is set as soon as one watched direction has ended, and it hides POLLOUT. A peer that has only finished
    // sending still expects its replies, so ask about the other direction alone.
    struct pollfd output = {entry.fd, POLLOUT, 0};
    while (poll(&output, 1, 0) < 0 && errno == EINTR) {}
    if (output.revents & (POLLHUP | POLLNVAL)) return entry.revents | entry.events;
    return (entry.revents & ~POLLHUP) | (output.revents & entry.events);
}

// `fsync` leaves the data in the drive's cache. If a file system refuses the full sync, the caller gets that error:
// falling back to `fsync` would acknowledge writes that a power cut can lose.
static inline int cposix_sync(int fd) { return fcntl(fd, F_FULLFSYNC); }

static inline struct timespec cposix_modified(const struct stat *status) { return status->st_mtimespec; }

static inline long cposix_descriptor_path(int fd, char *path) {
    return fcntl(fd, F_GETPATH, path) < 0 ? -1 : (long)strlen(path);
}

static inline long cposix_executable_path(char *path) {
    return proc_pidpath(getpid(), path, PATH_MAX) <= 0 ? -1 : (long)strlen(path);
}

static inline int cposix_executable_status(struct stat *status) {
    char path[PATH_MAX];
    return cposix_executable_path(path) < 0 ? -1 : stat(path, status);
}

// A shared library cannot refer to `environ`.
static inline char **cposix_environment(void) { return *_NSGetEnviron(); }

// Duplicating a descriptor onto itself would leave it closed on exec.
static inline int cposix_inherit(posix_spawn_file_actions_t *actions, int fd) {
    return posix_spawn_file_actions_addinherit_np(actions, fd);
}

static inline void cposix_name_thread(const char *name) { pthread_setname_np(name); }

// A condition's clock cannot be chosen, but its timeout can be relative.
static inline int cposix_condition_init(pthread_cond_t *condition) { return pthread_cond_init(condition, NULL); }

static inline int cposix_condition_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, int64_t nanoseconds) {
    struct timespec timeout = {nanoseconds / 1000000000, nanoseconds % 1000000000};
    return pthread_cond_timedwait_relative_np(condition, mutex, &timeout);
}

static inline struct rusage_info_v4 cposix_usage(void) {
    struct rusage_info_v4 usage = {0};
    proc_pid_rusage(getpid(), RUSAGE_INFO_V4, (rusage_info_t *)&usage);
    return usage;
}

// The footprint includes compressed pages, and leaves out those that the allocator has marked as reusable.
static inline long cposix_resident_bytes(void) { return (long)cposix_usage().ri_phys_footprint; }

static inline long cposix_peak_resident_bytes(void) { return (long)cposix_usage().ri_lifetime_max_phys_footprint; }

static inline void cposix_trim_memory(void) { malloc_zone_pressure_relief(NULL, 0); }
