"""One-time codes from every client, the switch to dengbao-3, and the console of roles that lack rights."""

import base64
import json

import adbc_driver_flightsql.dbapi as flightsql
import grpc
import pytest
from api_client import EAST, Api, load_district, sos
from secure_cluster import PASSWORD, TLS_ROOTS, authority_file, secure_cluster, token_of
from sign_in_methods import App, Browser

import hearth


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("sign-in"), nodes=3, flags=("--bare",)) as secure:
        secure.api = Api(secure)
        load_district(secure.api, 2, 1)
        yield secure


def enrol(secure, login):
    app = App(json.loads(secure.done("account", "totp", "enrol", "--format", "json", login=login))[0]["secret"])
    secure.done("account", "totp", "confirm", app.code(), login=login)
    return app


def by_command(secure, name, code, password=PASSWORD):
    (secure.folder / "typed").write_text(password, "utf-8")
    return secure.run("login", secure.cluster.grpc[-1], "--ca", authority_file(secure), "--name", name, "--code", code,
                      "--password-file", secure.folder / "typed", login=secure.folder / f"{name}.toml").returncode == 0


def by_page(secure, name, code):
    browser = Browser(secure)
    browser.open("/sign-in", name=name, password=PASSWORD, code=code)
    return browser.open("/v1/reports")[0] == 200


def by_python(secure, name, code):
    login = secure.folder / "python.login"
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HEARTH_CA", str(authority_file(secure)))
        patch.setenv("HEARTH_LOGIN", str(login))
        try:
            hearth.sign_in(name, PASSWORD, code, address=secure.cluster.grpc[1])
        except hearth.HearthError:
            return False
    return name in secure.done("account", "tokens", login=login)


def by_adbc(secure, name, code):
    options = {TLS_ROOTS: secure.authority, "username": name, "password": PASSWORD + code}
    try:
        sql = flightsql.connect(f"grpc+tls://{secure.cluster.flight[1]}", db_kwargs=options, autocommit=True)
    except flightsql.Error:
        return False
    with sql, sql.cursor() as cursor:
        cursor.execute("SELECT 7")
        return cursor.fetchall() == [(7,)]


def by_header(secure, name, code):
    browser, pair = Browser(secure), base64.b64encode(f"{name}:{PASSWORD}{code}".encode()).decode()
    browser.opener.addheaders = [("authorization", f"Basic {pair}")]
    return browser.open("/v1/reports")[0] == 200


@pytest.mark.parametrize("signs_in", [by_command, by_page, by_python, by_adbc, by_header])
def test_a_code_is_needed_and_works_once(secure, signs_in):
    name = signs_in.__name__
    login = secure.person(name, "analyst")
    assert signs_in(secure, name, "")
    code = enrol(secure, login).code()
    assert [signs_in(secure, name, typed) for typed in ("", code, code)] == [False, True, False]
    with pytest.raises(grpc.RpcError, match="used already"):
        secure.api("Access/SignIn", name=name, password=PASSWORD, code=code)


def test_the_command_asks_for_the_code_after_the_password(secure):
    app = enrol(secure, secure.person("asked", "analyst"))
    login = ("login", secure.cluster.grpc[0], "--ca", authority_file(secure), "--name", "asked")
    refused = secure.run(*login, login=secure.folder / "asked.toml", typed=f"{PASSWORD}\n")
    assert refused.returncode != 0 and "one-time code" in refused.stderr
    taken = secure.run(*login, login=secure.folder / "asked.toml", typed=f"{PASSWORD}\n{app.code()}\n")
    assert "signed in as asked" in taken.stdout, taken.stderr


def test_every_node_knows_a_new_session_and_no_session_has_no_rights(secure):
    secure.person("quick", "monitor")
    for node in (0, 1, 2) * 2:
        token = secure.api("Access/SignIn", name="quick", password=PASSWORD).token
        assert secure.get("/v1/status", token, node=node)[0] == 200
    myself = secure.api.grpc.unary_unary("/hearth.v1.Access/GetMyself")(b"", timeout=30)
    assert b"anonymous" in myself and b"look" not in myself


