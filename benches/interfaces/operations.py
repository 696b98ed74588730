"""The jobs of an operator and a privacy officer, and the lists that the command line prints."""

import shutil
from functools import partial

from benches.interfaces.district import District
from benches.interfaces.timing import Floor

LISTS = (
    "alert list",
    "task list",
    "absence list",
    "protection list",
    "claim list",
    "payout list",
    "policy list",
    "view list",
    "kind list",
    "site list",
    "pack list",
    "lake list",
    "source list",
    "import list",
    "events dead-letters",
    "retention show",
    "audit verify",
)


def lists(d: District) -> None:
    for command in LISTS:
        d.compare(f"`hearth {command}`", d.bare_command, cli=partial(d.cli, *command.split()))


def checks(d: District) -> None:
    d.compare(
        "check the registers",
        d.in_duckdb("FROM resident ANTI JOIN household USING (household_id)"),
        cli=partial(d.cli, "data", "check"),
    )
    d.compare(
        "try alert rules on a day",
        d.in_duckdb("SELECT device_id, kind, count(*) FROM sensor_event GROUP BY ALL"),
        cli=partial(d.cli, "rules", "try"),
    )


def privacy(d: District) -> None:
    portrait = Floor("that person's portrait", partial(d.cli, "portrait", d.residents[0]))
    d.compare("export a person", portrait, cli=partial(d.cli, "person", "export", d.to_erase))
    d.compare("erase a person", portrait, once=True, cli=partial(d.cli, "person", "erase", d.to_erase, "--yes"))


def backup(d: District) -> None:
    copy = Floor("a copy of the node's folder", partial(shutil.copytree, d.folder / "node", d.folder / "copy"))
    d.compare("a whole backup", copy, once=True, cli=partial(d.cli, "cluster", "backup", "--open", "--out", "backup"))


JOBS = (lists, checks, privacy, backup)
