"""Compares momlint with a real hub and leaf node on seeded random sets of streams.

Each set-up has its own account, so one pair of servers runs many. The comparison covers which streams the server
refuses, whether a message loops, and how many copies each stream stores under each subject.
"""

from __future__ import annotations

import asyncio
import json
import random
import re
import subprocess
import time
from collections import Counter

import nats
import pytest

from momlint.base.access import Access
from momlint.base.versions import parse_version
from momlint.checking.reading import open_file
from momlint.model.bridged.network import net_of
from tests.brokers.processes import program, running
from tests.readers.products.nats.jetstream import FORMS, deployment, server, source, stream
from tests.readers.products.nats.jetstream_sources import (
    DOWNWARDS,
    FAR_COPY,
    IMPORTS,
    ORDERS,
    across_accounts,
    restricted_leaf,
)
from tests.support.budget import SCALE
from tests.support.ports import free_ports
from tests.support.repositories import check, write
from tests.support.timing import HANG_SECONDS, stretched
from tests.tools.flow.traced import traced

pytestmark = pytest.mark.slow

SETUPS = 10 * SCALE
BATCH = 10
SERVERS = ("hub", "edge")
SUBJECTS = ("a.>", "a.x", "a.*.y", "b.>", "b.*", "c.x", "c.y.>", "d.>")
RENAMINGS = (
    (">", "d.>"),
    ("a.>", "b.>"),
    ("b.>", "a.>"),
    ("b.*", "c.y.{{wildcard(1)}}"),
    ("c.x", "a.x"),
    ("a.>", "e.>"),
)
MESSAGES = ("a.x", "a.x.y", "a.z", "b.x", "b.x.y", "c.x", "c.y.z", "d.x")
#: A stream that stores this many copies of one message is in a loop. The limit also ends the loop.
LOOP = 60


def random_streams(seed, version):
    """Return up to five streams with their servers."""
    draw, streams = random.Random(f"jetstream {seed}"), []
    has_transforms = version.at_least(2, 10)
    homes = [draw.choice(SERVERS) for _ in range(draw.randint(2, 5))]

    def renaming():
        return dict(zip(("src", "dest"), draw.choice(RENAMINGS), strict=True))

    def copying(origin, home):
        is_external = homes[origin] != home or draw.random() < 0.15
        found = source(f"S{origin}", homes[origin] * is_external)
        if has_transforms and draw.random() < 0.3:
            return {**found, "subject_transforms": [renaming()]}
        return {**found, "filter_subject": draw.choice(SUBJECTS)} if draw.random() < 0.4 else found

    for number, home in enumerate(homes):
        config = stream(f"S{number}", *draw.sample(SUBJECTS, draw.choice((0, 1, 1, 1, 2))))
        # The server has its own, wider test for cycles within a domain, so local sources form chains.
        local = [other for other in range(number) if homes[other] == home][-1:]
        origins = local + [other for other, there in enumerate(homes) if there != home]
        origins = draw.sample(origins, min(len(origins), draw.choice((0, 1, 1, 2))))
        if origins and "subjects" not in config and draw.random() < 0.4:
            config["mirror"] = copying(origins[0], home)
        elif origins:
            config["sources"] = [copying(origin, home) for origin in origins]
        if has_transforms and draw.random() < 0.2:
            config["subject_transform"] = renaming()
        # Since 2.15, republished copies are a gap.
        if draw.random() < 0.25 and not (origins and version.at_least(2, 15)):
            config["republish"] = renaming()
        streams.append((home, config))
    return streams


