"""Compares predicted deliveries with real Mosquitto brokers. More copies than any loop-free path gives mean a loop."""

from __future__ import annotations

import getpass
import random
from pathlib import Path

import pytest

from tests.brokers.mosquitto import installed_version, observe, on_loopback
from tests.brokers.predicted import Predicted
from tests.support.budget import seeds
from tests.support.paths import TESTS

OVERLAYS = 60
CASES = TESTS / "readers" / "products" / "cases"
PATTERNS = ["#", "a/#", "a/+", "b", "+/c", "a/b/c"]
PREFIXES = ['""', '""', '""', "p/", "q/", "p/q/", "a/"]


def random_overlay(seed: int) -> dict[str, str]:
    """Return two to five randomly bridged brokers whose topics do not grow without limit."""
    attempt = 0
    while True:
        files = _any_overlay(f"mosquitto {seed} {attempt}")
        if not Predicted(files).grows:
            return files
        attempt += 1


def _any_overlay(seed: str) -> dict[str, str]:
    draw = random.Random(seed)
    names = [f"broker{number}" for number in range(draw.randint(2, 5))]
    files = dict.fromkeys(names, "listener 1883\nallow_anonymous true\n")
    pairs = [(bridging, other) for bridging in names for other in names if bridging != other]
    for number, (bridging, other) in enumerate(draw.sample(pairs, min(len(pairs), draw.randint(1, len(names) + 1)))):
        files[bridging] += f"connection c{number}\naddress {other}.example:1883\nrestart_timeout 1\n"
        if draw.random() < 0.15:
            files[bridging] += "try_private false\n"
        for pattern in draw.sample(PATTERNS, draw.randint(1, 3)):
            direction = draw.choice(["out", "in", "both"])
            prefixes = f" {draw.choice(PREFIXES)} {draw.choice(PREFIXES)}" if draw.random() < 0.5 else ""
            files[bridging] += f"topic {pattern} {direction} 0{prefixes}\n"
    return files


def agree(files: dict[str, str], folder: Path, topics: tuple[str, ...] = ()) -> tuple[int, int]:
    """Assert that the brokers match the prediction. Return the numbers of loop-free and looping messages."""
    texts, ports = on_loopback(files)
    predicted = Predicted(texts, folder=folder, version=installed_version())
    assert not {"MOM809", "MOM813", "MOM816"}.intersection(predicted.problems)
    expected = {
        (broker, topic): predicted.copies(broker, topic)
        for broker in files
        for topic in (*predicted.topics(), *topics)
        # Stripping `p/` from `p/` leaves an invalid topic, which disconnects the bridge.
        if not topic.endswith("/")
    }
    ending = [publication for publication, copies in expected.items() if copies is not None]
    # Publish one looping message only, because its copies would crowd out any other.
    looping = [publication for publication, copies in expected.items() if copies is None][:1]
    bridges = sum(text.count("\nconnection ") for text in texts.values())
    seen = observe(texts, ports, ending, looping, folder, bridges=bridges)
    for publication in ending:
        assert seen.at(*publication) == expected[publication], publication
    for publication in looping:
        assert seen.loops(*publication), publication
    return len(ending), len(looping)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(7))
@pytest.mark.sample(4)
def test_random_overlays(seed: int, tmp_path: Path) -> None:
    agree(random_overlay(seed), tmp_path)


@pytest.mark.slow
def test_the_random_overlays_are_of_all_kinds() -> None:
    """The random topologies include loops, single deliveries, duplicates and renamed topics."""
    kinds: set[str] = set()
    for seed in range(OVERLAYS):
        predicted = Predicted(random_overlay(seed))
        for topic in predicted.topics():
            copies = predicted.copies("broker0", topic)
            if copies is None:
                kinds.add("loop")
                continue
            kinds.add("several" if max(copies.values()) > 1 else "once")
            if any(called != topic for _, called in copies):
                kinds.add("renamed")
    assert kinds == {"loop", "several", "once", "renamed"}


@pytest.mark.slow
@pytest.mark.parametrize("case", sorted(path.name for path in CASES.glob("*-mosq-*") if not path.name.startswith("07")))
def test_cases(case: str, tmp_path: Path) -> None:
    files = {path.stem: path.read_text() for path in sorted((CASES / case).iterdir())}
    agree(files, tmp_path)


@pytest.mark.slow
def test_an_mqtt_5_bridge_gets_no_echo(tmp_path: Path) -> None:
    head = "listener 1883\nallow_anonymous true\n"
    bridge = "connection up\naddress hub.example:1883\nrestart_timeout 1\ntopic a/# both 0\ntry_private false\n"
    ending, looping = agree({"hub": head, "edge": head + bridge + "bridge_protocol_version mqttv50\n"}, tmp_path)
    assert ending
    assert not looping


def random_acl(draw: random.Random) -> str:
    filters = [*PATTERNS, "#", "#", "p/#", "q/+", "+/a/#", "p/q/#"]
    lines = ["user watcher", "topic #", "user a"]
    for _ in range(draw.randint(2, 5)):
        kind = draw.choice(["topic", "topic", "pattern"])
        filter_ = draw.choice(filters + (["%u/#", "%u/%c", "%c/#"] * 2 if kind == "pattern" else []))
        lines.append(f"{kind} {draw.choice(['read', 'write', 'readwrite', 'readwrite', 'deny'])} {filter_}")
    return "\n".join([*lines, ""])


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
def test_random_overlays_with_acls_and_duplicates(seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    draw, files = random.Random(f"acl {seed}"), {}
    for name, text in random_overlay(seed).items():
        head, *bridges = text.split("connection ")
        # Without `user`, a broker that starts as root could not read the temporary folder.
        files[name] = f"user {getpass.getuser()}\nper_listener_settings {draw.choice(['true', 'false'])}\n{head}"
        files[name] += f"allow_duplicate_messages {draw.choice(['true', 'false'])}\n"
        if draw.random() < 0.7:
            (tmp_path / f"{name}.acl").write_text(random_acl(draw))
            files[name] += f"acl_file {name}.acl\n"
        for bridge in bridges:
            files[name] += f"connection {bridge}remote_username a\nremote_clientid {bridge.split()[0]}\n"
            files[name] += f"notifications 0\nbridge_protocol_version {draw.choice(['mqttv311', 'mqttv50'])}\n"
    agree(files, tmp_path, ("a", "b", "p", "q", "a/b", "a/c", "a/b/c", "a/c0", "c0/c", "p/b", "p/a/b", "q/b", "p/q/b"))


@pytest.mark.slow
def test_a_prefix_in_the_place_of_the_qos_level(tmp_path: Path) -> None:
    head = "listener 1883\nallow_anonymous true\n"
    bridge = "connection up\naddress hub.example:1883\ntopic # out t/ r/\n"
    agree({"hub": head, "edge": head + bridge}, tmp_path, ("t/x", "r/x"))
