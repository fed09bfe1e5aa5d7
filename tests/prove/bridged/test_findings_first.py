"""Tests that a limit never loses a fault that a check has found, and that a search for its cause only adds help."""

import pytest

from momlint.base import clock
from momlint.checking.advice import corrections, trials
from momlint.prove.bridged.deliveries import obstacles, requirements
from momlint.rules.bridged import filters
from momlint.rules.bridged.deliveries import doubtful_requirements
from momlint.source.workspace import ReadTimeout
from tests.checking.deployments import OPEN, TO_HUB, topology
from tests.support.repositories import check, codes, run, write

TEMPLATE = (
    OPEN + "{% if 'edge' in group_names %}\nconnection {{ inventory_hostname }}\naddress core:1883\n"
    'topic {{ uplink }}/# out 1 "" sites/{{ inventory_hostname }}/\n{% endif %}\n'
)
FLEET = {
    "hosts": "[hubs]\ncore\n[edge]\nsite1\nsite2\n",
    "site.yml": "- hosts: all\n  tasks:\n    - template: {src: m.j2, dest: /etc/mosquitto/mosquitto.conf}\n",
    "m.j2": TEMPLATE,
    "group_vars/edge.yml": "uplink: telemetry\n",
} | topology('"telemetry/#": {publishers: ["site*"], subscribers: [core], arrives_as: "sites/+/telemetry/#"}')
TYPO = {"group_vars/edge.yml": "uplink: telemtry\n"}
#: The link to `hub` forwards another topic than the required one.
BLOCKED = {
    "hub.conf": OPEN,
    "mid.conf": f"{OPEN}connection up\naddress hub:1883\ntopic other/# out\n",
    "edge.conf": f"{OPEN}connection up\naddress mid:1883\ntopic t/# out\n",
} | topology(TO_HUB)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MOMLINT_DEBUG", "1")


def use_up_the_time():
    """Act as the alarm does after work that takes longer than any limit."""
    timer = clock._Clock.running
    if timer is not None and timer.seconds is not None:
        raise clock.OutOfTime(timer)


def slowed(function):
    def slow(*arguments, **keywords):
        use_up_the_time()
        return function(*arguments, **keywords)

    return slow


def undelivered():
    report = check()
    assert "MOM901 error" not in codes(report)
    assert report.summary.undecided == 0
    (finding,) = (finding for finding in report.findings if finding.code == "MOM803")
    return finding


def test_the_search_for_a_cause_does_not_use_the_time_of_the_check(monkeypatch):
    write(BLOCKED)
    monkeypatch.setattr(obstacles.RepairSearch, "_steps", slowed(obstacles.RepairSearch._steps))
    assert undelivered().file == "mid.conf"


@pytest.mark.slow
def test_a_search_without_steps_only_shortens_the_help(monkeypatch):
    write(BLOCKED)
    for name, steps in (("_BASE_STEPS", 0), ("_STEPS_PER_ARC", 0), ("_MIN_STEPS", -100)):
        monkeypatch.setattr(obstacles, name, steps)
    finding = undelivered()
    assert finding.file == "topology.yaml"
    assert finding.message.endswith("the search for the cause ended at its limit")
    write({"mid.conf": OPEN, "edge.conf": f"{OPEN}connection up\naddress mid:1883 hub:1883\ntopic t/# out\n"})
    assert undelivered().message.endswith("there is no path between them")


def test_a_trial_that_cannot_be_read_in_time_keeps_the_finding(monkeypatch):
    def late(*_):
        raise ReadTimeout("late")

    write(BLOCKED)
    monkeypatch.setattr("momlint.checking.advice.trials.open_edited", late)
    assert undelivered().file == "mid.conf"


@pytest.mark.slow
def test_costly_trials_end_early(monkeypatch):
    opened = []
    open_edited = trials.open_edited
    monkeypatch.setattr(trials, "open_edited", lambda *given: opened.append(given) or open_edited(*given))
    write(BLOCKED | {"mid.conf": BLOCKED["mid.conf"] + "topic a/# in\ntopic b/# in\ntopic c/# in\n"})
    assert undelivered().file == "mid.conf"
    assert len(opened) > 3
    opened.clear()
    monkeypatch.setattr(corrections, "_MAX_STEPS", 0)
    assert undelivered().file == "mid.conf"
    assert len(opened) == 3


