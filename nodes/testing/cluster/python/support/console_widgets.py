"""Reads and operates the console's tiles, rankings, tables and dialogs."""


def ranking(browser, region):
    """The names and figures of the ranking, once this region is drawn."""
    browser.one(f'.overview[data-ready="{region}"]')
    return browser.script("[...document.querySelectorAll('.overview-ranking li > *')]"
                          ".map((it) => [it.children[1].innerText, it.lastChild.innerText])")


def tile(browser, measure):
    return " ".join(browser.text(f"[data-figure={measure}]").split())


def table(browser):
    """The visible table as a dictionary for each row."""
    head, *rows = browser.script("[...document.querySelectorAll('main tr')].filter((it) => it.checkVisibility())"
                                 ".map((row) => [...row.cells].map((it) => it.innerText))") or [[]]
    return [dict(zip(head, row, strict=True)) for row in rows]


def step(browser, title, within="", **fields):
    browser.click(title, within)
    for label, value in fields.items():
        browser.fill(label, value)
    browser.click("确认")
    browser.until(lambda: not browser.text("[role=dialog]"), f"{title} is done")
