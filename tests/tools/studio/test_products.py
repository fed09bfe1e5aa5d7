"""Test the fields that the studio offers for each product, and the edits of clusters, bans and takeovers."""

import pytest
import yaml

import momlint
from momlint.checking import Options
from momlint.model.facts.forwarding import FORWARDING, is_router
from momlint.model.topology.key_reference import find_keys
from momlint.tools.studio.forms import offered_fields
from momlint.tools.studio.requests import RequestRefused
from momlint.tools.studio.session import StudioSession
from tests.support.paths import CHECKOUT
from tests.tools.studio.editing import change

pytestmark = pytest.mark.slow

TEXT = """\
momlint: 1
routing: {product: kafka}
brokers:
  east-1: {cluster: east, rack: a}  # the first
  "west-{n}": {for_each: {n: 1..2}, cluster: west}
  lake:
links:
  - {from: east, to: west}
topics:
  orders: {publishers: [east], subscribers: [east], never: ["la*"], replicas: 1}
"""
TOPIC = {"old": "orders", "name": "orders", "publishers": ["east"], "subscribers": ["east"]}


@pytest.mark.parametrize("product", FORWARDING)
@pytest.mark.sample(2)
def test_the_check_accepts_every_offered_key(product):
    fields = offered_fields(product, is_bridged=not is_router(product), is_design=False)

    def examples(paths, section):
        keys = [find_keys(path)[0] for path in paths if path.startswith(f"{section}.") and path.count(".") == 1]
        return {key.name: yaml.safe_load(key.example_value) for key in keys}

    broker, topic = (examples(fields["offered"], section) for section in ("brokers", "topics"))
    for kind, paths in fields["link_kinds"].items():
        end = broker.get("cluster", "a")
        link = examples(paths, "links") | {"kind": kind or None, "from": None, "between": ["b", "c"]}
        document = {
            "momlint": 1,
            "routing": {"product": product},
            "brokers": {
                "a": broker | ({"roles": ["broker", "controller"]} if "roles" in broker else {}),
                "b": {},
                "c": {},
            },
            "links": [{key: value for key, value in link.items() if value is not None}],
            "topics": {"t": topic | {"publishers": [end], "subscribers": [end]}},
        }
        report = momlint.check_text(yaml.safe_dump(document), engine="graph")
        reasons = {finding.reason for finding in report.findings}
        assert reasons.isdisjoint({"misplaced-field", "key-cannot-apply", "kind-lacks-key", "link-of-other-product"})


@pytest.mark.parametrize("name", ["kafka-zones", "mosquitto", "nats-zones", "rabbitmq-zones"])
def test_an_unchanged_form_changes_nothing(tmp_path, name):
    file = tmp_path / "topology.yaml"
    file.write_text((CHECKOUT / "examples" / "designs" / f"{name}.yaml").read_text())
    session = StudioSession(str(file), Options())
    forms = session.data()["studio"]["forms"][0]
    sent = 0
    for kind in ("broker", "topic", "takeover"):
        for form in forms[f"{kind}s"]:
            if not form.get("shared"):
                session.change({**form, "do": f"change-{kind}", "old": form["name"], "revision": session.revision})
                sent += 1
    assert sent
    assert not session.changed()


@pytest.mark.parametrize(
    ("do", "asked", "old", "new"),
    [
        ("change-broker", {"old": "east-1", "name": "east-1", "rack": "", "zone": "z"}, "rack: a", "zone: z"),
        ("change-broker", {"old": "east-1", "name": "east-a"}, "east-1", "east-a"),
        ("change-broker", {"old": "lake", "name": "lake", "zone": "a, b"}, "lake:", 'lake: {zone: "a, b"}'),
        ("change-topic", {**TOPIC, "never": ["la*", "west"]}, '["la*"]', '["la*", west]'),
        ("change-topic", {**TOPIC, "never": [], "replicas": "1"}, ', never: ["la*"]', ""),
        ("change-topic", {**TOPIC, "arrives_as": "a: b"}, "replicas: 1", 'replicas: 1, arrives_as: "a: b"'),
    ],
)
def test_only_the_changed_key_is_written(tmp_path, do, asked, old, new):
    assert change(tmp_path, TEXT, do, **asked)[1] == TEXT.replace(old, new)


BLOCK = "failures:\n  takeover:\n    east: west  # the standby\n"
FLOW = "failures: {tolerate: none, takeover: {east: [west]}}\n"


@pytest.mark.parametrize(
    ("before", "do", "asked", "after"),
    [
        ("", "add", {"name": "east", "targets": ["west"]}, "failures:\n  takeover: {east: [west]}\n"),
        ("failures: {tolerate: none}\n", "add", {"name": "east", "targets": ["west"]}, FLOW),
        (BLOCK, "add", {"name": "la*", "targets": ["west"]}, BLOCK + '    "la*": [west]\n'),
        (BLOCK, "change", {"old": "east", "name": "east", "targets": ["lake"]}, BLOCK.replace("west", "[lake]")),
        (FLOW, "change", {"old": "east", "name": "lake", "targets": ["west"]}, FLOW.replace("east", "lake")),
        (FLOW, "remove", {"name": "east"}, "failures: {tolerate: none}\n"),
        (BLOCK + "    lake: west\n", "remove", {"name": "lake"}, BLOCK),
        ("failures:\n  takeover: {east: [west]}\n", "remove", {"name": "east"}, ""),
    ],
)
def test_a_takeover_is_written_in_the_file_s_layout(tmp_path, before, do, asked, after):
    assert change(tmp_path, TEXT + before, f"{do}-takeover", **asked)[1] == TEXT + after


@pytest.mark.parametrize(
    ("do", "asked", "words"),
    [
        ("change-broker", {"old": "west-1", "name": "west-1", "zone": "z"}, "shared entry"),
        ("change-topic", {**TOPIC, "never": "lake"}, "must be a list"),
        ("change-topic", {**TOPIC, "replicas": "many"}, "must be a whole number"),
        ("add-takeover", {"name": "east", "targets": ["lake"]}, "already has a takeover"),
        ("add-takeover", {"name": "lake", "targets": []}, "a takeover needs"),
        ("remove-takeover", {"name": "lake"}, "there is no takeover"),
    ],
)
def test_an_invalid_edit_is_refused(tmp_path, do, asked, words):
    with pytest.raises(RequestRefused, match=words):
        change(tmp_path, TEXT + FLOW, do, **asked)
