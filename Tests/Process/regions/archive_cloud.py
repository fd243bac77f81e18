# SPDX-License-Identifier: Apache-2.0
"""An archive works with each source of credentials, Object Lock, encryption and a proxy."""

# [test]
# topic = "regions"
# tier = "nightly"
# needs = ["binaries"]
# seconds = 90
# cores = 0.25
# settings = ["sharded"]

import argparse
import random
from contextlib import ExitStack

import _harness  # noqa: F401
from archives import MockArchive, eventually, metric
from cloud_mocks import Proxy, error
from cluster import expect
from proxied import group_count
from script import run
from sharded import add_check_names, expect_equal, run_checks, select_checks


def web_identity(archive: MockArchive) -> dict[str, str]:
    (archive.folder / "token").write_text(f"{archive.cloud.token}\n")
    return {
        "AWS_WEB_IDENTITY_TOKEN_FILE": str(archive.folder / "token"),
        "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/role",
    }


def container(archive: MockArchive) -> dict[str, str]:
    (archive.folder / "token").write_text(archive.cloud.token)
    return {
        "AWS_CONTAINER_CREDENTIALS_FULL_URI": f"{archive.cloud.server.url}/credentials",
        "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(archive.folder / "token"),
    }


def drop_keys(archive: MockArchive) -> None:
    archive.environment |= {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}


def keys(profile: str, key_id: str) -> str:
    return f"[{profile}]\naws_access_key_id = {key_id}\naws_secret_access_key = secret\n"


def key_in_use(archive: MockArchive) -> str:
    done = archive.run("list")
    expect_equal(done.returncode, 7, done.stderr)
    return archive.cloud.requests[-1].key_id.partition("-")[0]


def precedence() -> None:
    """Each source of credentials is used once all earlier ones are gone."""
    with MockArchive() as archive:
        (archive.folder / ".aws").mkdir()
        for name, key_id in (("given",) * 2, ("shared",) * 2, (".aws/credentials", "home")):
            (archive.folder / name).write_text(keys("default", key_id))
        archive.access["archive_credentials_file"] = archive.folder / "given"
        archive.environment |= web_identity(archive) | container(archive)
        archive.environment["AWS_SHARED_CREDENTIALS_FILE"] = str(archive.folder / "shared")
        removals = {
            "given": archive.access.clear,
            "environment": lambda: drop_keys(archive),
            "shared": lambda: archive.environment.update(AWS_SHARED_CREDENTIALS_FILE=""),
            "role": lambda: archive.environment.update(AWS_WEB_IDENTITY_TOKEN_FILE=""),
            "home": (archive.folder / ".aws/credentials").unlink,
            "container": lambda: archive.environment.update(AWS_CONTAINER_CREDENTIALS_FULL_URI=""),
        }
        for source, remove in removals.items():
            expect_equal(key_in_use(archive), source, "the source")
            remove()
        archive.expect_failure("no S3 credentials", "list")


def profiles() -> None:
    """A profile gives the keys, the region or a web identity, and an unusable one is refused."""
    with MockArchive() as archive:
        drop_keys(archive)
        token_file = web_identity(archive)["AWS_WEB_IDENTITY_TOKEN_FILE"]
        (archive.folder / ".aws").mkdir()
        (archive.folder / ".aws/credentials").write_text(keys("default", "a") + keys("prod", "b"))
        (archive.folder / ".aws/config").write_text(
            "[profile prod]\nregion = eu-north-1\nec2 =\n  region = other\n"
            f"[profile pod]\nrole_arn = role/pod\nweb_identity_token_file = {token_file}\n"
            "[profile tool]\ncredential_process = /bin/false\n"
        )
        for profile, key_id in (("pod", "pod"), ("", "a"), ("prod", "b")):
            archive.environment["AWS_PROFILE"] = profile
            expect_equal(key_in_use(archive), key_id, f"the key of [{profile}]")
        signature = archive.cloud.requests[-1].headers["authorization"]
        expect("/eu-north-1/s3/" in signature, signature)
        own = archive.environment | {"AWS_ACCESS_KEY_ID": "own", "AWS_SECRET_ACCESS_KEY": "secret"}
        shared, archive.environment = archive.environment, own
        expect_equal(key_in_use(archive), "own", "the key in the environment")
        signature = archive.cloud.requests[-1].headers["authorization"]
        expect("/us-east-1/s3/" in signature, f"the profile has changed the region: {signature}")
        archive.environment = shared | container(archive)
        for profile, text in (("tool", "not supported"), ("typo", "check AWS_PROFILE")):
            archive.environment["AWS_PROFILE"] = profile
            archive.expect_failure(text, "list")


def renewal() -> None:
    """Temporary keys are renewed before they expire, with the rotated token, and after an outage."""
    for source in (web_identity, container):
        with MockArchive() as archive:
            cloud = archive.cloud
            drop_keys(archive)
            archive.environment |= source(archive)
            cloud.lifetime = 6
            with archive.cluster(1, group_count(2)) as cluster:
                archive.catch_up(cluster.start())
                cloud.token = "second-token"
                archive.expect_failure(
                    "InvalidIdentityToken: rejected [redacted]"
                    if source is web_identity
                    else "HTTP 400",
                    "list",
                )
                source(archive)
                wanted = len(cloud.issued) + 3
                eventually(
                    "renewals",
                    lambda c=cloud, n=wanted: cluster.call("INCR", "n") and len(c.issued) >= n,
                )
                expect_equal(cloud.expired_uses, 0, "requests with expired keys")
                expect(len(cloud.issued) < len(cloud.requests) / 2, "the keys are not cached")
                cloud.issues_keys = False
                eventually(
                    "the lag rises",
                    lambda: cluster.call("INCR", "n") and metric(cluster, "lag_seconds") > 4,
                )
                cloud.issues_keys = True
                archive.catch_up(cluster)
                archive.expect_restore(cluster.strings())
                for secret in ("first-token", "second-token", "issued-secret", "session/"):
                    expect_equal(cluster.count_in_logs(secret), 0, f"{secret} in the log")


