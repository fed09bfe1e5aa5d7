"""Real brokers agree with momlint on seeded random permissions. Many set-ups share each running broker."""

from __future__ import annotations

import asyncio
import itertools
import json
import random
import time
import urllib.error
from collections import Counter
from pathlib import Path

import nats
import pytest

from tests.brokers import mosquitto
from tests.brokers.nats import on_loopback
from tests.brokers.predicted import Predicted
from tests.brokers.processes import program, running
from tests.brokers.rabbitmq import Rabbit, server
from tests.support.budget import seeds
from tests.support.repositories import check, write
from tests.support.timing import HANG_SECONDS, stretched

pytestmark = pytest.mark.slow

SEEDS = seeds(16)


def predict(files: dict[str, str], folder: Path, version: str) -> tuple[Predicted, list]:
    """Return the predicted deliveries, and the problems about missing rights."""
    predicted = Predicted(files, folder=folder, version=version)
    problems = predicted.loaded.problems
    assert {problem.code for problem in problems} <= {"MOM830"}
    return predicted, list(problems)


# -- Mosquitto ---------------------------------------------------------------------------------------------------------

LEVELS = [[*levels] for depth in (0, 1, 2) for levels in itertools.product("abz", repeat=depth)]
FILTERS = ["#", "a/#", "b/#", "+", "a", "a/b", "+/b", "a/+"]
COMMON_ACL = "pattern read %u/x/b/a\npattern write %u/y/a/b\nuser watcher\ntopic #\ntopic read $SYS/#\n"
HUB = "listener 1883\nallow_anonymous true\nacl_file {}\n"


def random_bridge(seed: int) -> tuple[str, str, list[tuple[str, str]]]:
    """Return a bridge, the ACL lines of its user, and the branch and direction of each topic line."""
    choose, user = random.Random(seed), f"s{seed}"
    bridge = f"connection {user}\naddress hub.example:1883\nremote_username {user}\nnotifications false\n"
    acl, lines = f"user {user}\n", []
    for branch in "xy":
        direction = choose.choice(["in", "out"])
        remote = f"$SYS/site/{user}" if direction == "out" and choose.random() < 0.15 else user
        bridge += f"topic {branch}/{choose.choice(FILTERS)} {direction} 0 {user}/ {remote}/\n"
        lines.append((branch, direction))
        for _ in range(choose.randrange(4)):
            access = choose.choice(["read", "write", "readwrite", "readwrite", "deny"])
            acl += f"topic {access} {remote}/{branch}/{choose.choice(FILTERS)}\n"
    return bridge, acl, lines


def test_mosquitto_bridges(tmp_path: Path) -> None:
    setups = {seed: random_bridge(seed) for seed in SEEDS}
    probes = {
        (seed, number): [
            ("edge" if direction == "out" else "hub", "/".join([f"s{seed}", branch, *levels])) for levels in LEVELS
        ]
        for seed, (_, _, lines) in setups.items()
        for number, (branch, direction) in enumerate(lines)
    }
    edge, acl = "listener 1883\nallow_anonymous true\n", tmp_path / "all.acl"
    acl.write_text(COMMON_ACL + "".join(lines for _, lines, _ in setups.values()))
    files = {"hub": "user root\n" + HUB.format(acl), "edge": edge + "".join(text for text, _, _ in setups.values())}
    messages = [message for messages in probes.values() for message in messages]
    seen = mosquitto.observe(
        *mosquitto.on_loopback(files), messages, (), tmp_path,
        bridges=len(SEEDS), quiet_seconds=1.5, longest=60, filters=("#", "$SYS/site/#"),
    )  # fmt: skip
    arrived: dict[tuple[str, str], dict] = {message: {} for message in messages}
    for key, count in seen.copies.items():
        arrived[key[:2]][key[2:]] = count
    outcomes, version = Counter(), mosquitto.installed_version()
    for seed, (bridge, lines, _) in setups.items():
        (tmp_path / "own.acl").write_text(COMMON_ACL + lines)
        predicted, problems = predict({"hub": HUB.format("own.acl"), "edge": edge + bridge}, tmp_path, version)
        for number in (0, 1):
            for message in probes[seed, number]:
                assert predicted.copies(*message) == arrived[message], (seed, message)
            is_dead = all(len(arrived[message]) == 1 for message in probes[seed, number])
            assert any(problem.span.start.line == 7 + number for problem in problems) == is_dead, (seed, number)
            outcomes[is_dead] += 1
    assert len(outcomes) == 2


