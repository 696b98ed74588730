"""Money waits for a person: months that a list has paid, and accounts that the approver has not seen."""

from datetime import UTC, datetime

import pytest
from office_lists import upload
from paying_office import key, month, paying_office, take_over, who
from payout_steps import file, refused, step


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with paying_office(tmp_path_factory.mktemp("waiting")) as api:
        api.keys = [key(api, at) for at in range(6)]
        yield api


def review(api, batch):
    parts = api("Subsidies/ReviewBatch", batch_id=batch)
    return {it.resident: (it.fen, *it.exceptions) for part in parts for it in part.lines if it.line}


def approve(api, batch):
    step(api.second, "approve", batch, over_budget="no budget yet")


def paid(api, batch):
    rows = [line.split(",") for line in file(api, batch).decode().split()[1:]]
    return sorted((api.keys.index(row[1]), row[3], row[4]) for row in rows)


def test_a_listed_month_stays_out_of_the_file_until_somebody_decides(api):
    take_over(api, range(3), ago=1)
    upload(api, "高龄津贴发放名单.csv", [
        "姓名,身份证号,补贴项目,所属月份,发放金额,发放时间",
        *(f"{who(at)},old_age,{month(1)},{yuan},{month(1)}-01" for at, yuan in enumerate((100, 60, 100)))])
    step(api, "draft", "first", month=month())
    approve(api, "first")
    assert "3 lines wait for the next batch" in step(api, "seal", "first").warnings[0]
    assert paid(api, "first") == [(at, month(), "100.00") for at in range(3)]

    step(api, "draft", "second", month=month())
    assert review(api, "second") == dict.fromkeys(api.keys[:3], (10_000, "listed_as_paid")) | {
        api.keys[1]: (10_000, "listed_as_paid", "list_differs")}
    approve(api, "second")
    refused("in every line a list says", step, api, "seal", "second")
    api.secure.done("payout", "one", "pay_anyway", api.keys[2], "--batch", "second", "--reason", "returned in cash")
    for _ in range(2):
        api.secure.done("payout", "listed", "paid_elsewhere", "second", "--reason", "the street paid")
    refused("released after the approval", step, api, "seal", "second")
    approve(api, "second")
    step(api, "seal", "second")
    assert paid(api, "second") == [(1, month(1), "40.00"), (2, month(1), "100.00")]
    refused("nothing is due", step, api, "draft", "third", month=month())


def test_an_approval_is_for_the_accounts_of_the_approvers_last_review(api):
    take_over(api, [3, 4])
    step(api, "draft", "accounts", month=month())
    review(api.second, "accounts")
    api("People/SetIdentity", key=api.keys[3], bank_account="6222020200119999999")
    review(api, "accounts")
    refused("changed after your review", approve, api, "accounts")
    review(api.second, "accounts")
    step(api, "withdraw", "accounts", resident=api.keys[4])
    approve(api, "accounts")


def test_a_waiting_application_shows_what_its_grant_would_owe(api):
    api("Subsidies/StepClaim", action="open", claim_id="late", resident=api.keys[5], policy_id="old_age",
        day=f"{month(2)}-10")
    shown = [(it.month, it.owed_fen) for it in api("Subsidies/GetClaim", claim_id="late").if_granted]
    api.second("Subsidies/StepClaim", action="grant", claim_id="late", reason="checked")
    after = api("Subsidies/GetClaim", claim_id="late")
    assert shown == [(it.month, it.owed_fen) for it in after.months] and len(shown) >= 3 and not after.if_granted


def test_a_payment_counts_however_a_list_names_its_policy_and_month(api):
    keys = [key(api, at) for at in range(10, 17)]
    take_over(api, range(10, 17))
    stated = [("高龄津贴", month()), ("区级高龄津贴", month()), (None, month()), ("old_age", month().replace("-", "")),
              ("old_age", None), ("heating", month()), ("old_age", month(1))]
    api.load(subsidy=[{"grant_id": it, "resident_key": it, "policy_id": policy, "period": period, "state": "paid",
                       "amount_fen": 10_000, "paid_ts": datetime.now(UTC)}
                      for it, (policy, period) in zip(keys, stated, strict=True)])
    step(api, "draft", "worded", month=month())
    lines = review(api, "worded")
    assert ["listed_as_paid" in lines[it] for it in keys] == [True] * 5 + [False] * 2

    approve(api, "worded")
    api.secure.done("payout", "one", "pay_anyway", keys[0], "--batch", "worded", "--reason", "returned in cash")
    refused("1 in all; 4 lines wait for the next batch", step, api, "seal", "worded")


def test_a_list_of_payments_is_not_taken_for_a_roster(api):
    data = f"姓名,身份证号,发放金额\n{who(17)},100".encode()
    [*_, last] = api("Imports/Import", file="高龄津贴发放名单.csv", data=data)
    assert not last.HasField("receipt") and "a list of payments needs" in str(last)
