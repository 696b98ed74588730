"""What a report of any kind shows, as one HTML file that needs no other, and as text."""

from __future__ import annotations

from dataclasses import dataclass
from html import escape

from .charts import Chart
from .words import Words, padded

STYLE = """
@page { size: A4; margin: 14mm }
body { font: 14px/1.45 "Noto Sans", "Noto Sans CJK SC", "Microsoft YaHei", "PingFang SC",
  sans-serif; color: #000; background: #fff; max-width: 860px; margin: 24px auto; padding: 0 16px }
@media print { body { margin: 0; padding: 0; font-size: 12px } }
h1 { font-size: 24px; margin: 0 }
h2 { font-size: 16px; margin: 0 0 4px }
p { margin: 4px 0 } .small { font-size: 12px; color: #333 }
.verdict { border: 3px solid #000; padding: 8px 12px; margin: 14px 0 }
table { border-collapse: collapse; width: 100%; margin: 14px 0 6px }
th, td { border-bottom: 1px solid #999; padding: 3px 8px; text-align: right; white-space: nowrap }
th { border-bottom: 2px solid #000; padding-top: 12px }
th:first-child, td:first-child { text-align: left }
.figures td:last-child { text-align: left; white-space: normal; font-size: 12px; color: #333 }
.figures td:nth-child(2) { font-size: 16px; font-weight: bold }
.charts { margin-top: 18px }
.charts > div { display: inline-block; width: 48%; vertical-align: top }
.charts > div + div { margin-left: 4% }
svg { width: 100%; height: auto }
section, tr { break-inside: avoid }
@media (max-width: 640px) { .charts > div { width: 100%; margin: 0 } }
"""


@dataclass(frozen=True)
class Page:
    summary: str
    # Each figure's name, its value, and what it means.
    figures: list[tuple[str, str, str]]
    # The word for what is wrong, and why; empty if nothing is.
    verdict: list[str]
    # Each with its heading and its note.
    charts: list[tuple[str, Chart, str]]
    # For each column of groups, a row of headings and a row for each group.
    groups: list[list[tuple[str, ...]]]
    # How to read the groups, and which are left out.
    groups_note: list[str]
    left_out: list[str]

    def text(self, title: str) -> str:
        figures = [f"{padded(name, 24)} {padded(value, 16)} {means}" for name, value, means in self.figures]
        groups = ["".join(padded(cell, 16) for cell in row).rstrip() for table in self.groups for row in table]
        return "\n  ".join([title, self.summary, *figures, *self.verdict, *groups, *self.left_out])

    def html(self, title: str, words: Words) -> str:
        warning = "".join(f"<p>{escape(each)}</p>" if at else f"<h2>{escape(each)}</h2>"
                          for at, each in enumerate(self.verdict))
        pictures = "".join(f"<div><h2>{escape(heading)}</h2>{chart.svg(heading)}{_small(note)}</div>"
                           for heading, chart, note in self.charts)
        groups = "".join(_row("td" if at else "th", row) for table in self.groups for at, row in enumerate(table))
        notes = "".join(map(_small, [*self.groups_note, *self.left_out]))
        return "\n".join([
            f"<!doctype html><html lang='{words.language}'><head><meta charset='utf-8'>",
            "<meta name='viewport' content='width=device-width'>",
            f"<title>{escape(title)}</title><style>{STYLE}</style></head><body>",
            f"<h1>{escape(title)}</h1><p>{escape(self.summary)}</p>",
            f"<div class='verdict'>{warning}</div>" if warning else "",
            f"<table class='figures'>{''.join(_row('td', each) for each in self.figures)}</table>",
            f"<section class='charts'>{pictures}</section>",
            groups and f"<h2 style='margin-top:20px'>{escape(words('groups'))}</h2><table>{groups}</table>{notes}",
            "</body></html>",
            "",
        ])


def _small(note: str) -> str:
    return f"<p class='small'>{escape(note)}</p>"


def _row(kind: str, cells: tuple[str, ...]) -> str:
    return f"<tr>{''.join(f'<{kind}>{escape(cell)}</{kind}>' for cell in cells)}</tr>"
