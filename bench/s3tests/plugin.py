"""The pytest plugin of count.py: chooses a share of the tests, and records their results.

The plugin changes how the suite cleans up between tests, and no test.
"""
import json
import os

import pytest
from botocore.exceptions import ClientError
from s3tests import functional

results = {}
nuke_bucket = functional.nuke_bucket


def remove_bucket(client, bucket):
    # The suite empties every bucket with BypassGovernanceRetention, which Hangar, like AWS,
    # refuses for a bucket without Object Lock.
    try:
        client.get_object_lock_configuration(Bucket=bucket)
    except ClientError:
        for objects in functional.list_versions(client, bucket, 1000):
            client.delete_objects(Bucket=bucket, Delete={"Objects": objects, "Quiet": True})
    nuke_bucket(client, bucket)


def pytest_configure():
    functional.nuke_bucket = remove_bucket


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    share, shares = map(int, os.environ["SHARE"].split("/"))
    items[:] = items[share::shares]


def pytest_runtest_setup():
    # The suite empties all buckets with its prefix before each test. With one prefix for the
    # whole run, a bucket that cannot be emptied would fail every later test.
    functional.prefix = functional.choose_bucket_prefix("test-{random}-")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item, call):
    report = yield
    fails_on_aws = item.get_closest_marker("fails_on_aws") is not None
    result = results.setdefault(item.name, {"outcome": "passed", "fails_on_aws": fails_on_aws})
    # A test whose preparation or cleaning up fails counts as failed.
    if result["outcome"] == "passed" and not report.passed:
        result["outcome"] = report.outcome
        result["message"] = f"{call.when}: {call.excinfo.exconly()[:400]}"
    return report


def pytest_sessionfinish():
    with open(os.environ["RESULTS"], "w") as out:
        json.dump(results, out)
