#!/usr/bin/env python3
"""Runs Ceph's s3-tests against Hangar, and counts the results by outcome and by cause.

    make build
    git clone https://github.com/ceph/s3-tests /tmp/s3-tests
    python3 -m venv /tmp/venv
    /tmp/venv/bin/pip install -r /tmp/s3-tests/requirements.txt pytest-timeout
    /tmp/venv/bin/python bench/s3tests/count.py /tmp/s3-tests

The script starts its own servers on loopback, with data in a temporary folder. The exit
status is 1 if causes.txt does not explain a failure, or lists a test that passes.
docs/reference/s3-tests.md has the last count.
"""
import argparse
import collections
import concurrent.futures as futures
import contextlib
import fnmatch
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import boto3

HERE = pathlib.Path(__file__).resolve().parent
# The other files of the suite test IAM, roles of STS, SNS and S3 Select.
FILES = ["s3tests/functional/test_s3.py", "s3tests/functional/test_headers.py"]
USERS = ["s3 main", "s3 alt", "s3 tenant", "iam", "iam root", "iam alt root"]
START_SECONDS, TEST_SECONDS = 120, 600

Results = dict[str, dict[str, Any]]  # by the name of the test, as plugin.py writes them


def free_address() -> str:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{s.getsockname()[1]}"


def await_health(server: subprocess.Popen[bytes], admin: str, log: pathlib.Path) -> None:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    deadline = time.monotonic() + START_SECONDS
    while server.poll() is None and time.monotonic() < deadline:
        try:
            direct.open(f"http://{admin}/health", timeout=5).close()
            return
        except OSError:
            time.sleep(0.2)
    sys.exit(f"Hangar did not start:\n{log.read_text()}")


def owner(s3: str, key: dict[str, str]) -> str:
    """Returns the id that Hangar names as the owner of every bucket and object."""
    client = boto3.Session(key["accessKeyId"], key["secretAccessKey"]).client("s3", endpoint_url=f"http://{s3}")
    return client.list_buckets()["Owner"]["ID"]


@contextlib.contextmanager
def hangar(program: str, folder: pathlib.Path) -> Iterator[str]:
    """Runs a server, and yields the suite's configuration for that server."""
    s3, admin, data, log = free_address(), free_address(), folder / "data", folder / "server.log"
    env = {"PATH": os.environ["PATH"], "HOME": str(folder)}

    def command(*args: str | pathlib.Path) -> bytes:
        return subprocess.run([program, "--data", data, *args], env=env, check=True, stdout=subprocess.PIPE).stdout

    command("seal", "key", "new", folder / "seal.key")
    settings = {
        "HANGAR_S3_ADDR": s3, "HANGAR_ADMIN_ADDR": admin, "HANGAR_K2V_ADDR": "", "HANGAR_WEB_ADDR": "",
        "HANGAR_S3_ACLS": "true",  # the suite expects buckets as AWS made them until 2023
        "HANGAR_BUCKET_LOG_AFTER": "5s",  # the suite waits 5.5 s for the log of a bucket
        "HANGAR_BEHIND_TLS": "true",  # the suite sends keys of SSE-C over plain HTTP
        "HANGAR_SEAL_KEY_FILE": str(folder / "seal.key"),
    }
    with log.open("w") as out:
        server = subprocess.Popen([program, "server", "--data", data], env=env | settings, stdout=out, stderr=out)
    try:
        await_health(server, admin, log)
        for name in "testkey-1", "testkey-2":  # the suite's keys for SSE-KMS
            command("seal", "key", "create", name)
        host, port = s3.split(":")
        # Hangar's lifecycle has no shortened days, so the suite need not wait long for them.
        config = f"[DEFAULT]\nhost = {host}\nport = {port}\nis_secure = False\napi_name = hangar\nlc_debug_interval = 1\n"
        for user in USERS:
            name = user.replace(" ", "-")
            key = json.loads(command("--json", "key", "create", name, "--create-bucket"))
            user_id = owner(s3, key) if user == "s3 main" else key["accessKeyId"]
            config += (f"[{user}]\naccess_key = {key['accessKeyId']}\nsecret_key = {key['secretAccessKey']}\n"
                       f"user_id = {user_id}\ndisplay_name = {name}\nemail = {name}@example.org\ntenant = tenant\n")
        yield config
    finally:
        server.terminate()
        server.wait()


