"""Applies random edits to real RabbitMQ and NATS servers, and compares their objects with the resulting state.

Each edit has its own virtual host or stream on one server. RabbitMQ imports both revisions through its API. NATS gets
the create and update requests that NACK would send.
"""

import asyncio
import copy
import json
import random

import nats
import pytest

from momlint.readers.products.rabbitmq.model import rabbit
from momlint.source.values import text_at, walk
from tests.brokers.processes import program, running
from tests.brokers.rabbitmq import server
from tests.deployments.changes.effects.revisions import (
    binding_entry,
    exchange_entry,
    importing,
    nats_server,
    queue_entry,
    resulting_contents,
    shovel_entry,
    stream,
)
from tests.support.budget import SCALE
from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow

EDITS = 20 * SCALE
SECTIONS = ("exchanges", "queues", "bindings", "policies", "parameters")


def random_entry(section, name, vhost, rng):
    if section == "exchanges":
        entry = exchange_entry(name, rng.choice(("direct", "topic", "fanout")))
    elif section == "queues":
        options = {}, {"x-max-length": 5}, {"x-max-length": 9}, {"x-queue-type": "quorum"}
        entry = queue_entry(name, arguments=rng.choice(options))
    elif section == "bindings":
        entry = binding_entry("a", "a", rng.choice(("", "x", "x.*", "#")))
    elif section == "policies":
        entry = {"name": name, "pattern": rng.choice("xyz"), "priority": 0, "definition": {"message-ttl": 1000}}
    elif rng.random() < 0.7:
        value = {"uri": "amqp://", "max-hops": rng.randint(1, 3)}
        entry = {"component": "federation-upstream", "name": name, "value": value}
    else:
        uri = f"amqp:///{vhost}"
        entry = shovel_entry(name, "shovel-in", f"shovel-{rng.choice('xy')}", source_uri=uri, target_uri=uri)
    return {**entry, "vhost": vhost}


def random_definitions(vhost, rng):
    """Return two revisions. The second one changes, renames, removes or adds one object."""
    section, action = rng.choice(SECTIONS), rng.choice(("change", "change", "rename", "remove", "add"))
    used = SECTIONS[:3] if section in SECTIONS[:3] else (section,)
    old = {name: [random_entry(name, "a", vhost, rng)] for name in used}
    new = copy.deepcopy(old)
    while new == old:
        entry = random_entry(section, "a" if action == "change" else "b", vhost, rng)
        new[section] = {"remove": [], "add": [*old[section], entry]}.get(action, [entry])
    if action in ("rename", "remove") and section in SECTIONS[:2]:
        new["bindings"] = []
    return old, new


def exported_objects(export):
    """Yield the objects of a real server, without the queues that its shovels declare."""
    for entry in export["exchanges"]:
        yield entry["vhost"], "exchange", entry["name"], entry["type"]
    for entry in export["queues"]:
        arguments = entry["arguments"]
        if not entry["name"].startswith("shovel-"):
            kind = arguments.get("x-queue-type", "classic")
            yield entry["vhost"], f"{kind}_queues", entry["name"], str(arguments.get("x-max-length", ""))
    for entry in export["bindings"]:
        yield entry["vhost"], "binding", entry["source"], entry["destination"], entry["routing_key"]
    for entry in export["policies"]:
        yield entry["vhost"], "policy", entry["name"], entry["pattern"]
    for entry in export["parameters"]:
        value = entry["value"]
        yield entry["vhost"], entry["component"], entry["name"], str(value.get("max-hops") or value["dest-queue"])


def modelled_objects(broker):
    for name, vhost in rabbit(broker).definitions.vhosts.items():
        for exchange in vhost.exchanges.values():
            if exchange.name and not exchange.name.startswith("amq."):
                yield name, "exchange", exchange.name, exchange.kind
        for queue in vhost.queues.values():
            if not queue.name.startswith("shovel-"):
                yield name, queue.kind, queue.name, queue.limits.length.text if queue.limits.length else ""
        for binding in vhost.bindings:
            yield name, "binding", binding.source.text, binding.destination.text, binding.key.text
        for policy in vhost.policies:
            yield name, "policy", policy.name, policy.pattern.pattern
        for upstream_name, upstream in vhost.upstreams.items():
            yield name, "federation-upstream", upstream_name, str(upstream.hops)
        for shovel in vhost.shovels:
            yield name, "shovel", shovel.name, shovel.value.string("dest-queue")


