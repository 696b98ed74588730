"""A site with sign-in, written by release 5e8836c, hears of the shipped models and rules and takes them."""

import json
import shutil

from released_site import ANSWERS, from_folder, opened_site


def take(site, *words, login=None):
    rows = json.loads(site.done("cluster", "take-shipped", *words, "--format", "json", login=login))
    return {row["name"]: row["outcome"] for row in rows}


def warning(site):
    findings = json.loads(site.run("doctor", "--format", "json").stdout)["findings"]
    return "".join(it["summary"] + it["advice"] for it in findings if it["check"] == "shipped")


def active(site):
    versions = json.loads(site.done("model", "list", "--format", "json"))
    return {it["model"]: it["version"] for it in versions if it["state"] == "active"}


def test_two_people_take_what_is_shipped_and_the_sites_own_stays(tmp_path, zoo):
    with opened_site(tmp_path, from_folder) as site:
        site.done("cluster", "finish-upgrade")
        officer, before = site.person("second", "model_officer"), active(site)
        assert "better versions are shipped: subsidy_triage 4" in warning(site) and "take-shipped" in warning(site)
        assert take(site, "--dry-run")["subsidy_triage"] == "would take"
        assert take(site, "subsidy_triage", login=officer) == {"subsidy_triage": "waiting"}
        for _ in range(2):
            assert take(site).items() >= {"subsidy_triage": "waiting", "activity": "not used"}.items()
        assert active(site) == before
        for outcome in ("taken", "current"):
            assert take(site, login=officer)["subsidy_triage"] == outcome
        assert active(site) == {"subsidy_triage": "4"} and not warning(site)
        assert all(json.loads(site.done("audit", "replay", it))["identical"] for it in ANSWERS["decisions"])

        # The site goes back, tunes its rules, and has a model of its own under a shipped number.
        site.done("model", "rollback", "subsidy_triage")
        tuned = {**json.loads(site.done("rules", "show", "--format", "json")), "version": 9, "bed_word_s": 7200}
        (tmp_path / "rules.json").write_text(json.dumps(tuned), "utf-8")
        site.done("rules", "push", tmp_path / "rules.json")
        manifest = shutil.copytree(zoo / "activity_2", tmp_path / "own") / "manifest.toml"
        manifest.write_text(manifest.read_text("utf-8").replace("0.13", "0.2"), "utf-8")
        site.done("model", "push", manifest.parent)
        for step in ("approve", "activate"):
            site.done("model", step, "activity", 2, login=officer)
        assert take(site).items() >= dict.fromkeys(("subsidy_triage", "activity", "rules"), "kept").items()
        assert json.loads(site.done("rules", "show", "--format", "json")) == tuned and not warning(site)
        assert site.run("cluster", "take-shipped", "--replace").returncode == 2
        assert "not shipped" in site.run("cluster", "take-shipped", "activty").stderr
        assert take(site, "rules", "--replace", login=officer) == {"rules": "waiting"}
        assert take(site, "activity", "rules", "--replace") == {"activity": "waiting", "rules": "taken"}
        assert take(site, "activity", "--replace", login=officer) == {"activity": "taken"}
        assert active(site) == {**before, "activity": "2-shipped"} and take(site)["rules"] == "current"
