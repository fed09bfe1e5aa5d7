"""Finds the forks of a topology: the points at which a broker gives a message to only some of several links.

For example, a load-balanced set of links is one fork with an alternative for each link. An arc (one direction of a
link) belongs to a fork if it has a `Choice`. The arcs of one broker with the same ``group`` form one fork.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import chain, product
from typing import NamedTuple

from momlint.model.facts.choices import Choice


class Fork(NamedTuple):
    """A decision at `broker`: the arcs of one alternative get a copy or, if it is `optional`, perhaps none.

    The chosen arcs then apply their filters and loop prevention.
    """

    broker: int
    alternatives: tuple[tuple[int, ...], ...]
    optional: bool


class ChoiceGroup(NamedTuple):
    """All that a broker may pick in one group, including its fallbacks. An empty alternative sends nothing.

    The `depriving` alternatives are the fallbacks that would take the copy from a working link.
    """

    alternatives: tuple[tuple[int, ...], ...]
    depriving: frozenset[tuple[int, ...]]


class Forks:
    """The forks of a topology, by broker and by arc. An arc without a fork gets every copy.

    `groups` has the group of each arc that a broker need not pick. `possible` is like `of_arc`, but lets a fallback
    take the copy from a working link. Its alternatives may overlap.
    """

    def __init__(self, arcs: Iterable[tuple[int, int, Choice]]) -> None:
        """Group the working arcs, given as (number, tail, choice)."""
        self.at: dict[int, list[Fork]] = {}
        self.of_arc: dict[int, Fork] = {}
        self.possible: dict[int, Fork] = {}
        self.groups: dict[int, ChoiceGroup] = {}
        groups: dict[tuple[int, str, bool], dict[str, list[int]]] = {}
        members: dict[tuple[int, str], dict[int, Choice]] = {}
        optional = set()
        for number, tail, choice in arcs:
            members.setdefault((tail, choice.group), {})[number] = choice
            key = tail, choice.group, choice.fallback
            groups.setdefault(key, {}).setdefault(choice.alternative, []).append(number)
            if choice.optional:
                optional.add(key)
        for key, alternatives in groups.items():
            tail, group, is_fallback = key
            # The fallbacks form their own fork, so that they never take a copy from the others.
            is_optional = key in optional or (is_fallback and (tail, group, False) in groups)
            if is_optional or len(alternatives) > 1:
                fork = Fork(tail, tuple(map(tuple, alternatives.values())), is_optional)
                self.at.setdefault(tail, []).append(fork)
                self.of_arc.update((number, fork) for numbers in fork.alternatives for number in numbers)
        for (tail, _), choices in members.items():
            fork = _possible_fork(tail, choices)
            if fork.optional or len(fork.alternatives) > 1:
                self.possible.update(dict.fromkeys(choices, fork))
            if len((choice_group := _group_of(choices)).alternatives) > 1:
                self.groups.update(dict.fromkeys(choices, choice_group))

    @property
    def has_fallback(self) -> bool:
        """Return whether some fallback could take a copy from a working link."""
        return any(group.depriving for group in self.groups.values())

    def replacing(self, arc: int, earlier: Iterable[int]) -> frozenset[int] | None:
        """Return the `earlier` parallel arcs that a broker may pick together with `arc`.

        With ``once``, it then uses the earlier arc instead. Return None if it always picks one of them.
        """
        own, together = self.groups.get(arc), set()
        for other in earlier:
            group = self.groups.get(other)
            if group is None:
                return None
            picks = [arcs for arcs in group.alternatives if group != own or arc in arcs]
            if any(other in arcs for arcs in picks):
                together.add(other)
                if not any(map(together.isdisjoint, picks)):
                    return None
        return frozenset(together)

    def groups_with(self, unless: Mapping[int, frozenset[int]]) -> Mapping[int, ChoiceGroup]:
        """Return `groups` for a copy that takes each arc in `unless` only if none of its listed arcs is picked.

        The groups of these arcs depend on each other, so they merge into one. Its alternatives may overlap.
        """
        if not unless:
            return self.groups
        coupled = sorted({*unless, *chain(*unless.values())})
        groups = [*dict.fromkeys(self.groups[arc] for arc in coupled if arc in self.groups)]
        always = [arc for arc in coupled if arc not in self.groups]
        deprives: dict[tuple[int, ...], bool] = {}
        for picks in product(*(group.alternatives for group in groups)):
            picked = {*always, *chain(*picks)}
            sent = tuple(arc for arc in sorted(picked) if picked.isdisjoint(unless.get(arc, ())))
            is_depriving = any(arcs in group.depriving for arcs, group in zip(picks, groups, strict=True))
            deprives[sent] = is_depriving and deprives.get(sent, True)
        joint = ChoiceGroup(tuple(deprives), frozenset(arcs for arcs in deprives if deprives[arcs]))
        return self.groups | dict.fromkeys(chain(*joint.alternatives), joint)


def _alternatives_of(choices: Mapping[int, Choice]) -> tuple[tuple[int, ...], ...]:
    by_name: dict[str, list[int]] = {}
    for number, choice in choices.items():
        by_name.setdefault(choice.alternative, []).append(number)
    return tuple(map(tuple, by_name.values()))


def _possible_fork(broker: int, choices: Mapping[int, Choice]) -> Fork:
    """Return the fork of a group whose broker may pick among the ordinary arcs, or among all arcs.

    The ordinary alternatives come last, because the search for a violation tries those first.
    """
    ordinary = _alternatives_of({number: choice for number, choice in choices.items() if not choice.fallback})
    others = [arcs for arcs in _alternatives_of(choices) if arcs not in ordinary]
    return Fork(broker, (*others, *ordinary), any(choice.optional for choice in choices.values()))


def _group_of(choices: Mapping[int, Choice]) -> ChoiceGroup:
    """Return the group that some arcs of one broker form."""
    alternatives = _alternatives_of(choices)
    regular = {number: choice for number, choice in choices.items() if not choice.fallback}
    # The ordinary links of an alternative are also picked without its fallbacks.
    alternatives += tuple(arcs for arcs in _alternatives_of(regular) if arcs not in alternatives)
    if any(choice.optional for choice in (regular or choices).values()):
        return ChoiceGroup((*alternatives, ()), frozenset())
    fallbacks = (arcs for arcs in alternatives if all(choices[number].fallback for number in arcs))
    return ChoiceGroup(alternatives, frozenset(fallbacks if regular else ()))
