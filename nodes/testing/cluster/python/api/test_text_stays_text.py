"""What people and devices write stays text wherever it comes out: in pages, workbooks, headers, terminals and commands."""

import csv
import io
import json
import time
import urllib.parse
import zipfile
from collections.abc import Callable, Iterator
from html.parser import HTMLParser
from pathlib import Path
from subprocess import CompletedProcess
from xml.etree import ElementTree

import pyarrow as pa
import pytest
from command_results import done
from conftest import Cluster, connect
from plain_http import call, post
from webhook_adapter import post as notify
from webhook_adapter import serve, signed

__all__ = ["serve"]

FORMULAS = ["=1+1", "+a1", "-a1", "@SUM(A1)", "\t=1+1", '=HYPERLINK("http://x", "a b")']
NAMES = [
    *FORMULAS,
    "<script>x</script>",
    '"><img src=x onerror=x>',
    "&lt;b&gt;",
    "'); DROP TABLE resident; --",
    "a\r\nset-cookie: b=1",
    "%0d%0aset-cookie: b=1",
    "a\u202eb",
    "$(id)`id`",
    "a\x1b[31mred\x1b]0;title\x07",
    "a|b",
    "{{7*7}}",
]
REGION = "9902"
SHOWN_WITHIN_S = 15

Run = Callable[..., CompletedProcess[str]]


def is_command(letter: str) -> bool:
    """Whether it tells a terminal to do something, or turns the direction in which the rest is read."""
    return (ord(letter) < 32 and letter != "\n") or letter in "\x7f\u202a\u202b\u202c\u202d\u202e"


@pytest.fixture(scope="module")
def alerts(cluster: Cluster) -> list[str]:
    """A home for each name, in a community, a room and with a resident and a device called so; each asks for help."""
    tables: dict[str, list[dict[str, str]]] = {}
    for at, name in enumerate(NAMES):
        code = f"{REGION}{at + 10}001001"
        rows = {
            "region": {"code12": code, "name": name},
            "grid": {"grid_id": f"txt-g{at}", "community": code},
            "building": {"building_id": f"txt-b{at}", "grid_id": f"txt-g{at}"},
            "dwelling": {"dwelling_id": f"txt-w{at}", "building_id": f"txt-b{at}", "room_no": name},
            "household": {"household_id": f"txt-h{at}", "dwelling_id": f"txt-w{at}", "type": "alone"},
            "resident": {"resident_key": f"txt-r{at}", "household_id": f"txt-h{at}", "living": "alone", "birth_ym": "1936-01",
                         "name_mask": name},
            "device": {"device_id": f"txt-d{at}", "dwelling_id": f"txt-w{at}", "kind": "sos"},
        }
        for table, row in rows.items():
            tables.setdefault(table, []).append(row)
    with connect(cluster.flight[0]) as connection, connection.cursor() as cursor:
        for table, all_rows in tables.items():
            cursor.adbc_ingest(table, pa.Table.from_pylist(all_rows), mode="append")
    events = [{"event_id": f"txt-{at}", "device_id": f"txt-d{at}", "kind": "sos", "value": 1, "source": "test_text",
               "event_time_us": int((time.time() - 60) * 1e6)} for at in range(len(NAMES))]
    status, answer = post(cluster.http[0], "\n".join(map(json.dumps, events)), "application/x-ndjson")
    assert status == 200 and answer["accepted"] == len(NAMES), answer
    # The node may be a follower, which acknowledges events before it has applied them.
    headers = {"hearth-min-log-index": answer["log_index"]}
    with connect(cluster.flight[0], headers) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT 1")
        cursor.fetchall()
    cases = {case["dwelling_id"]: case["alert_id"] for case in json.loads(call(cluster.http[0], "/v1/alerts")[2])}
    return [cases[f"txt-w{at}"] for at in range(len(NAMES))]


@pytest.fixture(scope="module")
def letters(cluster: Cluster) -> None:
    """What no parser takes is kept as it came."""
    for name in NAMES:
        post(cluster.http[0], f'{{"device_id": {name!r}, {name}'.replace("\n", " ").encode(), "application/x-ndjson")


def report(run: Run, folder: Path, form: str) -> bytes:
    """The older people who live alone, with their names, communities and rooms."""
    file = folder / f"report.{form}"
    until = time.monotonic() + SHOWN_WITHIN_S
    while True:
        done(run("report", "render", "alone-unguarded", "--param", f"region={REGION}", "--as", form, "--language", "en",
                 "--out", file))
        shown = file.read_bytes()
        if form != "csv" or shown.count(b"txt-r") == len(NAMES) or time.monotonic() > until:
            return shown
        time.sleep(0.2)


