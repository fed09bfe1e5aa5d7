"""Tests what `render` does with a changed design, as far as all products share that."""

import json
import subprocess
from pathlib import Path

import pytest
import yaml

from momlint.base import resources
from momlint.deployments.plans.comparison import JOB, NOTHING, RESTART, Effect, Item, Kind, changes_of, next_record
from momlint.findings import Place
from momlint.model.topology.load import load_source
from momlint.source.reader import read_any
from tests.tools.compose.designs import contents, render, shops

pytestmark = pytest.mark.every_case
STREAM = Kind("stream", "topics", added=JOB, removed=NOTHING, fields={"replicas": RESTART})


def durable(count=2, prefix="sales", hub="hub:", subscribers="hub"):
    return f"""\
momlint: 1
routing: {{product: mosquitto}}
brokers:
  {hub}
  "shop-{{n}}": {{for_each: {{n: 1..{count}}}}}
links:
  - {{from: "shop-*", to: hub, topics: ["{prefix}/#"], durable: true}}
topics:
  "{prefix}/#": {{publishers: ["shop-*"], subscribers: [{subscribers}], durable: true}}
"""


def services(folder="deploy"):
    return yaml.safe_load(Path(folder, "compose.yaml").read_text())["services"]


def restarted_by(run, design=None):
    """Render again, and return the brokers whose definition has changed."""
    before = services()
    assert render(run, design).code == 0
    return {name for name, service in services().items() if service != before.get(name) and "ports" in service}


def effects(earlier, *streams):
    (loaded,) = load_source(read_any(b"momlint: 1\nbrokers: [a]\n", "topology.yaml"))
    changes = changes_of(earlier, items(*streams), [STREAM], loaded.topology)
    return [(change.difference.name, change.outcome.effect) for change in changes]


def items(*streams):
    return [Item(STREAM, name, values, Place(0, ())) for name, values in streams]


@pytest.mark.parametrize(
    ("streams", "expected"),
    [
        ([("a", {"replicas": 1})], []),
        ([("a", {"replicas": 3})], [("a", Effect.RESTART)]),
        ([("a", {"replicas": 1, "storage": "memory"})], [("a", Effect.REFUSED)]),
        ([("a", {})], [("a", Effect.RESTART)]),
        ([("b", {"replicas": 1})], [("b", Effect.JOB), ("a", Effect.NOTHING)]),
    ],
    ids=["same", "known field", "unknown field", "lost field", "replaced"],
)
def test_each_difference_follows_the_rule_of_its_kind(streams, expected):
    assert effects({"stream": {"a": {"replicas": 1}}}, *streams) == expected


def test_an_item_of_an_unknown_kind_cannot_be_removed():
    assert effects({"bucket": {"a": {}}}) == [("a", Effect.REFUSED)]


def test_an_item_that_returns_is_compared_with_its_last_values():
    record = next_record(next_record({}, items(("a", {"storage": "file"}))), [])
    assert effects(record) == []
    assert effects(record, ("a", {"storage": "file"})) == [("a", Effect.JOB)]
    assert effects(record, ("a", {"storage": "memory"})) == [("a", Effect.JOB), ("a", Effect.REFUSED)]
    assert next_record(record, items(("a", {"storage": "file"}))) == {"stream": {"a": {"storage": "file"}}}


def test_a_second_run_changes_no_byte(run):
    assert "its brokers start empty" in render(run, durable()).out
    before = contents()
    output = render(run).out
    assert contents() == before
    assert "adds no restart" in output
    assert "start empty" not in output


@pytest.mark.slow
def test_a_removed_broker_is_a_loss_and_keeps_its_volume(run):
    render(run, durable(3))
    before = contents()
    code, output, _ = render(run, durable(2))
    assert code == 1
    assert "`sales/#` is no longer durable from `shop-3` to `hub`" in output
    assert "--allow-loss" in output
    assert contents() == before
    output = render(run, None, "--allow-loss").out
    assert "The next start restarts `hub`, and stops `shop-3`, whose volume stays." in output
    assert "You allowed a loss: `sales/#` is no longer durable" in output
    assert json.loads(contents()["momlint-files.json"])["plan"]["volume"]["shop-3-data"]["retired"]
    assert render(run).code == 0


@pytest.mark.slow
def test_a_wider_durable_entry_is_no_loss_and_a_narrower_one_is(run):
    render(run, durable(prefix="sales/eu"))
    assert render(run, durable(prefix="sales")).code == 0
    assert "`sales/#` is no longer durable" in render(run, durable(prefix="sales/eu")).out


def test_a_lost_subscriber_is_a_loss(run):
    render(run, durable(1, subscribers="hub, shop-1"))
    assert "no longer durable from `shop-1` to `shop-1`" in render(run, durable(1)).out


