"""While a cluster is being upgraded it refuses what an older node among its members could not read."""

from pathlib import Path

import pytest
from command_results import done
from conftest import HEARTH, hearth
from launcher import until
from upgrades import NONE_HERE, OLDER, SETTLED_WITHIN_S, founded

DECLARATION = """
feed = "disabled-persons"
version = 1
department = "残联"
table = "resident"
"""
HEADINGS = """
[headings]
残疾类别 = "disab_type"
"""


@pytest.mark.parametrize("older", OLDER or [NONE_HERE])
def test_headings_of_a_feed_wait_for_the_end_of_the_upgrade(tmp_path: Path, older: Path) -> None:
    if "finish-upgrade" in hearth("cluster", "--help", program=older).stdout:
        pytest.skip("only the first release does not know the headings of feeds")
    plain, reading = tmp_path / "plain.toml", tmp_path / "reading.toml"
    plain.write_text(DECLARATION, encoding="utf-8")
    reading.write_text(DECLARATION + HEADINGS, encoding="utf-8")
    with founded(tmp_path / "nodes", older, lambda _: None, "--bare") as cluster:
        for node in cluster.nodes:
            node.stop()
            node.start(HEARTH)
            node.wait_ready()
            refused = hearth("feed", "push", reading, address=node.grpc)
            assert refused.returncode != 0
            assert "the cluster is being upgraded" in refused.stderr
        newer = cluster.nodes[0].grpc
        assert "disabled-persons" not in done(hearth("feed", "list", address=newer))
        done(hearth("feed", "push", plain, address=newer))
        until(lambda: hearth("cluster", "finish-upgrade", address=newer).returncode == 0,
              "the upgrade is finished", SETTLED_WITHIN_S)
        for node in cluster.nodes:
            done(hearth("feed", "push", reading, address=node.grpc))
        cluster.agree()
