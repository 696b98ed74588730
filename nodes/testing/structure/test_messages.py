"""The catalogue of messages against the code that writes them."""

import json
import re

from workspace import CRATES, read

CATALOGUE = json.loads(read("nodes/api/handlers/messages.json"))
MESSAGES = [message for subject in CATALOGUE["subjects"].values() for message in subject]
ARGUMENT = r"\{[a-z*]*\}"
# Where the code puts a text together from parts.
JOINT = (r"^need |^approval | by $|simulated|this text|is left out|^ seconds|^ and |line $|(?<=same household)"
         r"|^WeCom|(?<=^the statement)|(?<=in every line)|(?<= has )(?=only one )")


def test_every_message_has_chinese():
    coded = [*CATALOGUE["general"].values(), *(it for it in MESSAGES if "code" in it)]
    assert [it for it in coded if it.get("zh", "").isascii()] == []
    for message in MESSAGES:
        used = map(int, re.findall(r"\$(\d)", message["zh"] + message.get("en", "")))
        assert max(used, default=0) <= len(re.findall(ARGUMENT, message["text"])), message


def test_a_code_has_one_meaning():
    meanings = {(it["code"], it["zh"]) for it in MESSAGES if "code" in it}
    codes = [*CATALOGUE["general"], *(code for code, _ in meanings)]
    assert sorted(codes) == sorted(set(codes))


def test_every_text_is_still_in_the_source():
    files = (text.split("#[cfg(test)]\nmod tests {")[0] for it in CRATES.values() for text in it.library.values())
    source = re.sub(r"\\\n\s*", "", "".join(files)).replace('\\"', '"')
    parts = {part for it in MESSAGES for fixed in re.split(ARGUMENT, it["text"]) for part in re.split(JOINT, fixed)}
    assert [part for part in parts if part.strip(' ,.:;()"[]`') not in source] == []