def checksums_and_encryption() -> None:
    """Objects, parts and deletes have the checksum that the store knows, and objects are encrypted."""
    cases = (
        ("sha256", {"archive_sse_kms_key_id": "alias/kvd"}, ("aws:kms", "alias/kvd")),
        ("md5", {"archive_sse": "AES256"}, ("AES256", None)),
    )
    for algorithm, options, wanted in cases:
        with MockArchive() as archive:
            cloud = archive.cloud
            cloud.algorithms = {algorithm}
            archive.access |= options
            settings = {"archive_retention": "4s", "archive_snapshot_interval": "3s"}
            with archive.cluster(**settings) as cluster:
                cluster.start()
                for number in range(9):
                    cluster.call("SET", number, random.randbytes(1 << 20))

                def has_seen(part: str, requests=cloud.requests) -> bool:
                    cluster.call("INCR", "n")
                    return any(part in r.query and "probe" not in r.path for r in requests[:])

                eventually("a multipart upload", lambda: has_seen("uploadId"))
                eventually("a batch delete", lambda: has_seen("delete"))
                archive.catch_up(cluster)
                values = cluster.strings()
                expect_equal(metric(cluster, "errors_total"), 0, "errors")
            archive.expect_restore(values)
            name = "x-amz-server-side-encryption"
            for request in cloud.requests:
                found = (request.headers.get(name), request.headers.get(f"{name}-aws-kms-key-id"))
                expect_equal(
                    found, wanted if request.creates_object else (None, None), request.path
                )


def proxy() -> None:
    """S3 and STS are reached through a proxy, with and without TLS, but only on request."""
    for uses_tls in (False, True):
        with MockArchive(uses_tls) as archive, ExitStack() as stack:
            relay = Proxy(archive.cloud.server)
            stack.callback(relay.server.stop)
            drop_keys(archive)
            archive.environment |= web_identity(archive)
            archive.environment["HTTPS_PROXY" if uses_tls else "HTTP_PROXY"] = relay.url
            key_in_use(archive)
            expect_equal(relay.connections, [], "connections without the option")
            archive.access["archive_proxy"] = "env"
            key_in_use(archive)
            methods = [method for method, _ in relay.connections]
            expect_equal(methods, ["CONNECT"] * 2 if uses_tls else ["POST", "GET"], "STS and S3")
            archive.access["archive_proxy"] = relay.server.url
            archive.expect_failure("407", "list")
            archive.access["archive_proxy"] = relay.url
            with archive.cluster(1, group_count(2)) as cluster:
                count = len(relay.connections)
                cluster.start().call("SET", "key", 1)
                eventually("kvd uses the proxy", lambda r=relay, n=count: len(r.connections) > n)
                archive.catch_up(cluster)
            archive.expect_restore({b"key": b"1"})


def never_worked() -> None:
    """If the store has refused every write, the lag rises on every node of an idle cluster."""
    with MockArchive() as archive, archive.cluster(3, group_count(2)) as cluster:
        archive.cloud.intercept = lambda _: error(403, "AccessDenied")
        cluster.start()
        eventually("the lag", lambda: metric(cluster, "lag_seconds", min) > 5)
        expect_equal(metric(cluster, "restorable_timestamp_seconds"), 0, "the restorable time")
        archive.cloud.intercept = lambda _: None
        eventually("the lag falls", lambda: metric(cluster, "lag_seconds") < 2)
        expect(metric(cluster, "restorable_timestamp_seconds", min) > 0, "no restorable time")


def settings() -> None:
    """Invalid options stop the start, and the unit M gets a warning."""
    refusals = {
        "--archive-sse rot13": "expected AES256",
        "--archive-sse AES256 --archive-sse-kms-key-id k": "requires the server-side encryption",
        "--archive-proxy socks5://user:hidden@127.0.0.1": "invalid proxy URL",
        "--archive-upload-interval 1ms": "at least 100ms",
    }
    with MockArchive() as archive, archive.cluster() as cluster:
        member = cluster.members[0]
        for options, text in refusals.items():
            member.start([*member.arguments(), *options.split()])
            expect_equal(member.wait(30), 2, options)
            expect(text in member.log.read_text(), member.log.read_text())
        expect_equal(cluster.count_in_logs("hidden"), 0, "passwords in the log")
        for value, count in (("6m", 0), ("6M", 1)):
            member.environment["KVD_ARCHIVE_RETENTION"] = value
            cluster.start().end()
            expect_equal(cluster.count_in_logs("minutes, not months"), count, value)


def body(options: argparse.Namespace) -> None:
    checks = [precedence, profiles, renewal, checksums_and_encryption, proxy, never_worked]
    run_checks(select_checks([*checks, settings], options.names))


if __name__ == "__main__":
    run(__doc__, body, add_check_names, limit=900)