def test_a_site_without_provider_or_certificates_meets_dengbao_3(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        api, auditor = Api(secure), secure.person("audrey", "auditor")
        secure.done("account", "set", "owner", "--role", "security")
        assert "totp enrol" in secure.run("account", "settings", "dengbao-3").stderr
        enrol(secure, None)
        secure.done("account", "settings", "dengbao-3")
        assert not by_command(secure, "audrey", "")
        secure.done("account", "totp", "reset", "audrey")
        assert by_command(secure, "audrey", "")
        enrol(secure, auditor)

        # Her own password ends like a code.
        first, own, login = "Xk7$pq!w", "象棋Qz!-194603", tmp_path / "li.toml"
        secure.done("account", "set", "li", "--role", "duty_officer")
        api("Access/StepAccount", action="password", name="li", password=first)
        _, url, _ = Browser(secure).open("/sign-in", name="li", password=first, new_password=own, repeated=own)
        assert url.endswith("/sign-in/totp") and by_command(secure, "li", "", own)
        assert "totp enrol" in secure.run("alert", "list", login=login).stderr
        app = enrol(secure, login)
        assert "already" in secure.run("account", "totp", "enrol", login=login).stderr
        assert "the right administer" in secure.run("account", "totp", "reset", "li", login=login).stderr
        used = app.code()
        assert not by_command(secure, "li", "", own) and by_command(secure, "li", "", own + used)
        secure.done("alert", "list", login=login)
        for said in ["used already"] * 5 + ["try again in"]:
            with pytest.raises(grpc.RpcError, match=said):
                api("Access/SignIn", name="li", password=own, code=used)

        secure.done("account", "totp", "reset", "li")
        assert secure.get("/v1/alerts", token_of(login))[0] == 401 and by_command(secure, "li", "", own)
        app = enrol(secure, login)
        secure.done("alert", "list", login=login)
        secure.wait_recorded()
        written = secure.done("audit", "who-saw", "--since", "2020-01-01", "--format", "json", login=auditor)
        assert {"totp_enrol", "totp_confirm", "totp_reset", "fail"} <= {row["action"] for row in json.loads(written)}
    files = b"".join(file.read_bytes() for file in tmp_path.rglob("*") if file.is_file()) + written.encode()
    key = base64.b32decode(app.secret)
    assert not [form for form in (app.secret.encode(), key, key.hex().encode()) if form in files]


def test_a_planner_reaches_reports_is_not_told_that_all_is_well_and_signs_out(secure, browser):
    secure.api("Events/Append", events=[sos("d00")])
    browser.sign_in(secure, "plan", "planner", at="/desk")
    browser.see("您的账号没有此权限", "您的角色不能打开此页面")
    assert "未办结" not in browser.text() and "报表" in browser.text(".sidebar")
    token = browser.driver.get_cookie("hearth_sign_in")["value"]
    assert secure.get("/v1/reports/elder-pyramid", token)[0] == 200
    browser.click("退出")
    browser.one("[name=password]")
    assert secure.get("/v1/reports", token)[0] == 401


def test_an_officer_sees_what_is_hidden_and_enrols_in_the_browser(secure, browser):
    secure.api("Events/Append", events=[sos("d01")])
    (case,) = (each for each in secure.api("Alerts/List").alerts if each.dwelling_id == "w01")
    for action, fields in (("ack", {}), ("feedback", {"outcome": "false_alarm"}), ("close", {})):
        secure.api("Alerts/Act", alert_id=case.alert_id, action=action, **fields)
    browser.sign_in(secure, "night", f"duty_officer@{EAST}", at=f"/desk/{case.alert_id}")
    browser.see("结果\n误报", css=".desk-head")
    browser.go("/people/r01")
    browser.see("救助类别\n不予显示")
    browser.click("night")
    browser.click("绑定验证器")
    browser.one(".begin button").click()
    assert browser.one(".scan svg").is_displayed()
    app = App(browser.script("document.querySelector('#secret').textContent"))
    browser.one("#confirm").send_keys("12345\n")
    browser.see("six digits", css="[role=alert]")
    browser.one("#confirm").send_keys(f"{app.code()}\n")
    browser.one(".enrolled")
    assert not by_page(secure, "night", "") and by_page(secure, "night", app.code())
