"""A feed manager brings in files as offices make them, answers a question, and corrects what comes back."""

import json
import os
import pty
import subprocess

import openpyxl
import pytest
import xlwt
from bureau_files import DIVISIONS, STREETS, number
from conftest import COMMAND_WITHIN_S, HEARTH
from secure_cluster import secure_cluster

NAMES = ["王桂芳", "李德明", "赵秀英", "孙长根"]


def write_roster(path):
    """An .xls with a cover, a sheet for each street, headings in two rows, and one couple on each sheet."""
    book = xlwt.Workbook()
    book.add_sheet("封面").write(0, 0, "炉边区民政局")
    for at, street in enumerate(STREETS):
        sheet = book.add_sheet(street)
        sheet.write_merge(0, 0, 0, 7, "老年人基本信息表（截至2025年11月30日）")
        for column, heading in enumerate(["序号", "长者\n姓名", "证件", "村（居）", "现居住地", "是否独居"]):
            sheet.write_merge(1, 2, column, column, heading)
        sheet.write_merge(1, 1, 6, 7, "监护人")
        sheet.write(2, 6, "姓名")
        sheet.write(2, 7, "手机")
        for column, value in [(3, "柳桥社区"), (4, "柳园1幢2单元301室")]:
            sheet.write_merge(3, 4, column, column, value)
        for row, person in [(3, 2 * at), (4, 2 * at + 1)]:
            cells = {0: row - 2, 1: NAMES[person], 2: number(person), 5: "否", 6: "周平", 7: 19900000001 + at}
            for column, value in cells.items():
                sheet.write(row, column, value)
        sheet.write_merge(5, 5, 0, 7, "填表人：小周    审核人：老沈")
    book.save(path)


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    lists = tmp_path_factory.mktemp("lists")
    write_roster(lists / "上报.xls")
    (lists / "区划.txt").write_text(DIVISIONS.replace(",", "\t"), "utf-16")
    (lists / "烟感.csv").write_text("识别码,点位\n860000050000001,河西镇柳桥社区柳园1-2-301\n", "gb18030")
    (lists / "notes.json").write_text("[]")
    with secure_cluster(tmp_path_factory.mktemp("files"), flags=("--bare",)) as secure:
        secure.login = secure.person("manager", "feed_manager")
        secure.attempt = lambda *words: secure.run("import", *words, login=secure.login)
        secure.take = lambda *words: json.loads(secure.done("import", *words, "--format", "json", login=secure.login))
        secure.checked = secure.attempt(lists, "--check")
        assert secure.take("list") == []
        secure.receipt = secure.take(*lists.iterdir())
        yield secure


def test_a_folder_is_planned_and_imported(office):
    assert office.checked.returncode == 0, office.checked.stderr
    assert ["监护人/手机", "contact1.phone"] in [line.split() for line in office.checked.stdout.splitlines()]
    assert "new: 4 people, 2 homes, 1 device" in office.checked.stdout
    assert {it["as_of"] for it in office.receipt["lists"] if it["plan"] == "roster"} == {"2025-11-30"}
    assert "notes.json is skipped" in office.checked.stderr
    assert "[封面] is skipped" in office.checked.stderr
    assert office.sql(
        "SELECT r.name, count(*) AS people, max(d.kind) AS device FROM v_population p "
        "JOIN region r ON left(r.code12, 9) = left(p.community, 9) AND r.level1_5 = 4 "
        "LEFT JOIN device d USING (dwelling_id) GROUP BY ALL ORDER BY 1"
    ) == [{"name": "河东街道", "people": 2}, {"name": "河西镇", "people": 2, "device": "smoke"}]
    contacts = office.sql("SELECT kind, local_day(as_of)::TEXT AS day, count(*) AS n FROM relation GROUP BY ALL")
    assert contacts == [{"kind": "guardian", "day": "2025-11-30", "n": 4}]
    assert office.take("show", office.receipt["id"])["tables"] == office.receipt["tables"]


