"""A feed manager imports a bureau's lists, clean and dirty, and the cluster holds what is true of its people."""

import csv
import json
import re

import pytest
from api_client import Api, sos
from bureau_files import BUREAU
from secure_cluster import secure_cluster

pytestmark = pytest.mark.skipif(not BUREAU.exists(), reason=f"{BUREAU} is missing; set HEARTH_DATA")

PEOPLE = """
SELECT p.resident_key AS key, p.dwelling_id AS home, p.community, p.died::VARCHAR AS died, r.birth_ym, r.sex,
    r.disab_level, h.assist_class, a.text AS address, phone_mask,
    (SELECT list(device_id ORDER BY device_id) FROM device d WHERE d.dwelling_id = p.dwelling_id) AS devices
FROM v_population p JOIN resident r USING (resident_key) LEFT JOIN household h ON h.household_id = p.household_id
    LEFT JOIN address a ON a.dwelling_id = p.dwelling_id LEFT JOIN relation c ON c.resident_key = r.resident_key"""
WIDE = {code: code + 0xFEE0 for code in range(0x21, 0x7F)}
SPELLINGS = [
    lambda text: "浙江省杭州市" + text.replace("幢", "号楼").replace("村委会", "村").removesuffix("室"),
    lambda text: re.sub("幢|单元", "-", text).translate(WIDE),
    lambda text: re.sub(r"(?<!\d)\d(?!\d)", lambda it: "零一二三四五六七八九"[int(it[0])], text).replace("幢", "栋"),
    lambda text: re.sub(r"(\d+)", r" \1", text).replace("幢", "#").replace("社区", "居委会").removeprefix("萧山区"),
]


@pytest.fixture
def truth():
    return json.loads((BUREAU / "truth.json").read_text("utf-8"))


@pytest.fixture
def office(tmp_path):
    with secure_cluster(tmp_path / "cluster", flags=("--bare",)) as secure:
        api = Api(secure)
        login = api.account("clerk", "feed_manager", program=True).login

        def take(*files):
            ended = secure.run("import", *files, "--format", "json", "--rejected", tmp_path / "r.xlsx", login=login)
            assert ended.returncode == 0, ended.stderr + ended.stdout[-3000:]
            receipt = json.loads(ended.stdout)
            assert not any(it["held"] for it in receipt["lists"])
            return receipt

        api.take = take
        yield api


def compare(api, truth):
    """Checks everybody's rows and a sample of identities. Returns the rows by citizen number."""
    rows, found = api.secure.sql(PEOPLE), {}
    assert len(rows) == len(truth)
    rows = {(row["birth_ym"], row["phone_mask"][-4:]): row for row in rows}
    for it in truth:
        row = found[it["number"]] = rows.pop((it["born"][:7], it["contact_phone"][-4:]))
        stored = {
            "sex": "女男"[row["sex"] == "M"], "community": row["community"], "died": row.get("died"),
            "dibao": row.get("assist_class") == "dibao", "disability_level": row.get("disab_level"),
            "devices": row.get("devices", []),
        }
        assert it | stored == it
    for it in truth[:6] + truth[25::50]:
        own, contact = api("People/Reveal", key=found[it["number"]]["key"]).people
        revealed = [own.name, own.document, own.birth, *own.phones, contact.name, *contact.phones]
        assert revealed == [it[fact] for fact in ("name", "number", "born", "phone", "contact", "contact_phone")]
    homes = {(it["address"], found[it["number"]]["home"]) for it in truth}
    assert len(homes) == len({address for address, _ in homes}) == len({home for _, home in homes})
    return found


def counts(api):
    tables = ("resident", "dwelling", "household", "death_case", "device", "relation")
    (row,) = api.secure.sql("SELECT " + ", ".join(f"(SELECT count(*) FROM {it}) AS {it}" for it in tables))
    return [row[it] for it in tables]


def dirty_roster(path, people, shift):
    """Other headings and spellings. Some people come first without a number, or with a mistyped one."""
    with path.open("w", encoding="gb18030", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(["现居住地址", "老人姓名", "公民身份号码", "出生日期", "手机号码", "联系人姓名", "联系人电话"])
        for at, it in enumerate(people, shift):
            number = it["number"]
            typed = [number.lower(), number[:6] + number[8:17], f"'{number}", number.translate(WIDE)][at % 4]
            for each in {0: ["", typed], 25: ["98" + number[2:], typed]}.get(at % 50, [typed]):
                address, name = SPELLINGS[at % 4](it["address"]), " ".join(it["name"])
                writer.writerow([address, name, each, it["born"], it["phone"], it["contact"], it["contact_phone"]])
    return path


def test_the_folder_gives_the_truth_and_an_alarm_reaches_the_contacts(office, truth, tmp_path):
    office.secure.done("site", "column", "resident.veteran", "--type", "boolean", "--class", "personal",
                       "--title", "是否退役军人")
    office.take(BUREAU, "--answer", "registration=community")
    assert counts(office) == [601, 440, 440, 12, 120, 601]
    found = compare(office, truth)
    assert all(found[it["number"]]["address"] == it["address"] for it in truth)
    veterans = {row["resident_key"] for row in office.secure.sql("SELECT resident_key FROM resident WHERE veteran")}
    assert veterans == {found[it["number"]]["key"] for it in truth if it["veteran"]}

    again = office.take(*sorted(BUREAU.iterdir(), reverse=True))
    assert [it for it in again["tables"] if it["added"] or it["changed"] or it["removed"]] == []

    office("Events/Append", events=[sos(truth[0]["devices"][0])])
    notified = office.secure.sql("SELECT DISTINCT phone_mask FROM notice JOIN relation ON other_key = person")
    assert {it["phone_mask"][-4:] for it in notified} == {it["contact_phone"][-4:] for it in truth[:2]}

    older, new = tmp_path / "户籍名册_20200101.csv", tmp_path / "名册.csv"
    older.write_text(f"姓名,身份证号,户籍地区划代码\n{truth[0]['name']},{truth[0]['number']},330108\n", "utf-8")
    new.write_text("姓名,身份证号,村社,住址\n欧阳春,11010519491231002X,银河社区,桂语苑99-101\n", "utf-8")
    office.take(older, new, "--answer", "registration=unknown")
    elsewhere = office.secure.sql("SELECT hukou_code12 FROM resident JOIN v_population USING (resident_key) "
                                  "WHERE hukou_code12 IS DISTINCT FROM community ORDER BY 1 NULLS LAST")
    assert [row.get("hukou_code12") for row in elsewhere] == ["330108", None]


def test_dirty_lists_one_by_one_and_then_the_next_month(office, truth, tmp_path):
    november = dirty_roster(tmp_path / "老人名册_20251130.csv", truth, 0)
    for pattern in ("殡葬*", "设备*", "低保*", "残联*", None, "villages*", "areas*", "streets*"):
        office.take(next(BUREAU.glob(pattern)) if pattern else november, "--day", "2025-11-30")
    assert counts(office) == [601, 440, 440, 12, 120, 601]
    before = {row["key"] for row in office.secure.sql(PEOPLE)}

    truth[1] |= {"address": truth[1]["address"].replace("7幢", "77幢"), "devices": [], "phone": "19911110000"}
    truth[2] |= {"contact": "欧阳明", "contact_phone": "19911112222"}
    office.take(dirty_roster(tmp_path / "老人名册_20251220.csv", truth, 1))
    office.take(november)
    assert {row["key"] for row in compare(office, truth).values()} == before
