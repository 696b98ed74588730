"""A district's payouts for a month and after a retroactive raise, while gas leaks are timed.

usage: payouts.py HEARTH [PEOPLE]   prints a table; `make bench-payouts` runs it
"""

import csv
import http.client
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta, timezone
from itertools import count
from pathlib import Path
from typing import Any

import duckdb
import grpc

from benches.flight import field, node_with, peak_bytes, processes

TABLES = ("region", "grid", "building", "dwelling", "household", "resident", "health_summary", "assessment")
LAYOUT = "deploy/examples/bank-transfer.toml"
# The old-age allowance, which reads only what is known for past months too.
RAISED = "p01"
LINES_MAX = 200_000
LEAK_EVERY_S = 0.05
IDLE_S = 20


class Office:
    def __init__(self, program: str, node: dict[str, Any], folder: Path) -> None:
        self.program, self.node, self.folder = program, node, folder
        self.batch_ids = (f"b{number}" for number in count())
        self.sealed: list[dict[str, Any]] = []

    def run(self, *words: object) -> bytes:
        command = [self.program, *map(str, words), "--addr", self.node["grpc"], "--format", "json"]
        began = time.perf_counter()
        output = subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout
        print(*words[:4], f"{time.perf_counter() - began:.1f} s", file=sys.stderr)
        return output

    def enact(self, *files: Path) -> None:
        self.run("policy", "push", *files, "--author", "li")
        self.run("policy", "approve", *(file.stem for file in files), "--actor", "wang")

    def grant_all(self, policy: str) -> list[str]:
        outcomes = json.loads(self.run("claim", "grant-all", "--policy", policy, "--by", "li", "--reason", "免申即享"))
        return [each["resident"] for each in outcomes if each["outcome"] == "granted"]

    def open_accounts(self, people: set[str]) -> None:
        def request(number: int, key: str) -> bytes:
            citizen = f"990101{date(1930, 1, 1) + timedelta(days=number // 999):%Y%m%d}{number % 999 + 1:03}"
            citizen += "10X98765432"[sum(int(digit) << (17 - at) for at, digit in enumerate(citizen)) % 11]
            cells = {1: key, 2: "王桂兰", 5: citizen, 7: f"1{number:016}", 8: "炉边银行"}
            return b"".join(field(at, text.encode()) for at, text in cells.items())

        channel = grpc.insecure_channel(self.node["grpc"], [("grpc.enable_http_proxy", 0)])
        with channel, ThreadPoolExecutor(32) as pool:
            list(pool.map(channel.unary_unary("/hearth.v1.People/SetIdentity"), map(request, count(), sorted(people))))

    def seal_all(self, month: str) -> None:
        while not self.sealed or self.sealed[-1]["lines"] == LINES_MAX:
            batch = next(self.batch_ids)
            self.run("payout", "draft", batch, "--month", month, "--by", "li")
            self.run("payout", "do", "approve", batch, "--by", "wang", "--over-budget", "benchmark")
            self.sealed += json.loads(self.run("payout", "do", "seal", batch, "--by", "li", "--form", LAYOUT))

    def bank_pays(self) -> None:
        while self.sealed:
            batch, answer = self.sealed.pop()["batch"], self.folder / "answer.csv"
            self.run("payout", "do", "send", batch, "--by", "li")
            lines = csv.DictReader(self.run("payout", "file", batch).decode("gb18030").splitlines()[:-1])
            paid = "".join(f"{line['流水号']},{line['金额']},成功,\n" for line in lines)
            answer.write_text(f"流水号,金额,状态,原因\n{paid}", "utf-8")
            self.run("payout", "answer", batch, answer)

    def check_settled(self, month: str) -> None:
        command = [self.program, "payout", "draft", "rest", "--month", month, "--addr", self.node["grpc"]]
        refusal = subprocess.run(command, capture_output=True, text=True, check=False).stderr
        assert "nothing is due" in refusal, refusal

    def leaks(self, homes: Iterator[str], stop: threading.Event) -> list[float]:
        """Milliseconds from when each leak was due to be sent until the entry that opens its case is acknowledged."""
        connection, due, took = http.client.HTTPConnection(self.node["http"], timeout=60), time.perf_counter(), []
        while not stop.wait(max(0, due - time.perf_counter())):
            home, now_us = next(homes), time.time_ns() // 1000
            readings = ({"event_id": f"{home}-{ago}", "device_id": home, "kind": "gas", "value": 9, "source": "leaks",
                         "event_time_us": now_us - ago * 1_000_000} for ago in (2, 1, 0))
            body = "\n".join(map(json.dumps, readings)).encode()
            connection.request("POST", "/v1/events", body, {"content-type": "application/x-ndjson"})
            answer = json.load(connection.getresponse())
            assert answer["accepted"] == 3, answer
            took.append(1e3 * (time.perf_counter() - due))
            due += LEAK_EVERY_S
        return took

    def measure(self, homes: Iterator[str], phases: list[tuple[str, str, Callable[[], None]]]) -> None:
        print("| | lines | s | goal, s | gas p50, ms | p99, ms | p99 by idle | peak memory, MB |\n|---|" + "--:|" * 7)
        idle_ms, leaks = 0.0, 0
        for name, goal, work in phases:
            self.wait_recorded()
            # Resets the peak; see proc_pid_clear_refs(5).
            for process in processes(self.node["pid"]):
                (process / "clear_refs").write_text("5")
            stop, began = threading.Event(), time.perf_counter()
            with ThreadPoolExecutor(1) as pool:
                timed = pool.submit(self.leaks, homes, stop)
                try:
                    work()
                finally:
                    stop.set()
            seconds, lines = time.perf_counter() - began, sum(batch["lines"] for batch in self.sealed)
            cuts = statistics.quantiles(timed.result(), n=100, method="inclusive")
            idle_ms, leaks = idle_ms or cuts[98], leaks + len(timed.result())
            peak_mb = peak_bytes(self.node["pid"]) >> 20
            print(f"| {name} | {lines} | {seconds:.1f} | {goal} | {cuts[49]:.1f} | {cuts[98]:.1f} "
                  f"| {cuts[98] / idle_ms:.1f} | {peak_mb} |", flush=True)
            self.bank_pays()
        self.wait_recorded()
        cases = json.loads(self.run("sql", "SELECT count(*) AS n FROM alert WHERE kind = 'gas_leak'"))[0]["n"]
        assert cases == leaks, f"{leaks} leaks opened {cases} cases"

    def wait_recorded(self) -> None:
        connection = http.client.HTTPConnection(self.node["http"], timeout=60)

        def status(name: str) -> int:
            connection.request("GET", "/v1/status")
            return int(json.load(connection.getresponse())[name])

        applied = status("state_hash_index")
        while status("recorded_index") < applied:
            time.sleep(0.2)