class Page(HTMLParser):
    """The tags of a page and the texts of its cells."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self.tags: set[str] = set()
        self.cells: list[str] = []
        self.feed(page)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.add(tag)
        assert not [name for name, _ in attrs if name.startswith("on")], attrs
        if tag == "td":
            self.cells.append("")

    def handle_data(self, data: str) -> None:
        if self.cells:
            self.cells[-1] += data


def csv_cells(text: str) -> Iterator[str]:
    for row in csv.reader(io.StringIO(text.lstrip("\ufeff"), newline="")):
        yield from row


def runs_nothing(cell: str) -> bool:
    """Whether a spreadsheet shows a cell and reckons nothing."""
    begins = cell.lstrip(" ")[:1]
    try:
        return begins not in ("=", "+", "-", "@", "\t", "\r") or float(cell) is not None
    except ValueError:
        return False


def test_json_gives_back_what_was_written(cluster: Cluster, alerts: list[str]) -> None:
    for at, (name, alert) in enumerate(zip(NAMES, alerts, strict=True)):
        [person] = json.loads(call(cluster.http[at % 3], f"/v1/people/txt-r{at}")[2])
        assert person["name"] == name
        step = {"alert_id": alert, "action": "ack", "actor": "wang", "note": name, "action_id": f"txt-{at}"}
        status, _, body = call(cluster.http[0], "/v1/alerts/act", json.dumps(step).encode(), {"content-type": "application/json"})
        assert status == 200 and f"ack: {name}" in [each["reason"] for each in json.loads(body)["history"]], body


def test_a_page_shows_names_and_runs_none(run: Run, alerts: list[str], tmp_path: Path) -> None:
    report(run, tmp_path, "csv")
    page = Page(report(run, tmp_path, "html").decode())
    assert not page.tags & {"script", "img", "iframe", "object", "a", "b"}, page.tags
    for name in NAMES:
        shown = "".join("\ufffd" if ord(letter) < 32 and letter not in "\n\t" else letter for letter in name)
        assert page.cells.count(shown) >= 2, name


def test_a_workbook_has_texts_and_no_formulas(run: Run, alerts: list[str], tmp_path: Path) -> None:
    cells = list(csv_cells(report(run, tmp_path, "csv").decode()))
    assert all(map(runs_nothing, cells)), [cell for cell in cells if not runs_nothing(cell)]
    for name in NAMES:
        assert cells.count(name) + cells.count(f"'{name}") >= 2, name
    with zipfile.ZipFile(io.BytesIO(report(run, tmp_path, "xlsx"))) as book:
        sheets = [book.read(part) for part in book.namelist() if part.startswith("xl/worksheets/")]
        assert sheets and not any(b"<f>" in sheet or b"<f " in sheet for sheet in sheets)
        texts = {"".join(text.itertext()) for text in ElementTree.fromstring(book.read("xl/sharedStrings.xml"))}
    assert {name for name in NAMES if name.isprintable()} <= texts


def test_no_name_becomes_a_header(cluster: Cluster, alerts: list[str]) -> None:
    for name in NAMES:
        word = urllib.parse.quote(name, safe="")
        for path in (f"/v1/reports/alone-unguarded?region={word}&format=csv", f"/v1/reports/{word}", f"/v1/people/{word}",
                     f"/v1/alerts?after={word}", f"/v2/models/{word}", f"/{word}"):
            status, headers, body = call(cluster.http[0], path)
            assert "set-cookie" not in headers and status in (200, 400, 404), (path, status)
            if status != 200 and body:
                assert not any(map(is_command, json.loads(body)["error"])), body


def test_a_terminal_is_told_nothing_by_names(run: Run, alerts: list[str], letters: None) -> None:
    for words in (["sql", f"SELECT name, code12 FROM region WHERE code12 LIKE '{REGION}%'"], ["alert", "list"],
                  ["alert", "notices"], ["alert", "show", alerts[-3]], ["events", "dead-letters"]):
        said = done(run(*words))
        assert not any(map(is_command, said)), (words, [line for line in said.splitlines() if any(map(is_command, line))][:3])
    cells = list(csv_cells(done(run("events", "dead-letters", "--format", "csv"))))
    assert all(map(runs_nothing, cells)), [cell for cell in cells if not runs_nothing(cell)]
    for name in NAMES:
        refused = run("alert", "show", f"x{name}")
        assert refused.returncode != 0 and not any(map(is_command, refused.stderr)), name


def test_a_notice_is_no_command(serve: Callable[[str], str], tmp_path: Path) -> None:
    address = serve(f"cat > {tmp_path}/said; echo sms")
    for at, name in enumerate([*NAMES, f"$(touch {tmp_path}/run)", f"'; touch {tmp_path}/run; '"]):
        notice = {"id": f"a{at}.1.wang", "place": name, "recipient": name}
        assert notify(address, *signed(notice)) == (200, {"message_id": "sms"})
        assert json.loads((tmp_path / "said").read_text(encoding="utf-8")) == notice
    assert not (tmp_path / "run").exists()
