"""Tests that MOM803, `why` and `fix` lead to the line to change."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from bench.topologies.bench_estates import estate_text
from momlint.base.spelling import distance, is_slip
from momlint.checking import Options
from momlint.checking.advice.corrections import Corrector, NearMiss
from momlint.findings import Finding
from momlint.findings.baseline import of_findings
from momlint.tools.fixing.fixer import Fixer, FixResult
from tests.prove.bridged.planted import PRODUCTS, faults_in, plant
from tests.support.budget import seeds
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT

MANIFEST = "momlint: 1\nbrokers: {edge: {config: edge.conf}, hub: {config: hub.conf}}\n"
DESCRIBED = "momlint: 1\ndeployment: .\n"
UP = 'topics:\n  "telemetry/a": {publishers: [edge], subscribers: [hub]}\n'


@pytest.fixture(autouse=True)
def _in_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def bridge(*topics: str, requirements: str = UP, head: str = MANIFEST, hub: str = "") -> None:
    """Write an edge broker whose topic lines start on line 4, its hub, and a topology file."""
    lines = "".join(f"topic {topic}\n" for topic in topics)
    Path("edge.conf").write_text(f"listener 1883\nconnection up\naddress hub:1883\n{lines}")
    Path("hub.conf").write_text(f"listener 1883\n{hub}")
    Path("topology.yaml").write_text(head + requirements)


def undelivered(options: Options | None = None) -> list[Finding]:
    report = lint_files(["topology.yaml"], options or Options(engine="graph"))
    return [finding for finding in report.findings if finding.code == "MOM803"]


def located() -> tuple[str, int, str]:
    (finding,) = undelivered()
    return finding.file, finding.span.start.line, finding.help


def fixed() -> FixResult:
    (result,) = Fixer(Options()).fix(["topology.yaml"])
    return result


@pytest.mark.parametrize("head", [MANIFEST, DESCRIBED])
@pytest.mark.slow
def test_a_misspelt_filter_is_located_and_fixed(head: str) -> None:
    bridge("alarms/# out", "telemtry/# out 1", head=head)
    assert located() == ("edge.conf", 5, "change `telemtry` to `telemetry`")
    assert fixed().contents == {"edge.conf": Path("edge.conf").read_bytes().replace(b"telemtry", b"telemetry")}


@pytest.mark.parametrize(("head", "direction"), [(MANIFEST, b"out"), (DESCRIBED, b"both")])
@pytest.mark.slow
def test_fix_keeps_the_old_direction_if_it_may_be_in_use(head: str, direction: bytes) -> None:
    bridge("alarms/# out", "telemetry/# in", head=head)
    assert located()[:2] == ("edge.conf", 5)
    assert fixed().contents["edge.conf"].endswith(b"topic telemetry/# " + direction + b"\n")


def test_advice_keeps_a_direction_that_is_required() -> None:
    bridge("telemetry/# in", requirements=UP + '  "telemetry/b": {publishers: [hub], subscribers: [edge]}\n')
    assert located() == ("edge.conf", 4, "change `in` to `both`")


@pytest.mark.slow
def test_a_filter_that_another_requirement_needs_is_not_replaced() -> None:
    bridge("sensor/# out", requirements=UP.replace("telemetry", "sensors") + UP[8:].replace("telemetry", "sensor"))
    assert "change `sensor` to" not in located()[2]
    assert b"topic sensor/# out" in fixed().contents["edge.conf"]


@pytest.mark.slow
def test_fix_keeps_a_name_of_a_series() -> None:
    bridge("line1/# out", requirements=UP.replace("telemetry", "line2"), head=DESCRIBED)
    assert located()[2] == "change `line1` to `line2`, unless `line1` is in use too"
    assert b"topic line1/# out" in fixed().contents.get("edge.conf", Path("edge.conf").read_bytes())


@pytest.mark.slow
def test_equally_small_edits_are_listed_and_not_applied() -> None:
    bridge("telemtry/# out", "telemetyr/# out")
    (finding,) = undelivered()
    assert finding.help == "change `telemtry` to `telemetry`; or change `telemetyr` to `telemetry` at edge.conf:5"
    assert (finding.related[0].file, finding.related[0].span.start.line) == ("edge.conf", 5)
    result = fixed()
    assert result.contents == {}
    assert any("several edits may deliver the message" in note for note in result.notes)


def test_a_misspelt_requirement_is_located_and_never_edited() -> None:
    bridge("telemetry/a out", "telemetry/b out", requirements=UP.replace("telemetry", "telemtry"))
    assert located() == ("topology.yaml", 4, "change `telemtry` to `telemetry`")
    assert fixed().contents == {}


@pytest.mark.parametrize("options", [Options(engine="graph"), Options(engine="graph", select=("MOM803",))])
@pytest.mark.slow
def test_an_edit_that_causes_a_loop_is_not_recommended_or_applied(options: Options) -> None:
    bridge("telemtry/# out", hub="connection down\naddress edge:1883\ntopic telemetry/+ out\n")
    Path("topology.yaml").write_text(MANIFEST + UP)
    assert all("to `telemetry`" not in finding.help or "MOM801" in finding.help for finding in undelivered(options))
    assert b"telemetry/# out" not in fixed().contents.get("edge.conf", b"")


@pytest.mark.slow
def test_an_edit_that_causes_a_forbidden_delivery_names_it() -> None:
    bridge("telemtry/# out", requirements=UP + '  "telemetry/secret": {publishers: [edge], never: [hub]}\n')
    assert "would cause MOM819" in located()[2]
    assert b"telemetry/# out" not in fixed().contents.get("edge.conf", b"")


@pytest.mark.slow
def test_baselines_and_suppressions_match_at_the_former_location() -> None:
    bridge("alarms/# out", "status/# out", "telemetry/# in")
    (former,) = undelivered(Options(engine="graph", finds_corrections=False))
    assert former.span.start.line != located()[1]
    assert undelivered(Options(engine="graph", baseline=of_findings([former], "."))) == []
    original = Path("edge.conf").read_text().splitlines(keepends=True)
    for line in (former.span.start.line, 6):
        Path("edge.conf").write_text(
            "".join([*original[: line - 1], "# momlint: ignore[MOM803]\n", *original[line - 1 :]])
        )
        assert undelivered() == []


def test_a_misspelt_filter_is_located_without_trial_edits() -> None:
    bridge("alarms/# out", "telemtry/# out")
    (finding,) = undelivered(Options(engine="graph", finds_corrections=False))
    assert finding.span.start.line == 5
    assert finding.stable_location[1].start.line < 5


@pytest.mark.slow
def test_why_gives_the_same_line(capsys: pytest.CaptureFixture[str]) -> None:
    from momlint.cli import main

    bridge("alarms/# out", "telemtry/# out")
    arguments = ["why", "topology.yaml", "--from", "edge", "--to", "hub", "--topic", "telemetry/a", "--format", "json"]
    assert main(arguments) == 1
    (line,) = json.loads(capsys.readouterr().out)["lines"]
    assert (line["file"], line["span"]["start"]["line"], line["reason"]) == located()


def test_fix_names_a_hop_limit_of_a_topology_file_and_leaves_it() -> None:
    Path("topology.yaml").write_text(
        "momlint: 1\nbrokers: {a: , b: , c: }\nrouting: {protocol: relay, syntax: mqtt}\n"
        "links: [{from: a, to: b}, {from: b, to: c, max_hops: 1}]\n"
        'topics: {"plant/#": {publishers: [a], subscribers: [c]}}\n'
    )
    result = fixed()
    assert not result.contents
    assert any("change `max_hops` from `1` to `2`" in note for note in result.notes)


@pytest.mark.parametrize(
    ("pattern", "names", "expected"),
    [
        ("^order$", ["orders"], True),
        (r"^evnets\.", ["events.eu"], True),
        ("^Orders$", ["orders"], True),
        ("^orders$", ["orders"], False),
        ("^orders2$", ["orders1"], False),
        ("^regiona$", ["regionb"], False),
        (r"^fed\.", ["red.x"], False),
        ("^stack$", ["stock"], False),
        ("^invoices$", ["orders"], False),
    ],
)
@pytest.mark.parametrize("kind", ["exchange", "queue"])
def test_a_policy_that_misses_an_object_by_a_typo(pattern: str, names: list[str], expected: bool, kind: str) -> None:
    policy = {"name": "p", "pattern": pattern, "apply-to": f"{kind}s", "definition": {"federation-upstream": "u"}}
    objects = {
        f"{kind}s": [{"name": name, "type": "topic" if kind == "exchange" else "classic"} for name in names],
        "parameters": [{"component": "federation-upstream", "name": "u", "value": {"uri": "amqp://hub.example"}}],
        "policies": [policy],
    }
    definitions = {key: [{"vhost": "/", **item} for item in items] for key, items in objects.items()}
    Path("definitions.json").write_text(json.dumps({"vhosts": [{"name": "/"}], **definitions}))
    findings = lint_files(["definitions.json"], Options(engine="graph")).findings
    assert any(finding.reason == f"policy-misses-{kind}" for finding in findings) == expected


def test_spelling() -> None:
    assert [distance("kitten", "sitting"), distance("orders", "odrers"), distance("", "ab")] == [3, 1, 2]
    assert not is_slip("orders", "ordersB")


@pytest.mark.slow
def test_planted_faults_are_located(tmp_path: Path) -> None:
    trials = [plant(seed, tmp_path / str(seed)) for seed in seeds(20, first=5000)]
    assert sum(trial.is_located for trial in trials) >= 0.95 * len(trials)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(len(PRODUCTS), first=6000))
@pytest.mark.sample(1)
def test_a_fix_of_a_planted_fault_leaves_no_finding(seed: int, tmp_path: Path) -> None:
    plant(seed, tmp_path)
    before = faults_in(tmp_path)
    for file, data in fixed().contents.items():
        Path(file).write_bytes(data)
    assert faults_in(tmp_path) in ([], before)


@pytest.mark.slow
def test_an_edit_that_disconnects_the_route_in_a_scenario_is_no_correction() -> None:
    """A scenario exempts a route without any path, so reversing the only link would hide the finding."""
    bridge("status/# out 1", requirements=UP + "failures:\n  colours: {spare-down: [spare]}\n")
    edge = Path("edge.conf").read_text()
    Path("edge.conf").write_text(f"{edge}connection spare\naddress spare:1883\ntopic telemetry/# out 1\n")
    Path("spare.conf").write_text("listener 1883\nconnection hub\naddress hub:1883\ntopic telemetry/# out 1\n")
    topology = Path("topology.yaml")
    topology.write_text(topology.read_text().replace("{edge:", "{spare: {config: spare.conf}, edge:"))
    (finding,) = (found for found in lint_files(["topology.yaml"], Options()).findings if found.code == "MOM803")
    assert finding.help.startswith("widen the filter")


@pytest.mark.slow
@pytest.mark.parametrize("permissions", ['publish: "telemtry.>"', 'publish: "orders.>", subscribe: "telemetry.>"'])
def test_a_wrong_grant_is_located_and_never_edited(permissions: str) -> None:
    of_link = f"{{user: edge, password: s3, permissions: {{{permissions}}}}}"
    users = f"authorization {{ users = [\n  {of_link}\n  {{user: application, password: s4}}\n] }}\n"
    Path("hub.conf").write_text(f"server_name: hub\nleafnodes {{ port: 7422 }}\n{users}")
    Path("edge.conf").write_text('server_name: edge\nleafnodes { remotes = [{url: "nats://edge:s3@hub:7422"}] }\n')
    Path("topology.yaml").write_text(
        "momlint: 1\nbrokers: {hub: {config: hub.conf}, edge: {config: edge.conf}}\n"
        'topics: {"telemetry.>": {publishers: [edge], subscribers: [hub]}}\n'
    )
    assert located()[:2] == ("hub.conf", 4)
    result = fixed()
    assert not result.contents
    assert any("never edits a grant" in note for note in result.notes)


def edits_tried(monkeypatch: pytest.MonkeyPatch) -> set[NearMiss]:
    """Return a set that collects the edits of all trials."""
    edits, trial = set(), Corrector._trial

    def recording(corrector: Corrector, edit: NearMiss | None) -> object:
        edits.update([edit] if edit else [])
        return trial(corrector, edit)

    monkeypatch.setattr(Corrector, "_trial", recording)
    return edits


def bikes_with(file: str, right: str, wrong: str) -> list[Finding]:
    """Return the undelivered messages of the `bikes` journey after one edit."""
    shutil.copytree(CHECKOUT / "tests/journeys/bikes", ".", dirs_exist_ok=True)
    Path(file).write_text(Path(file).read_text().replace(right, wrong))
    return undelivered()


@pytest.mark.slow
def test_a_blamed_binding_needs_no_respelling_of_other_lines(monkeypatch: pytest.MonkeyPatch) -> None:
    edits, file = edits_tried(monkeypatch), "deploy/rabbitmq/definitions.json"
    findings = bikes_with(file, "ride.finished", "ride.ended")
    assert {(finding.file, finding.span.start.line) for finding in findings} == {(file, 25)}
    assert {edit.line for edit in edits if edit.kind == "spelling"} == {(file, 25)}


@pytest.mark.slow
def test_a_typo_in_the_blamed_binding_is_still_corrected() -> None:
    findings = bikes_with("deploy/rabbitmq/definitions.json", "ride.finished", "ride.finshed")
    assert {finding.label for finding in findings} == {"did you mean `finished`?"}


@pytest.mark.slow
def test_every_match_of_a_misspelt_shared_filter_has_the_same_cause(monkeypatch: pytest.MonkeyPatch) -> None:
    # In a large estate, the first matches use up the steps that all searches for a cause share.
    monkeypatch.setattr("momlint.prove.bridged.deliveries.obstacles._BASE_STEPS", 0)
    monkeypatch.setattr("momlint.prove.bridged.deliveries.obstacles._STEPS_PER_ARC", 0)
    Path("topology.yaml").write_text(estate_text("shops", 0.003, has_mistake=True))
    findings = undelivered()
    assert len(findings) == 6
    assert {(finding.kind, finding.help) for finding in findings} == {("filtered-topic", "change `order` to `orders`")}
