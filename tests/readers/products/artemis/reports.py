"""Checks Artemis brokers, and follows messages through them."""

from tests.readers.products.artemis.configs import broker
from tests.support.repositories import check, write


def report(**bodies):
    write({f"{name}.xml": broker(name, body, *bodies) for name, body in bodies.items()})
    return check()


def faults(declared, **bodies):
    brokers = "".join(f"  {name}: {{config: {name}.xml}}\n" for name in bodies)
    write({"site.mom.yaml": f"momlint: 1\nbrokers:\n{brokers}{declared}\n"})
    return [finding.code for finding in report(**bodies).findings if finding.code not in ("MOM501", "MOM502", "MOM805")]


def sent(topic, to, arrives_as=None):
    return f"publications: [{{at: a, filter: {topic}}}]\nsubscriptions: [{{at: {to}, filter: {arrives_as or topic}}}]"
