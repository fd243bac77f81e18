# SPDX-License-Identifier: Apache-2.0
"""Checks a built program of Examples/Scheduler."""

import contextlib
import itertools
import re
import secrets
import shutil
import signal
import socket
import ssl
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import environment
from cluster import expect, wait_until
from debian_root import call
from scheduler_cluster import Deployment
from script import say

environment.require_tools("openssl")

EXAMPLE = environment.REPOSITORY / "Examples/Scheduler"
CLIENTS = 4
JOBS_PER_PHASE = 20


def create_credentials(folder):
    """Runs the README's commands."""
    blocks = re.findall(r"```sh\n(.*?)```", (EXAMPLE / "README.md").read_text(), re.DOTALL)
    call("sh", "-ec", next(block for block in blocks if "openssl" in block), cwd=folder)


def check_tls(deployment, members):
    """Both ports of each member present a certificate from the CA."""
    folder = deployment.folder / "member"
    context = ssl.create_default_context(cafile=folder / "ca.crt")
    context.load_cert_chain(folder / "member.crt", folder / "member.key")
    for member in members:
        member.process.send_signal(signal.SIGHUP)
        member.wait_for_log("reloaded the TLS files")
        for port in member.ports:
            with socket.create_connection(("127.0.0.1", port), timeout=10) as connection:
                context.wrap_socket(connection, server_hostname="127.0.0.1").close()


def check_refusals(deployment, members):
    folder = deployment.folder
    shutil.copytree(folder / "member", folder / "wrong")
    for secret in (secrets.token_hex(32), (folder / "member/cluster.secret").read_text()):
        (folder / "wrong/client.secret").write_text(secret)
        client = deployment.client("submit", members, credentials="wrong")
        output, errors = client.communicate("0 refused\n", timeout=30)
        expect(
            client.returncode == 1 and not output and re.search("secret.*not executed", errors),
            f"a client with a wrong secret exited with {client.returncode}: {output}{errors}",
        )
    expect(deployment.status(members)["accepted"] == 0, "a refused client scheduled a job")

    shutil.copy(folder / "client/client.secret", folder / "wrong/cluster.secret")
    joiner = deployment.new_member()
    deployment.start(joiner, members, "join", credentials="wrong")
    code, errors = joiner.process.wait(40), joiner.log.read_text()
    expect(code == 1 and "secret" in errors, f"a join with the client secret gave {code}: {errors}")
    say("refused: clients with a wrong secret or the cluster secret, a join with the client secret")


class Load:
    """Client processes that each submit one job after another, and must see no error."""

    def __init__(self, deployment, servers):
        #: The number and text of each acknowledged job.
        self.acknowledged = []
        self.stopping = threading.Event()
        pool = ThreadPoolExecutor(CLIENTS)
        self.runs = [
            pool.submit(self.submit, deployment.client("submit", servers), f"client-{number}")
            for number in range(CLIENTS)
        ]
        pool.shutdown(wait=False)

    def submit(self, client, name):
        for count in itertools.count():
            if self.stopping.is_set():
                return
            text = f"{name} job-{count}"
            print(0, text, file=client.stdin, flush=True)
            reply = client.stdout.readline()
            expect(reply, f"{name} failed: {'' if reply else client.stderr.read()}")
            self.acknowledged.append((int(reply), text))

    def wait_for_progress(self):
        goal = len(self.acknowledged) + JOBS_PER_PHASE

        def is_reached():
            for failed in filter(lambda run: run.done(), self.runs):
                failed.result()
            return len(self.acknowledged) >= goal

        wait_until("more acknowledged jobs", is_reached, 30)

    def stop(self):
        self.stopping.set()
        for client in self.runs:
            client.result(30)
        return sorted(self.acknowledged)


def kill_leader_during_post(webhook, members):
    """Kills the leader after an effect, and before the reply. Returns the member and the key."""
    killed = []

    def fault(headers, job):
        status = webhook.perform(headers, job)
        leader = members[int(headers["Raft-Leader"]) - 1]
        leader.process.kill()
        leader.process.wait()
        killed.append((leader, headers["Idempotency-Key"]))
        return status

    webhook.faults.append(fault)
    return wait_until("a post from the leader", lambda: killed, 30)[0]


