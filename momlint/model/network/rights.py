"""Compares the rights that a connection needs with those that a broker's configuration grants to its user.

A *need* is one `RequiredRight`, such as reading a queue. A `Login` holds the needs of one connection and the `Grant`
entries of its user.
"""

from __future__ import annotations

import operator
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Final, Literal, NamedTuple, Protocol, TypeAlias

from momlint.model.facts.clients import Direction
from momlint.model.facts.stores import Location
from momlint.model.network.addresses import Address
from momlint.model.network.locations import At
from momlint.source.origin import Sourced

#: How many of the names in a need are allowed. ``some`` also stands for an unknown share.
Extent: TypeAlias = Literal["all", "some", "none"]
#: The largest number of earlier denials that a grant is compared with.
_MAX_DENIALS: Final = 50


class Grant(NamedTuple):
    """Allows or denies an action on the names that match `pattern`. An unknown pattern is None."""

    action: str
    pattern: str | None
    allows: bool = True


class RequiredRight(NamedTuple):
    """A connection must have one of `actions` on `name`, which may be a pattern.

    `what` completes "may not ...", and `advice` names the narrowest right that meets the need.
    """

    actions: tuple[str, ...]
    name: str
    what: str
    advice: str
    #: Whether the need exists whatever the version and the state of the broker are.
    is_certain: bool = True


class RefusingRule(NamedTuple):
    """The `word` in an ACL line that withholds a right. With the word `allowing`, the line would grant it."""

    word: Sourced
    allowing: str
    advice: str


class RouteVia(NamedTuple):
    """The route with this id. With `address`, it is meant only while it uses that standby address."""

    route: str
    address: Address | None


def _equal(pattern: str, name: str) -> str | None:
    return name if pattern == name else None


class Login(NamedTuple):
    """What the setting at `at` needs from the broker that is called `peer`. The first matching grant applies.

    `covers` and `meet` compare the pattern of a grant with the name of a need, in the product's own syntax. `meet`
    returns a pattern that includes the names that match both, or None if there are none.
    """

    at: At
    peer: str
    needs: tuple[RequiredRight, ...]
    grants: tuple[Grant, ...]
    covers: Callable[[str, str], bool] = operator.eq
    meet: Callable[[str, str], str | None] = _equal
    #: Whether no plugin, back end, command or unread file can grant more.
    is_complete: bool = True
    #: Whether a missing right stops the link. Otherwise it loses only the messages of that need.
    is_fatal: bool = True
    #: The only entry of the peer's configuration that limits the grants, if there is one.
    restriction: Location | None = None
    #: The name of a user who is not a link's. Findings omit the user name of a link, because it may be a token.
    user: str = ""
    #: The line that names the topic of a missing right, if there is one.
    refusing_rule: RefusingRule | None = None
    #: The route that forwards nothing for lack of rights, although it keeps its filters for another address.
    stops: RouteVia | None = None
    #: Why the user may have a right that the grants refuse, as a clause that follows "unless".
    doubt: str = ""
    #: Whether a missing right stops all routes of its owner. The model keeps them.
    ends_process: bool = False
    #: As in `LinkSession`.
    purpose: str = ""

    def extent(self, need: RequiredRight) -> Extent:
        """Return how much of a need the grants allow."""
        extents = {self._extent(action, need.name) for action in need.actions}
        if "all" in extents:
            return "all"
        return "some" if "some" in extents else "none"

    def _extent(self, action: str, name: str) -> Extent:
        """Return how much of `name` the grants allow for one action. A name that no grant covers is denied."""
        outcomes: set[bool] = set()
        denials: list[str] = []
        for _, pattern, allows in (grant for grant in self.grants if grant.action == action):
            if pattern is None:
                outcomes.add(allows)
                continue
            common = self.meet(pattern, name)
            if common is None or any(self.covers(denial, common) for denial in denials[:_MAX_DENIALS]):
                continue
            outcomes.add(allows)
            if not allows:
                denials.append(pattern)
            if self.covers(pattern, name):
                break
        else:
            outcomes.add(False)  # noqa: FBT003
        if True not in outcomes:
            return "none"
        return "some" if False in outcomes else "all"

    @property
    def missing(self) -> list[RequiredRight]:
        """Return the needs that the broker certainly refuses."""
        return [need for need in self.needs if self.is_complete and need.is_certain and self.extent(need) == "none"]

    @property
    def is_granted(self) -> bool:
        """Return whether the broker certainly allows all that the connection needs."""
        return all(self.extent(need) == "all" for need in self.needs)


class FilterComparison(Protocol):
    """Compares filters as `Login.covers` and `Login.meet` do. A `FilterSyntax` is one."""

    @property
    def covers(self) -> Callable[[str, str], bool]:
        """Return the test of whether a filter has all the topics of another."""

    @property
    def intersection(self) -> Callable[[str, str], str | None]:
        """Return the function that gives a filter with the common topics of two, if they have any."""


class ClientRights(NamedTuple):
    """All the `logins` of a broker, virtual host or account. `at` locates the setting that restricts them."""

    at: At
    logins: Collection[str]
    #: Returns the most that a login may do in one direction.
    grants: Callable[[str, Direction], Sequence[Grant]]
    syntax: FilterComparison
    #: The logins that links use, here or at other brokers.
    of_links: Collection[str] = ()
    #: The file of `at`, if that may belong to another server of the cluster.
    file: str = ""
    #: The logins that may join no consumer group. They can read only the partitions that they assign themselves.
    without_groups: Collection[str] = ()
    #: Set if other repositories may add logins. It is a clause that follows "unless".
    doubt: str = ""
    #: Whether input that was not read may add logins or rights.
    has_unread_logins: bool = False
    #: Returns the line that was probably meant to grant a filter to one of some logins, if there is one.
    meant_grant: Callable[[Collection[str], str], Location | None] | None = None
    #: Returns only the grants that may match a filter, by login, or None if it has no index for that filter.
    matching_grants: Callable[[Direction, str], Mapping[str, Sequence[Grant]] | None] | None = None

    def allows_some(self, direction: Direction, filter_: str) -> bool:
        """Return whether some login may use some topic of a filter."""
        matching = self.matching_grants(direction, filter_) if self.matching_grants else None
        names = self.logins if matching is None else filter(self.logins.__contains__, matching)
        for name in names:
            grants = tuple(self.grants(name, direction) if matching is None else matching[name])
            need = RequiredRight(tuple({grant.action for grant in grants}), filter_, "", "")
            if not Login(self.at, "", (need,), grants, self.syntax.covers, self.syntax.intersection).missing:
                return True
        return False
