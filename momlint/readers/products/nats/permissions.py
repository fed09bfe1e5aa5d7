"""Reads the permissions of users and routes, and turns them into link filters."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Filter
from momlint.model.network.rights import Grant, Login, RequiredRight
from momlint.readers.products.config_tree import ConfigEntry, Map
from momlint.readers.products.nats.subjects import (
    collide,
    covers,
    intersection,
    is_valid,
    matches_literally,
    reaches_into,
)
from momlint.readers.products.nats.syntax import is_on, tokens_of
from momlint.source.placeholders import unknown_names

#: The largest number of subjects in one set of permissions or mappings that momlint evaluates.
MAX_SUBJECTS: Final = 200


class SubjectRule(NamedTuple):
    """The subjects that may travel in one direction. An `allow` of None allows all that are not denied."""

    allow: tuple[Token, ...] | None = None
    deny: tuple[Token, ...] = ()

    def both(self, other: SubjectRule) -> SubjectRule:
        """Return the rule for the subjects that both rules allow."""
        allow = other.allow if self.allow is None else self.allow
        if self.allow is not None and other.allow is not None:
            common = (
                (intersection(own_subject.text, other_subject.text), own_subject.at)
                for own_subject in self.allow
                for other_subject in other.allow
            )
            allow = tuple(Token(text, at) for text, at in common if text is not None)
        return SubjectRule(allow, self.deny + other.deny)

    def moved(self, at: At) -> SubjectRule:
        """Return the rule with another location, for a link in another server's file."""
        allow = None if self.allow is None else tuple(Token(subject.text, at) for subject in self.allow)
        return SubjectRule(allow, tuple(Token(subject.text, at) for subject in self.deny))

    def refuses(self, subscription: str, version: Version) -> bool:
        """Return whether a leaf node connection keeps back a wildcard subscription, but not all of its subjects."""
        allowed = [">"] if self.allow is None else [subject.text for subject in self.allow]
        if not any(collide(subject, subscription) for subject in allowed):
            return False
        if any(matches_literally(subject.text, subscription) for subject in self.deny):
            return not any(covers(subject.text, subscription) for subject in self.deny)
        accepts_wider = version.at_least(2, 9, 16)
        return not any(
            matches_literally(subject, subscription) or reaches_into(subscription, subject, accepts_wider=accepts_wider)
            for subject in allowed
        )

    def grants(self, action: str) -> tuple[Grant, ...]:
        """Return the rule as grants for an action."""
        allowed = (">",) if self.allow is None else (subject.text for subject in self.allow)
        denied = (Grant(action, subject.text, allows=False) for subject in self.deny)
        return *denied, *(Grant(action, subject) for subject in allowed)

    def filters(self, at: At) -> list[Filter]:
        """Return the filters of a link that is defined at `at`."""
        allow = (Token(">", at),) if self.allow is None else self.allow
        denied = [Filter(subject.text, "", "", subject.at, denied=True) for subject in self.deny]
        # The final entry keeps MOM805 away from allowed subjects that no manifest declares, such as reply inboxes.
        return reachable(
            [*denied, *(Filter(subject.text, "", "", at) for subject in allow), Filter(">", "", "", at, denied=True)]
        )


class Permissions(NamedTuple):
    """What a peer may send to a server (`publish`) and receive from it. Unless `is_known`, both rules are open."""

    publish: SubjectRule = SubjectRule()
    subscribe: SubjectRule = SubjectRule()
    is_known: bool = True
    #: The location of ``allow_responses``, if it is on.
    responses: At | None = None

    def reply_login(self, hub: str) -> Login | None:
        """Return what a leaf node needs in order to reply, if its user relies on ``allow_responses``.

        The hub sends a leaf node no interest in a subject that its user may not publish, so that setting never applies.
        """
        # Such a subject suggests a custom inbox prefix, or requests through a service import.
        has_own_inbox = any(subject.text.startswith(("_INBOX_", "_R_")) for subject in self.publish.allow or ())
        if self.responses is None or has_own_inbox or any(subject.text == ">" for subject in self.subscribe.deny):
            return None
        advice = (
            "`allow_responses` has no effect on a leaf connection; add `_INBOX.>` to the user's `publish.allow`, "
            "or `_R_.>` for requests from another account"
        )
        if any(covers(subject.text, "_INBOX.*.*") for subject in self.publish.deny):
            advice += ", and narrow `publish.deny`"
        need = RequiredRight(("publish",), "_INBOX.*.*", phrase("right-replies"), advice)
        grants = self.publish.grants("publish")
        return Login(
            at=self.responses, peer=hub, needs=(need,), grants=grants, covers=covers, meet=intersection, is_fatal=False
        )


UNRESTRICTED: Final = Permissions()
UNKNOWN: Final = Permissions(is_known=False)


def read_permissions(entry: ConfigEntry | None, *, of_client: bool = False) -> Permissions:
    """Read a ``permissions`` map. A client's may have any size, and a queue group after a subject to subscribe to."""
    if entry is None:
        return UNRESTRICTED
    block = entry.value
    if not isinstance(block, Map) or block.partial:
        return UNKNOWN
    publish = _rule(block.get("pub", "publish", "import"), has_groups=False)
    subscribe = _rule(block.get("sub", "subscribe", "export"), has_groups=of_client)
    if publish is None or subscribe is None:
        return UNKNOWN
    if not of_client and any(len(rule.allow or ()) + len(rule.deny) > MAX_SUBJECTS for rule in (publish, subscribe)):
        return UNKNOWN
    responses = block.get("allow_responses", "publish_allow_responses")
    if responses is not None and is_on(responses):
        return Permissions(publish._replace(allow=publish.allow or ()), subscribe, responses=responses.at)
    return Permissions(publish, subscribe)


def _rule(entry: ConfigEntry | None, *, has_groups: bool) -> SubjectRule | None:
    """Read a ``publish`` or ``subscribe`` permission. Return None if it has an unread, unknown or invalid subject.

    With `has_groups`, a queue group may follow a subject, as in ``orders.* workers``.
    """
    allow, deny = tokens_of(entry), []
    if entry is not None and isinstance(entry.value, Map):
        if entry.value.partial:
            return None
        allow, deny = tokens_of(entry.value.get("allow")), tokens_of(entry.value.get("deny"))
    for text, _ in allow + deny:
        words = text.split() if has_groups else [text]
        if unknown_names(text) or len(words) not in (1, 2) or not all(map(is_valid, words)):
            return None
    # An empty `allow` list allows everything.
    return SubjectRule(tuple(allow) or None, tuple(deny))


def reachable(filters: Iterable[Filter]) -> list[Filter]:
    """Drop each filter that an earlier one covers. Order does not matter to the server, so overlap is not a fault."""
    kept: list[Filter] = []
    # Only the first filters are compared, and a subject without a wildcard covers only itself.
    subjects: set[str] = set()
    wildcards: list[str] = []
    for entry in filters:
        if entry.pattern in subjects or any(covers(earlier, entry.pattern) for earlier in wildcards):
            continue
        if len(kept) < MAX_SUBJECTS:
            subjects.add(entry.pattern)
            if "*" in entry.pattern or ">" in entry.pattern:
                wildcards.append(entry.pattern)
        kept.append(entry)
    return kept