def check_failover(deployment, initial):
    """Adds a member and kills the leader under load. Returns the four members."""
    webhook = deployment.webhook
    load = Load(deployment, initial)
    load.wait_for_progress()
    fourth = deployment.new_member()
    deployment.start(fourth, initial, "join")
    expect(fourth.wait_ready() == 4, "the new member is not member 4")
    fourth.wait_for_log(r"voters=1,2,3,4\b")
    members = [*initial, fourth]

    # The three survivors are a majority only if the new member votes.
    killed, repeated_key = kill_leader_during_post(webhook, members)
    load.wait_for_progress()
    webhook.faults.append(lambda *_: 503)
    load.wait_for_progress()
    jobs = load.stop()
    survivors = [member for member in members if member is not killed]
    wait_until("an empty outbox", lambda: not deployment.status(survivors)["pending"], 60, 0.2)

    # The state machine numbers every command that it executes, and does not look for duplicates.
    accepted = deployment.status(survivors)["accepted"]
    expect(
        [number for number, _ in jobs] == list(range(1, accepted + 1)),
        f"{accepted} commands were executed, but the acknowledged ones are {jobs}",
    )
    effects = sorted((job["number"], job["text"]) for job in webhook.effects.values())
    missing, extra = Counter(jobs) - Counter(effects), Counter(effects) - Counter(jobs)
    expect(effects == jobs, f"missing effects: {list(missing)}; extra effects: {list(extra)}")
    senders = {member for key, member, _ in webhook.posts if key == repeated_key}
    expect(len(senders) > 1, "the next leader did not repeat the unacknowledged post")
    expect(not webhook.faults, "the webhook never replied with an error")
    for member, term in {post[1:] for post in webhook.posts}:
        expect(term in members[member - 1].terms_as_leader(), f"follower {member} posted a job")
    say(f"{len(jobs)} jobs, {len(effects)} effects, {len(webhook.posts)} posts, one leader killed")

    deployment.start(killed, initial, "join" if killed is fourth else "start")
    killed.wait_ready()
    return members


def check_restore(deployment, members):
    deployment.call("submit", members, "7200 later\n3600 sooner\n")
    before = deployment.status(members)
    expect([job["text"] for job in before["next"]] == ["sooner", "later"], f"status: {before}")
    source = members[-1]
    source.process.send_signal(signal.SIGUSR1)
    source.wait_for_log("saved a backup")
    for member in members:
        member.process.terminate()
        code = member.process.wait(30)
        expect(code == 0, f"{member.address} exited with {code} after SIGTERM")

    restored = [deployment.new_member() for _ in range(3)]
    for member in restored:
        call(*deployment.command("restore", backup=source.backup, data=member.data))
        deployment.start(member, restored)
    for member in restored:
        member.wait_ready()
    after = deployment.status(restored)
    expect(after == before, f"the restored cluster has {after} instead of {before}")

    posts = len(deployment.webhook.posts)
    number = int(deployment.call("submit", restored, "1 after the restore\n"))
    expect(number == before["accepted"] + 1, f"the first job after the restore is number {number}")
    key = wait_until("a post after the restore", lambda: deployment.webhook.posts[posts:], 30)[0][0]
    expect(deployment.webhook.effects[key]["number"] == number, "a delivered job was posted again")
    say(f"a backup of member 4 restored {after['pending']} pending jobs to a new cluster")


def check_program(program, folder):
    create_credentials(folder)
    with contextlib.ExitStack() as cleanup:
        deployment = Deployment(program, folder, cleanup)
        try:
            initial = [deployment.new_member() for _ in range(3)]
            for member in initial:
                deployment.start(member, initial)
            for member in initial:
                member.wait_ready()
            check_tls(deployment, initial)
            check_refusals(deployment, initial)
            check_restore(deployment, check_failover(deployment, initial))
        except Exception:
            deployment.print_logs()
            raise
