"""`tolerate: {restarts: 1}`. tests/brokers compares the single-path results with real brokers."""

import pytest

import momlint
from tests.prove.stores.deployments import (
    LISTENER,
    PERSISTENT,
    bridge,
    jetstream_cluster,
    mosquitto_fleet,
    requiring,
)
from tests.support.repositories import check, codes, verdict, write

LOG = requiring('"log/#": {publishers: [boat], subscribers: [shore], durable: true}', "{restarts: 1}")
KEEPING = PERSISTENT + LISTENER
AT_INTERVALS = "persistence true\npersistence_location /mosquitto/data/\n"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def losses(report):
    found = (finding for finding in report.findings if finding.code == "MOM836" and finding.severity == "error")
    return sorted(finding.data["broker"] for finding in found)


def test_persistent_brokers_on_volumes_survive():
    write(mosquitto_fleet({"boat": KEEPING + bridge("shore"), "shore": KEEPING}) | LOG)
    report = momlint.check(".")
    assert losses(report) == []
    assert report.verdict.status == "proved"
    assert "1 durable route survives the restart of any one broker" in verdict(report)


@pytest.mark.parametrize("forgetful", ["boat", "shore"])
def test_a_store_in_memory_is_lost(forgetful):
    configs = {name: LISTENER if name == forgetful else KEEPING for name in ("boat", "shore")}
    write(mosquitto_fleet(configs | {"boat": configs["boat"] + bridge("shore")}) | LOG)
    report = momlint.check(".")
    assert losses(report) == [forgetful]
    assert next(finding.file for finding in report.findings if finding.severity == "error") == f"{forgetful}.conf"
    assert [requirement.state for requirement in report.verdict.requirements] == ["fails"]


def test_a_data_folder_without_a_volume_is_lost():
    write(mosquitto_fleet({"boat": KEEPING + bridge("shore"), "shore": KEEPING}, without_volume=["boat"]) | LOG)
    report = check()
    assert losses(report) == ["boat"]
    assert any("mount a lasting volume at `/mosquitto/data" in finding.help for finding in report.findings)


def test_durable_keeps_its_meaning_without_the_key():
    write(mosquitto_fleet({"boat": LISTENER + bridge("shore"), "shore": LISTENER}))
    write({"topology.yaml": LOG["topology.yaml"].partition("failures")[0]})
    assert check().verdict.status == "proved"


def test_loose_files_do_not_show_a_volume():
    write({"boat.conf": KEEPING + bridge("shore"), "shore.conf": KEEPING} | LOG)
    report = check()
    assert set(codes(report)) == {"MOM816 note"}
    assert report.verdict.status == "incomplete"


def test_a_topology_without_broker_files_is_not_proved():
    links = "brokers: {boat: , shore: }\nrouting: {protocol: relay}\nlinks: [{from: boat, to: shore, durable: true}]\n"
    write({"topology.yaml": LOG["topology.yaml"].replace("deployment: .\n", links)})
    assert check().verdict.status == "incomplete"


def test_saving_at_intervals_is_a_named_assumption():
    write(mosquitto_fleet({"boat": AT_INTERVALS + LISTENER + bridge("shore"), "shore": AT_INTERVALS + LISTENER}) | LOG)
    report = check()
    assert codes(report) == ["MOM836 note"]
    assert report.verdict.status == "proved"
    assert "orderly-restart" in {assumption.condition for assumption in report.verdict.assumptions}


@pytest.mark.parametrize(("owner", "peer", "direction"), [("boat", "shore", "out"), ("shore", "boat", "in")])
@pytest.mark.parametrize(("client_id", "is_lost"), [("", True), ("remote_clientid link\n", False)])
def test_a_client_id_that_changes_with_the_container(owner, peer, direction, client_id, is_lost):
    configs = {owner: KEEPING + bridge(peer).replace(" out ", f" {direction} ") + client_id, peer: KEEPING}
    write(mosquitto_fleet(configs, without_host_name=[owner]) | LOG)
    report = check()
    found = [(finding.reason, finding.file) for finding in report.findings]
    assert found == [("bridge-leaves-backlog", f"{owner}.conf")] * is_lost
    assert [requirement.state for requirement in report.verdict.requirements] == ["fails" if is_lost else "holds"]


