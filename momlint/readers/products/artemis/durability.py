"""Decides whether the messages of an Artemis link survive an outage."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.facts.durability import KEPT, Durability, worst
from momlint.model.network.broker import BrokerView
from momlint.model.network.durability import lost_by, unknown
from momlint.model.network.locations import At, Token
from momlint.readers.products.artemis.model import ArtemisServer, is_match
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.template_variables import unknown_names

#: The address settings that remove waiting messages, each with the value that turns it off.
REMOVING = {"expiry-delay": "-1", "max-expiry-delay": "-1", "default-purge-on-no-consumers": "false"}


def _setting(element: XmlElement, key: str) -> Token | None:
    return element.attributes.get(key) or element.value(key)


def declared_durability(broker: BrokerView, queue: XmlElement) -> Durability:
    """Return the durability that follows from the declaration of a queue."""
    purges = _setting(queue, "purge-on-no-consumers")
    is_purged = purges is not None and purges.text.lower() not in ("false", "0")
    reason = phrase("queue-purged")
    return worst(durable_flag(broker, queue), lost_by(broker, purges, is_purged, reason, "set it to `false`"))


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
    for key, off in REMOVING.items():
        stated = server.address_settings.get(key, {})
        values = [value for match, value in stated.items() if address is None or is_match(match, address)]
        for value in values:
            reason = phrase("messages-expire", key=key) if off == "-1" else phrase("queue-purged")
            durability = lost_by(
                broker, value, value.text.lower() != off, reason, f"set it to `{off}` for this address"
            )
            # A more specific match may override the setting, and so may a queue's own flag.
            is_certain = address is not None and off == "-1" and all(other.text != off for other in values)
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
