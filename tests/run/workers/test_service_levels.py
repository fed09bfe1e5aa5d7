"""Tests that Spark checks each service level in its own failures, and gives the serial report."""

from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.run.workers.divided import QueryStage
from momlint.run.workers.pool import unpacked
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.checking import check_files, lint_files

pytestmark = pytest.mark.slow

TOPICS = """topics:
  alarms: {publishers: [hq], subscribers: [hub-a], tolerate: {brokers: 1, among: ["hub-*"]}}
  logs: {publishers: [lab], subscribers: [hq]}
failures:
  takeover: {hub-a: hub-b}
"""
ROUTED = """momlint: 1
brokers: [hq, lab, hub-a, hub-b, hub-c, shop]
links: [[hq, "hub-*"], [shop, "hub-*"], [lab, hub-c]]
"""
BRIDGED = """momlint: 1
routing: {product: mosquitto}
brokers: [hq, lab, hub-a, hub-b, hub-c, hub-d]
links: [[hq, "hub-*"], [lab, hub-c]]
"""


def jobs_of_a_proof(text: str, spark, folder: Path, name: str, topics: str = TOPICS):
    file, runner, options = folder / "topology.yaml", Watching(spark), Options(engine="graph")
    file.write_text(text + topics)
    report = check_files([str(file)], options, runner, min_seconds=0)
    assert report.verdict.status == "proved"
    assert rendered(report) == rendered(lint_files([str(file)], options))
    return [unpacked(job.job) for job in runner.jobs if isinstance(job, QueryStage) and job.name == name]


def test_routed_tasks_follow_a_topic_only_in_its_failures(spark, tmp_path):
    lab, shop = 1, 5
    # The driver proves the first route itself.
    topics = TOPICS.replace("publishers: [hq]", "publishers: [hq, shop]")
    jobs = jobs_of_a_proof(ROUTED, spark, tmp_path, "ProveRouteParts", topics)
    sources_after_failures = {source for job in jobs for source, *_ in job.routes}
    assert shop in sources_after_failures
    assert lab not in sources_after_failures


def test_bridged_tasks_follow_a_topic_only_in_its_failures(spark, tmp_path):
    entries = set()
    for job in jobs_of_a_proof(BRIDGED, spark, tmp_path, "CheckColours"):
        assert all(scenario.failed for scenario in job.failures.pending)
        entries.update(requirement.entry for requirement in job.failures._survival.requirements)
    assert entries == {"alarms"}
