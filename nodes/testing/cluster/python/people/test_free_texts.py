"""The matrix of calls, with a person's name and numbers in every free text. Nothing shows them, and what was written
about the person goes with the erasure."""

import re

import api_scenarios as coverage
import pyarrow.parquet as pq
import pytest
from access_replay import READS, Replayer
from api_client import Api, load_district
from cities import members, publishing
from payout_steps import NOW
from secure_cluster import secure_cluster

NAME, NUMBER, PHONE = IDENTIFIERS = "钱桂香", "990121193003121001", "19900001000"
# No mask knows this.
DIAGNOSIS = "确诊肝癌"
FREE_TEXTS = {"reason", "note", "over_budget", "whom", "finding", "document_name", "papers", "reference", "channel",
              "title", "source", "purpose"}
# Codes, and texts about staff or definitions.
NOT_ABOUT_RESIDENTS = re.compile(r"RecordAbsence|StepAccount|SignIn|IssueToken|ChangeSite")
# These use a sign-in provider, another member or no city.
LEFT_OUT = {coverage.browser, coverage.membership, coverage.outside_a_city}


class Planting(Api):
    def __call__(self, rpc, /, **request):
        method = next(it for path, it in self.methods.items() if path.endswith((f".{rpc}", f"/{rpc}")))
        names = FREE_TEXTS & set(method.input_type.fields_by_name)
        if rpc == "Models/Change":
            names.remove("purpose")  # It is a code.
        if rpc == "FieldWork/RecordVisit":
            names.remove("finding" if "note" in request else "note")  # A note needs the code needs_help.
        if rpc.endswith("ReadDocument"):
            names = {"name"}
        for name in () if NOT_ABOUT_RESIDENTS.search(rpc) else names:
            text = f"{NAME}{NUMBER} {PHONE}"
            request[name] = [*request.get(name, []), text] if name == "papers" else text + request.get(name, "")
        return super().__call__(rpc, **request)


def write_about(api, colleague, key):
    """Returns how many texts have the diagnosis, each with its number."""
    numbers = iter(range(100))

    def text():
        return f"{DIAGNOSIS}{next(numbers)}."

    claim, whose = {"claim_id": "a1"}, {"resident": key, "policy_id": "old_age"}
    for action in ("object", "challenge", "proof_of_life"):
        api("Subsidies/StepClaim", action=action, reason=text(), **claim)
    colleague("Subsidies/StepClaim", action="answer", reason=text(), **claim)
    api("Subsidies/StepClaim", action="add", papers=[text()], **claim)
    api("Subsidies/StepClaim", action="attach", document_name=text(), document=b"scan", **claim)
    api("Subsidies/StepPayout", action="answer", batch_id="b1",
        answer=f"流水号,金额,状态,原因\nb1-000001,100.00,paid,{NAME}")
    api("Subsidies/StepPayout", action="hold", month=NOW, reason=text(), **whose)
    api("Subsidies/StepPayout", action="payee", payee="r01", reason=text(), **whose)
    api("Subsidies/StepPayout", action="propose", recovery_id="x", month=NOW, to_month=NOW, reason=text(), **whose)
    corrected = api("People/Correct", resident_key=key, values={"dwelling.floor": "4"}, reason=text())
    api("People/UndoCorrection", correction_id=corrected.correction_id)
    case = next(it.alert_id for it in api("Alerts/List").alerts if it.resident_key == key)
    api("Alerts/HandOver", handover_id="hers", alert_ids=[case], note=text())
    api("Alerts/LogCall", alert_id=case, result="busy", note=text())
    api("Alerts/BeginSilence", scope="dwelling", key="w00", mode="test", for_s=600, reason=text())
    api("Subsidies/ListBatches", payees=True, recoveries=True)
    api("Subsidies/GetPaper", decision_id="a1/2")
    return next(numbers)


@pytest.fixture
def district(tmp_path):
    (tmp_path / "bucket").mkdir()
    with members(tmp_path, {"d": publishing(f'dir = "{tmp_path}/bucket"', "990201")}, flags=("--bare",)) as made:
        yield made["d"]