@pytest.mark.parametrize(
    ("setting", "persistence", "is_lost"),
    [
        ("stop_signal: SIGKILL", AT_INTERVALS, True),
        ("stop_grace_period: 0s", AT_INTERVALS, True),
        ("stop_signal: SIGINT", AT_INTERVALS, False),
        ("stop_grace_period: 30s", AT_INTERVALS, False),
        ("stop_signal: SIGKILL", PERSISTENT, False),
    ],
)
def test_a_stop_that_kills_the_broker_before_it_saves(setting, persistence, is_lost):
    files = mosquitto_fleet({"boat": persistence + LISTENER + bridge("shore"), "shore": KEEPING})
    files["compose.yaml"] = files["compose.yaml"].replace("  boat:\n", f"  boat:\n    {setting}\n")
    write(files | LOG)
    report = check()
    errors = [(finding.file, finding.span.start.line) for finding in report.findings if finding.severity == "error"]
    assert (report.verdict.status, errors) == (("failed", [("compose.yaml", 3)]) if is_lost else ("proved", []))


def two_paths(*, port, starboard, starboard_qos=1):
    """Return a boat with a path to the shore through each of two relays, and the report on it."""
    configs = {
        "boat": KEEPING + bridge("port") + bridge("starboard"),
        "port": port + bridge("shore"),
        "starboard": starboard + bridge("shore", starboard_qos),
        "shore": KEEPING,
    }
    write(mosquitto_fleet(configs) | LOG)
    return momlint.check(".", ignore=["MOM804"])


def test_only_one_broker_restarts_at_a_time():
    assert losses(two_paths(port=LISTENER, starboard=LISTENER)) == []


def test_the_other_path_must_keep_messages_in_an_outage():
    report = two_paths(port=LISTENER, starboard=KEEPING, starboard_qos=0)
    assert losses(report) == ["port"]
    assert any("while the link `starboard.to-shore" in finding.message for finding in report.findings)


def test_two_backlogs_of_one_broker_are_lost_together():
    configs = {"boat": LISTENER + bridge("port") + bridge("shore"), "port": KEEPING + bridge("shore"), "shore": KEEPING}
    write(mosquitto_fleet(configs) | LOG)
    assert losses(momlint.check(".", ignore=["MOM804"])) == ["boat"]


@pytest.mark.parametrize(("replicas", "lost"), [(1, ["main"]), (3, [])])
@pytest.mark.slow
def test_another_copy_saves_a_stream_in_memory(replicas, lost):
    entry = '"orders.>": {publishers: [n1], subscribers: [{broker: n1, queue: ORDERS}], durable: true}'
    write(jetstream_cluster(replicas, "memory") | requiring(entry, "{restarts: 1}"))
    assert losses(check()) == lost


@pytest.mark.parametrize(
    ("replicas", "storage", "is_assumed"), [(3, "memory", True), (2, "memory", False), (3, "file", False)]
)
@pytest.mark.slow
def test_an_empty_member_needs_copies_that_have_caught_up(replicas, storage, is_assumed):
    entry = '"orders.>": {publishers: [n1], subscribers: [{broker: n1, queue: ORDERS}], durable: true}'
    write(jetstream_cluster(replicas, storage) | requiring(entry, "{restarts: 1}"))
    report = check()
    assert report.verdict.status == "proved"
    assert ("copies-caught-up" in dict(report.verdict.assumptions)) == is_assumed


def test_restarts_without_a_durable_requirement_are_an_error():
    write(mosquitto_fleet({"boat": KEEPING + bridge("shore"), "shore": KEEPING}))
    write({"topology.yaml": LOG["topology.yaml"].replace(", durable: true", "")})
    report = check()
    assert codes(report) == ["MOM102 error"]


def test_a_loss_in_undeclared_queues_names_no_queue():
    requirement = "topics: {jobs: {publishers: [mq], subscribers: [mq], durable: true}}\n"
    topology = f"momlint: 1\ndeployment: .\n{requirement}failures: {{tolerate: {{restarts: 1}}}}\n"
    write({"compose.yaml": "services: {mq: {image: 'rabbitmq:4.1'}}\n", "topology.yaml": topology})
    (loss,) = (finding for finding in check().findings if finding.code == "MOM836")
    assert loss.message.startswith("a restart of `mq` loses acknowledged messages on `jobs`: ")
