"""Compare momlint with a real MirrorMaker 2 whose worker cannot start, or whose target refuses a large record."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.brokers.edits.kafka_project import STUCK_SECONDS
from tests.brokers.kafka import KAFKA_3, Console, running
from tests.brokers.mirrormaker import MIRROR, run_mirrormaker
from tests.readers.products.kafka.mirror_faults import (
    LARGE,
    LARGE_PRODUCER,
    NO_HEARTBEATS,
    ONLY_AT_TARGET,
    READ_RIGHTS,
    Estate,
)
from tests.support.repositories import check, codes, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository"), pytest.mark.release]

RECORD = "x" * 50_000
FAULTY = {
    "factor": (Estate(ONLY_AT_TARGET), "Timeout expired while trying to create topic", "MOM838 error"),
    "read-only": (Estate(is_read_only=True), "TopicAuthorizationException", "MOM808 error"),
    "mechanism": (Estate({"east.sasl.mechanism": "plain"}), "SaslClient with mechanism plain", "MOM808 error"),
}
SOUND = {
    "factor": Estate(ONLY_AT_TARGET | NO_HEARTBEATS),
    "read-only": Estate(NO_HEARTBEATS, is_read_only=True),
    "mechanism-and-size": Estate(LARGE_PRODUCER, limits={"east": LARGE, "west": LARGE}),
}


@contextmanager
def mirroring(estate: Estate) -> Iterator[Console]:
    """Write the files of an estate, and run it with one record in `orders`."""
    files = estate._replace(image=KAFKA_3).files()
    write(files)
    with running(estate.servers() | MIRROR) as console:
        console.require(["east:9092 create orders 1 1", f"east:9092 write orders {RECORD}"])
        if estate.is_read_only:
            rights = (right.replace("Configs", "_configs") for right in READ_RIGHTS)
            console.require(f"east:9092 grant topic orders LITERAL copier * {right} allow" for right in rights)
        run_mirrormaker(console, files["mm2.properties"])
        yield console


@pytest.mark.parametrize("name", FAULTY)
def test_the_worker_of_an_unused_flow_ends_the_process(name: str) -> None:
    estate, complaint, code = FAULTY[name]
    with mirroring(estate) as console:
        project = console.project
        # A worker retries for a minute.
        assert project.wait(lambda: not project.is_running("mirror"), 15 * STUCK_SECONDS), project.complaints()
        assert project.processes["mirror"].returncode != 0
        assert complaint in project.log("mirror"), project.complaints(20)
    assert codes(check()) == [code]


@pytest.mark.parametrize("name", SOUND)
def test_a_sound_twin_copies_the_record(name: str) -> None:
    estate = SOUND[name]
    with mirroring(estate) as console:
        project = console.project
        assert console.attempt(["west:9092 read east.orders"], 3 * STUCK_SECONDS) == [RECORD], project.complaints()
        assert not project.wait(lambda: not project.is_running("mirror"), 7 * STUCK_SECONDS), project.complaints()
        assert "Uncaught exception in herder" not in project.log("mirror")
    assert verdict(check()).startswith("Proved")


def test_a_target_with_a_lower_limit_stops_the_task() -> None:
    with mirroring(Estate(LARGE_PRODUCER, limits={"east": LARGE, "west": len(RECORD) // 2})) as console:
        project = console.project
        is_stopped = project.wait(lambda: "Task is being killed" in project.log("mirror"), 3 * STUCK_SECONDS)
        assert is_stopped, project.complaints()
        assert "RecordTooLargeException" in project.log("mirror")
    assert [finding.reason for finding in check().findings] == ["target-size-limit"]
