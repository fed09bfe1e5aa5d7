"""A run frees the root modules that it has read, and neither packing nor workers change its report."""

import gc
import json
import sys
import weakref
from itertools import count

import pytest

from momlint.base import spreading
from momlint.checking import pipeline
from momlint.readers.formats.terraform import parsing
from momlint.readers.inputs.reading import steps
from momlint.readers.products.aws.packaging.members import StackMember
from tests.readers.products.aws.joined_stacks import BY_NAME, IMPORT, MANAGED, PROVIDERS, consumer
from tests.support.repositories import mosquitto, run, write

pytestmark = pytest.mark.usefixtures("repository")

ROOT = """\
resource "aws_sns_topic" "events" { name = "team%(number)d" }
resource "aws_sqs_queue" "work" { name = "team%(number)d-work" }
resource "aws_sns_topic_subscription" "work" {
  topic_arn = aws_sns_topic.events.arn
  protocol  = "sqs"
  endpoint  = aws_sqs_queue.work.arn
}
"""
TEMPLATE = """\
Resources:
  Events: {Type: AWS::SNS::Topic, Properties: {TopicName: stack%(number)d}}
  Work: {Type: AWS::SQS::Queue}
  Link: {Type: AWS::SNS::Subscription, Properties: {TopicArn: !Ref Events, Protocol: sqs, Endpoint: !GetAtt Work.Arn}}
"""
PASSWORD = "kettle-violin-81"
#: Only the evaluation shows that the line with the finding has a password.
WEBHOOK = f"""\
resource "aws_sns_topic" "hooks" {{ name = "hooks" }}
resource "aws_sns_topic_subscription" "hook" {{
  topic_arn = aws_sns_topic.hooks.arn
  protocol  = "https"
  endpoint  = format("https://%s:%s@hooks.example.com/", "bot", "{PASSWORD}") # momlint: ignore[MOM803]
}}
"""


def write_teams(name, text, teams):
    write({f"teams/t{number}/{name}": text % {"number": number} for number in range(teams)})


def track(monkeypatch, kind):
    """Return the set of the live instances of a class that are created from now on."""
    live, initialise = weakref.WeakSet(), kind.__init__

    def tracked(self, *arguments):
        live.add(self)
        initialise(self, *arguments)

    monkeypatch.setattr(kind, "__init__", tracked)
    return live


@pytest.fixture
def without_collector():
    """Leave garbage to the run's own collections, as the high thresholds of the command line do."""
    gc.disable()
    yield
    gc.enable()


@pytest.mark.usefixtures("without_collector")
@pytest.mark.parametrize(("name", "text"), [("main.tf", ROOT), ("template.yaml", TEMPLATE)], ids=["tf", "cfn"])
@pytest.mark.parametrize(("weight", "expected"), [(7_000, 2), (steps.MAX_FIRST_WEIGHT, 6)])
def test_only_the_first_projects_stay_in_memory(monkeypatch, name, text, weight, expected):
    write_teams(name, text, teams=6)
    monkeypatch.setattr(steps, "MAX_FIRST_WEIGHT", weight)
    members, trees, seen = track(monkeypatch, StackMember), track(monkeypatch, parsing.HclTree), []
    lint_unit = pipeline.lint_unit
    monkeypatch.setattr(
        pipeline, "lint_unit", lambda *given: seen.append((len(members), len(trees))) or lint_unit(*given)
    )
    assert run("check", ".")[0] == 1
    # No project is read again for its check.
    assert seen == [(expected, expected if name == "main.tf" else 0)] * 6


def use_workers(monkeypatch):
    monkeypatch.setattr(spreading, "SPREAD_SECONDS", 2.0)
    monkeypatch.setattr(spreading, "available_cores", lambda: 2)
    monkeypatch.setattr(spreading, "memory_limit", lambda: None)
    monkeypatch.setattr(spreading, "cpu_seconds", count(step=10).__next__)


def write_mixed_repository():
    write_teams("main.tf", ROOT, teams=3)
    write_teams("template.yaml", TEMPLATE, teams=3)
    write(consumer(IMPORT) | consumer(BY_NAME, "billing") | PROVIDERS["template"](MANAGED), "shop")
    write({"teams/hooks/main.tf": WEBHOOK, "site/hub.conf": mosquitto(), "site/edge.conf": mosquitto("hub:1884")})


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["packed", "released", "unpackable", "workers"])
@pytest.mark.sample(2)
def test_the_report_is_that_of_a_run_which_keeps_everything(monkeypatch, mode):
    write_mixed_repository()
    expected = [run("check", ".", "--format", form) for form in ("json", "text")]
    assert json.loads(expected[0][1])["findings"]
    assert 'format("https://' in expected[1][1]
    assert PASSWORD not in expected[1][1]
    monkeypatch.setattr(steps, "MAX_FIRST_WEIGHT", 0)
    if mode == "released":
        monkeypatch.setattr(steps, "MAX_WEIGHT", 0)
    elif mode == "unpackable":
        monkeypatch.setattr(steps, "_pack", lambda _: None)
    elif mode == "workers":
        use_workers(monkeypatch)
    assert [run("check", ".", "--format", form) for form in ("json", "text")] == expected


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks workers")
@pytest.mark.parametrize(("options", "read_here"), [((), 1), (("--jobs", "1"), 6)])
def test_workers_read_by_default_and_fill_the_cache(monkeypatch, tmp_path_factory, options, read_here):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("home")))
    monkeypatch.setattr("momlint.base.recording.TICK_NANOSECONDS", -1)
    write_teams("main.tf", ROOT, teams=6)
    use_workers(monkeypatch)
    parsed, parse = [], parsing.HclTree.__init__
    monkeypatch.setattr(
        parsing.HclTree, "__init__", lambda self, source: parsed.append(source.file) or parse(self, source)
    )
    run("check", ".", *options)
    assert len(parsed) == read_here
    write({"teams/t4/main.tf": ROOT.partition('resource "aws_sns_topic_subscription"')[0] % {"number": 4}})
    parsed.clear()
    cached = run("check", ".", *options)
    assert parsed == ["teams/t4/main.tf"]
    assert cached == run("check", ".", "--no-cache")
