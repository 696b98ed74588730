"""Hazards from a broker get through on the disk reserve. test_drills.py fills real disks."""

import json
import socket

from machines import Machines, event, until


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