def test_texts_are_masked_exported_and_erased(district, tmp_path):
    api = Planting(district)
    colleague = api.account("li", "model_officer", "policy_officer", "subsidy_officer", "cashier")
    load_district(api, 4, 0)
    # The scenarios expect that r00 has no entry in the vault, and that all residents are called 王.
    api("People/SetIdentity", key="son01", name=NAME, document=NUMBER, phones=[PHONE])
    for scenario in coverage.SCENARIOS:
        if scenario not in LEFT_OUT:
            scenario(api, colleague)
    count = write_about(api, colleague, "r00")
    reads = [it for it in dict.fromkeys(api.samples) if READS.search(it.call) and NAME.encode() not in it.body[0]]
    replayer = Replayer(api)

    def where(*words):
        """The answers, tables and published files that have one of these words."""
        district.done("city", "publish")
        texts = [(it.call, replayer.send(it, api.token).text) for it in reads]
        tables = district.sql("SELECT table_name FROM duckdb_tables() WHERE schema_name = 'civil'")
        with api.connect() as sql, sql.cursor() as cursor:
            for table in (it["table_name"] for it in tables):
                cursor.execute(f"FROM {table}")
                texts.append((table, str(cursor.fetchall())))
        manifest = (tmp_path / "bucket/990201/manifest.json").read_text()
        files = [it for it in tmp_path.glob("bucket/**/*.parquet") if it.stem in manifest]
        texts += [("publication", str(pq.ParquetFile(it).read().to_pydict())) for it in files]
        return [{name for name, text in texts if word in text} for word in words]

    *clear, masked, diagnosed = where(*IDENTIFIERS, "钱**99**", DIAGNOSIS)
    assert clear == [set()] * 3
    assert masked & diagnosed >= {"benefit_decision", "publication", "/hearth.v1.Imports/List"}
    exported = district.done("person", "export", "r00")
    assert {int(it) for it in re.findall(rf"{DIAGNOSIS}(\d+)", exported)} == set(range(count))

    head = api("Scores/GetLedgerHead")
    for key in ("r00", "son01"):
        api("Privacy/Erase", resident_key=key)
    assert where(*IDENTIFIERS, DIAGNOSIS) == [set()] * 4
    district.done("audit", "verify", "--head", head.hash.hex())
    assert district.sql("SELECT amount_fen fen FROM benefit_decision WHERE decision_id = 'a1/1'") == [{"fen": 10_000}]


def test_a_devices_texts_are_masked_exported_and_erased(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 3, 0)
        api.load(resident=[{"resident_key": "wife", "household_id": "h01"}],
                 device=[{"device_id": "loaded", "dwelling_id": "w00", "room": f"{DIAGNOSIS}0. {PHONE}"}])
        for key, name in (("r00", NAME), ("wife", "孙木兰")):
            api("People/SetIdentity", key=key, name=name)
        api("Feeds/SetDevice", device_id="d00", room=f"{NAME} {PHONE}", model=f"{DIAGNOSIS}1. {NUMBER}")
        first = api("Imports/List").imports[0].id
        api("Feeds/SetDevice", device_id="d00", model=f"{DIAGNOSIS}2.")
        second = api("Imports/List").imports[0].id
        assert second > first
        api("Feeds/SetDevice", device_id="mat", is_new=True, kind="bed", resident_key="wife", is_worn=True,
            room=f"孙木兰{DIAGNOSIS}3.")
        api("Feeds/SetDevice", device_id="d01", room="kitchen")

        def stored():
            secure.wait_recorded()
            return str([secure.sql(f"FROM {table}") for table in ("device", "register_history")])

        assert "钱** 19*******00" in stored() and not re.search("|".join([*IDENTIFIERS, "孙木兰"]), stored())
        for key, numbers in (("r00", {"0", "1", "2"}), ("wife", {"3"})):
            assert set(re.findall(rf"{DIAGNOSIS}(\d)", secure.done("person", "export", key))) == numbers
        assert "names the person: d01." in secure.done("person", "erase", "wife", "--yes")
        secure.done("person", "erase", "r00", "--yes")
        api("People/UndoCorrection", correction_id=second)
        assert not re.findall(f".{{0,250}}(?:{DIAGNOSIS}|钱).{{0,150}}", stored())
        assert secure.sql("SELECT device_id, room FROM device WHERE room IS NOT NULL") == [
            {"device_id": "d01", "room": "kitchen"}]
        assert api("Feeds/GetDevice", device_id="mat").device.kind == "bed"


def test_names_in_loaded_devices_are_masked(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 3, 0)
        api("People/SetIdentity", key="r00", name=NAME)
        api.load(device=[{"device_id": "by_sql", "dwelling_id": "w00", "room": f"{NAME}的卧室"}])
        (tmp_path / "feed.toml").write_text('feed = "fitters"\nversion = 1\ndepartment = "vendor"\ntable = "device"')
        secure.done("feed", "push", tmp_path / "feed.toml")
        (tmp_path / "feed.csv").write_text(f"device_id,dwelling_id,room\nby_feed,w00,{NAME}的卧室\n", "utf-8")
        secure.done("feed", "load", "fitters", tmp_path / "feed.csv", "--day", "2025-01-01")
        (tmp_path / "名册.csv").write_text("姓名,性别,出生日期,住址\n孙木兰,女,1940-01-01,柳岸苑1号楼101室\n", "utf-8")
        secure.done("import", tmp_path / "名册.csv")
        (tmp_path / "设备台账.csv").write_text(
            f"设备编号,设备类型,安装地址,房间\nby_import,烟感,柳岸苑1号楼101室,{NAME}的卧室\n", "utf-8")
        secure.done("import", tmp_path / "设备台账.csv")
        secure.wait_recorded()
        assert secure.sql("SELECT room FROM device WHERE device_id LIKE 'by%'") == [{"room": "钱**的卧室"}] * 3
        assert NAME not in str(secure.sql("FROM register_history"))
