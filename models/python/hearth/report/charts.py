"""Curves as SVG, in black on white: lines differ by their dashes, not by their colour."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from html import escape
from math import floor, log10
from typing import Optional

WIDTH, HEIGHT = 400, 330
LEFT, RIGHT, TOP, BOTTOM = 56, 18, 12, 46
FONT = 12
TICKS = 5
# Where an axis may end; each has round fifths.
ENDS = (0.05, 0.1, 0.25, 0.5, 1.0)
# What an axis of numbers may have between two ticks, times a power of ten.
STEPS = (1, 1.2, 1.5, 2, 2.5, 3, 4, 5, 6, 8, 10, 12, 15, 20)

THICK, THIN = "stroke-width='2'", "stroke-width='1'"
DASHED, DOTTED = "stroke-dasharray='6 4'", "stroke-width='1.5' stroke-dasharray='1.5 3.5'"


class Chart:
    """Two shares, each from 0 to `most`; or with `least`, two numbers in one unit."""

    def __init__(self, across: str, up: str, most: float = 1.0, least: Optional[float] = None) -> None:
        self._least, self._most = (0, next((end for end in ENDS if most <= end), 1.0)) if least is None \
            else _round_ends(least, most)
        self._is_share = least is None
        self._parts = [*self._axes(), *self._titles(across, up)]

    def line(self, points: Iterable[Sequence[float]], style: str = THICK) -> None:
        places = " ".join(f"{self._x(x):.1f},{self._y(y):.1f}" for x, y in points)
        self._parts.append(f"<polyline points='{places}' fill='none' stroke='#000' {style}/>")

    def point(self, x: float, y: float, style: str = "r='3.5'") -> None:
        self._parts.append(f"<circle cx='{self._x(x):.1f}' cy='{self._y(y):.1f}' {style}/>")

    def note(self, x: float, text: str) -> None:
        """Beside a place on the lower axis: right of it, or left where there is no room."""
        is_left = x > self._most / 2
        at, anchor = self._x(x) + (-8 if is_left else 8), "end" if is_left else "start"
        self._parts.append(
            f"<text x='{at:.1f}' y='{self._y(0) - 6:.1f}' text-anchor='{anchor}' "
            f"font-weight='bold'>{escape(text)}</text>"
        )

    def diagonal(self) -> None:
        self.line([(self._least, self._least), (self._most, self._most)], DASHED)

    def svg(self, title: str) -> str:
        return (
            f"<svg viewBox='0 0 {WIDTH} {HEIGHT}' role='img' aria-label='{escape(title)}' "
            f"font-size='{FONT}' xmlns='http://www.w3.org/2000/svg'>{''.join(self._parts)}</svg>"
        )

    def _x(self, value: float) -> float:
        return LEFT + (value - self._least) / (self._most - self._least) * (WIDTH - LEFT - RIGHT)

    def _y(self, value: float) -> float:
        return HEIGHT - BOTTOM - (value - self._least) / (self._most - self._least) * (HEIGHT - TOP - BOTTOM)

    def _axes(self) -> Iterable[str]:
        right, bottom = WIDTH - RIGHT, HEIGHT - BOTTOM
        for tick in range(TICKS + 1):
            value = self._least + (self._most - self._least) * tick / TICKS
            x, y, text = self._x(value), self._y(value), f"{value * 100:g}%" if self._is_share else _short(value)
            colour = "#ccc" if tick else "#000"
            yield f"<path d='M{LEFT} {y:.1f}H{right}M{x:.1f} {TOP}V{bottom}' stroke='{colour}'/>"
            yield f"<text x='{LEFT - 6}' y='{y + 4:.1f}' text-anchor='end'>{text}</text>"
            yield f"<text x='{x:.1f}' y='{bottom + 16}' text-anchor='middle'>{text}</text>"

    def _titles(self, across: str, up: str) -> Iterable[str]:
        middle = (TOP + HEIGHT - BOTTOM) / 2
        yield (
            f"<text x='{(LEFT + WIDTH - RIGHT) / 2}' y='{HEIGHT - 8}' "
            f"text-anchor='middle'>{escape(across)}</text>"
        )
        yield (
            f"<text transform='translate(11 {middle}) rotate(-90)' "
            f"text-anchor='middle'>{escape(up)}</text>"
        )


def _round_ends(least: float, most: float) -> tuple[float, float]:
    """The ends of an axis that holds both numbers, and whose ticks are round."""
    power = 10.0 ** floor(log10((most - least) / TICKS or 1))
    ends = ((floor(least / step) * step, step) for step in (power * it for it in STEPS))
    return next((start, start + TICKS * step) for start, step in ends if start + TICKS * step >= most)


def _short(value: float) -> str:
    size, suffix = next((it for it in ((1e9, "G"), (1e6, "M"), (1e4, "k")) if abs(value) >= it[0]), (1, ""))
    return f"{round(value / (1e3 if suffix == 'k' else size), 9):g}{suffix}"
