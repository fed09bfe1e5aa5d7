"""Compares the globs of MirrorMaker's filters, where ``*`` matches any text and ``?`` matches one character."""

from __future__ import annotations

import re
from collections.abc import Iterable

from momlint.base.regex import expression_in
from momlint.base.regex.globs import enclosing_glob, expanded
from momlint.base.regex.syntax import Alternation
from momlint.model.network.topics import glob_words, subsumes


def globs_of(expression: Alternation) -> list[str] | None:
    """Return the fewest globs that match the same names as a parsed expression, or None if there are none."""
    globs = expanded(expression)
    return None if globs is None else without_covered(globs)


def glob_of(pattern: str) -> str:
    """Return a glob that covers the topics of a filter's pattern, which may hold a regular expression."""
    expression = expression_in(pattern)
    return pattern if expression is None else enclosing_glob(expression)


def without_covered(several: Iterable[str]) -> list[str]:
    """Return the globs that no other glob covers, in order. Of two that cover each other, keep the first."""
    kept = list(dict.fromkeys(several))
    position = {glob: number for number, glob in enumerate(kept)}
    # A glob covers only the globs that start with the text before its first wildcard.
    by_prefix: dict[str, list[str]] = {}
    for glob in kept:
        if "*" in glob or "?" in glob:  # A name covers only itself.
            by_prefix.setdefault(re.split(r"[*?]", glob)[0], []).append(glob)
    lengths = set(map(len, by_prefix))

    def is_covered(glob: str) -> bool:
        rivals = (other for length in lengths for other in by_prefix.get(glob[:length], ()))
        wider = (other for other in rivals if other != glob and covers(other, glob))
        return any(position[other] < position[glob] or not covers(glob, other) for other in wider)

    return [glob for glob in kept if not is_covered(glob)] if by_prefix else kept


def covers(wide: str, narrow: str) -> bool:
    """Return whether `wide` matches every name that `narrow` matches, as far as their signs show one by one.

    Unlike `momlint.model.topology.covering.covers`, it builds no automaton, so it misses that ``?*`` covers ``*?`` and
    that ``/a+/`` covers ``aa``. A reader compares every pair of a list, and may not import the topology.
    """
    if expression_in(wide) or expression_in(narrow):
        return wide in ("*", narrow)
    if "?" not in wide and "*" not in wide[:-1]:  # Nearly all filters and ACLs are names or prefixes.
        return narrow.startswith(wide[:-1]) if wide.endswith("*") else wide == narrow
    ending = wide.rpartition("*")[2].rpartition("?")[2]
    return narrow.endswith(ending) and subsumes(glob_words(wide), glob_words(narrow))


def acl_overlap(pattern: str, glob: str) -> str | None:
    """Return `pattern`, a literal or prefixed ACL, if it matches some name that `glob` matches."""
    if not pattern.endswith("*"):
        return pattern if covers(glob, pattern) else None
    head, star, _ = glob.partition("*")
    fits = all(sign in ("?", other) for sign, other in zip(head, pattern[:-1], strict=False))
    return pattern if fits and (star or len(head) >= len(pattern) - 1) else None
