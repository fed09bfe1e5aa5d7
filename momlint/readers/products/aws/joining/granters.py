"""Finds the deployments that may give an entity a grant or send it events, although no join connects them.

A deployment is a *member* of the run, identified by its index. A missing grant is not certain if such a member exists.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import chain
from typing import NamedTuple

from momlint.readers.products.aws.identity import Identity, same_place
from momlint.readers.products.aws.joining.joins import Join, NameJoin
from momlint.readers.products.aws.joining.layout import RepositoryLayout, are_different
from momlint.readers.products.aws.joining.names import NameShapeIndex, has_word
from momlint.readers.products.aws.joining.roster import Roster
from momlint.readers.products.aws.joining.summaries import Holder
from momlint.readers.products.aws.model import Kind
from momlint.readers.products.aws.symbols import is_module_output


class _Grant(NamedTuple):
    """A policy for an external entity, or a link that sends it events, in the `file` of the member with an index."""

    member: int
    identity: Identity
    file: str


class Granters:
    """Indexes the grants of all members by how they identify their entity: a join, a name, a key, or not at all."""

    def __init__(self, roster: Roster, joins: Mapping[int, Sequence[Join]], layout: RepositoryLayout) -> None:
        self._roster, self._layout = roster, layout
        #: By the member and the address of an entity, the grants that a join leads to it.
        self._joined: dict[tuple[int, str], list[_Grant]] = defaultdict(list)
        self._unnamed: dict[Kind, list[_Grant]] = defaultdict(list)
        named: list[tuple[str, _Grant]] = []
        keyed: list[tuple[str, _Grant]] = []
        for index, summary in enumerate(roster.summaries):
            for identity, file, key in summary.grants:
                grant = _Grant(index, identity, file)
                if join := _join_for(identity, joins.get(index, ())):
                    self._joined[join.provider, join.address].append(grant)
                elif key and key.kind in ("export", "parameter") and has_word(key.name):
                    keyed.append((key.name, grant))
                elif has_word(identity.name):
                    named.append((identity.name, grant))
                elif not is_module_output(identity.symbol):
                    self._unnamed[identity.kind].append(grant)
        self._named, self._keyed = NameShapeIndex(named), NameShapeIndex(keyed)

    def file_for(self, index: int, holder: Holder, group: Collection[int]) -> str:
        """Return a file that may affect `holder`, an entity of the member `index`. Skip joins within `group`."""
        outside = (grant for grant in self._joined.get((index, holder.address), ()) if grant.member not in group)
        unjoined = (grant for grant in self._candidates(index, holder) if grant.member != index)
        return next((grant.file for grant in chain(outside, unjoined)), "")

    def _candidates(self, index: int, holder: Holder) -> Iterator[_Grant]:
        """Yield the unjoined grants that may be for `holder`: by name, then by published key, then unnamed ones."""
        identity = holder.identity
        for _, grants in self._named.matches(identity.name):
            for grant in grants:
                may_share_place = same_place(grant.identity.place, identity.place) is not False
                if may_share_place and self._may_reach(
                    grant, index, holder, is_certain=grant.identity.name == identity.name
                ):
                    yield grant
        for key in holder.keys:
            for evidence, grants in self._keyed.matches(key):
                is_certain = evidence.is_constant
                yield from (grant for grant in grants if self._may_reach(grant, index, holder, is_certain=is_certain))
        # A deploy command may pass an output, or a name that the other file mentions, to a parameter there.
        for grant in self._unnamed[holder.kind]:
            if grant.member == index or not self._may_reach(grant, index, holder):
                continue
            if holder.keys or (has_word(holder.name) and holder.name in self._roster.text_of(grant.file)):
                yield grant

    def _may_reach(self, grant: _Grant, index: int, holder: Holder, *, is_certain: bool = False) -> bool:
        """Return whether a grant may be deployed together with an entity.

        In a collection of unrelated samples, only an exactly equal name is enough evidence.
        """
        layout = self._layout
        if grant.identity.kind != holder.kind:
            return False
        is_alternative = layout.projects[grant.member].file == layout.projects[index].file
        if is_alternative and not self._roster.summaries[index].is_unit:
            return False
        if are_different(layout.environments(grant.member), layout.environments(index)):
            return False
        return (is_certain and "${" not in holder.name) or layout.distance(grant.member, index) != "collection"


def _join_for(identity: Identity, joins: Sequence[Join]) -> Join | None:
    """Return the join that resolves a member's reference to an external entity."""
    for join in joins:
        if isinstance(join, NameJoin):
            if (join.kind, join.needed) == (identity.kind, identity.name):
                return join
        elif join.reference == identity.reference:
            return join
    return None
