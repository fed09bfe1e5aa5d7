"""Decides whether the messages of an Artemis link survive an outage."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import KEPT, Durability, worst
from momlint.model.network.broker import BrokerView
from momlint.model.network.durability import lost_by, unknown
from momlint.model.network.locations import At, Token
from momlint.readers.products.artemis.model import ArtemisServer, is_match
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names


class _Removal(NamedTuple):
    """A setting that removes waiting messages: a value that turns it off, and the phrase for its key.

    If only some values remove messages, `harmful` has them. A queue's own flag may override one that `is_default`.
    """

    off: str
    reason: Callable[[str], str]
    harmful: tuple[str, ...] = ()
    is_default: bool = False

    def removes(self, value: str) -> bool:
        """Return whether a value removes messages."""
        return value.upper() in self.harmful if self.harmful else value.lower() != self.off


#: The address settings that remove waiting messages.
REMOVING = {
    "expiry-delay": _Removal("-1", lambda key: phrase("messages-expire", key=key)),
    "max-expiry-delay": _Removal("-1", lambda key: phrase("messages-expire", key=key)),
    "default-purge-on-no-consumers": _Removal("false", lambda _: phrase("queue-purged"), is_default=True),
    "default-ring-size": _Removal("-1", lambda key: phrase("messages-replaced", key=key), is_default=True),
    "default-last-value-queue": _Removal("false", lambda key: phrase("messages-replaced", key=key), is_default=True),
    "address-full-policy": _Removal("PAGE", lambda _: phrase("full-address-drops"), harmful=("DROP",)),
}
#: The settings of a queue under which a new message replaces an old one, each with the values that turn it off.
_REPLACING = {"ring-size": ("-1",), "last-value": ("false", "0"), "last-value-key": ("",)}


def _setting(element: XmlElement, key: str) -> Token | None:
    return element.attributes.get(key) or element.value(key)


def declared_durability(broker: BrokerView, queue: XmlElement) -> Durability:
    """Return the durability that follows from the declaration of a queue."""
    purges = _setting(queue, "purge-on-no-consumers")
    is_purged = purges is not None and purges.text.lower() not in ("false", "0")
    reason = phrase("queue-purged")
    parts = [durable_flag(broker, queue), lost_by(broker, purges, is_purged, reason, "set it to `false`")]
    for key, off in _REPLACING.items():
        if (value := _setting(queue, key)) is not None:
            replaces = value.text.lower() not in off
            parts.append(lost_by(broker, value, replaces, phrase("messages-replaced", key=key), f"remove `{key}`"))
    return worst(*parts)


def durable_flag(broker: BrokerView, element: XmlElement) -> Durability:
    """Return the durability of a queue or mirror, which is durable by default."""
    flag = _setting(element, "durable")
    is_off = flag is not None and flag.text.lower() not in ("true", "1")
    return lost_by(broker, flag, is_off, phrase("transient-queue"), "set `durable` to `true`")


def durable_setting(queue: XmlElement, name: Token) -> tuple[At, bool | None]:
    """Return the location and value of a queue's ``durable`` flag. An absent one is true, and is located at `name`."""
    flag = _setting(queue, "durable")
    if flag is None:
        return name.at, True
    return flag.at, None if unknown_names(flag.text) else flag.text.lower() in ("true", "1")


def reconnection(broker: BrokerView, link: XmlElement) -> Durability:
    """Return whether a bridge or broker connection keeps trying to reconnect, as it does by default."""
    limit = _setting(link, "reconnect-attempts")
    return lost_by(
        broker, limit, limit is not None and limit.text != "-1", phrase("stops-reconnecting"), "set it to -1"
    )


def queue_durability(broker: BrokerView, server: ArtemisServer, name: str) -> Durability:
    """Return whether a queue keeps its messages without a consumer."""
    queue = server.declared_queues.get(name.rpartition("::")[2])
    if queue is None:
        return Durability("unknown", phrase("remote-queue-unknown"), "declare the queue in `addresses`")
    return worst(queue.durability, address_durability(broker, server, server.wildcards.standard(queue.address)))


def address_durability(broker: BrokerView, server: ArtemisServer, address: str | None) -> Durability:
    """Return whether the address settings let messages wait. Without `address`, any of the settings may apply."""
    parts = []
    for key, removal in REMOVING.items():
        stated = server.address_settings.get(key, {})
        values = [value for match, value in stated.items() if address is None or is_match(match, address)]
        for value in values:
            advice = f"set it to `{removal.off}` for this address"
            durability = lost_by(broker, value, removal.removes(value.text), removal.reason(key), advice)
            # A more specific match may override the setting, and so may a queue's own flag.
            is_certain = address is not None and not removal.is_default
            is_certain = is_certain and all(removal.removes(other.text) for other in values)
            if durability != KEPT and not is_certain:
                durability = unknown(broker, value.at, phrase("setting-may-apply", key=key), durability.advice)
            parts.append(durability)
    return worst(*parts)


def federation_durability(broker: BrokerView, policy: XmlElement) -> Durability:
    """Return whether the upstream broker keeps the queue of a core address policy. By default it does for an hour."""
    flag = policy.attribute("auto-delete", "true")
    if "auto-delete-message-count" in policy.attributes and flag.text != "false":
        return unknown(broker, flag.at, phrase("setting-may-apply", key="auto-delete"), 'set `auto-delete="false"`')
    advice = 'set `auto-delete="false"`, and delete the upstream queue yourself when you remove the federation'
    return lost_by(broker, flag, flag.text not in ("false", "0"), phrase("queue-expires", key="auto-delete"), advice)
