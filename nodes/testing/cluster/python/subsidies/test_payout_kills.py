"""The leader dies during each long step of a payout, and the bank still gets every fen once."""

import csv
import hashlib
import json
import signal
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

from api_client import POLICY, Api, load_district
from connected import restarted
from launcher import until
from secure_cluster import secure_cluster, token_of

PEOPLE, MONTHS = 400, 3
NOW = f"{datetime.now(timezone(timedelta(hours=8))):%Y-%m}"
TEXT = POLICY.replace("arrears_months = 0", f"arrears_months = {MONTHS - 1}")


def test_grants_a_raise_and_returns_are_paid_once_although_leaders_die(tmp_path):
    with secure_cluster(tmp_path, nodes=3, flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, PEOPLE, 0)
        li = api.account("li", "policy_officer", "subsidy_officer", "cashier").login

    def status(at):
        try:
            code, text = secure.get("/v1/status", token_of(secure.owner), node=at)
        except OSError:
            return {}
        return json.loads(text) if code == 200 else {}

    def killed_during(*words):
        """Kills the leader once its log moves, and repeats the command as a clerk would who got no answer."""
        until(lambda: all(map(status, range(3))), "all nodes run", 60)
        at = until(lambda: [at for at in range(3) if status(at).get("leader_id") == at + 1], "a node leads", 60)[0]
        before = status(at)["state_hash_index"]
        with ThreadPoolExecutor(1) as pool:
            first = pool.submit(secure.run, *words, login=li)
            while not first.done() and status(at)["state_hash_index"] < before + 2:
                pass
            nodes[at].stop(signal.SIGKILL)
            nodes[at].start()
        return json.loads(secure.done(*words, "--format", "json", login=li))

    def calmly(*words):
        return json.loads(secure.done(*words, "--format", "json", login=li))

    def enact(text):
        (tmp_path / "policy.toml").write_text(text, "utf-8")
        secure.done("policy", "push", tmp_path / "policy.toml", login=li)
        secure.done("policy", "approve", "old_age")

    def pay(batch, run, returned):
        run("payout", "draft", batch, "--month", NOW)
        secure.done("payout", "do", "approve", batch, "--over-budget", "试验")
        (sealed,) = run("payout", "do", "seal", batch)
        calmly("payout", "do", "send", batch)
        file = secure.done("payout", "file", batch, login=li)
        assert hashlib.sha256(file.replace("\n", "\r\n").encode()).hexdigest() == sealed["sha256"]
        answer = "流水号,金额,状态,原因\n"
        for at, (reference, resident, _, month, yuan) in enumerate(csv.reader(file.splitlines()[1:])):
            answer += f"{reference},{yuan},{'退票,销户' if at < returned else '成功,'}\n"
            received[resident, month] += 0 if at < returned else int(yuan.replace(".", ""))
        (tmp_path / "answer.csv").write_text(answer, "utf-8")
        assert run("payout", "answer", batch, tmp_path / "answer.csv")[0]["returned"] == returned

    received = Counter()
    with restarted(secure, "") as nodes:
        enact(TEXT)
        killed_during("claim", "grant-all", "--policy", "old_age", "--reason", "免申即享")
        pay("b1", calmly, returned=40)
        enact(TEXT.replace("100元", "120.01元"))
        pay("b2", killed_during, returned=0)
        assert Counter(received.values()) == {12_001: PEOPLE * MONTHS}
        assert "nothing is due" in secure.run("payout", "draft", "b3", "--month", NOW, login=li).stderr
        accounts = {each["account"]: each["yuan"] for each in calmly("payout", "list", "--accounts")}
        assert int(accounts["paid"].replace(".", "")) == received.total()
