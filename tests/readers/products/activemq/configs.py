"""Builds the configuration of ActiveMQ Classic brokers."""

from __future__ import annotations

HEAD = '<?xml version="1.0" encoding="UTF-8"?>\n'


def broker(name: str, connectors: str, port: int = 61616) -> str:
    """Return an ``activemq.xml`` whose connectors start on line 5."""
    return (
        f'{HEAD}<beans xmlns="http://www.springframework.org/schema/beans">\n'
        f'<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}">\n'
        f"<networkConnectors>\n{connectors}</networkConnectors>\n"
        f'<transportConnectors><transportConnector uri="tcp://0.0.0.0:{port}"/></transportConnectors>\n'
        "</broker>\n</beans>\n"
    )


def to(host: str, more: str = "", inside: str = "", name: str | None = None) -> str:
    """Return the XML of a network connector."""
    uri = host if ":" in host else f"static:(tcp://{host}.example:61616)"
    return f'<networkConnector name="{name or "to-" + host}" uri="{uri}" {more}>{inside}</networkConnector>\n'


def listed(key: str, *names: str, kind: str = "topic") -> str:
    """Return a destination list whose entries are all of one kind."""
    return mixed(key, [(kind, name) for name in names])


def mixed(key: str, destinations: list[tuple[str, str]]) -> str:
    """Return a destination list of topics and queues."""
    inside = "".join(f'<{kind} physicalName="{name}"/>' for kind, name in destinations)
    return f"<{key}>{inside}</{key}>"
