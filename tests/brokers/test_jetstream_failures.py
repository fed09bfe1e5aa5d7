"""Compares momlint with real JetStream servers that fail or restart.

The experiments spend most of their time waiting for elections, so they run concurrently.
"""

from __future__ import annotations

import asyncio
import json
from itertools import product

import pytest

from tests.brokers.nats_cluster import PATIENCE_SECONDS, Servers
from tests.support.repositories import check, verdict, write

pytestmark = pytest.mark.slow

THREE = {"n1": ["n1", "pair"], "n2": ["n2", "pair"], "n3": ["n3"]}
SINGLE = {"n1": ["n1"]}
KINDS = [*product(("file", "memory"), (1, 2, 3))]
#: momlint assumes the worst placement. These tags put the real copies on the servers that stop first.
WORST_TAGS = {1: ["n1"], 2: ["pair"], 3: []}
#: How long to wait for something that must not happen. An election takes up to nine seconds.
QUIET_SECONDS = 12


def stream(storage, replicas, *tags):
    name = "_".join([storage, str(replicas), *tags])
    config = {"name": name, "subjects": [name], "storage": storage, "num_replicas": replicas}
    return {**config, "placement": {"tags": tags}} if tags else config


def is_proved(files, name, failures, folder, *, code, durable=False):
    """Return whether a stream gets its subject in the declared failures. If not, momlint must report `code`."""
    requirement = {"publishers": ["n1"], "subscribers": [{"broker": "n1", "queue": name}], "durable": durable}
    topology = {"momlint": 1, "deployment": "deploy", "topics": {name: requirement}, "failures": failures}
    write({"topology.yaml": json.dumps(topology)}, folder / name)
    write(files, folder / name / "deploy")
    report = check(folder / name / "topology.yaml")
    errors = {finding.code for finding in report.findings if finding.severity == "error"}
    # A warning that new containers ignore their data withholds `Proved`, although the declared failures lose nothing.
    is_withheld = not errors and any(f.code == "MOM837" and f.severity == "warning" for f in report.findings)
    assert errors == (set() if is_withheld or "Proved" in verdict(report) else {code}), (name, verdict(report))
    return not errors


async def happens(servers, subject, is_success, *, is_expected):
    """Return whether repeating a request succeeds. The expectation only decides how long to try."""
    seconds = PATIENCE_SECONDS if is_expected else QUIET_SECONDS
    return is_success(await servers.ask_until(subject, is_final=is_success, seconds=seconds))


async def acknowledges(servers, name, *, is_expected):
    return await happens(servers, name, lambda reply: "seq" in reply and "error" not in reply, is_expected=is_expected)


async def has_messages(servers, name, *, is_expected):
    def is_filled(reply):
        return reply.get("state", {}).get("messages", 0) > 0

    return await happens(servers, f"$JS.API.STREAM.INFO.{name}", is_filled, is_expected=is_expected)


async def compare(servers, configs, expected, disturb, observe):
    """Store a message in each stream, `disturb` the servers, and `observe` what is `expected` of each stream."""

    async def fill(config):
        await servers.create({"placement": {"tags": WORST_TAGS[config["num_replicas"]]}, **config})
        assert await acknowledges(servers, config["name"], is_expected=True)

    async with servers.running():
        await servers.connect()
        await together(map(fill, configs))
        await disturb()
        await servers.connect()
        observed = await together(observe(servers, name, is_expected=expected[name]) for name in expected)
    assert expected == dict(zip(expected, observed, strict=True)), servers.folder


async def together(tasks):
    """Run tasks concurrently. Let all of them end before the first failure is raised."""
    results = await asyncio.gather(*tasks, return_exceptions=True)
    for result in results:
        if isinstance(result, BaseException):
            raise result
    return results


def outage(folder, stopped):
    """Ask momlint about each stream while some servers are stopped. Return the arguments of `compare`."""
    servers = Servers(folder, THREE)
    cases = [(stream(*kind), {"tolerate": {"brokers": len(stopped)}}) for kind in KINDS if "n1" in stopped]
    tagged = stream("file", 1, "n1"), stream("file", 1, "n3"), stream("file", 2, "pair")
    cases += [(config, {"colours": {"outage": stopped}}) for config in tagged]
    # As in the experiment, the publisher uses the first server that runs.
    takeover = {"takeover": {"n1": ["n2", "n3"]}}
    expected = {
        config["name"]: is_proved(
            servers.deployment([config]), config["name"], failures | takeover, folder, code="MOM504"
        )
        for config, failures in cases
    }

    async def stop():
        await together(map(servers.kill, stopped))

    return servers, [config for config, _ in cases], expected, stop, acknowledges


def restart(folder, tags, *, has_volumes=True, keeps_names=True):
    """Ask momlint about each stream when `n1` restarts. Return the arguments of `compare`."""
    servers = Servers(folder, tags)
    configs = [stream(storage, replicas) for storage, replicas in KINDS if replicas in (1, len(tags))]
    expected = {}
    for config in configs:
        name, files = config["name"], servers.deployment([config], has_volumes=has_volumes, keeps_names=keeps_names)
        expected[name] = is_proved(files, name, {"tolerate": {"restarts": 1}}, folder, code="MOM836", durable=True)

    async def recreate():
        # This meets the assumption `copies-caught-up`. Without it, an empty `n1` can elect a leader that lags.
        await together(map(servers.wait_until_current, expected))
        await servers.kill("n1")
        if not has_volumes:
            servers.erase("n1")
        servers.start("n1", "n1" if keeps_names else "renamed")

    return servers, configs, expected, recreate, has_messages


def test_streams_accept_messages_exactly_when_momlint_proves_it(tmp_path):
    """The stream on `n3` also shows that publishing needs no meta group, which two stopped servers end."""
    experiments = [outage(tmp_path / "-".join(stopped), stopped) for stopped in (["n1"], ["n1", "n2"], ["n3"])]
    asyncio.run(together(compare(*experiment) for experiment in experiments))


def test_streams_keep_messages_in_a_restart_exactly_when_momlint_proves_it(tmp_path):
    changes = {"same": {}, "erased": {"has_volumes": False}, "renamed": {"keeps_names": False}}
    experiments = [
        restart(tmp_path / f"{name}-{len(tags)}", tags, **change)
        for tags in (SINGLE, THREE)
        for name, change in changes.items()
    ]
    asyncio.run(together(compare(*experiment) for experiment in experiments))
