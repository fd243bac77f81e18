// SPDX-License-Identifier: Apache-2.0
//
// A TCP relay on loopback that delays each direction of every connection. It does not limit the bandwidth.
// It prints one line once it listens. Usage: delay_relay MICROSECONDS PORT TARGET [PORT TARGET ...]
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { MAX_DESCRIPTORS = 256, READ_BYTES = 1 << 18, SECOND = 1000000000 };

// The bytes of one read. An empty chunk stands for the end of the connection.
struct chunk {
    struct chunk *next;
    int64_t due;
    size_t size, sent;
    char bytes[];
};

// Indexed by descriptor. A listener has a target port. A connection has a partner, and a queue of chunks to send.
static struct end {
    int target, partner;
    short events;
    struct chunk *first, *last;
} ends[MAX_DESCRIPTORS];

static int highest;

static int64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * SECOND + time.tv_nsec;
}

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static int track(int descriptor) {
    if (descriptor < 0) err(1, "cannot open a socket");
    if (descriptor >= MAX_DESCRIPTORS) errx(1, "more than %d sockets", MAX_DESCRIPTORS);
    setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    ends[descriptor].events = POLLIN;
    if (descriptor > highest) highest = descriptor;
    return descriptor;
}

static void drop_first(struct end *end) {
    struct chunk *chunk = end->first;
    end->first = chunk->next;
    free(chunk);
}

static void close_pair(int descriptor) {
    const int pair[] = {descriptor, ends[descriptor].partner};
    for (int index = 0; index < 2; index++) {
        struct end *end = &ends[pair[index]];
        while (end->first) drop_first(end);
        *end = (struct end){0};
        close(pair[index]);
    }
}

static void open_pair(int listener) {
    const int near = track(accept(listener, NULL, NULL)), far = track(socket(AF_INET, SOCK_STREAM, 0));
    ends[near].partner = far;
    ends[far].partner = near;
    const struct sockaddr_in address = loopback(ends[listener].target);
    if (connect(far, (const void *)&address, sizeof address) != 0) close_pair(near);
}

static void receive(int descriptor, int64_t due) {
    static char input[READ_BYTES];
    const ssize_t count = recv(descriptor, input, sizeof input, MSG_DONTWAIT);
    if (count < 0 && errno == EAGAIN) return;
    const size_t size = count > 0 ? count : 0;
    if (size == 0) ends[descriptor].events &= ~POLLIN;
    struct chunk *chunk = malloc(sizeof *chunk + size);
    if (!chunk) err(1, "cannot queue %zu bytes", size);
    *chunk = (struct chunk){.due = due, .size = size};
    memcpy(chunk->bytes, input, size);
    struct end *sink = &ends[ends[descriptor].partner];
    *(sink->first ? &sink->last->next : &sink->first) = chunk;
    sink->last = chunk;
}

// Sends the chunks that are due. Returns when the next one is, or INT64_MAX if no timer is needed.
static int64_t flush(int descriptor) {
    struct end *end = &ends[descriptor];
    end->events &= ~POLLOUT;
    for (struct chunk *chunk; (chunk = end->first);) {
        if (chunk->due > now()) return chunk->due;
        const ssize_t count =
            send(descriptor, chunk->bytes + chunk->sent, chunk->size - chunk->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (count < 0 && errno == EAGAIN) {
            end->events |= POLLOUT;
            break;
        }
        if (count <= 0) {
            close_pair(descriptor);
        } else if ((chunk->sent += count) == chunk->size) {
            drop_first(end);
        }
    }
    return INT64_MAX;
}

static void relay(int64_t delay) {
    int64_t next = now() + SECOND;
    for (int descriptor = 0; descriptor <= highest; descriptor++) {
        const int64_t due = flush(descriptor);
        if (due < next) next = due;
    }
    struct pollfd polled[MAX_DESCRIPTORS];
    int count = 0;
    for (int descriptor = 0; descriptor <= highest; descriptor++) {
        if (ends[descriptor].events) polled[count++] = (struct pollfd){descriptor, ends[descriptor].events, 0};
    }
    const int64_t left = next - now(), wait = left > 0 ? left : 0;
    if (ppoll(polled, count, &(struct timespec){wait / SECOND, wait % SECOND}, NULL) <= 0) return;
    const int64_t due = now() + delay;
    for (const struct pollfd *each = polled; each < polled + count; each++) {
        if (!(each->events & POLLIN) || !(each->revents & ~POLLOUT)) continue;
        if (ends[each->fd].target) {
            open_pair(each->fd);
        } else {
            receive(each->fd, due);
        }
    }
}

int main(int count, char **words) {
    if (count < 4 || count % 2 != 0) errx(2, "expected MICROSECONDS PORT TARGET [PORT TARGET ...]");
    // By default, a timer may fire 50 microseconds late.
    prctl(PR_SET_TIMERSLACK, 1);
    for (int index = 2; index < count; index += 2) {
        const int listener = track(socket(AF_INET, SOCK_STREAM, 0));
        const struct sockaddr_in address = loopback(atoi(words[index]));
        setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
        if (bind(listener, (const void *)&address, sizeof address) != 0 || listen(listener, 64) != 0) {
            err(1, "cannot listen on port %s", words[index]);
        }
        ends[listener].target = atoi(words[index + 1]);
    }
    puts("listening");
    fflush(stdout);
    for (const int64_t delay = 1000 * atoll(words[1]);;) relay(delay);
}
