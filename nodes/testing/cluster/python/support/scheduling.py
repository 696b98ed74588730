"""Decides which tests may run side by side under pytest-xdist, and reports progress by file."""

import os
from collections import defaultdict
from contextlib import ExitStack

import pytest

WORKER = int(os.environ.get("PYTEST_XDIST_WORKER", "gw0").removeprefix("gw"))
WORKERS = int(os.environ.get("PYTEST_XDIST_WORKER_COUNT", "1"))
# By group: what is stopped once a worker has run the group's last test. Idle nodes would slow all later ones.
UNTIL_GROUP_ENDS = defaultdict(ExitStack)
LAST_OF_FILE = ("last_of_file", True)
FOLDER = "nodes/testing/cluster/python"


def own_share(ports):
    """The ports that no other worker takes, not even while a test has stopped the node that listened there."""
    return ports[WORKER % WORKERS :: WORKERS]


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """A file stays on one worker. So do all files that share a cluster of the session, which then starts once."""
    groups = {item.path: name for name in ("city", "planned_district", "office", "cluster") for item in items
              if name in item.fixturenames and not hasattr(item.module, name)}
    for item in items:
        item.add_marker(pytest.mark.xdist_group(groups.get(item.path, item.path.stem)))


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown(item, nextitem):
    if nextitem is None or nextitem.path != item.path:
        item.user_properties.append(LAST_OF_FILE)
    group, following = (it and it.get_closest_marker("xdist_group").args[0] for it in (item, nextitem))
    # Without xdist, the tests of a group do not follow each other.
    if "PYTEST_XDIST_WORKER" in os.environ and group != following:
        UNTIL_GROUP_ENDS[group].close()


def pytest_runtest_logreport(report):
    """`make check` reads these lines to know what is done when its time runs out."""
    if "PYTEST_XDIST_WORKER" in os.environ:
        return
    if report.failed:
        print(f"\nfailed: {FOLDER}/{report.nodeid}", flush=True)
    if report.when == "teardown" and LAST_OF_FILE in report.user_properties:
        print(f"\nfinished: {FOLDER}/{report.fspath}", flush=True)


def pytest_collectreport(report):
    pytest_runtest_logreport(report)
