"""Compares the verdicts of designs with the streams of real NATS clusters that lose a zone or a site."""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from pathlib import Path

import pytest

from tests.brokers.jetstream_series import SUBJECT, generate, run, trial_of
from tests.brokers.nats_cluster import PATIENCE_SECONDS, Servers
from tests.brokers.zone_designs import Design, Trial, trials_of

pytestmark = pytest.mark.slow

#: How long to wait for something that must not happen. An election takes up to nine seconds.
QUIET_SECONDS = 12
#: A server's first tag with this prefix is its rack. A stream that asks for such a tag is exempt from `unique_tag`.
RACK = "rack:"


def servers_of(folder: Path, sound: Trial, broken: Trial) -> Servers:
    tags = {member: [] for member in sound.design.members}
    for member, rack in zip(tags, sound.design.racks, strict=False):
        tags[member].append(RACK + rack)
    for trial in (sound, broken):
        for member in trial.holders:
            tags[member].append(RACK + trial.name)
    return Servers(folder, tags, unique_tag=RACK if sound.design.racks else "")


async def create(servers: Servers, trial: Trial) -> None:
    config = {"name": trial.name, "subjects": [f"{trial.name}.*"], "num_replicas": trial.design.replicas}
    if trial.holders:
        config["placement"] = {"tags": [RACK + trial.name]}
    await servers.create(config)


async def writes(servers: Servers, stream: str, text: str, seconds: float = PATIENCE_SECONDS) -> bool:
    return "error" not in await servers.ask_until(f"{stream}.{text}", {"text": text}, seconds=seconds)


async def reads(servers: Servers, stream: str, text: str, seconds: float = PATIENCE_SECONDS) -> bool:
    """Return whether a new consumer gets a message."""
    return await servers.consume(stream, f"{stream}.{text}", seconds) == {"text": text}


async def compare(servers: Servers, sound: Trial, broken: Trial, *, keeps_copies: bool) -> None:
    async with servers.running():
        for trial in (sound, broken):
            await create(servers, trial)
            assert await writes(servers, trial.name, "before")
            assert await reads(servers, trial.name, "before")

        for member in sound.killed:
            await servers.kill(member)
        assert await writes(servers, sound.name, "after")
        assert await reads(servers, sound.name, "before")
        assert await reads(servers, sound.name, "after")

        for member in broken.killed:
            await servers.kill(member)
        is_written, is_read = await asyncio.gather(
            writes(servers, broken.name, "after", PATIENCE_SECONDS if keeps_copies else QUIET_SECONDS),
            reads(servers, broken.name, "before", QUIET_SECONDS),
        )
        # A stream takes messages without the meta group, but a subscriber cannot create its consumer.
        assert is_written == keeps_copies
        assert not is_read


@pytest.mark.parametrize(
    ("sound_design", "broken_design", "keeps_copies"),
    [
        pytest.param(Design("aabbcc", 3, racks="aabbcc"), Design("aabbcc", 3), False, id="unique-tag"),
        pytest.param(Design("abc", 3), Design("abc", 2), False, id="copies", marks=pytest.mark.release),
        pytest.param(
            Design("aadbc", 3, racks="aaabc"),
            Design("aaabc", 3, racks="aaabc"),
            True,
            id="meta-group",
            marks=pytest.mark.release,
        ),
    ],
)
def test_only_the_proved_design_survives(
    sound_design: Design, broken_design: Design, keeps_copies: bool, tmp_path: Path
) -> None:
    sound, broken = trials_of("nats", sound_design, broken_design)
    asyncio.run(compare(servers_of(tmp_path, sound, broken), sound, broken, keeps_copies=keeps_copies))


#: The first seeds of the pairs that always run: a supercluster that loses a site, and sources that lose a zone.
SAMPLE = 0, 6
PAIRS = [pytest.param(seed, marks=() if seed in SAMPLE else pytest.mark.release) for seed in range(0, 40, 2)]
#: The rejected designs that may work on real servers, with the reason for their finding.
MAY_WORK = {5: "the publishers lose their own origin, but another one acknowledges their messages across a leaf link"}


@pytest.mark.parametrize("seed", PAIRS)
def test_real_servers_agree_about_a_proved_and_a_rejected_design(seed: int, tmp_path: Path) -> None:
    proved, rejected = trial_of(generate(seed)), trial_of(generate(seed + 1))
    assert (proved.is_proved, rejected.is_proved) == (True, False)

    async def both() -> tuple[str, str]:
        return await asyncio.gather(run(proved, tmp_path / "proved"), run(rejected, tmp_path / "rejected"))

    failure_of_proved, failure_of_rejected = asyncio.run(both())
    assert not failure_of_proved
    assert failure_of_rejected or seed + 1 in MAY_WORK


def failover_design(standby_servers: int, durable_leaves: Collection[str]) -> dict:
    """Return a hub over three sites with two leaves. The publishers move from `east` to `west`, which has no origin."""
    brokers = {f"hub-{site}": {"cluster": "hub", "site": site} for site in ("east", "north", "west")}
    brokers |= {f"east-{number}": {"cluster": "east", "site": "east"} for number in range(3)}
    if standby_servers == 1:
        brokers["west"] = {"site": "west"}
    else:
        brokers |= {f"west-{number}": {"cluster": "west", "site": "west"} for number in range(standby_servers)}
    links = [
        {"id": f"to-{leaf}", "between": [leaf, "hub"], "kind": "leaf", "durable": leaf in durable_leaves}
        for leaf in ("east", "west")
    ]
    entry = {"publishers": ["east"], "subscribers": ["hub"], "replicas": 3, "placement": "hub"}
    return {
        "momlint": 1,
        "routing": {"product": "nats"},
        "brokers": brokers,
        "links": links,
        "topics": {SUBJECT: entry | {"durable": bool(durable_leaves)}},
        "failures": {"tolerate": {"sites": 1}, "takeover": {"east": ["west"]}},
    }


@pytest.mark.release
@pytest.mark.parametrize(
    ("standby_servers", "durable_leaves"),
    [
        pytest.param(3, (), id="core-links"),
        pytest.param(3, ("east",), id="durable-entry"),
        pytest.param(1, ("east",), id="plain-standby"),
        pytest.param(3, ("east", "west"), id="durable-links"),
    ],
)
def test_moved_publisher_writes_across_a_leaf_link(
    standby_servers: int, durable_leaves: Collection[str], tmp_path: Path
) -> None:
    design = failover_design(standby_servers, durable_leaves)
    site = frozenset(name for name, server in design["brokers"].items() if server["site"] == "east")
    trial = trial_of(design)._replace(killed=site)
    assert trial.is_proved
    assert not any("west" in setting.where.at for setting in trial.settings if setting.where.kind == "stream")
    assert not asyncio.run(run(trial, tmp_path))
