"""Says which topics an MQTT client of another product consumes or publishes, such as a pipeline's input or output."""

from __future__ import annotations

from momlint.base.hosts import is_loopback
from momlint.network.broker import BrokerView
from momlint.network.model import Destination, Filter, NodeId
from momlint.network.peers import Attachment, Request, Unattached
from momlint.products.mqtt.filters import SHARED, is_filter
from momlint.products.mqtt.server import server_of
from momlint.source.template_variables import unknown_names


def attachment(request: Request, broker: BrokerView, name: str) -> Attachment | Unattached:
    """Answer a request to the broker that is called `name`."""
    server, port, topic = server_of(broker), request.port, request.name
    if request.address and port in server.websockets and not request.address.text.startswith(("ws:", "wss:")):
        return Unattached(f"port {port} of `{name}` is a WebSocket listener")
    if not is_filter(topic) or (not request.consumes and ("+" in topic or "#" in topic)):
        return Unattached(f"`{topic[:80]}` is not a valid MQTT topic{' filter' * request.consumes}")
    mount = server.mounts.get(port) if port in broker.ports else next(iter(server.mounts.values()), None)
    if mount is not None:
        if port not in broker.ports or unknown_names(mount.text):
            return Unattached(f"momlint cannot determine the `mount_point` of its listener at `{name}`")
        if topic.startswith("$") or not is_filter(mount.text + topic):
            return Unattached(f"`{topic[:80]}` after the `mount_point` of `{name}` is not modelled")
        topic = mount.text + topic
    destination = Destination(NodeId(broker.id), topic, "topic", request.at)
    caveats = []
    shared = SHARED.match(topic) if request.consumes else None
    if shared and (shared[1] or broker.kind == "emqx"):  # Only EMQX has `$queue/`.
        destination, topic = destination._replace(kind="queue"), topic[shared.end() :]
        caveats.append(f"another member of the shared subscription `{shared[1] or '$queue'}` may get its messages")
    elif broker.kind == "emqx" and topic.startswith(("$delayed/", "$exclusive/")):
        return Unattached(f"momlint does not model `{topic.partition('/')[0]}/` topics at `{name}`")
    is_remote = request.address is not None and not is_loopback(request.address.host)
    if server.access_at(port).at or (request.consumes and is_remote and server.stock_acl_denies(topic)):
        caveats.append(f"access control at `{name}` may block its messages")
    return Attachment(destination, "mqtt", (Filter(topic, "", "", request.at),), topic, tuple(caveats))
