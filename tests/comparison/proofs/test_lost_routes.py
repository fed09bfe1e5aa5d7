"""Tests that neither an old doubt nor a gap hides a lost route. The networks are small enough to follow by eye."""

import pytest

from momlint.comparison.proofs import routes
from tests.comparison.estates import PUMPS, append, blocks, change, compared, errors, start_from, text_of
from tests.deployments.changes.effects.histories import edit

pytestmark = pytest.mark.slow

FILE = "topology.yaml"
UNREAD = "  bus:\n    image: nats:2.10\n    command: -c /bus.conf\n    volumes: [/srv/bus.conf:/bus.conf]\n"
WITH_GAP = PUMPS | {"compose.yaml": PUMPS["compose.yaml"] + UNREAD}
#: `desk` gets `heat/#` twice, and `smoke/#` once.
KILNS = """\
momlint: 1
routing: {product: mosquitto}
brokers: [kiln, stack, left, right, desk]
topics:
  "heat/#": {publishers: [kiln], subscribers: [desk]}
  "smoke/#": {publishers: [stack], subscribers: [desk]}
links:
  - {from: left, to: desk}
  - {from: right, to: desk}
  - {from: kiln, to: left}
  - {from: kiln, to: right}
  - {from: stack, to: left}
"""
SECOND_PATH = "  - {from: stack, to: right}\n"


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def errors_of_change(report):
    """Return the codes of the errors, without the duplicate that `KILNS` has in the base too."""
    return sorted({found.code for found in report.findings if found.severity == "error" and not found.is_enforced})


@pytest.mark.parametrize("has_old_gap", [True, False])
@pytest.mark.parametrize(
    ("old", "new", "line"),
    [
        ("flow/east", "flwo/east", 5),
        ("out 1", "in 1", 5),
        ("works:", "wrks:", 4),
        ("works:", "west:", 4),
        ("connection east\naddress works:1883\ntopic flow/east/# out 1\n", "", 2),
    ],
)
@pytest.mark.sample(3)
def test_a_gap_excuses_no_lost_route(old, new, line, has_old_gap):
    start_from(WITH_GAP if has_old_gap else PUMPS)
    edit(WITH_GAP)
    change("east.conf", old, new)
    append("west.conf", "keepalive_interval 20\n")
    report = compared()
    assert errors(report)
    assert blocks(report) == [f"east.conf:{line}"]


def test_a_route_that_the_read_files_never_delivered():
    start_from(WITH_GAP | {"east.conf": PUMPS["works.conf"]})
    append(FILE, '  "orders/#": {publishers: [works], subscribers: [west]}\n')
    assert errors(compared()) == []
    change("west.conf", "out 1", "in 1")
    assert "no longer deliver the messages of `flow/west/#` from `west` to `works`" in text_of(compared())


def test_a_narrower_requirement_is_still_compared():
    start_from(WITH_GAP)
    change(FILE, "flow/east/#", "flow/east/rate")
    change("east.conf", "out 1", "in 1")
    assert errors(compared()) == ["MOM858"]


def test_a_renamed_topic_keeps_its_routes():
    start_from(WITH_GAP)
    change(FILE, "flow/", "rate/")
    change("west.conf", "flow/", "rate/")
    assert blocks(compared()) == ["east.conf:5"]
    change("east.conf", "flow/", "rate/")
    assert errors(compared()) == []


def test_a_subscription_beside_a_gap():
    lists = 'publications: [{at: east, filter: "flow/east/#"}]\nsubscriptions: [{at: works, filter: "flow/#"}]\n'
    start_from(WITH_GAP | {FILE: f"momlint: 1\ndeployment: .\n{lists}"})
    change("east.conf", "out 1", "in 1")
    assert blocks(compared()) == ["east.conf:5"]


@pytest.mark.parametrize("is_covered", [True, False])
def test_a_lost_standby_counts_if_both_versions_cover_the_failure(is_covered):
    topology = 'momlint: 1\ndeployment: .\ntopics:\n  "flow/east/#": {publishers: [east], subscribers: [works]}\n'
    failures = "failures:\n  tolerate: single-broker\n  takeover: {works: west}\n"
    standby = PUMPS["east.conf"].replace("works:1883", "works:1883 west:1883")
    start_from(WITH_GAP | {FILE: topology + failures * is_covered, "east.conf": standby})
    edit({FILE: topology + failures, "east.conf": PUMPS["east.conf"]})
    assert ("to `works` after the failure of `works`" in text_of(compared())) == is_covered


@pytest.mark.parametrize("order", ["kiln, stack", "stack, kiln"])
@pytest.mark.parametrize("comment", ["", "  # momlint: ignore[MOM804]"])
def test_an_old_duplicate_hides_no_new_one(order, comment):
    start_from({FILE: KILNS.replace("kiln, stack", order).replace("right, to: desk}", "right, to: desk}" + comment)})
    append(FILE, SECOND_PATH)
    report = compared()
    assert errors(report)
    assert f"{FILE}:13" in blocks(report)


