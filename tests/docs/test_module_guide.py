"""Two examples take the paths that MODULES.md describes, and ``templates/README.md`` lists each template."""

import inspect
import re
import sys
from pathlib import Path

import pytest

from momlint.base import rendering
from momlint.model.topology.model import TopologyFile
from tests.support.paths import CHECKOUT

PACKAGE = CHECKOUT / "momlint"
GUIDE = (CHECKOUT / "MODULES.md").read_text(encoding="utf-8")
FIRST_PATH = GUIDE.partition("### A routed topology")[2].partition("### A Kafka design")[0]
KAFKA_PATH = GUIDE.partition("### A Kafka design")[2].partition("### On Spark")[0]


def paths_in(text):
    return set(re.findall(r"`([\w/]+(?:\.py|/))`", text))


def test_the_guide_names_only_existing_modules():
    named = paths_in(GUIDE)
    assert "run/workers/spark.py" in named
    assert [name for name in named if not (PACKAGE / name).exists() and not (CHECKOUT / name).exists()] == []


@pytest.mark.slow
def test_the_first_example_reaches_each_named_module_and_template(run):
    files, templates, models = set(), set(), set()

    def record(frame, event, value):
        if event == "call":
            files.add(frame.f_code.co_filename)
            if frame.f_code is rendering.template.__wrapped__.__code__:
                templates.add(frame.f_locals["name"])
        elif event == "return" and frame.f_code.co_name == "model_validate":
            models.add(type(value))

    rendering.template.cache_clear()
    sys.setprofile(record)
    try:
        ran = run("check", str(CHECKOUT / "examples" / "first" / "topology.yaml"))
    finally:
        sys.setprofile(None)
    assert "Proved: 1 topic is delivered" in ran.out
    reached = [Path(file) for file in files] + [Path(inspect.getfile(model)) for model in models]
    named = paths_in(FIRST_PATH)
    assert "checking/pipeline.py" in named
    assert [name for name in named if not any(file.is_relative_to(PACKAGE / name) for file in reached)] == []
    assert set(re.findall(r"`templates/(\S+\.j2)`", FIRST_PATH)) <= templates
    assert TopologyFile in models


@pytest.mark.slow
def test_the_kafka_design_reaches_each_named_function_in_order(run):
    reached = []

    def record(frame, event, value):
        if event == "call" and frame.f_code is rendering.template.__wrapped__.__code__:
            reached.append((f"templates/{frame.f_locals['name']}", ""))
        elif event == "call":
            reached.append((frame.f_code.co_filename, frame.f_code.co_qualname))

    rows = re.findall(r"^\| `(\S+)` \| (?:`(\S+)` )?\|", KAFKA_PATH, re.MULTILINE)
    named = [(str(PACKAGE / file) if function else file, function) for file, function in rows]
    rendering.template.cache_clear()
    sys.setprofile(record)
    try:
        ran = run("check", "--no-cache", "--jobs", "1", str(CHECKOUT / "examples" / "designs" / "kafka.yaml"))
    finally:
        sys.setprofile(None)
    assert "z3 confirmed" in ran.out
    assert len(named) == 10
    assert [call for call in dict.fromkeys(reached) if call in named] == named


def test_the_index_lists_exactly_the_solver_templates():
    index = (CHECKOUT / "templates" / "README.md").read_text(encoding="utf-8")
    queries = {f"{path.parent.name}/{path.name}" for path in (CHECKOUT / "templates").glob("sm[tv]/*.j2")}
    assert set(re.findall(r"`(\S+\.j2)`", index)) == queries