def configurations(seeds, folder):
    """Return the servers' files and client ports. Each seed has an account, and a leaf node connection for it."""
    *clients, leaf = free_ports(3)
    accounts = ", ".join(f"A{n} {{jetstream: enabled, users: [{{user: u{n}, password: pw}}]}}" for n in seeds)
    remotes = ", ".join(f'{{url: "nats://u{n}:pw@127.0.0.1:{leaf}", account: A{n}}}' for n in seeds)
    links = f'listen: "127.0.0.1:{leaf}"', f"remotes: [{remotes}]"
    files = {
        name: f'listen: "127.0.0.1:{port}"\njetstream {{domain: {name}, store_dir: "{folder / name}"}}\n'
        f"accounts {{{accounts}}}\nleafnodes {{{link}}}\n"
        for name, port, link in zip(SERVERS, clients, links, strict=True)
    }
    return files, dict(zip(SERVERS, clients, strict=True))


def wait_for_leaves(log, count):
    deadline = time.monotonic() + stretched(30)
    while log.read_text().count("Leafnode connection created") < count:
        assert time.monotonic() < deadline, "the leaf node does not connect"
        time.sleep(0.1)
    time.sleep(stretched(1))  # The servers exchange their subscriptions.


async def observe(seed, streams, ports):
    """Create the streams. Return the refused ones, and for each message its stored copies or None if it loops."""
    clients = {name: await nats.connect(f"nats://u{seed}:pw@127.0.0.1:{port}") for name, port in ports.items()}

    async def api(home, subject, body):
        reply = await clients[home].request(f"$JS.API.{subject}", json.dumps(body).encode(), timeout=HANG_SECONDS)
        return json.loads(reply.data)

    async def stored():
        states = [(config["name"], await api(home, f"STREAM.INFO.{config['name']}", query)) for home, config in created]
        return Counter({(name, s): n for name, info in states for s, n in info["state"].get("subjects", {}).items()})

    query, refused, created, copies = {"subjects_filter": ">"}, {}, [], {}
    for home, config in streams:
        limits = {"storage": "memory", "max_msgs": 10 * LOOP, "discard": "new"}
        reply = await api(home, f"STREAM.CREATE.{config['name']}", {**config, **limits})
        if "error" in reply:
            refused[config["name"]] = reply["error"]["description"]
        else:
            created.append((home, config))
    # A source retries after some seconds if its origin did not exist yet.
    homes, deadline = {config["name"]: home for home, config in created}, time.monotonic() + stretched(40)
    for home, config in created:
        copying = [*config.get("sources", ()), *filter(None, [config.get("mirror")])]
        wanted = {item["name"] for item in copying if ("external" in item) == (homes.get(item["name"]) != home)}
        while time.monotonic() < deadline:
            info = await api(home, f"STREAM.INFO.{config['name']}", {})
            states = [*info.get("sources", ()), *filter(None, [info.get("mirror")])]
            if wanted & {*homes} <= {item["name"] for item in states if item["active"] >= 0 and "error" not in item}:
                break
            await asyncio.sleep(0.5)
    await asyncio.sleep(stretched(3))
    before = Counter()
    for subject in MESSAGES:
        await clients[SERVERS[seed % 2]].publish(subject, b"")
        after, previous, deadline = await stored(), None, time.monotonic() + stretched(60)
        while after != previous and (after - before).total() < LOOP and time.monotonic() < deadline:
            await asyncio.sleep(0.5)
            after, previous = await stored(), after
        copies[subject], before = after - before if (after - before).total() < LOOP else None, after
        if copies[subject] is None:
            break
    for home, config in created:
        await api(home, f"STREAM.DELETE.{config['name']}", None)
    for client in clients.values():
        await client.close()
    return refused, copies


def predict(seed, streams, version, folder):
    """Return the findings, and what `observe` returns."""
    servers = {"hub": server("hub"), "edge": server("edge", hub="hub")}
    files = deployment(servers, streams, FORMS[seed % len(FORMS)], version)
    write({**files, "momlint.yaml": "momlint: 1\ndeployment: .\n"}, folder)
    manifest = str(folder / "momlint.yaml")
    net = net_of(open_file(manifest, Access.of(manifest)).topologies[0].topology)
    existing = {name.rpartition(":")[2] for name in net.names}
    copies = {}
    for subject in MESSAGES:
        found = traced(net, SERVERS[seed % 2], subject)
        stored = {(name.rpartition(":")[2], s): n for (name, s), n in (found or {}).items() if ":" in name}
        copies[subject] = None if found is None else stored
        if found is None:
            break
    return check(str(folder)).findings, {config["name"] for _, config in streams} - existing, copies