def test_the_trials_of_why_do_not_use_the_time_of_the_query(monkeypatch):
    write(BLOCKED)
    monkeypatch.setattr(corrections.Corrector, "search", slowed(corrections.Corrector.search))
    code, output = run("why", ".", "--from", "edge", "--to", "hub", "--topic", "t/a")
    assert (code, "mid.conf" in output) == (1, True)


def test_a_check_that_runs_out_of_time_keeps_its_findings(monkeypatch):
    dead_filters = filters.dead_filters

    def interrupted(*arguments):
        yield from dead_filters(*arguments)
        use_up_the_time()

    write({"hub.conf": OPEN, "edge.conf": f"{OPEN}connection up\naddress hub:1883\ntopic t/# out\ntopic u/# out\n"})
    write(topology(TO_HUB, more="publications: [{at: edge, filter: t/#}]\n"))
    assert [finding.code for finding in check().findings] == ["MOM805"]
    monkeypatch.setattr(filters, "dead_filters", interrupted)
    assert {finding.code for finding in check().findings} == {"MOM805", "MOM901"}


@pytest.mark.slow
def test_a_violated_requirement_is_reported_if_a_later_one_runs_out_of_time(monkeypatch):
    run_check = requirements._Check.run

    def interrupted(requirement_check, *followers):
        if requirement_check._name == "other/#":
            use_up_the_time()
        run_check(requirement_check, *followers)

    entries = ('"t/#": {publishers: ["e*"], subscribers: [hub]}', '"other/#": {publishers: ["m*"], subscribers: [hub]}')
    write(BLOCKED | topology(*entries))
    assert [finding.code for finding in check().findings] == ["MOM803"]
    monkeypatch.setattr(requirements._Check, "run", interrupted)
    report = check()
    assert {finding.code: finding.file for finding in report.findings} == {
        "MOM803": "mid.conf",
        "MOM901": "topology.yaml",
    }
    assert report.verdict.status == "failed"


def test_the_search_for_mistyped_keys_leaves_nothing_undecided(monkeypatch):
    write(BLOCKED | topology('"secret/#": {publishers: [edge], never: [hub]}'))
    monkeypatch.setattr(doubtful_requirements, "mistyped_keys", slowed(doubtful_requirements.mistyped_keys))
    assert check().verdict.status == "proved"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "advice"),
    [
        (TYPO, "change `telemtry` to `telemetry`"),
        ({"m.j2": TEMPLATE.replace("core:", "cor:")}, "change `cor` to `core`"),
        ({"m.j2": TEMPLATE.replace("sites/", "sits/")}, "change `sits` to `sites`"),
        ({"m.j2": TEMPLATE.replace(" out ", " in ")}, "change `in` to `out`"),
    ],
)
def test_the_fewest_trials_find_a_mistake_in_a_fleet(change, advice, monkeypatch):
    monkeypatch.setattr("momlint.checking.advice.corrections._MAX_CHARACTERS", 0)
    write(FLEET | change)
    assert undelivered().help.startswith(advice)


@pytest.mark.slow
def test_a_blocking_filter_is_named_without_trials(monkeypatch):
    monkeypatch.setattr("momlint.checking.advice.corrections._MAX_TRIALS", 0)
    write(FLEET | TYPO)
    finding = undelivered()
    assert (finding.file, finding.stable_location[0]) == ("m.j2", "topology.yaml")
    assert "`telemtry` means `telemetry`" in finding.help
    write({"group_vars/edge.yml": "uplink: metrics\n"})
    assert undelivered().help.startswith("widen the filter, or add one that matches `telemetry`")


STANDBY = {
    "hub.conf": OPEN,
    "spare.conf": OPEN,
    "edge.conf": f"{OPEN}persistence true\nconnection up\naddress hub:1883 spare:1883\ntopic telemtry/# out 1\n",
}


def test_a_loss_that_delivery_reveals_does_not_hide_the_correction():
    write(STANDBY | topology('"telemetry/#": {publishers: [edge], subscribers: [hub], durable: true}'))
    assert "change `telemtry` to `telemetry`; that would cause MOM820" in undelivered().help


def test_the_help_explains_a_standby():
    write(STANDBY | topology('"telemtry/#": {publishers: [edge], subscribers: [spare]}'))
    assert undelivered().help.startswith("`spare` is only a standby for `hub`")
