"""Small RabbitMQ definitions. `tests/brokers/test_rabbitmq_settings.py` confirms their outcomes on a real broker."""

import json
from typing import NamedTuple

from tests.readers.products.rabbitmq.definitions import binding, exchange, policy, queue, shovel, upstream

HERE = "amqp:///VHOST"


def document(vhost, **sections):
    """Return importable definitions with a topic exchange `x` that routes `a.#` to the queue `q`."""
    sections = {"exchanges": [exchange("x")], "queues": [queue("q")], "bindings": [binding("x", "q", "a.#")]} | sections
    stored = {"durable": True, "auto_delete": False}
    extra = {"exchanges": stored, "queues": stored, "bindings": {"arguments": {}}}
    body = {key: [{**entry, **extra.get(key, {}), "vhost": vhost} for entry in some] for key, some in sections.items()}
    return json.dumps({"rabbitmq_version": "4.2.5", "vhosts": [{"name": vhost}], **body}).replace("VHOST", vhost)


def local(name="s", **settings):
    return shovel(name, src_uri=HERE, dest_uri=HERE, **settings)


def expiring(name, to, key=None):
    arguments = {"x-message-ttl": 1, "x-dead-letter-exchange": to}
    return queue(name, **arguments, **({"x-dead-letter-routing-key": key} if key else {}))


def for_queues(definition, pattern, priority=1, kind="queues"):
    return policy(definition, pattern, priority, **{"apply-to": kind})


def dead_letter_shovel(key):
    return {
        "queues": [expiring("q", "amq.fanout", key), queue("dead"), queue("out")],
        "bindings": [binding("x", "q", "a.#"), binding("amq.fanout", "dead"), binding("x", "out")],
        "parameters": [local(src_queue="dead", dest_exchange="x")],
    }


def rejecting(name, to, key=None):
    return queue(name, **{"x-dead-letter-exchange": to}, **({"x-dead-letter-routing-key": key} if key else {}))


def retry(*waits, other="a.#", more=()):
    """Return definitions in which `q` rejects to the `waits`, and `other` is the key that binds the queue `out`."""
    bindings = [binding("x", "q", "a.#"), binding("x", "out", other), *more]
    bindings += [binding("amq.fanout", wait["name"]) for wait in waits]
    return {"queues": [rejecting("q", "amq.fanout"), queue("out"), *waits], "bindings": bindings}


#: The total copies of `a.1` that `q` and `out` get if `q` rejects it once. One return to `q` is intended.
RETRIES = {
    "shared-exchange": ((2, 2), retry(expiring("wait", "x"))),
    "overlapping-keys": ((2, 2), retry(expiring("wait", "x"), other="*.1")),
    "own-key-and-wildcard": ((2, 2), retry(expiring("wait", "x", "back"), other="#", more=[binding("x", "q", "back")])),
    "two-wait-queues": ((3, 1), retry(expiring("wait", "", "q"), expiring("longer", "", "q"))),
    "default-exchange": ((2, 1), retry(expiring("wait", "", "q"))),
    "own-key": ((2, 1), retry(expiring("wait", "x", "back"), more=[binding("x", "q", "back")])),
    "other-keys": ((2, 0), retry(expiring("wait", "x"), other="b.#")),
    "log-of-retries": ((2, 1), retry(expiring("wait", "x", "back"), other="back", more=[binding("x", "q", "back")])),
}


def lacking(vhost, section, key):
    """Return complete definitions, except that the first entry of a section lacks a key."""
    found = json.loads(
        document(vhost, policies=[for_queues({"message-ttl": 5}, "q")], parameters=[upstream("u", HERE)])
    )
    rights = {"user": vhost, "vhost": vhost, "write": ".*", "read": ".*"}
    found["users"] = [{"name": vhost, "password": "made-up", "tags": []}]
    found |= {"permissions": [{**rights, "configure": ".*"}], "topic_permissions": [{**rights, "exchange": "x"}]}
    found[section][0].pop(key, None)
    return found


#: Keys that the broker does not need.
OPTIONAL = [("queues", "durable"), ("exchanges", "auto_delete"), ("bindings", "arguments"), ("policies", "priority")]
#: Definitions that the broker refuses, with the code of the finding.
REFUSED = {
    "undeclared-queue": ("MOM808", {"bindings": [binding("x", "gone")]}),
    "mirroring": ("MOM813", {"policies": [for_queues({"ha-mode": "all"}, "q")]}),
    "argument-in-policy": ("MOM813", {"policies": [for_queues({"x-message-ttl": 5}, "q")]}),
    "glob": ("MOM813", {"policies": [for_queues({"message-ttl": 5}, "*")]}),
    "two-sources": ("MOM813", {"parameters": [local(src_queue="q", src_exchange="x", dest_queue="r")]}),
    "two-selectors": (
        "MOM813",
        {
            "parameters": [upstream("u", "amqp:///%2F")],
            "policies": [policy({"federation-upstream": "u", "federation-upstream-set": "all"}, "x")],
        },
    ),
}


class Scenario(NamedTuple):
    """After `a.1` and `a.2` are published to `x`, the queue `out` has `copies` messages. None means a loop."""

    codes: set[str]
    copies: int | None
    sections: dict


