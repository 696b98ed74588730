"""Health says whether a write would be taken, and hazards get through while disks fill up."""

import json
import re
import socket
import subprocess

import pytest
from machines import Machines, event, until

NODES = (1, 2, 3)


def test_disks_fill_up_and_are_freed(tmp_path):
    if subprocess.run(["unshare", "-rm", "mount", "-t", "tmpfs", "tmpfs", tmp_path], check=False).returncode:
        pytest.skip("no mount namespace here")
    with Machines(tmp_path, disk_mib=420) as site:
        site.found()
        site.join(2, 3)
        cli = site.at(1)

        def metrics(node):
            return dict(re.findall(r"^hearth_(\w+)\{.*\} (\d+)$", site.get(node, "/metrics")[1], re.MULTILINE))

        def leave(free_mib, states, writes):
            """Fills the disks, checks what every node says and does, and gives the first line of the status."""
            for node, mib in zip(NODES, free_mib, strict=True):
                site.leave_free(node, mib)

            def knows(node):
                status = site.status(node)
                return ([member["disk"] for member in status["members"]], status["writes"]) == (states.split(), writes)

            until(lambda: all(map(knows, NODES)))
            # A node may have measured its disk while the filler was still growing.
            until(lambda: all(0 < int(metrics(n)["disk_free_bytes"]) <= (free_mib[n - 1] + 5) << 20 for n in NODES))
            takes_all, takes_hazards = writes == "all", writes != "none"
            for node in NODES:
                name = "-".join(map(str, (node, *free_mib)))
                assert site.post(node, event(name)) == (200 if takes_all else 429)
                assert site.post(node, event(f"m{name}"), event(f"s{name}", "sos")) == (200 if takes_hazards else 429)
                assert site.get(node, "/readyz")[0] == (200 if takes_all else 503)
                assert site.get(node, "/readyz?for=hazards")[0] == (200 if takes_hazards else 503)
                gauges = metrics(node)
                assert (int(gauges["takes_writes"]), int(gauges["takes_hazards"])) == (takes_all, takes_hazards)
            status = cli.run("status")
            assert status.returncode == (0 if takes_all else 4)
            return status.stdout.splitlines()[0]

        first = leave((200, 300, 420), "reserve low ok", "all")
        assert "not all is well" in first and "node 2 is low on disk space" in first
        assert site.status(1)["leader_id"] != 1 and "warning" in site.get(2, "/readyz")[1]
        assert leave((200, 200, 420), "reserve reserve ok", "hazards").startswith("ONLY HAZARDS COME IN: disk full")
        leave((200, 200, 200), "reserve reserve reserve", "hazards")

        officer = cli.person("wang", "duty_officer")
        cases = json.loads(cli.done("alert", "list", "--format", "json", login=officer))
        assert len(cases) == 9
        cli.done("alert", "act", cases[0]["alert_id"], "ack", login=officer)
        cli.done("cluster", "backup", "--out", tmp_path / "backup", "--keys", site.inside(1, "cluster.pem"))

        assert leave((10, 10, 200), "full full reserve", "none").startswith("NO ALERT CAN COME IN: disk full")
        assert leave((420, 420, 420), "ok ok ok", "all").startswith("all is well")


def test_an_sos_does_not_wait_at_the_broker_behind_ordinary_readings(tmp_path):
    with Machines(tmp_path) as site, socket.create_server(("127.0.0.1", 0)) as broker:
        site.found()
        site.kill(1)
        config = site.dir(1) / "node.toml"
        config.write_text(
            config.read_text().replace("[raft]\n", "[raft]\ndisk_reserve_mib = 1_000_000_000\n")
            + '[[mqtt]]\nname = "b"\nversion = "3.1.1"\ntopics = ["t"]\n'
            + f'address = "127.0.0.1:{broker.getsockname()[1]}"\n')
        site.start(1)
        broker.settimeout(60)
        with broker.accept()[0] as link, link.makefile("rb") as incoming:
            link.settimeout(30)

            def packet():
                kind, size = incoming.read(2)
                return kind, incoming.read(size)

            packet()
            link.sendall(b"\x20\x02\x00\x00")
            link.sendall(b"\x90\x03" + packet()[1][:2] + b"\x01")
            # As a broker with one message in flight: the next is sent once the last is acknowledged.
            for number, kind in enumerate(("motion", "sos"), 1):
                body = (b"\x00\x01t" + bytes([0, number]) + json.dumps(event(kind, kind)).encode()).ljust(256)
                link.sendall(b"\x32\x80\x02" + body)
                assert packet() == (0x40, bytes([0, number]))
        assert until(lambda: site.post(1, event("refused"))) == 429
        assert [case["kind"] for case in json.loads(site.get(1, "/v1/alerts")[1])] == ["sos"]
