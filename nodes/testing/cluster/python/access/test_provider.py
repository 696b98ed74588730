"""Signing in by an identity provider that others made (oidc-provider-mock, on Authlib), at every port."""

import json

import adbc_driver_flightsql
import adbc_driver_flightsql.dbapi as flightsql
from flask import request
from launcher import until
from secure_cluster import TLS_ROOTS, Secure
from selenium.webdriver.common.by import By
from sign_in_methods import Browser, provider, secure, with_new_key  # noqa: F401
from werkzeug.serving import BaseWSGIServer


def test_a_browser_comes_back_with_the_roles_of_its_groups(secure: Secure) -> None:
    browser = Browser(secure)
    assert browser.open("/v1/alerts")[0] == 401
    assert browser.sign_in("7")[:2] == (200, f"{browser.home}/")
    assert browser.open("/v1/alerts")[0] == 200 and browser.open("/v1/feeds")[0] == 200
    assert "wang.fang" in secure.done("account", "list")
    secure.done("account", "lock", "wang.fang")
    assert browser.open("/v1/alerts")[0] == 401 and "locked" in browser.sign_in("7")[2]
    secure.done("account", "unlock", "wang.fang")
    browser.sign_in("7")
    (token,) = [cookie.value for cookie in browser.cookies]
    assert secure.get("/v1/alerts", token)[0] == 200
    browser.open("/sign-out", now="1")
    assert secure.get("/v1/alerts", token)[0] == 401, "a copy of the cookie has ended too"


def test_who_should_not_come_in_is_told_why(secure: Secure) -> None:
    browser = Browser(secure)
    status, _, page = browser.sign_in("9")
    assert status == 401 and "in no group that has a role" in page and "&lt;b&gt;chess" in page
    assert "is an account already" in browser.sign_in("10")[2]
    asked = browser.open("/sign-in/provider")[1]
    assert "access_denied" in browser.open(asked, action="deny")[2]
    # A code that somebody else has asked for.
    assert "not begun in this browser" in browser.open(Browser(secure).open("/sign-in/provider")[1], sub="7")[2]
    assert browser.open("/v1/alerts")[0] == 401


def test_an_id_token_is_a_bearer_token_and_a_password_at_every_port(secure: Secure) -> None:
    token = Browser(secure).id_token("8")
    assert secure.get("/v1/reports", token)[0] == 200 and secure.get("/v1/alerts", token)[0] == 403
    bearer = {adbc_driver_flightsql.DatabaseOptions.AUTHORIZATION_HEADER.value: f"Bearer {token}"}
    for way in (bearer, {"username": "any", "password": token}):
        options = {TLS_ROOTS: secure.authority, **way}
        with flightsql.connect(f"grpc+tls://{secure.cluster.flight[0]}", db_kwargs=options, autocommit=True) as connection:
            with connection.cursor() as cursor:
                cursor.execute("SELECT count(*) FROM resident")
                assert cursor.fetchall() == [(0,)]
    file, ca = secure.folder / "token", secure.folder / "ca.pem"
    file.write_text(token, "utf-8")
    ca.write_text(secure.authority, "utf-8")
    said = secure.done("login", secure.cluster.grpc[0], "--ca", ca, "--name", "any", "--password-file", file,
                       login=secure.folder / "lu.toml")
    assert said == "signed in as lu (analyst) in 990101001\n"
    head, _, signature = token.split(".")
    status, text = secure.get("/v1/reports", ".".join([head, Browser(secure).id_token("7").split(".")[1], signature]))
    assert status == 401 and "signature" in json.dumps(text)


def test_a_chinese_user_name_signs_in_and_signing_out_lasts(secure: Secure) -> None:
    browser = Browser(secure)
    assert "prompt=" not in browser.open("/sign-in/provider")[1]
    browser.sign_in("11")
    assert browser.open("/v1/alerts")[0] == 200 and "李秀英" in secure.done("account", "list")
    browser.open("/sign-out", button="")
    assert browser.open("/v1/alerts")[0] == 401 and "prompt=login" in browser.open("/sign-in/provider")[1]


def test_a_provider_with_userinfo_and_the_secret_in_the_form(secure: Secure, provider: BaseWSGIServer) -> None:
    app, secrets = with_new_key(), []

    @app.after_request
    def other_habits(response):
        secrets.extend(request.form.getlist("client_secret"))
        added = {"userinfo": {"preferred_username": "zhou", "groups": ["/duty"]},
                 "openid-configuration": {"token_endpoint_auth_methods_supported": ["client_secret_post"]}}
        if more := added.get(request.path.rpartition("/")[2]):
            response.data = json.dumps(response.json | more)
        return response

    provider.app, browser = app, Browser(secure)
    until(lambda: browser.sign_in("12")[0] == 200 and secrets, "the provider's new metadata are fetched", 30)
    assert secrets[0] == "s3cr:et" and browser.open("/v1/alerts")[0] == 200


def test_a_provider_changes_its_key_and_no_node_is_restarted(secure: Secure, provider: BaseWSGIServer) -> None:
    old = Browser(secure).id_token("8")
    provider.app = with_new_key()
    until(lambda: Browser(secure).sign_in("8")[0] != 401, "the new key is fetched", 30)
    assert secure.get("/v1/reports", Browser(secure).id_token("8"))[0] == 200
    assert secure.get("/v1/reports", old)[0] == 401, "the old key is believed no more"


def test_a_real_browser_is_let_into_the_console(secure: Secure, browser) -> None:
    driver = browser.driver
    # By another name than the provider's: cookies are kept back between two sites.
    home = f"https://{secure.cluster.http[0].replace('127.0.0.1', 'localhost')}"
    driver.get(f"{home}/sign-in")
    driver.find_element(By.PARTIAL_LINK_TEXT, "office's account").click()
    driver.find_element(By.CSS_SELECTOR, "button[name=sub][value='7']").click()
    browser.one(".shell main h1")
    assert driver.current_url.startswith(f"{home}/")
    assert driver.execute_script("return fetch('/v1/alerts').then((answer) => answer.status)") == 200
