"""Makes random edits of YAML text."""

from __future__ import annotations

import random

#: Fragments of YAML syntax to insert.
PIECES = [
    *"-:?,[]{}&*!|>'\"%@`#~x1 \t\n\r\f\u2028\x85\ufeff\x07",
    "\n",
    "\n",
    "\r\n",
    "- ",
    ": ",
    "? ",
    " #",
    "\n#",
    "\n---\n",
    "\n...\n",
    "\n- ",
    "\n  - ",
    "\n    - x\n",
    "\n  a: 1\n",
    "\nbrokers: 1",
    "<<: *base",
    "&base ",
    "*base",
    "*list",
    "!!str ",
    "|\n",
    ">+\n",
    "{{ x }}",
    "# momlint: ignore[MOM1]",
    "\n  # momlint: ignore[MOM1]\n",
    "{a: b}",
    "[a, b]",
    "'a b'",
    '"a\\\n b"',
    "a\n b",
    "[[[[[[[[[[[[[[",
    "é",
    "😀",
]


def edited(rng: random.Random, text: str) -> str:
    """Return `text` with one random replacement, insertion or deletion."""
    start = rng.randrange(len(text) + 1)
    kind = rng.random()
    if kind < 0.15:  # a whole line, or several
        ends = [0, *(at + 1 for at, letter in enumerate(text) if letter == "\n"), len(text)]
        first = rng.randrange(len(ends))
        last = min(first + rng.choice([0, 1, 1, 1, 2, 5]), len(ends) - 1)
        other = rng.randrange(len(ends))
        lines = text[ends[other] : ends[min(other + 1, len(ends) - 1)]]
        return text[: ends[first]] + (lines if rng.random() < 0.7 else "") + text[ends[last] :]
    stop = start if kind < 0.55 else min(start + rng.choice([1, 1, 1, 2, 3, 8, 40]), len(text))
    piece = rng.choice(PIECES) if rng.random() < 0.8 else ""
    if rng.random() < 0.15:
        other = rng.randrange(len(text) + 1)
        piece = text[other : other + rng.randrange(30)]
    return text[:start] + piece + text[stop:]
