"""For the drills: a gateway that keeps sending, the count of acknowledged against stored, and a CA that ends."""

import http.client
import itertools
import json
import re
import tempfile
import threading
import time
from collections import Counter
from datetime import UTC, datetime, timedelta
from pathlib import Path

from certificates import authority_of
from conftest import Cluster
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from machines import event, until
from secure_cluster import Secure

BATCH = 5
PAUSE_S = 0.05
CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n", re.S)


class Gateway:
    """Sends each batch to one node after another until it is acknowledged, with a token of its own."""

    def __init__(self, site):
        self.site, self.acknowledged, self.ended = site, {}, threading.Event()
        self.at, self.last_error = site.at, ""
        site.at(1).done("account", "set", "gateway", "--program", "--role", "gateway")
        token = site.at(1).done("account", "token", "gateway", "--label", "drill", "--right", "send_events")
        self.token = token.strip()
        self.thread = threading.Thread(target=self.send)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self.ended.set()
        self.thread.join()

    def send(self):
        nodes = itertools.cycle((1, 2, 3))
        for first in itertools.count(step=BATCH):
            events = [event(f"load-{first + n}") | {"device_id": f"load-{n}", "source": "drill"} for n in range(BATCH)]
            while True:
                if self.ended.wait(PAUSE_S):
                    return
                if self.post(next(nodes), events):
                    break
            # A new dictionary, because other threads iterate over the old one.
            self.acknowledged = self.acknowledged | {each["event_id"]: time.time() for each in events}

    def post(self, node, events):
        try:
            status, text = self.at(node).get("/v1/events", self.token, "\n".join(map(json.dumps, events)).encode())
        except (OSError, http.client.HTTPException) as error:
            self.last_error = str(error)
            return False
        return status == 200 and sum(json.loads(text)[count] for count in ("accepted", "duplicates")) == BATCH

    def trust(self, ca_file, host="127.0.0.1"):
        """From now on it has this CA, and not that of the owner's sign-in."""
        folder = Path(tempfile.mkdtemp(dir=self.site.folder))
        (folder / "login.toml").write_text(f"authority = {json.dumps(ca_file.read_text())}")
        self.at = lambda node: Secure(Cluster(0, [{"http": f"{host}:{self.site.port(node) + 3}"}]), folder)

    def goes_on(self):
        """Waits for further acknowledgements."""
        enough = len(self.acknowledged) + 6 * BATCH
        until(lambda: len(self.acknowledged) >= enough)

    def stored_on(self, node):
        self.site.sign_in(node)
        rows = self.site.at(node).sql("SELECT event_id FROM sensor_event WHERE source = 'drill'")
        return Counter(row["event_id"] for row in rows)

    def count(self, may_lose=(0, 0)):
        """Stops, checks every node, and returns a row of the table.

        Only what was acknowledged between the two times of `may_lose` may be missing."""
        self.goes_on()
        self.stop()
        missing = set()
        for node in self.site.running:
            self.site.ready(node)
            due = {name for name, at in self.acknowledged.items() if not may_lose[0] < at <= may_lose[1]}
            # A follower may learn of the last commit a moment after the gateway.
            stored = self.stored_on(node)
            if not due <= stored.keys():
                stored = self.stored_on(node)
            assert not due - stored.keys(), f"node {node} lacks acknowledged events"
            assert set(stored.values()) == {1}, f"node {node} has events twice"
            missing |= self.acknowledged.keys() - stored.keys()
        times, lost = sorted(self.acknowledged.values()), [self.acknowledged[name] for name in missing]
        return {"acknowledged": len(times), "stored": len(times) - len(missing), "missing": len(missing),
                "seconds lost": round(max(lost, default=0) - min(lost, default=0), 1),
                "longest pause, s": round(max(later - sooner for sooner, later in itertools.pairwise(times)), 1)}


def table(rows):
    """`rows` has each drill's figures by its name."""
    columns = list(next(iter(rows.values())))
    lines = [["drill", *columns], *([name, *row.values()] for name, row in rows.items())]
    layout = "{:24}" + "".join(f"{{:>{len(column) + 2}}}" for column in columns)
    return "\n".join(layout.format(*line) for line in lines)


def end_authority(files):
    """Ten years pass: in every file, the CA's certificate becomes one that ends in three seconds."""
    old, key = authority_of(files[0])
    draft = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number,
                                    old.not_valid_before_utc, datetime.now(UTC) + timedelta(seconds=3),
                                    list(old.extensions))
    ending = draft.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()
    for file in files:
        changed = file.with_suffix(".changed")
        changed.write_text(CERTIFICATE.sub(ending, file.read_text()))
        changed.chmod(0o600)
        changed.replace(file)