# -- NATS --------------------------------------------------------------------------------------------------------------

SUBJECTS = ["a.a", "a.b", "b.a", "b.a.a", "c.a"]
PATTERNS = ["a.>", "b.>", "a.a", "*.a", "b.*", "c.*"]


def random_permissions(seed: int) -> dict[str, object]:
    """Return the permissions of a leaf node's user. It may always receive requests on ``ask``."""
    choose = random.Random(seed)
    permissions: dict[str, object] = {"allow_responses": choose.random() < 0.5}
    for action, extra in (("publish", ["_INBOX.>", "_INBOX.*", "_INBOX.*.*"]), ("subscribe", [])):
        rule = {key: choose.sample(PATTERNS + extra, choose.randrange(4)) for key in ("allow", "deny")}
        rule["allow"] += ["ask"] if rule["allow"] and action == "subscribe" else []
        permissions[action] = {key: subjects for key, subjects in rule.items() if subjects}
    return permissions


def nats_files(batch: range) -> dict[str, str]:
    def accounts(*, with_leaves: bool) -> str:
        found = {}
        for seed in batch:
            leaf = {"user": f"leaf{seed}", "password": "p", "permissions": random_permissions(seed)}
            found[f"A{seed}"] = {"users": [{"user": f"u{seed}", "password": "p"}, *[leaf] * with_leaves]}
        return f"listen: 0.0.0.0:4222\naccounts: {json.dumps(found, indent=1)}\n"

    remotes = [{"url": f"nats://leaf{seed}:p@hub.example:7422", "account": f"A{seed}"} for seed in batch]
    return {
        "hub": accounts(with_leaves=True) + 'leafnodes {listen: "0.0.0.0:7422"}\n',
        "edge": accounts(with_leaves=False) + f"leafnodes {{\nremotes: {json.dumps(remotes, indent=1)}\n}}\n",
    }


async def exchange_messages(seed: int, ports: dict[str, int]) -> tuple[set[tuple[str, str]], bool]:
    """Return the messages that cross one leaf connection by publisher, and whether a request gets its reply."""
    clients = {
        name: await nats.connect(
            f"nats://u{seed}:p@127.0.0.1:{port}", allow_reconnect=False, connect_timeout=HANG_SECONDS
        )
        for name, port in ports.items()
    }
    crossed = set()

    async def reply(message) -> None:
        crossed.add(("hub", "ask"))
        await message.respond(b"")

    for name, client in clients.items():

        async def record(message, name: str = name) -> None:
            if message.data.decode() != name:
                crossed.add((message.data.decode(), message.subject))

        for subject in SUBJECTS:
            await client.subscribe(subject, cb=record)
    await clients["edge"].subscribe("ask", cb=reply)
    inbox = await clients["hub"].subscribe("_INBOX.client.*")
    for _ in range(3):  # Subscriptions take time to propagate.
        await asyncio.sleep(stretched(1))
        for (name, client), subject in itertools.product(clients.items(), SUBJECTS):
            await client.publish(subject, name.encode())
        await clients["hub"].publish("ask", reply="_INBOX.client.token")
    await asyncio.sleep(stretched(2))
    has_reply = inbox.pending_msgs > 0
    for client in clients.values():
        await client.close()
    return crossed, has_reply