def test_rabbitmq_has_the_objects_of_the_resulting_state(tmp_path):
    rng, vhosts = random.Random(1), [f"v{number}" for number in range(EDITS)]
    edits = [random_definitions(vhost, rng) for vhost in vhosts]
    revisions = []
    for parts in zip(*edits, strict=True):
        sections = {section: [entry for part in parts for entry in part.get(section, ())] for section in SECTIONS}
        revisions.append({"vhosts": [{"name": vhost} for vhost in vhosts], **sections})
    old, new = (importing(**definitions) for definitions in revisions)
    (resulting,), _ = resulting_contents(tmp_path / "changed", old, new)
    (fresh,), _ = resulting_contents(tmp_path / "fresh", new, new)
    expected = set(modelled_objects(resulting))
    assert len({entry[0] for entry in expected - set(modelled_objects(fresh))}) > EDITS / 3

    with server(tmp_path) as node:
        for definitions in revisions:
            node.load(definitions)
        assert set(exported_objects(node.ask("GET", "definitions"))) == expected


def random_streams(name, rng):
    """Return two revisions of a stream's ``spec``, which differ in one or two fields."""
    options = {
        "storage": ("file", "memory"),
        "retention": ("limits", "interest", "workqueue"),
        "subjects": ([f"{name}.a"], [f"{name}.>"], [f"{name}.a", f"{name}.b"]),
        "maxBytes": (-1, 10_000, 20_000),
    }
    old = {"name": name} | {key: rng.choice(values) for key, values in options.items()}
    keys = rng.sample([*options], rng.randint(1, 2))
    return old, old | {key: rng.choice([value for value in options[key] if value != old[key]]) for key in keys}


async def updated_streams(port, edits):
    """Return the server's version, the number of updates that it refuses, and its streams afterwards."""
    client = await nats.connect(f"nats://127.0.0.1:{port}")

    async def request(action, spec):
        config = {key.replace("maxBytes", "max_bytes"): value for key, value in spec.items()}
        body = b"" if action == "INFO" else json.dumps(config).encode()
        reply = await client.request(f"$JS.API.STREAM.{action}.{spec['name']}", body, timeout=HANG_SECONDS)
        return json.loads(reply.data)

    refused, streams = 0, {}
    for old, new in edits:
        assert "error" not in await request("CREATE", old)
        refused += "error" in await request("UPDATE", new)
        config = (await request("INFO", new))["config"]
        streams[config["name"]] = config["storage"], config["retention"], str(config["max_bytes"]), config["subjects"]
    version = client.connected_server_version
    await client.close()
    return f"{version.major}.{version.minor}", refused, streams


def test_nats_has_the_streams_of_the_resulting_state(tmp_path):
    rng = random.Random(1)
    edits = [random_streams(f"s{number}", rng) for number in range(EDITS)]
    (port,) = free_ports(1)
    config = f'listen: "127.0.0.1:{port}"\njetstream {{ store_dir: "{tmp_path / "data"}" }}\n'
    with running([program("nats-server"), "-c"], {"n1": config}, {"n1": port}, tmp_path):
        version, refused, streams = asyncio.run(updated_streams(port, edits))
    assert EDITS / 5 < refused < EDITS * 4 / 5

    old, new = (
        nats_server(version) + "".join(stream(spec["name"], **spec) for spec in specs)
        for specs in zip(*edits, strict=True)
    )
    _, (project,) = resulting_contents(tmp_path, old, new)
    modelled = {}
    for request in (request for service in project.services for request in service.container.requests):
        settings = (text_at(request.body, key) for key in ("storage", "retention", "max_bytes"))
        modelled[request.path[-1].value] = *settings, [subject.value for _, subject in walk(request.body["subjects"])]
    assert modelled == streams
