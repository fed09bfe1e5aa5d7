"""Rewrites the files that name their protocol in a value, so that it becomes a part of the keys."""

from __future__ import annotations

from momlint.source.values import Scalar, Table, Value, text_at

#: A document with one of these keys describes objects, an API, a package or a dashboard.
_OTHER_DOCUMENTS = ("kind", "asyncapi", "openapi", "swagger", "dependencies", "panels", "scrape_configs", "vhosts")


def settings_tree(root: Value) -> Table:
    """Return the settings in a document. The result is empty if the document has another purpose."""
    if isinstance(root, list):
        return _node_red_brokers([node for node in root if isinstance(node, Table)])
    if not isinstance(root, Table):
        return Table()
    if text_at(root, "apiVersion").startswith("dapr.io/"):
        return _dapr_component(root.table("spec"))
    is_application = "spring" in root or "quarkus" in root
    return root if is_application or root.keys().isdisjoint(_OTHER_DOCUMENTS) else Table()


def _dapr_component(spec: Table) -> Table:
    """Return the metadata of a component below its type, such as ``pubsub.rabbitmq``."""
    kind, metadata = spec.scalar("type"), Table()
    for entry in spec.entries("metadata"):
        if isinstance(entry, Table) and (name := entry.scalar("name")):
            metadata.put(name, entry.get("value") or name.with_value("${secret}"))
    return Table([(kind, metadata)] if kind else [])


def _node_red_brokers(nodes: list[Table]) -> Table:
    """Return the MQTT brokers that the enabled nodes of Node-RED's flows use."""
    disabled = {text_at(node, "id") for node in nodes if text_at(node, "disabled") == "true"}
    enabled = (node for node in nodes if text_at(node, "d") != "true" and text_at(node, "z") not in disabled)
    used = {text_at(node, "broker") for node in enabled if text_at(node, "type") != "mqtt-broker"}
    brokers = Table()
    for node in nodes:
        kind = node.get("type")
        is_connected = text_at(node, "id") in used and text_at(node, "autoConnect") != "false"
        if isinstance(kind, Scalar) and kind.value == "mqtt-broker" and is_connected:
            settings = Table(
                (node.at[key], node[key]) for key in ("broker", "port", "usetls", "credentials") if key in node
            )
            brokers.put(kind.with_value(f"{len(brokers)}.mqtt"), settings)
    return brokers