def observe_leaves(batch: range, folder: Path) -> list[tuple[set[tuple[str, str]], bool]]:
    async def observe() -> list:
        return await asyncio.gather(*(exchange_messages(seed, ports) for seed in batch))

    # By default, a server drops a client that has not logged in after two seconds.
    patience = f"authorization {{timeout: {HANG_SECONDS}}}\n"
    files, ports = on_loopback({name: text + patience for name, text in nats_files(batch).items()})
    with running([program("nats-server"), "-c"], files, ports, folder) as logs:
        for _ in range(300):
            time.sleep(0.1)
            log = logs["hub"].read_text()
            if log.count("Leafnode connection created") - log.count("Leafnode connection closed") >= len(batch):
                break
        return asyncio.run(observe())


def test_nats_leaf_nodes(tmp_path: Path) -> None:
    # More handshakes at once time out on a busy machine.
    batches = (SEEDS[start : start + 25] for start in range(0, len(SEEDS), 25))
    observed = [result for batch in batches for result in observe_leaves(batch, tmp_path)]
    outcomes = Counter()
    for seed, (crossed, has_reply) in zip(SEEDS, observed, strict=True):
        predicted, problems = predict(nats_files(range(seed, seed + 1)), tmp_path, "2.15")
        nodes = {name: max(node for node in predicted.names if node.startswith(name)) for name in ("hub", "edge")}
        messages = [*itertools.product(nodes, SUBJECTS), ("hub", "ask")]
        passing = {(name, subject) for name, subject in messages if len(predicted.copies(nodes[name], subject)) > 1}
        assert passing == crossed, seed
        assert (len(predicted.copies(nodes["edge"], "_INBOX.client.token")) > 1) == has_reply, seed
        assert bool(problems) == (random_permissions(seed)["allow_responses"] and not has_reply), seed
        outcomes[bool(problems)] += 1
    assert len(outcomes) == 2


# -- RabbitMQ ----------------------------------------------------------------------------------------------------------

OUTCOMES = {"link-lacks-right": "refused", "link-permission": "unknown"}
LINKS = ["queue queue", "queue exchange", "exchange queue", "exchange exchange", "exchange", "queue"]


def random_pattern(choose: random.Random, seed: int) -> str:
    parts = [f"in{seed}$", f"out{seed}$", r"amq\.default$", r"amq\.gen-.*", "federation: .*"]
    some = "^(" + "|".join([part for part in parts if choose.random() < 0.75] or ["other"]) + ")"
    return choose.choice([".*", ".*", ".*", some, some, some, some, "", f"n{seed}"])


def random_definitions(seed: int, host: str) -> dict[str, list]:
    """Return one link from ``in`` in the virtual host ``a`` to the queue ``out`` in ``b``, and its user's rights."""
    choose, user, first, last = random.Random(seed), f"u{seed}", f"in{seed}", f"out{seed}"
    source, _, target = choose.choice(LINKS).partition(" ")
    uris = {vhost: f"amqp://{user}:p@{choose.choice([host, host, ''])}/{vhost}" for vhost in "ab"}
    found = {"vhosts": [{"name": "a"}, {"name": "b"}], "users": [{"name": user, "password": "p", "tags": []}]}

    def add(section: str, vhost: str, **fields: object) -> None:
        found.setdefault(section, []).append({"vhost": vhost, **fields})

    def declare(what: str, vhost: str, name: str) -> None:
        kind = {"type": "topic"} if what == "exchange" else {}
        add(f"{what}s", vhost, name=name, durable=True, auto_delete=False, arguments={}, **kind)

    declare(source, "a", first)
    declare("queue", "b", f"spare{seed}")
    if target != "queue" or choose.random() < 0.6:
        declare("queue", "b", last)
    if (target or source) == "exchange":
        name = last if target else first
        declare("exchange", "b", name)
        add("bindings", "b", source=name, destination=last, destination_type="queue", routing_key="k", arguments={})
    if target:
        value = {"src-uri": uris["a"], f"src-{source}": first, "dest-uri": uris["b"], f"dest-{target}": last}
        value |= {f"{end}-exchange-key": "k" for end, what in (("src", source), ("dest", target)) if what == "exchange"}
        add("parameters", "b", component="shovel", name=user, value=value | {"reconnect-delay": 3600})
    else:
        value = {"uri": uris["a"], "reconnect-delay": 3600}
        add("parameters", "b", component="federation-upstream", name=user, value=value)
        policy = {"pattern": f"^{first}$", "priority": 0, "apply-to": f"{source}s"}
        add("policies", "b", name=user, definition={"federation-upstream": user}, **policy)
    if (source, target) == ("queue", ""):  # A federated queue pulls only for a consumer.
        declare("queue", "b", first)
        value = {"src-uri": "amqp:///b", "src-queue": first, "dest-uri": "amqp:///b", "dest-queue": last}
        add("parameters", "b", component="shovel", name=f"consumer{seed}", value=value)
    for vhost, exchange in (("a", first), ("b", last)):
        if choose.random() < 0.93:
            patterns = {action: random_pattern(choose, seed) for action in ("configure", "read", "write")}
            add("permissions", vhost, user=user, **patterns)
        if target and choose.random() < 0.3:
            keys = {action: choose.choice(["^k$", "^j"]) for action in ("read", "write")}
            add("topic_permissions", vhost, user=user, exchange=exchange, **keys)
    return found


