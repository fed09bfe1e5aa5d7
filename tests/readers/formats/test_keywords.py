"""Compares the keyword search with plain substring tests."""

from __future__ import annotations

import random

from momlint.readers.formats import unread
from momlint.readers.formats.unread import all_signatures
from momlint.readers.inputs.packagings import known_products


def test_it_finds_the_same_keywords_as_substring_tests(monkeypatch):
    monkeypatch.setattr(unread, "_CHUNK", 30)
    monkeypatch.setattr(unread, "_MAX_REMEMBERED", 2_000)
    wanted = [keyword for signature in all_signatures(known_products()) for keyword in signature.keywords]
    parts = [part for keyword in wanted for part in keyword.split(b"&")]
    search, rng = unread.Keywords(wanted), random.Random(0)
    for _ in range(200):
        text = b"".join(
            part[rng.randrange(2) :] + rng.choice([b"", b" ", b"x", b"\xff"]) for part in rng.sample(parts, 12)
        )
        assert search.found_in(text) == {
            keyword for keyword in wanted if all(part in text for part in keyword.split(b"&"))
        }
