"""Finds the topics that an MQTT client of another product, such as a pipeline, consumes or publishes."""

from __future__ import annotations

from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase
from momlint.model.network.broker import BrokerView
from momlint.model.network.model import Destination, Filter, NodeId
from momlint.model.network.peers import Attachment, AttachmentRequest, Unattached
from momlint.readers.products.mqtt.connections import has_websockets
from momlint.readers.products.mqtt.filters import SHARED, is_filter
from momlint.readers.products.mqtt.server import server_of
from momlint.readers.products.mqtt.sessions import session_durability
from momlint.source.template_variables import unknown_names


def attachment(request: AttachmentRequest, broker: BrokerView, name: str) -> Attachment | Unattached:
    """Answer a request to the broker that is called `name`."""
    server, port, topic = server_of(broker), request.port, request.name
    if request.address and has_websockets(broker, port) and not request.address.text.startswith(("ws:", "wss:")):
        return Unattached(phrase("websocket-port", port=port, name=name))
    # Only a consumer may use wildcards.
    if not is_filter(topic) or (not request.consumes and ("+" in topic or "#" in topic)):
        detail = " filter" if request.consumes else ""
        return Unattached(phrase("invalid-mqtt-topic", topic=topic[:80], detail=detail))
    mount = server.mounts.get(port) if port in broker.ports else next(iter(server.mounts.values()), None)
    if mount is not None:
        if port not in broker.ports or unknown_names(mount.text):
            return Unattached(phrase("listener-mount-point-unknown", name=name))
        if topic.startswith("$") or not is_filter(mount.text + topic):
            return Unattached(phrase("topic-after-mount-point", topic=topic[:80], name=name))
        topic = mount.text + topic
    destination = Destination(NodeId(broker.id), topic, "topic", request.at)
    caveats = []
    shared = SHARED.match(topic) if request.consumes else None
    if shared and (shared[1] or broker.kind == "emqx"):  # Only EMQX has `$queue/`.
        destination, topic = destination._replace(kind="queue"), topic[shared.end() :]
        caveats.append(phrase("shared-subscription-competes", group=shared[1] or "$queue"))
    elif broker.kind == "emqx" and topic.startswith(("$delayed/", "$exclusive/")):
        return Unattached(phrase("topic-prefix-not-modelled", prefix=topic.partition("/")[0], name=name))
    is_remote = request.address is not None and not is_loopback(request.address.host)
    # Access control may block any client. The stock ACL of EMQX blocks only some subscriptions of remote clients.
    if server.access_at(port).at or (request.consumes and is_remote and server.stock_acl_denies(topic)):
        caveats.append(phrase("client-may-be-blocked", name=name))
    prefix = mount.text if mount else ""
    filters = (Filter(topic, "", "", request.at),)
    return Attachment(
        destination,
        syntax="mqtt",
        filters=filters,
        topic=topic,
        caveats=tuple(caveats),
        prefix=prefix,
        durability=session_durability(broker),
    )
