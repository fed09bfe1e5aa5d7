"""Finds the actions of Go templates, and the values and helpers that they refer to. Nothing here evaluates them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

#: Group 1 is the code between the braces.
ACTION: Final = re.compile(r"(?s)\{\{-?\s*+(.{0,2000}?)-?\}\}")
#: A call of a helper. Group 1 is its name.
HELPER_CALL: Final = re.compile(r'\b(?:include|template)\s+"([\w./-]+)"')
DEFINITION: Final = re.compile(r'\b(?:define|block)\s+"([^"]+)"')
#: A reference such as ``.Values.db.port`` or ``index .Values "db" "port"``.
_REFERENCE: Final = re.compile(r'\bindex\s+[$\w.]*\.Values((?:\.\w+)*)((?:\s+"[\w-]+")+)|\.Values((?:\.\w+)+)')
#: The code that treats an empty value differently from any other.
_TEST: Final = re.compile(
    r"(?<![\w.$-])(?:if|with|range|default|coalesce|empty|ternary|and|or|not|eq|ne|toYaml|toJson|dict|kindIs)(?![\w-])"
)


def actions_in(text: str) -> Iterator[re.Match[str]]:
    """Yield the actions of a template, apart from comments."""
    return (action for action in ACTION.finditer(text) if not action[1].startswith("/*"))


def value_paths(code: str) -> Iterator[tuple[str, ...]]:
    """Yield the keys of each value that some code names from the top."""
    for reference in _REFERENCE.finditer(code):
        yield tuple(re.findall(r"[\w-]+", " ".join(filter(None, reference.groups()))))


def is_test(code: str) -> bool:
    """Return whether an action may do more with its operands than print them."""
    return _TEST.search(re.sub(r'"[^"]*"', "", code)) is not None