def simulate(program: str, people: str, district: Path) -> list[str]:
    """Keeps the registers that policies read. Returns the homes with a gas sensor, which has the home's id."""
    words = ["simulate", "--people", people, "--days", "0", "--out", str(district)]
    subprocess.run([program, *words], stdout=sys.stderr, check=True)
    for table in district.glob("tables/*.parquet"):
        if table.stem not in TABLES:
            table.unlink()
    homes = duckdb.read_parquet(str(district / "tables/dwelling.parquet")).order("dwelling_id").limit(20_000)
    sensors = homes.select("dwelling_id AS device_id, dwelling_id, 'gas' AS kind")
    sensors.write_parquet(str(district / "tables/device.parquet"))
    return [row[0] for row in sensors.fetchall()]


def main(program: str, people: str = os.environ.get("HEARTH_PEOPLE", "416000")) -> None:
    today = datetime.now(timezone(timedelta(hours=8)))
    month = f"{today.replace(day=28) + timedelta(days=4):%Y-%m}"
    with tempfile.TemporaryDirectory(dir=Path(program).parent) as folder:
        district = Path(folder, "district")
        homes = simulate(program, people, district)
        files, raised = sorted(district.glob("policies/*.toml")), district / f"policies/{RAISED}.toml"
        for file in files:
            file.write_text(file.read_text("utf-8").replace('pays = "quarter"', 'pays = "month"'), "utf-8")
        text = raised.read_text("utf-8").replace("life = {", "life = { arrears_months = 10,")
        raised.write_text(text, "utf-8")
        with node_with(program, district) as node:
            office = Office(program, node, district)
            office.enact(*files)
            while not json.loads(office.run("policy", "list"))[-1]["entitled"]:
                time.sleep(1)
            grants = [resident for file in files for resident in office.grant_all(file.stem)]
            office.open_accounts(set(grants))
            office.seal_all(f"{today:%Y-%m}")
            office.bank_pays()
            print(f"{people} residents have {len(grants)} grants under {len(files)} policies.\n")

            def raise_and_seal() -> None:
                amount = re.findall(r'give = "(.+?)"', text)[0]
                raised.write_text(text.replace(f'"{amount}"', f'"1{amount}"'), "utf-8")
                office.enact(raised)
                office.seal_all(month)

            office.measure(iter(homes), [
                ("idle", "", lambda: time.sleep(IDLE_S)),
                ("a month, from draft to sealed file", "30", lambda: office.seal_all(month)),
                ("a raise for twelve months, from text to sealed file", "60", raise_and_seal),
            ])
            office.check_settled(month)


if __name__ == "__main__":
    main(*sys.argv[1:])