@pytest.mark.parametrize(
    ("first", "second", "reason"),
    [
        ('hub: {version: "2.0.22"}', 'hub: {version: "2.0.20"}', "may be unable to read it"),
        ('hub: {version: "2.0.22"}', 'hub: {version: "2.1.0"}', "may be unable to read it"),
        ('hub: {version: "2.0.20"}', 'hub: {version: "2.0.22"}', None),
    ],
    ids=["earlier patch", "later minor", "later patch"],
)
def test_a_volume_only_follows_a_later_patch_release(run, first, second, reason):
    render(run, durable(hub=first))
    code, output, _ = render(run, durable(hub=second), "--allow-loss")
    assert code == (1 if reason else 0)
    assert (reason or "restarts `hub`") in output


def test_a_volume_keeps_its_name_and_its_broker(run):
    def design(name, host):
        return durable(hub=f"hub: {{hosts: [{host}]}}").replace("hub", name)

    render(run, design("main_hub", "one"))
    code, output, _ = render(run, design("main_hub", "two"), "--allow-loss")
    assert code == 1
    assert "`main_hub` would start without its data in `one-data`" in output
    assert "--> topology.yaml:4:3" in output
    output = render(run, design("other_hub", "one"), "--allow-loss").out
    assert "the volume `one-data` has the data of `main_hub`" in output


@pytest.mark.slow
def test_a_folder_keeps_its_product(run):
    render(run, shops())
    code, output, _ = render(run, resources.read_text("examples/designs", "nats.yaml"))
    assert code == 1
    assert "the volumes of this folder have the data of `mosquitto`" in output


@pytest.mark.slow
def test_a_new_never_says_when_it_begins(run):
    def design(never):
        return shops(more=f'  "prices/#": {{publishers: [hub], never: [{never}]}}\n')

    render(run, shops())
    assert "It takes back nothing" in render(run, design("shop-1")).out
    assert "It takes back nothing" in render(run, design("shop-1, shop-2")).out
    assert "It takes back nothing" not in render(run, design("shop-2")).out


def test_a_never_for_most_brokers_is_recorded_by_the_others(run):
    def design(never):
        return shops(24, more=f'  "prices/#": {{publishers: [hub], never: {never}}}\n')

    def recorded():
        return json.loads(Path("deploy/momlint-files.json").read_text())["plan"]["never"]["prices/#"]

    render(run, design('["shop-1*", "shop-2*"]'))
    assert len(recorded()["brokers"]) == 17
    assert "It takes back nothing" in render(run, design('["shop-*"]')).out
    assert recorded() == {"brokers": [], "all_but": ["hub"]}
    assert "It takes back nothing" not in render(run, design('["shop-1*"]')).out


@pytest.mark.slow
def test_a_changed_file_restarts_only_the_brokers_that_mount_it(run):
    render(run, shops())
    assert restarted_by(run, shops(3)) == {"hub", "shop-3"}
    with Path("deploy/shop-1/mosquitto.conf").open("a") as stream:
        stream.write("# Edited.\n")
    assert restarted_by(run) == {"shop-1"}
    Path("deploy/overrides/mosquitto/settings.conf").write_text("log_type error\n")
    assert restarted_by(run) == {"hub", "shop-1", "shop-2", "shop-3"}
    Path("deploy/overrides/mosquitto/settings.conf").write_bytes(b"log_type error\r\n")
    assert restarted_by(run) == set()


@pytest.mark.slow
@pytest.mark.parametrize("volume", ["./notes/a.txt:/a.txt", "{type: bind, source: ./notes, target: /notes}"])
def test_a_file_that_the_override_mounts_restarts_its_broker(run, volume):
    render(run, shops())
    Path("deploy/notes").mkdir()
    Path("deploy/notes/a.txt").write_text("first")
    Path("deploy/compose.override.yaml").write_text(f"services:\n  shop-2:\n    volumes: [{volume}]\n")
    assert restarted_by(run) == {"shop-2"}
    Path("deploy/notes/a.txt").write_text("second")
    assert restarted_by(run) == {"shop-2"}


@pytest.mark.slow
def test_two_folders_share_no_volumes_and_two_clones_do(run, monkeypatch, tmp_path):
    names = {}
    for clone in ("first", "second"):
        subprocess.run(["git", "init", "--quiet", tmp_path / clone], check=True)
        monkeypatch.chdir(tmp_path / clone)
        for folder in ("staging", "production"):
            render(run, f"name: shops\n{shops()}", folder=folder)
            names[clone, folder] = yaml.safe_load(contents(folder)["compose.yaml"])["name"]
    assert names["first", "staging"] == names["second", "staging"]
    assert names["first", "staging"] != names["first", "production"]
