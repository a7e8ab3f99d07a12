#!/usr/bin/env python3
"""Write instructions.txt: one regular expression for each wording that the model was trained on.

    python3 make_instructions.py
"""
import os
import re

from jobs import PHRASINGS, WORDINGS

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "instructions.txt")

# The instructions of the unit job are general, such as "What is {x}?", so its data must look like a
# conversion.
CONVERSION = r'"?[0-9.]+ [^\n]{1,30} (?:to|in|->) [^\n]{1,30}'


def literal(text: str) -> str:
    """Blanks are optional, because the generator joins those around an empty choice."""
    return " *".join(re.escape(word) for word in text.split(" "))


def pattern(job: str, wording: str) -> str:
    """The expression for one line of a prompt."""
    parts = re.split(r"(\[[^\]]*\]|\{x\})", wording)
    data = CONVERSION if job == "unit" else r"[^\n]+"
    line = "".join(data if p == "{x}" else "(?:" + "|".join(map(literal, p[1:-1].split("|"))) + ")" if p[:1] == "[" else literal(p)
                   for p in parts)
    if "{x}" in wording:
        return line
    line += "" if wording.endswith("?") else "(?:[:.]|$)"
    return rf"{line}\s*(?:Input: )?{data}|(?:Input: |Text: )?{data}\n(?:Task: )?{line}" if job == "unit" else line


def text() -> str:
    return "".join(pattern(job, w) + "\n" for job in WORDINGS for w in WORDINGS[job] + PHRASINGS[job])


if __name__ == "__main__":
    with open(PATH, "w", encoding="utf-8") as f:
        f.write(text())