def delivered_by(rabbit: Rabbit, setups: dict[int, dict[str, list]], expected: set[int]) -> set[int]:
    """Publish in rounds until the `expected` links have delivered, and two more rounds have changed nothing."""
    delivered: set[int] = set()
    quiet = 0
    for _ in range(20):
        waiting, quiet = setups.keys() - delivered, quiet + (expected <= delivered)
        for seed in waiting:
            is_exchange = any(exchange["vhost"] == "a" for exchange in setups[seed].get("exchanges", ()))
            try:
                rabbit.publish("a", *((f"in{seed}", "k") if is_exchange else ("amq.default", f"in{seed}")), "text")
            except urllib.error.HTTPError as error:
                # The broker rejects a message whose queue goes with a refused shovel. The next round sends another.
                if error.code != 400:
                    raise
        time.sleep(stretched(1.5))
        for seed in waiting:
            try:
                if rabbit.taken("b", f"out{seed}"):
                    delivered.add(seed)
            except urllib.error.HTTPError as error:
                if error.code != 404:  # A refused shovel has not declared its queue.
                    raise
        if quiet == 2:
            break
    return delivered


def test_rabbitmq_shovels_and_federation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "repository").mkdir()
    monkeypatch.chdir(tmp_path / "repository")
    with server(tmp_path) as rabbit:
        overview, outcomes = rabbit.ask("GET", "overview"), {}
        for seed in SEEDS:
            definitions = random_definitions(seed, "mq")
            if seed % 2:
                definitions["global_parameters"] = [{"name": "cluster_name", "value": overview["cluster_name"]}]
            service = {
                "image": f"rabbitmq:{overview['rabbitmq_version']}",
                "volumes": [f"./{name}:/etc/rabbitmq/{name}" for name in ("definitions.json", "rabbitmq.conf")],
            }
            write({
                "compose.yaml": json.dumps({"services": {"mq": service}}, indent=1),
                "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
                "definitions.json": json.dumps(definitions, indent=1),
            })  # fmt: skip
            reasons = {finding.reason for finding in check().findings}
            outcomes[seed] = next((outcome for reason, outcome in OUTCOMES.items() if reason in reasons), "runs")
        setups = {seed: random_definitions(seed, f"127.0.0.1:{rabbit.amqp}") for seed in SEEDS}
        rabbit.load({"vhosts": [{"name": "a"}, {"name": "b"}]})
        # An import starts links before it has declared everything else.
        objects = "users", "permissions", "topic_permissions", "exchanges", "queues", "bindings"
        for sections in (objects, ("parameters", "policies")):
            merged = {key: [item for setup in setups.values() for item in setup.get(key, ())] for key in sections}
            rabbit.ask("POST", "definitions", merged)
        running_ = {seed for seed in SEEDS if outcomes[seed] == "runs"}
        delivered = delivered_by(rabbit, setups, running_)
    assert delivered == running_
    assert {*outcomes.values()} == {"runs", "refused"}
