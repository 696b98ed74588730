"""Tables as offices save them, each loaded as it is: what SQL says of them is what a reader of the table sees."""

import csv
import io
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from bureau_files import Table, workbook
from conftest import Cluster, Dev, connect, hearth

DONE, USAGE, REFUSED = 0, 2, 3
HEADINGS = ["序号", "机构编号", "机构名称", "床位数", "经营情况", "截至日期", "备注"]
HOMES = [["1", "a", "柳桥养老院", "1,060", "正常", "2025-11-30", "新"],
         ["2", "b", "荷塘“安康”养老院", "40", "停了", "2025-11-30", ""]]
STORED = [("a", "柳桥养老院", 1060, "active"), ("b", "荷塘“安康”养老院", 40, "closed")]
FEED = """
feed = "{feed}"
version = 1
department = "民政局"
table = "{table}"
lateness_h = 48000
stale_after_h = 48000
"""
WORDS = """
[headings]
经营情况 = "status"

[codes.status]
停了 = "closed"
"""


def text(rows: Table, separator: str = ",") -> str:
    written = io.StringIO()
    csv.writer(written, delimiter=separator, lineterminator="\r\n").writerows(rows)
    return written.getvalue()


SAVED: dict[str, Callable[[Table], bytes]] = {
    "comma.csv": lambda rows: text(rows).encode("utf-8-sig"),
    "semicolon.CSV": lambda rows: text(rows, ";").encode(),
    "unicode.txt": lambda rows: text(rows, "\t").encode("utf-16"),
    "excel.csv": lambda rows: text(rows).encode("gb18030"),
    "title.csv": lambda rows: text([["养老机构一览表", *[""] * 6], *rows, ["合计", "", "", "1,100", *[""] * 3]]).encode(),
    "book.xlsx": workbook,
}


@pytest.fixture(scope="module")
def office(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    dev = Dev(tmp_path_factory.mktemp("office"), "--bare", nodes=1)
    try:
        yield dev.ready()
    finally:
        dev.stop()


def push(office: Cluster, folder: Path, feed: str, table: str = "organisation", words: str = "") -> None:
    file = folder / f"{feed}.toml"
    file.write_text(FEED.format(feed=feed, table=table) + words, encoding="utf-8")
    pushed = hearth("feed", "push", file, address=office.grpc[0])
    assert pushed.returncode == DONE, pushed.stderr


def load(office: Cluster, feed: str, file: Path, *words: str, status: int = DONE) -> tuple[str, str]:
    loaded = hearth("feed", "load", feed, file, *words, address=office.grpc[0])
    assert loaded.returncode == status, (loaded.stdout, loaded.stderr)
    return loaded.stdout, loaded.stderr


def asked(office: Cluster, sql: str) -> list[tuple]:
    headers = {"hearth-read": "linearizable"}
    with connect(office.flight[0], headers) as connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


@pytest.mark.parametrize("name", SAVED)
def test_a_table_is_read_however_it_was_saved(office: Cluster, tmp_path: Path, name: str) -> None:
    feed, file = f"homes-{name}", tmp_path / name
    push(office, tmp_path, feed, words=WORDS)
    rows = [[row[0], f"{name}-{row[1]}", *row[2:]] for row in HOMES]
    file.write_bytes(SAVED[name]([HEADINGS, *rows]))
    said, notes = load(office, feed, file)
    assert said.startswith("2 rows: 2 applied"), said
    assert notes.count("备注") == 1, "a column that is left out is named once"
    columns = f"replace(org_id, '{name}-', ''), name, capacity, status"
    stored = asked(office, f"SELECT {columns} FROM organisation WHERE org_id LIKE '{name}-%' ORDER BY 1")
    assert stored == STORED


def test_a_dry_run_stores_nothing_and_shows_all(office: Cluster, tmp_path: Path) -> None:
    push(office, tmp_path, "tried", words=WORDS)
    file = tmp_path / "homes.csv"
    rows = ["机构编号,机构名称,床位数,地址", "tried-1,柳桥,60,x", "tried-2,荷塘,some,y"]
    file.write_text("\n".join(rows), encoding="utf-8")
    said, notes = load(office, "tried", file, "--check", "--day", "2025-11-30", status=REFUSED)
    assert "机构编号" in said and "org_id" in said and "2025-11-30T00:00:00+08:00" in said, said
    assert "1 can be taken, 1 cannot; nothing was sent" in said, said
    assert "1 of 2 rows can be taken" in notes.splitlines()[-1], notes
    assert asked(office, "SELECT count(*) FROM organisation WHERE org_id LIKE 'tried-%'") == [(0,)]


def test_a_file_has_a_day(office: Cluster, tmp_path: Path) -> None:
    push(office, tmp_path, "dated")
    file = tmp_path / "homes_20251130.csv"
    file.write_text("机构编号,机构名称\ndated-1,柳桥\n", encoding="utf-8")
    _, said = load(office, "dated", file, status=USAGE)
    assert "--day 2025-11-30" in said and "--time" in said and "[headings]" in said, said
    load(office, "dated", file, "--day", "2025-11-30")
    day = asked(office, "SELECT epoch_us(as_of) FROM organisation WHERE org_id = 'dated-1'")
    assert day == [(1_764_432_000_000_000,)], "midnight in Hangzhou"


def test_the_day_of_a_row_stays_in_it(office: Cluster, tmp_path: Path) -> None:
    push(office, tmp_path, "deaths", "death_case")
    file = tmp_path / "deaths.csv"
    file.write_text("case_id,died,cremated\nc1,2025-11-28,2025-11-30\n", encoding="utf-8")
    load(office, "deaths", file, "--time", "died")
    days = asked(office, "SELECT died::VARCHAR, cremated::VARCHAR FROM death_case WHERE case_id = 'c1'")
    assert days == [("2025-11-28", "2025-11-30")]


def test_numbers_that_begin_again_are_no_repeats(office: Cluster, tmp_path: Path) -> None:
    push(office, tmp_path, "checks", "supervision_event")
    months = {}
    for month, check in (("11", "a"), ("12", "b")):
        months[month] = tmp_path / f"{month}.csv"
        row = f"1,o,{check},合格,2025-{month}-01"
        months[month].write_text(f"no,org_id,check_id,result,as_of\n{row}\n", encoding="utf-8")
    load(office, "checks", months["11"], "--seq", "no")
    again, _ = load(office, "checks", months["11"], "--seq", "no")
    assert "1 duplicates" in again, again
    _, said = load(office, "checks", months["12"], "--seq", "no", status=REFUSED)
    assert "number 1 was another row" in said and "next free number is 2" in said, said


def test_what_was_refused_is_told_by_cause(office: Cluster, tmp_path: Path) -> None:
    push(office, tmp_path, "refused")
    rows = [f"refused-{at},{'many' if at % 3 else at},2025-11-30" for at in range(90)]
    file = tmp_path / "homes.csv"
    file.write_text("\n".join(["org_id,capacity,as_of", *rows]), encoding="utf-8")
    _, said = load(office, "refused", file, status=REFUSED)
    assert "30 of 90 rows were taken; refused: 60 as line 3: " in said.splitlines()[-1], said
