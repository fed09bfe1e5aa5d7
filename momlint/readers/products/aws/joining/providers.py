"""Finds the one root module or template of a run that provides a value, or that declares a resource with a given name.

Root modules and templates are *members*, identified by their index. The *consumer* is the member that needs the value
or resource, and an *offer* is a candidate from some member. Names may hold placeholders, so matches differ in strength
(see `names`). If two offers are equally good, there is no provider.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from momlint.readers.formats.exchange import ExchangeKey, KeyKind
from momlint.readers.products.aws.identity import Identity, same_place
from momlint.readers.products.aws.joining.layout import RepositoryLayout, are_different, environments_in
from momlint.readers.products.aws.joining.names import NameMatch, NameShapeIndex
from momlint.readers.products.aws.joining.roster import Roster
from momlint.readers.products.aws.joining.summaries import Declared
from momlint.readers.products.aws.model import Kind

#: If more providers than this have names of the same shape, only those in the consumer's home folder are examined.
MAX_RIVALS = 50


class ProviderOffer(NamedTuple):
    """What one member can provide: either the value with the index `number`, or a declared `entity`."""

    member: int
    name: str
    number: int = 0
    entity: Declared | None = None


class Providers:
    """Finds providers. The index for each kind of key or name is built on first use."""

    def __init__(self, roster: Roster, layout: RepositoryLayout) -> None:
        self._roster, self._layout = roster, layout
        self._keys = cache(self._index_keys)
        self._names = cache(self._index_names)
        self._folders = cache(self._index_folders)
        #: Each long list of offers, grouped by home folder. The key is the `id` of the list.
        self._by_home: dict[int, dict[tuple[str, ...], list[ProviderOffer]]] = {}

    def of_key(self, consumer: int, key: ExchangeKey, path: Sequence[str]) -> ProviderOffer | None:
        """Return the provider of a key. `path` leads to the needed part of the value."""
        if key.kind == "folder":
            return self._only(consumer, self._folders().get(key.name, []))

        def has_part(offer: ProviderOffer) -> bool:
            return not path or self._roster.has_value(offer.member, offer.number, tuple(path))

        return self._best(consumer, key.name, self._keys(key.kind), has_part, key.kind)

    def of_name(self, consumer: int, identity: Identity) -> ProviderOffer | None:
        """Return the declared entity of another member that has the name of an identity."""

        def may_be_there(offer: ProviderOffer) -> bool:
            assert offer.entity is not None
            return offer.member != consumer and same_place(offer.entity.place, identity.place) is not False

        return self._best(consumer, identity.name, self._names(identity.kind), may_be_there, "name")

    def _best(
        self,
        consumer: int,
        name: str,
        index: NameShapeIndex[ProviderOffer],
        accepts: Callable[[ProviderOffer], bool],
        kind: str,
    ) -> ProviderOffer | None:
        """Return the only offer among the closest matches. Those in the consumer's own folder come first."""
        # A rank is whether the offer shares the consumer's home folder, and then the strength of the match.
        by_rank: dict[tuple[bool, NameMatch], list[ProviderOffer]] = defaultdict(list)
        for evidence, offers in index.matches(name):
            candidates = offers
            if len(offers) > MAX_RIVALS:
                # The empty entry keeps a weaker match elsewhere from being chosen.
                by_rank.setdefault((False, evidence), [])
                candidates = self._near(consumer, offers)
            for offer in candidates:
                if self._may_serve(consumer, offer, evidence, kind) and accepts(offer):
                    by_rank[self._layout.distance(consumer, offer.member) == "together", evidence].append(offer)
        if not by_rank:
            return None
        # An exact match without placeholders wins at any distance. Among such matches, the nearest wins.
        best = max(by_rank, key=lambda rank: (rank[1].is_constant, rank))
        return self._only(consumer, by_rank[best])

    def _near(self, consumer: int, offers: list[ProviderOffer]) -> list[ProviderOffer]:
        """Return the offers in the consumer's home folder."""
        if id(offers) not in self._by_home:
            self._by_home[id(offers)] = defaultdict(list)
            for offer in offers:
                self._by_home[id(offers)][self._layout.home(offer.member)].append(offer)
        return self._by_home[id(offers)].get(self._layout.home(consumer), [])

    def _may_serve(self, consumer: int, offer: ProviderOffer, evidence: NameMatch, kind: str) -> bool:
        """Return whether a match is strong enough to join two members. A weaker match needs them to be closer."""
        layout = self._layout
        if offer.member == consumer:
            return evidence.is_same_shape
        if layout.projects[consumer].file == layout.projects[offer.member].file and kind != "state":
            return False
        consumer_environments = layout.environments(consumer)
        # A key that names the provider's environment selects it on purpose.
        is_selected = evidence.is_constant and kind != "name" and bool(environments_in(offer.name))
        provider_environments = layout.environments(offer.member) or environments_in(offer.name)
        if are_different(consumer_environments, provider_environments) and not is_selected:
            return False
        distance = layout.distance(consumer, offer.member)
        if distance == "together" or (kind == "state" and evidence.is_constant):
            return True
        # Each weakness of the match needs one more rare word. A name is weaker than a published key.
        is_weak_key = kind != "name" and distance == "collection" and not evidence.is_constant
        weaknesses = (kind == "name", distance == "collection", not evidence.is_same_shape, is_weak_key)
        return evidence.rare_words >= weaknesses.count(True)

    def _only(self, consumer: int, offers: Sequence[ProviderOffer]) -> ProviderOffer | None:
        """Return the only offer. Of several, the only one in the consumer's own environment counts."""
        layout = self._layout
        variant, environments = layout.projects[consumer].variant, layout.environments(consumer)
        if len(offers) > 1 and environments:
            offers = [offer for offer in offers if layout.environments(offer.member) == environments] or offers
        if len(offers) > 1 and variant and len({layout.projects[offer.member].file for offer in offers}) == 1:
            offers = [offer for offer in offers if layout.projects[offer.member].variant == variant]
        return offers[0] if len(offers) == 1 else None

    def _offers(self, kind: KeyKind) -> Iterator[ProviderOffer]:
        for index, summary in enumerate(self._roster.summaries):
            for number, key in enumerate(summary.provided):
                if key.kind == kind:
                    yield ProviderOffer(index, key.name, number)

    def _index_keys(self, kind: KeyKind) -> NameShapeIndex[ProviderOffer]:
        return NameShapeIndex((offer.name, offer) for offer in self._offers(kind))

    def _index_folders(self) -> dict[str, list[ProviderOffer]]:
        by_folder = defaultdict(list)
        for offer in self._offers("folder"):
            by_folder[offer.name].append(offer)
        return by_folder

    def _index_names(self, kind: Kind) -> NameShapeIndex[ProviderOffer]:
        return NameShapeIndex(
            (declared.name, ProviderOffer(index, declared.name, entity=declared))
            for index, summary in enumerate(self._roster.summaries)
            for declared in summary.declared
            if declared.kind == kind
        )
