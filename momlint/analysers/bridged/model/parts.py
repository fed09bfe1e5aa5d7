"""Describes a subset of a filter's topics, such as ``sales/#`` without ``sales/test/#``, for a derived requirement."""

from __future__ import annotations

from functools import partial
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import Constrained, Constraint, Pattern, Tokens, exactly, whole
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.prefixes import overlap


class TopicPart(NamedTuple):
    """Disjoint `sets` of topics, under the names that they have at `broker`."""

    broker: int
    sets: tuple[Constrained, ...]

    def with_prefix_of(self, net: BridgedNetwork, server: int, published: Pattern) -> list[Constrained]:
        """Return the sets with the topic prefix of `server`. `published` is the whole filter there."""
        old, new = net.prefixes[self.broker], net.prefixes[server]
        with_new_prefix = partial(with_other_prefix, old=old, new=new, separator=net.language.separator)

        # No client can publish the prefix alone.
        empty_topics = whole(exactly(new)), whole(exactly((*new, "")))
        renamed = []
        for inside, outside in self.sets:
            renamed.append(
                Constrained(
                    (whole(published), *map(with_new_prefix, inside)), (*empty_topics, *map(with_new_prefix, outside))
                )
            )
        return renamed


def with_other_prefix(constraint: Constraint, old: Tokens, new: Tokens, separator: str) -> Constraint:
    """Return a constraint on topics that begin with `old`, after `new` has replaced that prefix."""
    places = constraint.places if overlap(constraint.strip, old) else frozenset()
    for token in old[len(constraint.strip) :]:
        places = constraint.pattern.step(places, token, separator)
    return Constraint(constraint.pattern, (*new, *constraint.strip[len(old) :]), places)
