"""Tests MOM850 through ``check --base``. The expected findings are model-labelled."""

import json
from pathlib import Path

import pytest

from momlint.findings.verdict import State
from momlint.report import FORMATS
from tests.deployments.changes.effects.histories import check_change, commit, edit
from tests.support.repositories import check

pytestmark = pytest.mark.slow

NATS = "services:\n  bus:\n    image: nats:2.10\n"
REQUIRED = "momlint: 1\ndeployment: .\ntopics:\n" + "".join(
    f"  {topic}: {{publishers: [{{client: shop}}], subscribers: [{{client: billing}}]}}\n"
    for topic in ("orders", "tips")
)


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")


def service(name, setting="", address="NATS_URL: nats://bus:4222"):
    return f"  {name}:\n    build: {name}\n    environment:\n      {address}\n      {setting}\n"


FILES = {
    "compose.yaml": NATS + service("shop") + service("billing"),
    "shop/Dockerfile": "FROM scratch\n",
    "shop/Shop.java": 'nats.publish("orders", order);\n',
    "billing/Dockerfile": "FROM scratch\n",
    "billing/main.py": 'nats.subscribe("orders")\n',
}
RENAMED = {"shop/Shop.java": 'nats.publish("sales", order);\n'}


def renames(report):
    assert "MOM902" not in [finding.code for finding in report.findings]
    findings = (finding for finding in report.findings if finding.code == "MOM850")
    return [(finding.severity, finding.file, finding.related[0].file) for finding in findings]


def test_a_name_has_one_warning_for_each_service():
    second = {"shop/retry.py": 'TOPIC = "orders"\n'}
    report = check_change(FILES | second, RENAMED | {"shop/retry.py": 'TOPIC = "sales"\n'})
    assert renames(report) == [("warning", "shop/Shop.java", "billing/main.py")]
    assert renames(check()) == renames(check(base="HEAD", exclude=["billing"])) == []


@pytest.mark.parametrize(
    "files",
    [
        {"billing/main.py": 'nats.subscribe(["orders", "sales"])\n'},
        {"billing/main.py": 'nats.publish("orders")\n'},
        {"billing/main.py": "", "billing/testdata/main.py": FILES["billing/main.py"]},
        {"billing/main.py": "", "compose.yaml": NATS + service("shop", "NATS_SUBJECT: orders")},
        {"billing/main.py": 'TOPIC = getenv("TOPIC", "orders")\n', "billing/.env": "TOPIC=bills\n"},
        {
            "compose.yaml": f"{NATS}  other:\n    image: nats:2.10\n"
            + service("shop")
            + service("billing", address="NATS_URL: nats://other:4222")
        },
    ],
    ids=["reads both", "same direction", "test data", "own workload", "overridden", "other broker"],
)
def test_no_other_side(files):
    assert renames(check_change(FILES | files, RENAMED)) == []


def test_a_shared_definition_overrides_the_defaults():
    setting = "NATS_SUBJECT: ${SUBJECT:-orders}"
    files = {"compose.yaml": NATS + service("shop", setting) + service("billing", setting), ".env": "SUBJECT=orders\n"}
    assert renames(check_change(files, {".env": "SUBJECT=sales\n"})) == []


def test_a_charts_value_may_replace_the_settings_in_an_image():
    files = {"chart/Chart.yaml": "", "chart/values.yaml": "topic: aa", "billing/config.json": '{"topic": "aa"}'}
    assert renames(check_change(FILES | files, {"chart/values.yaml": "topic: bb"})) == []


def test_another_environment_neither_keeps_nor_takes_a_name():
    files = {"shop/prod.env": "TOPIC=aa", "billing/prod.env": "TOPIC=aa", "billing/dev.env": "TOPIC=bb"}
    report = check_change(FILES | files, {"shop/prod.env": "TOPIC=bb"})
    assert renames(report) == [("warning", "shop/prod.env", "billing/prod.env")]
    assert renames(check_change({}, {"shop/prod.env": "TOPIC=cc"})) == []


def test_settings_with_both_directions_give_an_error():
    compose = NATS + service("shop", "NATS_OUTPUT_SUBJECT: orders") + service("billing", "NATS_INPUT_SUBJECT: orders")
    report = check_change({"compose.yaml": compose}, {"compose.yaml": compose.replace("orders", "sales", 1)})
    assert renames(report) == [("error", "compose.yaml", "compose.yaml")]


def test_only_the_requirement_with_the_old_name_is_not_proved():
    report = check_change(FILES | {"topology.yaml": REQUIRED}, RENAMED)
    assert renames(report) == [("error", "shop/Shop.java", "billing/main.py")]
    assert [entry.state for entry in report.verdict.requirements] == [State.DOUBTED, State.HOLDS]


def test_a_binding_keeps_a_key():
    binding = {"source": "amq.topic", "destination": "bills", "destination_type": "queue", "routing_key": "order.*"}
    definitions = {
        "vhosts": [{"name": "/"}],
        "queues": [{"name": "bills", "vhost": "/", "durable": True}],
        "bindings": [binding | {"vhost": "/"}],
    }
    files = {"definitions.json": json.dumps(definitions), "main.py": 'ROUTING_KEY = "order.placed"'}
    assert renames(check_change(files, {"main.py": 'ROUTING_KEY = "order.made"'})) == []
    edit({"main.py": 'ROUTING_KEY = "sale.made"'})
    assert renames(check(base="HEAD")) == [("warning", "main.py", "definitions.json")]


def test_a_moved_file_is_followed():
    before = FILES | {"shop/Shop.java": "// The shop.\n" + FILES["shop/Shop.java"]}
    edits = {"shop/Shop.java": None, "shop/src/Shop.java": "// The shop.\n" + RENAMED["shop/Shop.java"]}
    assert renames(check_change(before, edits)) == [("warning", "shop/src/Shop.java", "billing/main.py")]


def test_a_comment_counts_only_in_the_change_that_adds_it():
    line = 'nats.publish("{}", order); // momlint: ignore[MOM850]\n'
    assert check_change(FILES, {"shop/Shop.java": line.format("sales")}).findings == []
    report = check_change({"shop/Shop.java": line.format("orders")}, {"shop/Shop.java": line.format("sales")})
    assert len(renames(report)) == 1


def test_no_report_has_another_literal_of_the_lines(run):
    edit(FILES | {"billing/main.py": 'dial("hunter1"); nats.subscribe("orders")\r\n'})
    commit()
    edit({"shop/Shop.java": 'nats.publish("sales", sign("hunter2"));\n'})
    for form in FORMATS:
        output = run("check", "--base", "HEAD", "--engine", "graph", "--format", form).out
        assert "sales" in output
        assert "hunter" not in output


@pytest.mark.parametrize("hook", [(), ("--changed", "shop/Shop.java")])
def test_the_cache_follows_edits_of_code(run, monkeypatch, hook):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    monkeypatch.setenv("XDG_CACHE_HOME", str(Path("../cache").resolve()))
    monkeypatch.setattr("momlint.base.recording.TICK_NANOSECONDS", 0)
    command = "check", "--base", "HEAD", "--engine", "graph", *hook
    edit(FILES | {"compose.yaml": FILES["compose.yaml"].replace("  billing:", "  invoices:")})
    commit()
    assert "MOM850" not in run(*command).out
    edit(RENAMED)
    assert "`invoices` still has `orders`" in run(*command).out
    edit({"billing/main.py": 'nats.subscribe("sales")\n'})
    assert "MOM850" not in run(*command).out