@pytest.mark.parametrize("first", range(0, SETUPS, BATCH))
def test_random_streams(first, tmp_path):
    command = program("nats-server")
    version = re.search(r"[0-9.]{5,}", subprocess.check_output([command, "-v"], text=True))[0]
    seeds = range(first, first + BATCH)
    setups = {seed: random_streams(seed, parse_version(version, "")) for seed in seeds}
    files, ports = configurations(seeds, tmp_path)

    async def observe_all():
        return await asyncio.gather(*(observe(seed, streams, ports) for seed, streams in setups.items()))

    with running([command, "-c"], files, ports, tmp_path) as logs:
        wait_for_leaves(logs["hub"], BATCH)
        observed = asyncio.run(observe_all())
    for (seed, streams), (refused, copies) in zip(setups.items(), observed, strict=True):
        findings, predicted_refused, predicted = predict(seed, streams, version, tmp_path / str(seed))
        found, context = Counter(finding.code for finding in findings), (seed, streams, refused)
        assert (predicted_refused, found["MOM813"], found["MOM816"]) == ({*refused}, len(refused), 0), context
        assert predicted == copies, context
        if None in copies.values():
            assert found["MOM801"] or found["MOM807"], context
        elif any(number > 1 for stored in copies.values() for number in stored.values()):
            assert found["MOM804"] or found["MOM801"] or found["MOM807"], context


async def mirrored(ports, streams, count):
    """Store `count` large messages in the first of two streams. Return how many the second, its mirror, gets."""
    urls = {"edge": f"nats://127.0.0.1:{ports['edge']}", "office:pw@hub": f"nats://office:pw@127.0.0.1:{ports['hub']}"}
    origin, mirror = clients = [await nats.connect(urls[home]) for home, _ in streams]
    for client, (_, config) in zip(clients, streams, strict=True):
        await client.request(
            f"$JS.API.STREAM.CREATE.{config['name']}", json.dumps(config).encode(), timeout=HANG_SECONDS
        )
    for _ in range(count):
        await origin.request("order.new", bytes(100_000), timeout=HANG_SECONDS)
    for _ in range(16):
        await asyncio.sleep(0.5)
        found = json.loads((await mirror.request("$JS.API.STREAM.INFO.COPY", timeout=HANG_SECONDS)).data)["state"][
            "messages"
        ]
        if found == count:
            break
    await origin.close()
    await mirror.close()
    return found


def run_mirror(servers, streams, count, folder):
    *clients, leaf = free_ports(3)
    ports = dict(zip(SERVERS, clients, strict=True))
    files = {
        name: f'listen: "127.0.0.1:{ports[name]}"\nstore_dir: "{folder / name}"\n'
        + text.replace("port: 7422", f'listen: "127.0.0.1:{leaf}"').replace("hub:7422", f"127.0.0.1:{leaf}")
        for name, text in servers.items()
    }
    with running([program("nats-server"), "-c"], files, ports, folder) as logs:
        wait_for_leaves(logs["hub"], 1)
        return asyncio.run(mirrored(ports, streams, count))


@pytest.mark.parametrize("without", ["", *IMPORTS])
def test_a_mirror_across_accounts_needs_each_import(without, tmp_path):
    found = run_mirror(across_accounts(without), [ORDERS, ("office:pw@hub", FAR_COPY)], 200, tmp_path)
    assert (found == 200, found > 0) == (not without, without in ("", "flow control"))


@pytest.mark.parametrize(("subscribe", "expected"), [("x", 0), ("$JSC.R.>", 3)])
def test_a_mirror_at_a_leaf_node_needs_the_reply(subscribe, expected, tmp_path):
    assert run_mirror(restricted_leaf(subscribe), DOWNWARDS, 3, tmp_path) == expected
