"""Chooses values for the variables in the paths of a release's values files, so that each file is used at least once.

With ``size/${SIZE}.yaml`` and ``region/${REGION}.yaml``, three sizes and three regions give three combinations, not
nine. A *match* holds the values with which one path names an existing file.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TypeAlias

Match: TypeAlias = Mapping[str, str]


def covering_combinations(paths: Sequence[Sequence[Match]]) -> list[Match]:
    """Return at most one combination for each match. `paths` has the matches of each path, and none is empty."""
    combinations: list[Match] = []
    used: set[tuple[int, int]] = set()
    for path, matches in enumerate(paths):
        for number, match in enumerate(matches):
            if (path, number) in used:
                continue
            combination, chosen = _completed(match, paths, used)
            if combination not in combinations and _follows_first_paths(combination, paths):
                combinations.append(combination)
                # A release that lacks a file is not fully checked, so its other files need another release.
                if len(chosen) == len(paths):
                    used.update(chosen)
    return combinations


def has_independent_choices(paths: Sequence[Sequence[Match]]) -> bool:
    """Return whether no single path has all the variables with several values, so that combinations are omitted."""
    varying: set[str] = set()
    for matches in paths:
        varying.update(name for name in matches[0] if len({match[name] for match in matches}) > 1)
    return not any(varying <= matches[0].keys() for matches in paths)


def _completed(
    start: Match, paths: Sequence[Sequence[Match]], used: set[tuple[int, int]]
) -> tuple[Match, list[tuple[int, int]]]:
    """Add a match of each path that has a fitting one. Return the values, and the path and number of each match.

    Prefer a match that leaves the fewest files missing, and then one that is not yet `used`.
    """
    combination, chosen = dict(start), []
    for path, matches in enumerate(paths):
        dependent = [later for later in paths[path + 1 :] if later[0].keys() & matches[0].keys()]
        ranked = []
        for number, match in enumerate(matches):
            if _agree(match, combination):
                missing = sum(not _has_file(later, {**combination, **match}) for later in dependent)
                ranked.append((missing, (path, number) in used, number))
        if ranked:
            *_, best = min(ranked)
            combination.update(matches[best])
            chosen.append((path, best))
    return combination, chosen


def _follows_first_paths(combination: Match, paths: Sequence[Sequence[Match]]) -> bool:
    """Return whether each value names a file in the first path with its variable. A later path may match by chance."""
    unconfirmed = set(combination)
    for matches in paths:
        if not unconfirmed.isdisjoint(matches[0]) and not _has_file(matches, combination):
            return False
        unconfirmed.difference_update(matches[0])
    return True


def _has_file(matches: Sequence[Match], combination: Match) -> bool:
    return any(_agree(match, combination) for match in matches)


def _agree(match: Match, combination: Match) -> bool:
    return all(combination.get(name, value) == value for name, value in match.items())
