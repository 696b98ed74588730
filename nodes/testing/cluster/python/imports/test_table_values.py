"""A department loads its files on a secure cluster: every value is stored right, refused, or named."""

import datetime
import io
import json
import zipfile

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pytest
from bureau_files import workbook
from pyarrow import parquet
from secure_cluster import TLS_ROOTS, secure_cluster, token_of

DAY = "2025-11-30"
REFUSED = 3


class Department:
    def __init__(self, secure):
        self.secure, self.login = secure, secure.person("sender", "feed_manager")

    def load(self, table, rows, *flags, codes="", status=0):
        """Loads a file, or lines of one day. Returns what was printed on standard error."""
        feed = self.secure.folder / "feed.toml"
        feed.write_text(f'feed = "{table}"\nversion = 1\ndepartment = "d"\ntable = "{table}"\n{codes}', "utf-8")
        self.secure.done("feed", "push", feed, login=self.login)
        if isinstance(rows, list):
            file = self.secure.folder / "rows.csv"
            file.write_text("\n".join(rows) + "\n", "utf-8")
            rows, flags = file, (*flags, "--day", DAY)
        ended = self.secure.run("feed", "load", table, rows, *flags, login=self.login)
        assert ended.returncode == status, ended.stderr
        return ended.stderr

    def table(self, query):
        options = {TLS_ROOTS: self.secure.authority, "adbc.flight.sql.rpc.call_header.hearth-read": "linearizable",
                   "adbc.flight.sql.authorization_header": f"Bearer {token_of(self.secure.owner)}"}
        address = f"grpc+tls://{self.secure.cluster.flight[0]}"
        with flightsql.connect(address, db_kwargs=options, autocommit=True) as link, link.cursor() as cursor:
            cursor.execute(query)
            return cursor.fetch_arrow_table()

    def rows(self, query):
        return [",".join(map(str, row.values())) for row in self.table(query).to_pylist()]


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("values"), flags=("--bare",)) as secure:
        yield Department(secure)


def write(file, **columns):
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("wb") as out:
        parquet.write_table(pa.table(columns), out)
    return file


def test_errors_of_formulas_overwrite_nothing(office):
    office.load("resident", ["resident_key,household_id,edu", "e1,h1,81", "e2,h2,技工学校毕业"])
    said = office.load("resident", ["resident_key,household_id", "e1,#N/A", "e2,#REF!"], status=REFUSED)
    assert 'line 3: household_id "#REF!"' in said
    stored = office.rows("SELECT household_id, edu FROM resident WHERE resident_key IN ('e1', 'e2') ORDER BY 1")
    assert stored == ["h1,primary", "h2,high"]


def test_a_zero_in_the_last_row_shows_another_numbering(office):
    rows = ["assess_id,能力等级", *(f"a{at},3" for at in range(2100)), "last,0"]
    assert "the file counts 0 to 3" in office.load("assessment", rows, status=REFUSED)
    assert office.rows("SELECT count(*) FROM assessment") == ["0"]
    office.load("assessment", [rows[0], *rows[-2:]], codes='[codes.level1_5]\n0 = "1"\n3 = "4"')
    assert office.rows("SELECT level1_5 FROM assessment ORDER BY 1") == ["1", "4"]


@pytest.mark.parametrize("flags", [("--check",), ()])
def test_repeated_keys_and_unknown_references_are_named_across_requests(office, flags):
    office.load("building", ["building_id,storeys", "b1,6"])
    rows = ["dwelling_id,building_id", "d,typo", *(f"d{at},b1" for at in range(2100)), "d,b1", "e,typo"]
    said = office.load("dwelling", rows, *flags)
    assert 'line 2 and line 2103 have the same key (dwelling_id "d")' in said
    assert '2 rows refer to an unknown building in building_id: "typo" (line 2)\n' in said


def test_short_region_codes_meet_and_http_warns_too(office):
    assert office.load("region", ["code12,parent", "330109002,330109", "330109,"]) == ""
    assert office.rows("SELECT code12, parent FROM region ORDER BY 1")[1] == "330109002000,330109000000"
    lines = [json.dumps({"time": DAY, "row": {"code12": "330109003", "parent": up}}) for up in ("x", "330109")]
    _, answer = office.secure.get("/v1/feeds/region", token_of(office.login), "\n".join(lines).encode())
    repeat, unknown = json.loads(answer)["warnings"]
    assert repeat.startswith("position 0 and position 1") and unknown.endswith('"x" (position 0)')


@pytest.mark.parametrize("lines", [
    [" rec_id | ts | comment", "--------+----+---", " psql | 2025-11-30 08:00:00.5+08 | ", "(1 row)"],
    ["rec_id\tts\tcomment", "mysql\t2025-11-30 08:00:00.500000\t\\N"],
    ["rec_id,ts,comment", "------,--,-------", "mssql,2025-11-30 01:00:00.5000000 +01:00,NULL", "(1 rows affected)"],
    ['"REC_ID","TS","COMMENT"', '"oracle",30-NOV-2025 08.00.00.500000000 AM,""', "1 row selected."],
])
def test_exports_of_databases(office, lines):
    [before] = office.rows("SELECT count(*) FROM service_record")
    office.load("service_record", lines)
    stored = office.rows("SELECT count(*), epoch_ms(ts), comment FROM service_record GROUP BY ALL")
    assert stored == [f"{int(before) + 1},1764460800500,None"]


