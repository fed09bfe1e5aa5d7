"""Prints where a fault is declared, reported and tested. Pass a rule's code or name, a kind or a reason."""

from __future__ import annotations

import argparse
import re
from collections.abc import Iterator
from pathlib import Path

from momlint.base.faults import reasons_by_kind
from momlint.base.phrasing import templates
from momlint.findings.catalogue import rule_names, selector_named

ROOT = Path(__file__).resolve().parent.parent
#: A test must quote this many characters of a message to count.
_QUOTED = 20


def lines_with(pattern: str, files: str) -> Iterator[str]:
    """Yield the first matching line of each file as ``FILE:LINE``."""
    for file in sorted(ROOT.glob(files)):
        text = file.read_text("utf-8")
        if match := re.search(pattern, text):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{file.relative_to(ROOT).as_posix()}:{line}"


def places(name: str) -> dict[str, list[str]]:
    """Return the places of a fault by their role. The result is empty for an unknown name."""
    selector = selector_named(name)
    if any(rule.code == selector for rule in rule_names()):
        return {
            "Declared": [*lines_with(f"(?m)^code: {selector}", "rules/*/*.yaml")],
            "Reported or used": [*lines_with(f'"{selector}"', "momlint/**/*.py")],
            "Tested": [f"tests/rules/{selector}/", *lines_with(selector, "tests/**/test_*.py")],
        }
    reasons = sorted(reasons_by_kind().get(selector) or {name} & templates().keys())
    if not reasons:
        return {}
    any_reason = f'"(?:{"|".join(reasons)})"'
    literals = (part.strip() for reason in reasons for part in re.split(r"\{[^{}]*\}|[`;]", templates()[reason]))
    quotes = [re.escape(literal[:_QUOTED]) for literal in literals if len(literal) >= _QUOTED]
    return {
        "Declared": [
            *lines_with(f"(?m)^  {name}:", "rules/*/*.yaml"),
            *lines_with(f"{any_reason}:", "momlint/messages/*.json"),
        ],
        "Reported": [*lines_with(rf"phrase\(\s*{any_reason}", "momlint/**/*.py")],
        "Tested": [*lines_with("|".join([any_reason, f'"{name}"', *quotes]), "tests/**/test_*.py")],
    }


def main() -> None:
    """Print the places of the fault that the command line names."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name")
    name = parser.parse_args().name
    by_role = places(name)
    if not by_role:
        parser.error(f"there is no rule, kind or reason `{name}`")
    for role, locations in by_role.items():
        print(f"{role}:", *locations, sep="\n  ")


if __name__ == "__main__":
    main()
