"""Lists the ACL rights that bridges and users need at a Mosquitto broker.

Each function returns `Login` records, which pair the required rights with the grants in the ACL. The checks that all
products share report the missing rights. `peer` is the name of the broker that has the ACL.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Route
from momlint.model.network.rights import Grant, Login, RequiredRight
from momlint.readers.products.mqtt.acl import AclRule, permissions, restrict
from momlint.readers.products.mqtt.filters import covers, intersection, overlap, published
from momlint.readers.products.mqtt.samples import has_sample

#: The only topics under ``$SYS`` that Mosquitto lets a client publish, whatever its ACL or plugins allow.
_STATES: Final = "$SYS/broker/connection/+/state"
_RENAME: Final = "Mosquitto reserves `$SYS/`; give the line a remote prefix outside it, such as `bridges/`"


def topic_logins(route: Route, peer: str, grants: Sequence[Grant]) -> Iterator[Login]:
    """Yield what each topic line of a route needs from an ACL."""
    for entry in route.filters:
        if not entry.denied and not has_sample(entry):
            name = published(entry) if route.outward else entry.pattern
            yield _login(entry.at, peer, "write" if route.outward else "read", name, grants)


def will_login(topic: Token, peer: str, grants: Sequence[Grant]) -> Login:
    """Return what a bridge needs in order to announce its state on its ``notification_topic``."""
    return _login(
        topic.at,
        peer,
        action="write",
        name=topic.text,
        grants=grants,
        alternative="set `notifications_local_only true`",
    )


def _login(at: At, peer: str, action: str, name: str, grants: Sequence[Grant], alternative: str = "") -> Login:
    denial = next((grant.pattern for grant in grants if not grant.allows and covers(grant.pattern or "", name)), None)
    advice = f"narrow the ACL's `deny {denial}`" if denial else f"add `topic {action} {name}` to the user's ACL lines"
    advice += f", or {alternative or 'stop bridging the topic in this direction'}"
    description = phrase("right-on", action="publish to" if action == "write" else "receive", kind="topic", name=name)
    return Login(
        at,
        peer,
        needs=(RequiredRight((action,), name, description, advice),),
        grants=tuple(grants),
        covers=covers,
        meet=intersection,
        is_fatal=False,
    )


def without_system_topics(route: Route, peer: str) -> tuple[Route, list[Login]]:
    """Remove the ``$SYS`` topics from an outgoing route to a Mosquitto. Also return what its lines need."""
    names = [(entry.at, published(entry)) for entry in route.filters if not entry.denied]
    reserved = [
        (at, name)
        for at, name in names
        if name.startswith("$SYS/") and not (covers("$SYS/broker/connection/#", name) and overlap(_STATES, name))
    ]
    if not reserved:
        return route, []
    grants = [
        Grant("write", _STATES),
        Grant("write", "$SYS/#", allows=False),
        *(Grant("write", name) for _, name in names),
    ]
    filters = restrict(route, grants)
    logins = [_login(at, peer, "write", name, ()) for at, name in reserved]
    logins = [login._replace(needs=(login.needs[0]._replace(advice=_RENAME),)) for login in logins]
    return route.may_block() if filters is None else route._replace(filters=filters), logins


def user_logins(names: Sequence[str], rules: list[AclRule], at: At, peer: str) -> Iterator[Login]:
    """Yield what each user without ACL lines of their own needs: a ``pattern`` line that allows some topic."""
    listed = {rule.user for rule in rules}
    for name in names:
        if name not in listed:
            advice = f"add `user {name}` to the ACL file, with a `topic` line for each topic that it uses"
            need = RequiredRight(("read", "write"), "#", phrase("right-any-topic"), advice)
            grants = (grant for action in need.actions for grant in permissions(rules, name, None, action, widen=True))
            yield Login(
                at,
                peer,
                needs=(need,),
                grants=tuple(grants),
                covers=covers,
                meet=intersection,
                is_fatal=False,
                user=name,
            )
