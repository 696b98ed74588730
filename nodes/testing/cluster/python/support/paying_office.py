"""An office with twenty old residents, an old-age allowance and a minimum living allowance."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pandas
from api_client import EAST, POLICY, Api
from office_lists import name, number, upload
from secure_cluster import secure_cluster

# A zone in which it is about noon, so that the month does not change during the tests.
OFFSET = 12 - datetime.now(UTC).hour
DIBAO = """
id = "dibao"
name.zh = "最低生活保障金"
for = "household"
engine = 1
case = [{ on = "2026-06", given = { "人均月收入" = "700元" }, members = [{}], gives = "400元" },
        { on = "2026-06", given = { "人均月收入" = "1100元" }, members = [{}], gives = "0元" }]
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis.document = "区民〔2019〕31号"
need = [{ if = "人均月收入 < 1100元/月", clause = "1", say = "收入低于标准" }]
amount = { give = "(1100元/月 - 人均月收入) * count()", clause = "2" }
"""


def month(ago: int = 0) -> str:
    return str(pandas.Period((datetime.now(UTC) + timedelta(hours=OFFSET)).date(), "M") - ago)


def account(at: int) -> str:
    return f"990000100000000{at:04}"


def who(at: int) -> str:
    return f"{name(at)},{number(at)}"


def roster(people: Iterable[int]) -> list[str]:
    return ["姓名,身份证号,社区代码,住址,银行账号",
            *(f"{who(at)},{EAST},桂语苑{at + 1}幢101室,{account(at)}" for at in people)]


@contextmanager
def paying_office(folder: Path) -> Iterator[Api]:
    """`second` of the result is a colleague who can approve."""
    with secure_cluster(folder) as secure:
        api = Api(secure)
        secure.done("settings", "time-zone", "--", f"{OFFSET:+03}:00")
        api.second = api.account("li", "owner")
        upload(api, "区划.csv", ["code,name", "990201,临江区", f"{EAST[:9]},东湖街道", f"{EAST},银河社区"])
        upload(api, "花名册.csv", roster(range(20)), day=f"{month(8)}-01", answers=["registration=community"])
        for text in (POLICY, DIBAO):
            pushed = api("Subsidies/PushPolicy", text=text)
            api.second("Subsidies/ChangePolicy", policy_id=pushed.policy_id, digest=pushed.digest, action="approve")
        yield api


def key(api: Api, at: int) -> str:
    return api("People/Find", words=number(at)).people[0].resident_key


def take_over(api: Api, people: Iterable[int], ago: int = 0, policy: str = "old_age") -> list[str]:
    table = "\n".join(["姓名,身份证号", *map(who, people)]).encode()
    runs = [it("Subsidies/GrantMany", policy_id=policy, table=table, month=month(ago), reason="接管").outcomes
            for it in (api, api.second)]
    return [it.claim_id for it in runs[0]]
