"""Divisions, identity numbers and workbooks as a bureau's files have them."""

import io
import os
import zipfile
from pathlib import Path
from xml.sax.saxutils import escape

from conftest import REPOSITORY

STREETS = {"河东街道": "990101001", "河西镇": "990101002"}
DIVISIONS = "区县代码,区县名称,街道代码,街道名称,社区代码,社区名称\n" + "".join(
    f"990101,炉边区,{code},{name},{code}001,柳桥社区\n" for name, code in STREETS.items()
)
BUREAU = Path(os.environ.get("HEARTH_DATA", REPOSITORY / "../shared/data")) / "bureau"
Table = list[list[str]]


def number(at):
    digits = f"99010119{40 + at}0{at + 1}15{at:03}"
    return digits + "10X98765432"[sum(int(it) * 2 ** (17 - place) for place, it in enumerate(digits)) % 11]


def workbook(rows: Table) -> bytes:
    """The smallest file that is one: a first sheet with a remark, and the table on the second."""
    def sheet(rows: Table) -> str:
        cells = [[f'<c t="inlineStr"><is><t>{escape(cell)}</t></is></c>' for cell in row] for row in rows]
        lines = "".join(f'<row r="{at}">{"".join(row)}</row>' for at, row in enumerate(cells, 1))
        main = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
        return f'<worksheet xmlns="{main}"><sheetData>{lines}</sheetData></worksheet>'

    office = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
    package = "http://schemas.openxmlformats.org/package/2006"
    spreadsheet = "application/vnd.openxmlformats-officedocument.spreadsheetml"
    main = "http://schemas.openxmlformats.org/spreadsheetml/2006/main"
    parts = {
        "[Content_Types].xml":
            f'<Types xmlns="{package}/content-types">'
            '<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>'
            f'<Override PartName="/xl/workbook.xml" ContentType="{spreadsheet}.sheet.main+xml"/>'
            f'<Override PartName="/xl/worksheets/sheet1.xml" ContentType="{spreadsheet}.worksheet+xml"/>'
            f'<Override PartName="/xl/worksheets/sheet2.xml" ContentType="{spreadsheet}.worksheet+xml"/></Types>',
        "_rels/.rels":
            f'<Relationships xmlns="{package}/relationships">'
            f'<Relationship Id="r1" Type="{office}/officeDocument" Target="xl/workbook.xml"/></Relationships>',
        "xl/workbook.xml":
            f'<workbook xmlns="{main}" xmlns:r="{office}"><sheets><sheet name="说明" sheetId="1" r:id="r1"/>'
            '<sheet name="一览表" sheetId="2" r:id="r2"/></sheets></workbook>',
        "xl/_rels/workbook.xml.rels":
            f'<Relationships xmlns="{package}/relationships">'
            f'<Relationship Id="r1" Type="{office}/worksheet" Target="worksheets/sheet1.xml"/>'
            f'<Relationship Id="r2" Type="{office}/worksheet" Target="worksheets/sheet2.xml"/></Relationships>',
        "xl/worksheets/sheet1.xml": sheet([["每月更新"]]),
        "xl/worksheets/sheet2.xml": sheet(rows),
    }
    written = io.BytesIO()
    with zipfile.ZipFile(written, "w", zipfile.ZIP_DEFLATED) as file:
        for name, content in parts.items():
            file.writestr(name, f'<?xml version="1.0" encoding="UTF-8"?>{content}')
    return written.getvalue()