def test_outlines_are_taken_and_as_many_refusals_shown_as_asked(office, tmp_path):
    shape = {"type": "Polygon", "coordinates": [[[120, 30], [121, 30], [121, 31], [120, 30]]]}
    features = [{"type": "Feature", "properties": it, "geometry": shape} for it in [{"adcode": 990101}] + [{}] * 25]
    file = tmp_path / "a.geojson"
    file.write_text(json.dumps({"type": "FeatureCollection", "features": features}))
    for limit, shown in [(2, 1), (25, 25), (0, 25)]:
        ended = office.attempt(file, "--show-refused", limit, "--rejected", tmp_path / "r.xlsx")
        assert ended.stderr.count("names no single region") == shown
        assert ("25 rows are like line 2" in ended.stderr) == (shown == 1)
    (row,) = office.sql("SELECT code12, geojson FROM region_outline")
    assert (row["code12"], json.loads(row["geojson"])["coordinates"]) == ("990101000000", [shape["coordinates"]])


def test_a_question_is_asked_once(office, tmp_path):
    homes = tmp_path / "养老机构.csv"
    homes.write_text("名称,地址,经度,纬度\n柳桥养老院,河东街道柳桥路1号,120.27,30.17\n", "utf-8")
    refused = office.attempt(homes)
    assert refused.returncode == 2
    assert "--answer '养老机构.csv:datum=CHOICE' with one of wgs84, gcj02, bd09" in refused.stderr
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", buffering=0) as keys, open(terminal, "rb"):
        keys.write(b"7\n3\n")
        environment = {**os.environ, "HEARTH_LOGIN": str(office.login)}
        subprocess.run(
            [HEARTH, "import", homes], env=environment, stdin=terminal, stderr=terminal, timeout=COMMAND_WITHIN_S,
            check=True,
        )
    assert office.take(homes)["plans"][0]["kept"]
    assert office.take("plans", "organisations")["datum"] == "bd09"
    assert office.sql("SELECT lon FROM organisation_place") == [{"lon": pytest.approx(120.259, abs=0.001)}]


def test_a_template_is_filled_in_and_its_rejected_row_corrected(office, tmp_path):
    filled, returned = tmp_path / "a.xlsx", tmp_path / "b.xlsx"
    assert office.attempt("template", "service_record", "--out", filled).returncode == 0
    book = openpyxl.load_workbook(filled)
    headings = [cell.value for cell in book.active[3]]
    for at, day in enumerate(["2025/11/3", "上周"]):
        row = {"姓名": NAMES[at], "身份证号": number(at), "服务时间": day, "价格（元）": 12.5}
        book.active.append([row.get(heading) for heading in headings])
    book.save(filled)
    assert office.attempt("template", "service_record", "--out", filled).returncode == 3
    assert office.attempt(filled, "--rejected", returned).returncode == 3
    assert returned.stat().st_mode & 0o777 == 0o600
    book = openpyxl.load_workbook(returned)
    row = dict(zip(["reason", "line", *headings], book.active[4], strict=True))
    assert (row["line"].value, row["身份证号"].value, book.active.max_row) == ("5", number(1), 4)
    assert row["reason"].value
    row["服务时间"].value = "2025-11-04"
    book.save(returned)
    corrected = office.take(returned)
    prices = "SELECT price_fen FROM service_record JOIN resident USING (resident_key)"
    assert office.sql(prices) == [{"price_fen": 1250}] * 2
    assert office.attempt("unmerge", corrected["id"]).returncode == 3
    assert office.take("undo", corrected["id"])["state"] == "undone"
    assert office.sql(prices) == [{"price_fen": 1250}]


def test_a_feed_loads_an_xls(office, tmp_path):
    book = xlwt.Workbook()
    sheet = book.add_sheet("公墓")
    for column, (heading, value, style) in enumerate([("公墓编号", "c1", "@"), ("墓穴总数", 80, "0"),
                                                      ("截至日期", 45991, "yyyy/m/d")], start=1):
        sheet.write(1, column, heading)
        sheet.write(2, column, value, xlwt.easyxf(num_format_str=style))
    book.save(tmp_path / "a.xls")
    feed = tmp_path / "feed.toml"
    feed.write_text('feed = "graves"\ndepartment = "funeral"\ntable = "cemetery"\nversion = 1\n')
    office.done("feed", "push", feed, login=office.login)
    office.done("feed", "load", "graves", tmp_path / "a.xls", login=office.login)
    rows = office.sql("SELECT graves_total, local_day(as_of)::TEXT AS day FROM cemetery")
    assert rows == [{"graves_total": 80, "day": "2025-11-30"}]