def test_a_duplicate_in_a_baseline_hides_no_new_one(run):
    start_from({FILE: KILNS})
    run("baseline", "write", "--output", "known.json")
    assert blocks(compared(baseline="known.json")) == []
    append(FILE, SECOND_PATH)
    report = compared(baseline="known.json")
    assert [finding.code for finding in report.findings if finding.severity != "note"] == ["MOM858"]
    assert (blocks(report), report.outdated) == ([f"{FILE}:13"], 0)
    # If the change accepts the lost proof, the duplicate says what the baseline lacks.
    change(FILE, SECOND_PATH, SECOND_PATH.replace("\n", "  # momlint: ignore[MOM858]\n"))
    report = compared(baseline="known.json")
    assert (errors(report), blocks(report)) == (["MOM804"], [f"{FILE}:9"])
    assert "the baseline has this finding, but not for `smoke/#` from `stack`" in text_of(report)


@pytest.mark.parametrize(("codes", "expected"), [("MOM804", ["MOM857"]), ("MOM804, MOM857", [])])
def test_a_new_suppression_is_a_weaker_promise(codes, expected):
    single_path = KILNS.replace("  - {from: kiln, to: right}\n", "")
    start_from({FILE: single_path, "momlint.toml": '[severity]\nMOM857 = "error"\n'})
    append(FILE, SECOND_PATH)
    change(FILE, "right, to: desk}", f"right, to: desk}}  # momlint: ignore[{codes}]")
    report = compared()
    assert errors(report) == expected
    assert ("help: remove the exception" in text_of(report)) == bool(expected)


def test_a_duplicate_in_another_document():
    other = KILNS.replace("  - {from: kiln, to: right}\n", "")
    start_from({FILE: f"name: north\n{KILNS}---\nname: south\n{other}"})
    append(FILE, SECOND_PATH)
    assert errors(compared()) == ["MOM804"]


def test_a_copy_that_returns_to_its_publisher():
    ring = """\
momlint: 1
routing: {protocol: relay}
brokers: [oslo, bern, riga]
links:
  - {from: oslo, to: bern, max_hops: 2}
  - {from: bern, to: riga, max_hops: 2}
  - {from: riga, to: oslo, max_hops: 2}
topics:
  news: {publishers: ["*"], subscribers: ["*"]}
"""
    start_from({FILE: f"{ring}---\n{KILNS}"})
    change(FILE, "bern, max_hops: 2", "bern")
    assert errors(compared()) == ["MOM804"]


def test_a_new_duplicate_beside_a_rename():
    start_from({FILE: KILNS})
    append(FILE, SECOND_PATH)
    change(FILE, "desk", "office")
    assert errors_of_change(compared())


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("kiln", "oven"),
        ("right", "annex"),
        ("heat", "warmth"),
        ("links:\n", '  "ash/#": {publishers: [kiln], subscribers: [desk]}\nlinks:\n'),
        ("links:\n", "links:\n  - {from: stack, to: right, topics: [soot]}\n"),
        ("[desk]}\nlinks:\n", f"[desk], duplicates: allow}}\nlinks:\n{SECOND_PATH}"),
    ],
)
def test_a_change_that_repeats_no_old_route_adds_no_error(old, new):
    start_from({FILE: KILNS})
    change(FILE, old, new)
    assert errors_of_change(compared()) == []


@pytest.mark.parametrize("code", ["MOM858", "MOM804"])
@pytest.mark.parametrize("setting", ['ignore = ["{}"]', 'severity = {{{} = "warning"}}'])
def test_the_settings_accept_a_loss(setting, code):
    start_from({FILE: KILNS, "momlint.toml": setting.format(code)})
    append(FILE, SECOND_PATH)
    assert errors_of_change(compared()) == []


@pytest.mark.parametrize("line", ["stack, to: right}", "[stack], subscribers: [desk]}"])
def test_a_new_comment_accepts_a_loss(line):
    start_from({FILE: KILNS})
    append(FILE, SECOND_PATH)
    change(FILE, line, f"{line}  # momlint: ignore[MOM858]")
    assert errors_of_change(compared()) == []


def test_a_comment_in_place_of_a_removed_line_accepts_its_loss():
    start_from(WITH_GAP)
    change("east.conf", "topic flow/east/# out 1", "# momlint: ignore[MOM858]\ntopic status out 1")
    assert errors(compared()) == []


def test_a_routed_fault_that_is_ignored_hides_no_further_route():
    topology = """\
momlint: 1
brokers: [oslo, bern, riga, rome, kiev]
links:
  - [oslo, bern]
  - [bern, riga]
  - [rome, kiev]
topics:
  prices: {publishers: [oslo], subscribers: [riga, rome]}
ignore: [{code: MOM, about: "`"}]
"""
    start_from({FILE: topology})
    assert errors(compared()) == []
    change(FILE, "[bern, riga]", "[rome, riga]")
    assert "from `oslo` to `riga`" in text_of(compared())


def test_a_comparison_that_reaches_its_limit_says_so(monkeypatch):
    monkeypatch.setattr(routes, "_MAX_STEPS", 0)
    start_from({FILE: KILNS})
    append(FILE, SECOND_PATH)
    assert "routes-not-compared" in {finding.reason for finding in compared().findings}


def test_a_violated_requirement_fails_beyond_the_limit(monkeypatch):
    monkeypatch.setattr(routes, "_MAX_STEPS", 0)
    start_from(WITH_GAP)
    change("east.conf", "out 1", "in 1")
    assert blocks(compared()) == ["east.conf:5"]
