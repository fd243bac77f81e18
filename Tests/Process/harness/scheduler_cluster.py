# SPDX-License-Identifier: Apache-2.0
"""The processes of Examples/Scheduler on loopback: members, clients and a webhook."""

import contextlib
import http.server
import json
import os
import re
import subprocess
import threading

from cluster import expect, free_ports, reserve_port, wait_until

#: The difference between a member's client port and its peer port.
PORT_OFFSET = 100


def spawn(cleanup, command, **options):
    """Starts a process that ends with `cleanup`, or with this script."""
    process = subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", *command],
        env={"PATH": os.environ["PATH"]},
        text=True,
        **options,
    )
    cleanup.callback(process.wait)
    cleanup.callback(process.kill)
    return process


class Webhook(http.server.ThreadingHTTPServer):
    """An idempotent receiver: it performs the first post of each key, and ignores repeats."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), WebhookRequest)
        self.url = f"http://127.0.0.1:{self.server_port}/jobs"
        #: The job of each idempotency key.
        self.effects = {}
        #: The key, member id and term of each accepted post, including repeats.
        self.posts = []
        #: Functions that each handle one of the next posts, and return its status.
        self.faults = []
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def perform(self, headers, job):
        key = headers["Idempotency-Key"]
        self.effects.setdefault(key, job)
        self.posts.append((key, int(headers["Raft-Leader"]), int(headers["Raft-Term"])))
        return 204


class WebhookRequest(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        job = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        handle = self.server.faults.pop(0) if self.server.faults else self.server.perform
        status = handle(self.headers, job)
        with contextlib.suppress(ConnectionError):
            self.send_response(status)
            self.end_headers()

    def log_message(self, *_):
        pass


class Member:
    """A member's addresses and files, and its current process."""

    def __init__(self, folder, port):
        self.ports = (port, port + PORT_OFFSET)
        self.address, self.client_address = (f"127.0.0.1:{port}" for port in self.ports)
        self.data, self.backup, self.log = (
            folder / f"{port}.{kind}" for kind in ("data", "backup", "log")
        )
        self.process = None

    def wait_for_log(self, pattern):
        def match():
            expect(self.process.poll() is None, f"{self.address} exited: {self.log.read_text()}")
            return re.search(pattern, self.log.read_text())

        return wait_until(f"{self.address} logs '{pattern}'", match, 30)

    def wait_ready(self):
        """Waits until the member serves clients, and returns its id."""
        return int(self.wait_for_log(r"serving clients .* member=(\d+)\n")[1])

    def terms_as_leader(self):
        return {
            int(term) for term in re.findall(r"became leader.* term=(\d+)", self.log.read_text())
        }


class Deployment:
    """Runs the program with the credentials in `folder`. All processes end with `cleanup`."""

    def __init__(self, program, folder, cleanup):
        self.program, self.folder, self.cleanup = program, folder, cleanup
        self.members = []
        self.webhook = cleanup.enter_context(Webhook())
        cleanup.callback(self.webhook.shutdown)

    def new_member(self):
        while True:
            member = Member(self.folder, free_ports(1)[0])
            if reserve_port(member.ports[1]):
                self.members.append(member)
                return member

    def command(self, name, **options):
        return [self.program, name, *(f"--{key}={value}" for key, value in options.items())]

    def start(self, member, peers, name="start", credentials="member"):
        command = self.command(
            name,
            data=member.data,
            listen=member.address,
            clients=member.client_address,
            peers=",".join(peer.address for peer in peers),
            credentials=self.folder / credentials,
            webhook=self.webhook.url,
            backup=member.backup,
        )
        with member.log.open("w") as log:
            member.process = spawn(self.cleanup, command, stderr=log)

    def client(self, name, servers, credentials="client"):
        addresses = ",".join(member.client_address for member in servers)
        command = self.command(name, servers=addresses, credentials=self.folder / credentials)
        pipe = subprocess.PIPE
        return spawn(self.cleanup, command, stdin=pipe, stdout=pipe, stderr=pipe)

    def call(self, name, servers, lines=""):
        """Runs a client to its end, and returns its output."""
        client = self.client(name, servers)
        output, errors = client.communicate(lines, timeout=30)
        expect(client.returncode == 0, f"{name} exited with {client.returncode}: {errors}")
        return output

    def status(self, servers):
        return json.loads(self.call("status", servers))

    def print_logs(self):
        for member in self.members:
            if member.log.exists():
                print(
                    f"---- {member.address}", *member.log.read_text().splitlines()[-15:], sep="\n"
                )
