"""The declarations of `schema::messages!` against each other, the code and the manual."""

import re
from collections import Counter

from workspace import CRATES, ROOT, read

BLOCK = re.compile(r"^(?:\w+::)?messages! \{\n(.*?)^\}", re.M | re.S)
DECLARATION = re.compile(
    r"^    (?P<name>\w+)\([\w,\s]*\)(?:\s+as (?P<code>\w+))?:(?P<english>.*?)\bzh:(?P<chinese>.*?);$", re.M | re.S
)
SOURCES = [text.split("#[cfg(test)]\nmod tests {")[0] for crate in CRATES.values()
           for path, text in crate.library.items() if not path.endswith("tests.rs")]
BLOCKS = [block for text in SOURCES for block in BLOCK.findall(text)]
MESSAGES = [message for block in BLOCKS for message in DECLARATION.finditer(block)]
NAMES = Counter(message["name"] for message in MESSAGES)


def codes_of_the_manual(heading):
    section = read("docs/reference/errors.md").split(f"\n## {heading}")[1].split("\n## ")[0]
    lines = (line for line in section.splitlines() if line.startswith(("|", "An error without")))
    return set(re.findall(r"`([a-z_]+)`", "".join(lines)))


def test_a_name_has_one_message():
    assert len(MESSAGES) == sum(len(re.findall(r"\bzh:", block)) for block in BLOCKS)
    reserved = {"join", "label"} | codes_of_the_manual("General codes")
    assert [name for name, count in NAMES.items() if count > 1 or name in reserved] == []


def test_every_message_has_chinese():
    def has_words(template):
        return re.search("[a-z]{2}", re.sub(r"\{.*?\}", "", template))

    computed_or_chinese = r'^\s*\(|[^\x00-\x7f]|^\s*"[^a-z]*(\{\w+\}[^a-z]*)*"'
    assert [it["name"] for it in MESSAGES
            if has_words(it["english"]) and not re.search(computed_or_chinese, it["chinese"])] == []


def test_every_message_is_used():
    words = Counter(word for text in SOURCES for word in re.findall(r"\w+", text))
    assert [name for name in NAMES if words[name] < 2] == []


def test_the_codes_of_the_manual_and_of_second_wordings_exist():
    codes = {message["code"] or message["name"] for message in MESSAGES}
    kept = codes_of_the_manual("Other errors")
    assert len(kept) > 90 and kept - codes == set()
    assert codes - NAMES.keys() - kept - codes_of_the_manual("General codes") == set()


def test_the_console_does_not_search_the_text_of_an_error():
    search = r"\.message\.(includes|startsWith|endsWith|match|replace)\(|\.(test|exec)\(\w+\.message\)"
    files = (ROOT / "nodes/console/src").rglob("*.ts*")
    assert [file.name for file in files if re.search(search, file.read_text("utf-8"))] == []
