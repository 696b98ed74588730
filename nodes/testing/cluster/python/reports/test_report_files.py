"""Reports as their readers get them: a page with a map, a PDF in Chinese, and workbooks with charts."""

import json
import re
import shutil
import subprocess

import openpyxl
import pytest
from api_client import EAST, WEST, Api, load_district
from secure_cluster import secure_cluster

RANKING = "older-people-ranking"


@pytest.fixture(scope="module")
def render(tmp_path_factory):
    """Of the 25 people in the east one has died and one has moved away. Three live in the west."""
    folder = tmp_path_factory.mktemp("files")
    with secure_cluster(folder / "cluster", flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 25, 3)
        for code, name, lon in [(EAST, "东湖社区", 120.02), (WEST, "西山社区", 120.0)]:
            ring = [[lon, 30], [lon + 0.02, 30], [lon + 0.02, 30.02], [lon, 30.02], [lon, 30]]
            outline = json.dumps({"type": "Polygon", "coordinates": [ring]})
            api.load(region=[{"code12": code, "level1_5": 5, "name": name, "type": "community"}],
                     region_outline=[{"code12": code, "geojson": outline}])
        api.load(resident=[{"resident_key": f"r0{at}", "birth_ym": "1935-03", "household_id": f"h0{at}",
                            "status": status} for at, status in enumerate(["deceased", "moved"])])
        roles = {"analyst": "analyst", "east": f"analyst@{EAST}", "planner": "planner"}
        logins = {name: secure.person(name, role) for name, role in roles.items()}

        def file(reader, report, output, *more):
            out = folder / f"{reader}-{report}.{output}"
            secure.done("report", "render", report, "--as", output, "--out", out, *more, login=logins[reader])
            return out

        yield file


def test_the_map_shows_each_reader_only_what_they_may_see(render):
    def areas(reader):
        page = render(reader, RANKING, "html").read_text()
        assert not re.search("until|month", page.split("<footer")[0])
        return dict(re.findall(r"<title>(\S+社区) (\S+)</title>", page.split("</svg>")[0]))

    assert areas("analyst") == {"东湖社区": "23", "西山社区": "3"}
    assert areas("east") == {"东湖社区": "23"}
    assert {"西山社区": "不公布"} | areas("planner") == {"东湖社区": "20", "西山社区": "不公布"}


@pytest.mark.skipif(not shutil.which("pdftotext"), reason="poppler-utils is not installed")
def test_another_program_reads_the_pdf_and_its_font(render):
    pdf = render("analyst", RANKING, "pdf")
    if b"No Chinese font" in pdf.read_bytes():
        pytest.skip("no Chinese font is installed")

    def poppler(*words):
        done = subprocess.run(words, capture_output=True, text=True, check=True)
        assert not done.stderr
        return done.stdout

    assert re.search(r"东湖社区\s+23\b", poppler("pdftotext", "-layout", pdf, "-"))
    assert re.search(r"Identity-H +yes yes yes", poppler("pdffonts", pdf))
    poppler("pdftoppm", "-r", "30", pdf, pdf.with_suffix(""))


def test_workbooks_have_native_charts_without_hidden_numbers(render):
    def charted(book, sheet):
        name, cells = sheet._charts[0].series[0].val.numRef.f.split("!")
        cells = cells if ":" in cells else f"{cells}:{cells}"
        return [cell.value for (cell,) in book[name.strip("'")][cells] if cell.value is not None]

    book = openpyxl.load_workbook(render("analyst", RANKING, "xlsx"))
    assert book.sheetnames == ["数据", "说明", "报表", "图表数据"] and charted(book, book["报表"]) == [23, 3]
    family = openpyxl.load_workbook(render("planner", "older-people", "xlsx", "--family"))
    links = [cell.hyperlink.location for cell in family["目录"]["A"] if cell.hyperlink]
    assert links == [f"'{name}'!A1" for name in family.sheetnames[1:-1]]
    assert [charted(family, sheet) for sheet in family if "排名" in sheet.title] == [[20]]


def test_a_missing_input_is_named_above_the_figures(render):
    page = render("analyst", "canteen-use", "html").read_text()
    warning = re.search(r'role="alert">(.{6})', page)
    assert warning.start() < page.index('class="headline"')
    book = openpyxl.load_workbook(render("analyst", "canteen-use", "xlsx"))
    assert warning[1] in book["数据"]["A1"].comment.text and warning[1] in book["报表"]["A4"].value