WATCHED = {"queues": [queue("q"), queue("out")], "bindings": [binding("x", "q", "a.#"), binding("x", "out")]}
DEAD_LETTER = {"message-ttl": 1, "dead-letter-exchange": "", "dead-letter-routing-key": "out"}
UNBOUND = {"queues": [queue("q"), queue("out")]}
SCENARIOS = {
    "move": Scenario(set(), 2, UNBOUND | {"parameters": [local(src_queue="q", dest_queue="out")]}),
    "replay": Scenario({"MOM801"}, None, WATCHED | {"parameters": [local(src_queue="q", dest_exchange="x")]}),
    "no-destination": Scenario({"MOM801"}, None, WATCHED | {"parameters": [local(src_queue="q")]}),
    "new-key": Scenario(set(), 4, WATCHED | {"parameters": [local(src_queue="q", dest_exchange_key="b")]}),
    "queue-name-as-key": Scenario(
        set(),
        4,
        WATCHED | {"parameters": [local(src_queue="q", dest_queue="r"), local("t", src_queue="r", dest_exchange="x")]},
    ),
    "dead-letter-loop": Scenario({"MOM801"}, None, dead_letter_shovel(None)),
    "dead-letter-new-key": Scenario(set(), 4, dead_letter_shovel("b")),
    "split": Scenario(
        {"MOM818"},
        1,
        UNBOUND | {"parameters": [local(name, src_queue="q", dest_queue=name) for name in ("out", "other")]},
    ),
    "equal-shovels": Scenario(
        set(), 2, UNBOUND | {"parameters": [local(name, src_queue="q", dest_queue="out") for name in "st"]}
    ),
    "direct-wildcard": Scenario(
        {"MOM806"}, 0, UNBOUND | {"exchanges": [exchange("x", "direct")], "bindings": [binding("x", "out", "a.*")]}
    ),
    "partial-dead-letter": Scenario(
        {"MOM811"},
        1,
        {
            "queues": [expiring("q", "amq.direct"), queue("out")],
            "bindings": [binding("x", "q", "a.1"), binding("x", "q", "a.2"), binding("amq.direct", "out", "a.1")],
        },
    ),
    "policy": Scenario(set(), 2, UNBOUND | {"policies": [for_queues(DEAD_LETTER, "^q")]}),
    "shadowed-policy": Scenario(
        {"MOM805"}, 0, UNBOUND | {"policies": [for_queues(DEAD_LETTER, "^q"), for_queues({"max-length": 9}, ".*", 2)]}
    ),
    "other-queue-type": Scenario(set(), 0, UNBOUND | {"policies": [for_queues(DEAD_LETTER, "^q", 1, "quorum_queues")]}),
}

#: Copies `a.#` from `amq.topic` to `amq.fanout`, and from there to the queue `static`. The second uses the old format.
STATIC = """% Two shovels.
[{rabbitmq_shovel, [{shovels, [
  {first, [
    {source, [{protocol, amqp091}, {uris, ["amqp://"]}, {queue, <<>>},
              {declarations, ['queue.declare',
                              {'queue.bind', [{exchange, <<"amq.topic">>}, {queue, <<>>},
                                              {routing_key, <<"a.#">>}]}]}]},
    {destination, [{protocol, amqp091}, {uris, ["amqp://"]}, {publish_fields, [{exchange, <<"amq.fanout">>}]}]},
    {reconnect_delay, 2.5}]},
  {second, [
    {sources, [{broker, "amqp://"},
               {declarations, [{'queue.declare', [{queue, <<"b">>}, durable,
                                                  {arguments, [{<<"x-expires">>, long, 99000}]}]},
                               {'queue.bind', [{exchange, <<"amq.fanout">>}, {queue, <<"b">>}]}]}]},
    {destinations, [{brokers, ["amqp://"]}, {declarations, [{'queue.declare', [{queue, <<"static">>}, durable]}]}]},
    {queue, <<"b">>},
    {publish_fields, [{exchange, <<>>}, {routing_key, <<"static">>}]}]}]}]}].
"""


def queue_chain():
    """Return three virtual hosts, of which `b` federates the queue `q` from `a`, and `c` federates it from `b`."""
    return {
        "vhosts": [{"name": name} for name in "abc"],
        "queues": [{**queue("q", name), "durable": True, "auto_delete": False} for name in "abc"],
        "parameters": [upstream("u", "amqp:///a", "b"), upstream("u", "amqp:///b", "c")],
        "policies": [{**for_queues({"federation-upstream": "u"}, "^q$"), "vhost": name} for name in "bc"],
    }


#: A queue type, a further key of a dead-letter policy, and whether the queue then ignores the policy.
MIXED_POLICIES = [
    ("quorum", {"queue-mode": "lazy"}, True),
    ("quorum", {"max-age": "1h"}, True),
    ("quorum", {"delivery-limit": 5}, False),
    ("classic", {"delivery-limit": 5}, True),
    ("classic", {"dead-letter-strategy": "at-least-once"}, True),
    ("classic", {"queue-mode": "lazy"}, False),
]


def mixed_policy(vhost, kind, more):
    """Return definitions whose policy dead-letters from `q` to `out`."""
    definition = {"dead-letter-exchange": "amq.fanout", **more}
    policy = {"name": "p", "pattern": "^q$", "apply-to": "queues", "priority": 0, "definition": definition}
    queues = [queue("q", **{"x-queue-type": kind}), queue("out", **{"x-queue-type": "classic"})]
    return document(vhost, queues=queues, bindings=[binding("amq.fanout", "out")], policies=[policy])
