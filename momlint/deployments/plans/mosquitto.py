"""States the items of a Mosquitto plan, and what a change of each does. A restart applies every accepted change."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import listed
from momlint.deployments.plans.comparison import NOTHING, RESTART, Difference, Effect, Item, Kind, Outcome, StoreName
from momlint.model.network.topics import MQTT_FILTERS
from momlint.plan.mosquitto import sessions
from momlint.plan.mosquitto.plan import MosquittoPlan, PlannedBroker, amount_of
from momlint.plan.mosquitto.sessions import OldSessions, session_of

_SECOND_STEP: Final = Outcome(
    Effect.LOSS, "a subscriber or a bridge that has not reconnected with its certificate gets no further message queued"
)


def _other_limit(change: Difference) -> Outcome:
    new = amount_of(change.new["limit"])
    if new >= amount_of(change.old["limit"]):
        return RESTART
    reason = f"each session at `{change.name}` would hold only {new:,} messages"
    return Outcome(Effect.LOSS, reason, store=StoreName("broker", change.name))


def _removed_session(change: Difference) -> Outcome:
    """Return the outcome for a session that no bridge continues. Without a grant, it receives nothing more."""
    old = session_of(change.name, change.old)
    if old.is_external and old.queued_filters:
        return Outcome(Effect.RESTART, f"No bridge reads {old.described} any more. Remove it there, or it will grow.")
    return RESTART


def _narrowed_session_of_0_11(change: Difference) -> Outcome:
    """Return a loss for a queued filter that is gone. The list of 0.11 does not say which entries were durable."""
    old = session_of(change.name, change.old)
    kept = session_of(change.name, change.new).queued_filters if change.new else []
    lost = [own for own in old.queued_filters if not any(MQTT_FILTERS.covers(new, own) for new in kept)]
    if not lost:
        return RESTART
    return Outcome(Effect.LOSS, f"messages on {listed(lost)} may wait in {old.described}, which no longer queues them")


def _stranded(change: Difference) -> Outcome:
    values = change.new
    reason = (
        f"messages on `{values['filter']}` may wait in {values['session']}, "
        f"and the new links would not take them to {listed(values['subscribers'])}"
    )
    advice = "once they have arrived, render the new links without this entry and with `--allow-loss`; then restore it"
    return Outcome(Effect.REFUSED, reason, advice)


DATABASE: Final = Kind(sessions.DATABASE, "brokers", RESTART, RESTART, {"limit": _other_limit})
_SESSION_FIELDS: Final = ("link", "is_local", "receivers", "lines", "denials", "is_saved", "subscriptions")
SESSION: Final = Kind(sessions.SESSION, "links", RESTART, _removed_session, dict.fromkeys(_SESSION_FIELDS, RESTART))
_SESSION_OF_0_11: Final = SESSION._replace(
    removed=_narrowed_session_of_0_11, fields={**SESSION.fields, "lines": _narrowed_session_of_0_11}
)
#: Such an item stops the run, so no list has one.
_STRANDED: Final = Kind("stranded backlog", "topics", _stranded, NOTHING)
OLD_SESSIONS: Final = Kind(sessions.OLD_SESSIONS, "brokers", RESTART, RESTART, {"design": NOTHING})


def kinds_of(plan: MosquittoPlan) -> list[Kind]:
    """Return the kinds of the items of a plan."""
    old = plan.old_sessions
    old_kind = OLD_SESSIONS._replace(removed=_SECOND_STEP) if old.is_second_step else OLD_SESSIONS
    return [DATABASE, _session_kind(old), old_kind]


def _session_kind(old: OldSessions) -> Kind:
    return _SESSION_OF_0_11 if old.is_first_run else SESSION


def database_item(broker: PlannedBroker) -> Item:
    """Return the item of a persistent broker."""
    return Item(DATABASE, broker.server.host, {"limit": broker.queue_limit}, broker.server.place.key)


def items_of(plan: MosquittoPlan) -> Iterator[Item]:
    """Yield the items of a plan."""
    old = plan.old_sessions
    for broker in plan.brokers:
        host, place = broker.server.host, broker.server.place.key
        if broker.is_persistent:
            yield database_item(broker)
            if host in old.filters:
                yield Item(OLD_SESSIONS, host, {"design": old.design}, place)
        for named in broker.bridges:
            for session in plan.sessions[named.name]:
                yield Item(_session_kind(old), session.name, session.values(), named.bridge.links[0].place)
    for backlog in plan.stranded:
        values = {
            "filter": backlog.filter,
            "session": backlog.session.described,
            "subscribers": sorted(backlog.subscribers),
        }
        yield Item(_STRANDED, backlog.session.name, values, backlog.route.place)


def reminders(old: OldSessions) -> list[str]:
    """Return the sentence that asks for the second step of an upgrade, if that is still open."""
    if not old.filters:
        return []
    return [
        f"The sessions from 0.11 at {listed([*old.filters])} have no login, so every login there may read the "
        "`durable` topics for now. Start these files. Once every subscriber and bridge has reconnected, "
        "render the unchanged design again with `--allow-loss`."
    ]
