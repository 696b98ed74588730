"""What all screens of the console share: purposes, and a session that ends."""

from secure_cluster import PASSWORD


def test_somebody_with_two_purposes_reaches_the_screens_of_both(office, browser):
    browser.sign_in(office, "two-hats", "duty_officer", "cashier", language="en")
    browser.click("Subsidies")
    browser.see("You now work as: Payments")
    browser.one(".alarm-bar")
    browser.check("shell-purposes")
    browser.fill("Working as", "Emergencies")
    browser.see("Alarm desk", css="h1")
    assert browser.script("document.getElementById('purpose').value") == "emergencies"


def test_a_session_that_ends_says_so_and_keeps_the_form(office, browser):
    browser.sign_in(office, "interrupted", "duty_officer", language="en", at="/desk/handover")
    browser.fill("Handover note", "half a no")
    office.done("account", "lock", "interrupted")
    browser.click("Sign in again")
    browser.see("no alarms show until you sign in again")
    office.done("account", "unlock", "interrupted")
    browser.one("[name=name]").send_keys("interrupted")
    browser.one("[name=password]").send_keys(f"{PASSWORD}\n")
    assert browser.one("[name=note]").get_attribute("value") == "half a no"
