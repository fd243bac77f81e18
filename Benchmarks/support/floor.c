// SPDX-License-Identifier: Apache-2.0
//
// The least that a server can do for a GET: it answers every request with the same 256 bytes, and stores nothing.
// Its CPU time per request is the limit for any server that uses epoll. Usage: floor PORT
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { REPLY_BYTES = 264, INPUT_BYTES = 4096 };

static char replies[REPLY_BYTES * INPUT_BYTES];

static void serve(int client) {
    static const char setting[] = "*2\r\n$4\r\nsave\r\n$0\r\n\r\n";
    char input[INPUT_BYTES];
    const ssize_t count = recv(client, input, sizeof input, 0);
    if (count <= 0) {
        close(client);
        return;
    }
    size_t requests = 0;
    for (ssize_t index = 0; index < count; index++) requests += input[index] == '*';
    // valkey-benchmark asks for settings before it starts.
    if (count >= 14 && memcmp(input + 8, "CONFIG", 6) == 0) {
        while (requests-- > 0) send(client, setting, sizeof setting - 1, MSG_NOSIGNAL);
    } else {
        send(client, replies, REPLY_BYTES * requests, MSG_NOSIGNAL);
    }
}

static void watch(int poller, int descriptor) {
    struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptor};
    epoll_ctl(poller, EPOLL_CTL_ADD, descriptor, &event);
}

int main(int count, char **words) {
    if (count != 2) return 2;
    memset(replies, 'v', sizeof replies);
    for (char *reply = replies; reply < replies + sizeof replies; reply += REPLY_BYTES) {
        memcpy(reply, "$256\r\n", 6);
        memcpy(reply + REPLY_BYTES - 2, "\r\n", 2);
    }
    const int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(atoi(words[1])), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (bind(listener, (const void *)&address, sizeof address) != 0 || listen(listener, 512) != 0) return 1;
    const int poller = epoll_create1(0);
    watch(poller, listener);
    for (;;) {
        struct epoll_event events[256];
        const int ready = epoll_wait(poller, events, 256, -1);
        for (int index = 0; index < ready; index++) {
            if (events[index].data.fd == listener) {
                watch(poller, accept(listener, NULL, NULL));
            } else {
                serve(events[index].data.fd);
            }
        }
    }
}
