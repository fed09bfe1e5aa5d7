"""Provides shell completion for rule codes, rule names and option values."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any


def codes(incomplete: str) -> list[tuple[str, str]]:
    """Complete the last code, prefix or name in a list such as ``MOM3,MOM6``. Each result has a description."""
    from momlint.findings.catalogue import rule_names

    before, comma, last = incomplete.rpartition(",")
    known_rules = [(rule.code, rule.id) for rule in rule_names()]
    families = [(family, "all rules with this prefix") for family in dict.fromkeys(code[:4] for code, _ in known_rules)]
    choices = (*families, *known_rules, *_names(last))
    return [(before + comma + code, words) for code, words in choices if code.startswith(last)]


def rules(incomplete: str) -> list[tuple[str, str]]:
    """Complete a rule code, or the name of a rule or kind."""
    from momlint.findings.catalogue import rule_names

    known_rules = [(rule.code, rule.id) for rule in rule_names()]
    return [pair for pair in known_rules if pair[0].startswith(incomplete)] + _names(incomplete)


def _names(incomplete: str) -> list[tuple[str, str]]:
    from momlint.findings.catalogue import load_kinds, rule_names

    if not incomplete.islower():
        return []
    names = [(rule.id, rule.code) for rule in rule_names()] + [(kind.id, kind.code) for kind in load_kinds()]
    return [(name, code) for name, code in names if name.startswith(incomplete)]


def words(of: str | Sequence[str]) -> dict[str, Any]:
    """Return the typer settings for an option with fixed choices, given as ``"text|json"`` or as a sequence."""
    known = of.split("|") if isinstance(of, str) else list(of)

    def complete(incomplete: str) -> list[str]:
        return [word for word in known if word.startswith(incomplete)]

    return {"metavar": "|".join(known), "autocompletion": complete}
