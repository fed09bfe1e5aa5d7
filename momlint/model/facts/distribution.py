"""Records whether a router gives a message to every subscriber of an address, or to only one."""

from __future__ import annotations

from typing import NamedTuple

from momlint.findings import Span


class DistributionRule(NamedTuple):
    """The distribution `name` of the addresses that match `pattern`. `copies` means that each subscriber gets a copy.

    In a pattern, ``*`` matches one word and ``#`` any number. None stands for an unknown value.
    """

    pattern: tuple[str, ...] | None
    name: str
    copies: bool | None


class RouterDistribution(NamedTuple):
    """The `rules` of one router, of which the first match applies. Routers with equal records behave alike.

    The last rule is the default. A transit router uses it only if a client or an edge uses the address there before the
    router of a subscriber announces its own distribution.
    """

    rules: tuple[DistributionRule, ...]
    #: The characters that separate the words of an address.
    separators: str
    #: The first words of the addresses that some other setting may redirect or block. A gap names that setting.
    diverted: tuple[tuple[str, ...], ...] = ()


class LocatedDistribution(NamedTuple):
    """A router's record, with the file and span of each of its rules."""

    distribution: RouterDistribution
    locations: tuple[tuple[str, Span], ...]
    #: Whether the configuration states the default. Otherwise its location is that of the router.
    states_default: bool
    #: Tells the user how to give each subscriber a copy.
    advice: str