def run_share(args: argparse.Namespace, share: int) -> Results:
    """Runs every args.jobs-th test against a server of its own, and returns the results."""
    with tempfile.TemporaryDirectory(prefix="hangar-s3-tests-") as name:
        folder = pathlib.Path(name)
        with hangar(args.hangar, folder) as config:
            (folder / "s3tests.conf").write_text(config)
            env = {
                "PATH": os.environ["PATH"], "HOME": name, "PYTHONPATH": str(HERE), "PYTHONDONTWRITEBYTECODE": "1",
                "AWS_EC2_METADATA_DISABLED": "true", "S3TEST_CONF": str(folder / "s3tests.conf"),
                "SHARE": f"{share}/{args.jobs}", "RESULTS": str(folder / "results.json"),
            }
            with open(args.logs / f"pytest-{share}.log", "w") as out:
                status = subprocess.run(
                    [sys.executable, "-m", "pytest", "-p", "plugin", "-p", "no:cacheprovider", "-q", "--tb=short",
                     "--show-capture=no", f"--timeout={TEST_SECONDS}", "-k", args.k, *FILES],
                    cwd=args.suite, env=env, stdout=out, stderr=out).returncode
            if status not in (0, 1, 5):  # all passed, some failed, none chosen
                sys.exit(f"pytest ended with status {status}: see {out.name}")
        results: Results = json.loads((folder / "results.json").read_text())
        return results


def read_causes() -> list[tuple[str, str]]:
    """Returns the patterns of causes.txt, each with its cause, in the order of the file."""
    patterns: list[tuple[str, str]] = []
    cause = ""
    for line in (HERE / "causes.txt").read_text().splitlines():
        if line.startswith(" "):
            patterns += [("test_" + word.replace("[", "[[]"), cause) for word in line.split()]
        elif line and not line.startswith("#"):
            cause = line
    return patterns


def report(results: Results, whole: bool) -> bool:
    """Prints the tables, and returns whether causes.txt fits the results."""
    print("| outcome | tests | of these, marked `fails_on_aws` by the suite |\n|---|---|---|")
    for outcome in "passed", "failed", "skipped":
        found = [r for r in results.values() if r["outcome"] == outcome]
        print(f"| {outcome} | {len(found)} | {sum(r['fails_on_aws'] for r in found)} |")
    print(f"| all | {len(results)} | {sum(r['fails_on_aws'] for r in results.values())} |")

    patterns, used, complaints = read_causes(), set(), []
    counts: collections.Counter[str] = collections.Counter()
    for name, result in sorted(results.items()):
        if result["outcome"] != "failed":
            continue
        pattern, cause = next(((p, c) for p, c in patterns if fnmatch.fnmatchcase(name, p)), (None, "not explained"))
        used.add(pattern)
        counts[cause] += 1
        if pattern is None:
            complaints.append(f"no cause for {name}: {result['message']}")
    print("\n| cause of failure | tests |\n|---|---|")
    for cause in dict.fromkeys([c for _, c in patterns] + ["not explained"]):
        if counts[cause]:
            print(f"| {cause} | {counts[cause]} |")
    if whole:
        complaints += [f"causes.txt lists {p}, but no such test fails" for p, _ in patterns if p not in used]
    for complaint in complaints:
        print(complaint, file=sys.stderr)
    return not complaints


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suite", type=pathlib.Path, help="a checkout of s3-tests")
    parser.add_argument("--hangar", type=os.path.abspath, default=HERE.parents[1] / "bin" / "hangar", help="the program to test")
    parser.add_argument("--jobs", type=int, default=4, help="servers, each with a share of the tests (default 4)")
    parser.add_argument("--logs", type=pathlib.Path, help="folder for pytest's output and results.json (default: a new one)")
    parser.add_argument("-k", default="", help="run only tests that match, as with pytest")
    args = parser.parse_args()
    if not (args.suite / FILES[0]).exists():
        parser.error(f"{args.suite} is no checkout of s3-tests: {FILES[0]} is missing")
    if not os.path.exists(args.hangar):
        parser.error(f"{args.hangar} is missing: run make build")
    args.logs = args.logs or pathlib.Path(tempfile.mkdtemp(prefix="s3-tests-logs-"))
    args.logs.mkdir(parents=True, exist_ok=True)
    print(f"Running the suite, which takes some minutes; progress is in {args.logs}", file=sys.stderr)

    results: Results = {}
    with futures.ThreadPoolExecutor(args.jobs) as pool:
        for share in pool.map(lambda n: run_share(args, n), range(args.jobs)):
            results |= share
    (args.logs / "results.json").write_text(json.dumps(results, indent=1, sort_keys=True))
    return 0 if report(results, whole=not args.k) else 1


if __name__ == "__main__":
    sys.exit(main())
