"""A real MirrorMaker gives each mirror the retention that `readers.products.kafka.clustering.mirrored_topics` says."""

import re
from contextlib import ExitStack

import pytest

from tests.brokers.trials.project import Project
from tests.brokers.trials.trial import write_files

pytestmark = [pytest.mark.slow, pytest.mark.release]

DAY = 86_400_000
#: `east->west` syncs the configs, and `west->east` does not. It creates `west.e` itself, and `east->west` `east.c`.
DESIGN = """\
momlint: 1
routing: {product: kafka}
brokers: [east, west]
links: [{between: [east, west]}]
topics:
  a: {publishers: [east], subscribers: [west], arrives_as: east.a}
  d: {publishers: [west], subscribers: [east], arrives_as: west.d}
"""
DECLARED = {
    "east": {"a": 9, "b": None, "c": 9, "west.d": 20},
    "west": {"east.a": 20, "east.b": 20, "d": 9, "e": 9},
}
EXPECTED = {
    "east": {"west.d": 20, "west.e": 9},
    # Kafka calls the `log.retention.hours` of `east` a default, so `east.b` gets the seven days of `west`.
    "west": {"east.a": 9, "east.b": None, "east.c": 9},
}


def append(path, text):
    path.write_text(path.read_text() + text)


def own_retentions(project, cluster):
    """Return the days of each topic that has its own `retention.ms`, and None for the others."""
    (port,) = (port for port, (service, _) in project.published_ports().items() if service == cluster)
    login = "--command-config secrets/clients/operator/client.properties"
    output = project.run_on_host(f"kafka-topics.sh --bootstrap-server 127.0.0.1:{port} {login} --describe").stdout
    days = {}
    for name, configs in re.findall(r"(?m)^Topic: (\S+).*Configs:(.*)$", output):
        stated = re.search(r"\bretention\.ms=(\d+)", configs)
        days[name] = stated and int(stated[1]) // DAY
    return days


def test_a_flow_overwrites_the_retention_of_its_mirrors_unless_it_is_told_not_to(tmp_path):
    written = tmp_path / "written"
    (tmp_path / "topology.yaml").write_text(DESIGN)
    write_files(tmp_path / "topology.yaml", written)
    for cluster, topics in DECLARED.items():
        plan = written / cluster / "plan.txt"
        plan.write_text(re.sub(r"(?m)^topic .*\n", "", plan.read_text()))
        for topic, days in topics.items():
            append(plan, f"topic {topic} partitions=1 replicas=1" + (f" retention.ms={days * DAY}\n" if days else "\n"))
    append(written / "east/east.properties", "log.retention.hours=100\n")
    append(written / "mirrors/west-to-east.properties", "west->east.sync.topic.configs.enabled = false\n")
    with ExitStack() as stack:
        project = Project(written, tmp_path / "run", stack)
        assert project.wait(project.has_started, 300), project.last_lines()
        for cluster in ("west", "east"):
            expected = EXPECTED[cluster].items()
            is_done = project.wait(lambda: expected <= own_retentions(project, cluster).items(), 240)  # noqa: B023
            assert is_done, own_retentions(project, cluster)