def test_parquet_is_read_like_csv_whatever_its_path(office, tmp_path):
    office.load("health_summary", ["resident_key,bmi", "p1,22.5"])
    eight = datetime.datetime.fromisoformat(f"{DAY} 08:00")
    write(tmp_path / "drugs_n=9/a1.parquet", resident_key=["other"], drugs_n=[1], as_of=[eight])
    file = write(tmp_path / "drugs_n=9/a[1].parquet", 居民编号=["p1"], drugs_n=[2.0], as_of=[eight],
                 updated=[eight.replace(tzinfo=datetime.UTC)], chronic_codes=[["I10", "E11"]])
    office.load("health_summary", file)
    stored = office.rows("SELECT bmi, drugs_n, hour(as_of), hour(updated), chronic_codes[2] FROM health_summary")
    assert stored == ["22.5,2,0,8,E11"]
    events = write(tmp_path / "events.parquet", source=["file"], event_id=["1"], device_id=["d"], kind=["door"],
                   value=[1.0], ts=[eight])
    office.secure.done("replay", events)
    assert office.rows("SELECT hour(ts) FROM sensor_event WHERE source = 'file'") == ["0"]


def test_simulated_tables_and_saved_answers_keep_their_times(office, tmp_path):
    office.secure.done("simulate", "--people", 100, "--days", 0, "--out", tmp_path)
    file = tmp_path / "tables/grid.parquet"
    assert "read as UTC" in office.load("grid", file)
    newest = max(parquet.read_table(file)["as_of"].cast(pa.int64()).to_pylist())
    assert office.rows("SELECT max(epoch_us(as_of)) FROM grid") == [str(newest)]
    parquet.write_table(office.table("SELECT 'copy' AS grid_id, 1 AS households, max(as_of) AS as_of FROM grid"), file)
    office.load("grid", file)
    assert office.rows("SELECT epoch_us(as_of) FROM grid WHERE grid_id = 'copy'") == [str(newest)]


def test_relations_that_were_stored_in_words_still_count(office, tmp_path):
    write(tmp_path / "tables/relation.parquet", resident_key=["k"] * 3, other_key=["daughter", "worker", "worker"],
          kind=["女儿", "网格员", "网格员"], consent=[True, False, True])
    said = office.secure.run("load", tmp_path).stderr
    assert "row 2 and row 3 have the same key" in said and "3 rows refer to an unknown resident" in said
    office.load("relation", ["resident_key,other_key,kind,consent", "k,daughter,女儿,否", "k,son,儿子,是"])
    stored = office.rows("SELECT kind, consent FROM relation ORDER BY other_key")
    assert stored == ["女儿,False", "child,True", "网格员,True"]
    office.load("dwelling", ["dwelling_id,floor", "home,1"])
    office.load("household", ["household_id,dwelling_id", "family,home"])
    office.load("resident", ["resident_key,household_id", "k,family"])
    office.load("device", ["device_id,dwelling_id,kind", "button,home,sos"])
    now_us = int(datetime.datetime.now(datetime.UTC).timestamp() * 1e6)
    event = {"source": "gw", "event_id": "1", "device_id": "button", "kind": "sos", "value": 1, "event_time_us": now_us}
    assert office.secure.get("/v1/events", token_of(office.secure.owner), event)[0] == 200
    assert office.rows("SELECT DISTINCT person FROM notice WHERE level = 1") == ["son"]


def test_a_workbook_is_read_as_shown_or_refused(office, tmp_path):
    runs = "<r><rPr><strike/></rPr><t>60</t></r><r><t>80</t></r>"
    cells = {"prefix": '<c s="1"><v>12</v></c>', "dash": '<c s="2"><v>13</v></c>', "wan": '<c s="3"><v>2</v></c>',
             "inline": f'<c t="inlineStr"><is>{runs}</is></c>', "shared": '<c r="B6" t="s"><v>1</v></c>',
             "plain": '<c t="s"><v>0</v></c>'}
    rows = [["meal_id", "价格"], ["prefix", "plain"], ["dash", "2"], ["a", "wan"], ["b", "inline"], ["c", "shared"]]
    codes = {164: '"H"0000', 165: r"000\-000", 166: '0"万"'}
    formats = "".join(f"<numFmt numFmtId='{at}' formatCode='{code}'/>" for at, code in codes.items())
    styles = "".join(f'<xf numFmtId="{at}"/>' for at in (0, *codes))
    with zipfile.ZipFile(io.BytesIO(workbook(rows))) as plain, zipfile.ZipFile(tmp_path / "a.xlsx", "w") as book:
        for name in plain.namelist():
            text = plain.read(name).decode()
            for word, cell in cells.items():
                text = text.replace(f'<c t="inlineStr"><is><t>{word}</t></is></c>', cell)
            book.writestr(name, text)
        book.writestr("xl/sharedStrings.xml", f"<sst><si><t>1</t></si><si>{runs}</si></sst>")
        book.writestr("xl/styles.xml",
                      f"<styleSheet><numFmts>{formats}</numFmts><cellXfs>{styles}</cellXfs></styleSheet>")
    said = office.load("meal", tmp_path / "a.xlsx", "--day", DAY, codes='[units]\nprice_fen = "分"', status=3)
    for part in ('"2万"', '"B5" (价格) is struck', '"B6" (价格) is struck'):
        assert part in said
    assert office.rows("SELECT meal_id, price_fen FROM meal ORDER BY 2") == ["H0012,1", "000-013,2"]
