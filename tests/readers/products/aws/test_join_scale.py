"""A join keeps different resources apart, and its cost grows in proportion to the repository."""

import json

import pytest

from momlint.readers.products.aws.joining.names import NameShapeIndex
from tests.readers.products.aws.joined_stacks import (
    IMPORT,
    MANAGED,
    PROVIDERS,
    alarm_template,
    consumer,
    subscriber,
    topic_template,
)
from tests.support.repositories import check, codes, inspect, run, write
from tests.support.timing import work_seconds

pytestmark = pytest.mark.usefixtures("repository")
PATTERN = "${AWS::StackName}-pager"


@pytest.mark.slow
def test_two_imports_from_one_template_are_not_one_topic():
    service = subscriber({"Fn::ImportValue": "refunds-pager"}).replace("shop-pager", "orders-pager")
    write({"core.json": topic_template(None, PATTERN), "service.json": service})
    assert len(inspect(".")) == 2


@pytest.mark.slow
def test_consumers_of_two_stacks_of_one_template_stay_apart():
    write({"core.json": topic_template(export=PATTERN)})
    write({f"{name}.json": alarm_template({"Fn::ImportValue": f"{name}-pager"}) for name in ("orders", "refunds")})
    assert (codes(check()), len(inspect("."))) == (["MOM803 error"] * 2, 2)


@pytest.mark.slow
def test_the_cache_notices_an_edit_of_the_provider(monkeypatch, tmp_path):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "home"))
    monkeypatch.setattr("momlint.base.recording.TICK_NANOSECONDS", -1)
    write(consumer(IMPORT) | PROVIDERS["template"](None))
    for arguments in (["."], ["--changed", "core/template.json"]):
        write(PROVIDERS["template"](None))
        assert [run("check", *arguments)[0] for _ in range(2)] == [0, 0]
        write(PROVIDERS["template"](MANAGED))
        assert run("check", *arguments)[0] == 1


@pytest.mark.slow
def test_a_topology_file_beside_one_stack_describes_the_joined_deployment():
    write(consumer(subscriber({"Fn::ImportValue": "shop-pager"})) | PROVIDERS["template"](None))
    topics = "topics:\n  '#': {publishers: [topic/shop-pager], subscribers: [queue/Work]}\n"
    write({"service/shop.mom.yaml": f"momlint: 1\ndeployment: .\n{topics}"})
    for path in (".", "service"):
        report = check(path)
        assert (codes(report), report.summary.links) == ([], 1)


@pytest.mark.slow
def test_a_search_visits_only_the_names_with_a_rare_word():
    count, started = 5_000, work_seconds()
    index = NameShapeIndex((f"/shop/${{Stage}}/service{number}/topic", number) for number in range(count))
    for number in range(count):
        assert [found for _, found in index.matches(f"/shop/prod/service{number}/topic")] == [[number]]
    assert work_seconds() - started < 3


@pytest.mark.slow
def test_diff_reports_only_the_link_that_joins_two_stacks():
    service = json.loads(IMPORT)
    service["Resources"]["Own"] = {"Type": "AWS::SNS::Topic"}
    actions = service["Resources"]["Errors"]["Properties"]["AlarmActions"]
    actions.append({"Ref": "Own"})
    write(consumer(json.dumps(service)) | PROVIDERS["template"](None), "joined")
    del actions[0]
    write(consumer(json.dumps(service)) | PROVIDERS["template"](None), "apart")
    for versions, words in ((("apart", "joined"), "now reaches"), (("joined", "apart"), "no longer reaches")):
        lines = [line for line in run("diff", *versions)[1].splitlines() if "reaches" in line]
        assert [line.partition("`alarm/Errors` ")[2] for line in lines] == [f"{words} `topic/shop-pager`"]
