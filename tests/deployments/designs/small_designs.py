"""Writes small topologies whose links have a `kind`."""

from tests.support.repositories import check, write

A_TO_C = "topics: {x.y: {publishers: [a], subscribers: [c]}}\n"
SHOVEL, FEDERATION = (f"{{from: %s, to: %s, kind: {kind}%s}}" for kind in ("shovel", "federation"))
A_TO_B = SHOVEL % ("a", "b", "")


def design(routing, links, rest=A_TO_C, brokers="[a, b, c, d]"):
    entries = "".join(f"  - {link}\n" for link in links)
    return f"momlint: 1\nrouting: {{{routing}}}\nbrokers: {brokers}\nlinks:\n{entries}{rest}"


def rabbitmq(*links, rest=A_TO_C):
    return design("product: rabbitmq", links, rest, brokers="[a, b, c]")


def checked(text):
    write({"topology.yaml": text})
    return check("topology.yaml")
