"""Small invented lists, and their import over gRPC."""

from collections.abc import Iterable
from datetime import date, timedelta
from typing import Any

from api_client import EAST, Api


def number(at: int) -> str:
    """A valid citizen number of a county that does not exist."""
    body = f"990201{date(1930, 1, 1) + timedelta(at * 97 % 9_973):%Y%m%d}{at * 37 % 1_000:03}"
    return body + "10X98765432"[sum(int(digit) * 2 ** (17 - place) for place, digit in enumerate(body)) % 11]


def name(at: int) -> str:
    return "赵钱孙李周吴郑王冯陈褚"[at % 11] + "金水根土阿文志国秀桂玉美荣"[at % 13] + "福英娟海松梅兰"[at % 7]


def upload(api: Api, file: str, lines: Iterable[str], **options: Any) -> Any:
    """Returns the receipt."""
    responses = api("Imports/Import", file=file, data="\n".join(lines).encode(), options=options)
    assert responses[-1].HasField("receipt"), responses
    return responses[-1].receipt


def hold_matches(api: Api, count: int) -> list[Any]:
    """Imports people, and then their numbers under other names. Returns both receipts."""
    rows = ([f"{name(at + shift)},{number(at)},{EAST},桂语苑{at + 1}幢101室" for at in range(count)]
            for shift in (0, 500))
    return [upload(api, "花名册.csv", ["姓名,身份证号,社区代码,住址", *each], answers=["kind=roster"]) for each in rows]
