"""Helm charts and Kustomize overlays, with and without the real programs."""

import re
import socket
import subprocess
import sys
from pathlib import Path
from random import Random

import pytest

from momlint.readers.formats.kubernetes.rendering import programs
from tests.readers.formats.kubernetes.manifests import (
    GAP,
    LOOP,
    broker,
    config_map,
    dump,
    links,
    marked,
    service,
    workload,
)
from tests.support.budget import seeds
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: plant\nversion: 1.0.0\n",
    "chart/values.yaml": "filter: other/#\n",
    "chart/files/hub.conf": mosquitto("edge"),
    "chart/templates/edge.yaml": dump(
        *broker("edge", "hub.{{ .Release.Namespace }}", topic="{{ .Values.filter }} out")
    ),
    "chart/templates/hub.yaml": dump(*broker("hub")).replace(
        "listener 1883", '{{- .Files.Get "files/hub.conf" | nindent 4 }}'
    ),
    "loop.yaml": "filter: t/x/#\n",
}
OVERLAY = {
    "base/kustomization.yaml": "resources: [all.yaml]\n",
    "base/all.yaml": dump(*broker("edge", "hub", topic="t/a/# out"), *broker("hub", "edge", topic="t/a/# out")),
    "prod/kustomization.yaml": "resources: [../base]\npatches:\n- path: hub.yaml\n",
    "prod/hub.yaml": dump(config_map("hub")),
}
REPLACING = OVERLAY["prod/kustomization.yaml"] + "replacements: [{source: {kind: Service, name: hub}}]\n"


@pytest.fixture
def installed():
    require_renderers()


def real(test):
    return pytest.mark.slow(pytest.mark.usefixtures("installed")(test))


@pytest.fixture
def url():
    """Listen on a loopback port, and fail if anything connects."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        yield f"http://127.0.0.1:{server.getsockname()[1]}/x"
        with pytest.raises(BlockingIOError):
            server.accept()


def gap(*paths, **options):
    (finding,) = check(*paths, **options).findings
    assert finding.code == "MOM816"
    return f"{finding.file}:{finding.span.start.line}: {finding.message}; {finding.help}"


@pytest.mark.parametrize("files", [CHART, OVERLAY | {"prod/kustomization.yaml": REPLACING}])
def test_without_rendering_the_input_is_incomplete(files, monkeypatch):
    write(files)
    monkeypatch.setenv("PATH", ".")
    assert "--render" in gap()
    assert re.search("install (Helm 3.16|Kustomize)", gap(render=None))


def test_options_are_validated():
    write(CHART)
    assert run("check", "--no-render", "--values", "loop.yaml")[0] == run("check", "--values", "none.yaml")[0] == 2
    write({"momlint.toml": "render = 'yes'\n"})
    assert run("check")[0] == 2


@real
def test_rendering_is_on_by_default_and_the_command_line_wins():
    write(CHART | {"chart/values.yaml": CHART["loop.yaml"]})
    assert (run("check")[0], run("check", "--no-render")[0]) == (1, 0)
    write({"momlint.toml": "render = false\n"})
    assert (run("check")[0], run("check", "--render")[0]) == (0, 1)
    assert inspect()[0]["complete"] is False


@pytest.mark.slow
def test_generated_config_map_is_read_directly_and_can_be_fixed():
    generators = [{"name": f"{name}-config", "files": [f"mosquitto.conf={name}.conf"]} for name in "ab"]
    write(
        {
            "kustomization.yaml": dump(
                {"namespace": "iot", "resources": ["all.yaml"], "configMapGenerator": generators}
            ),
            "all.yaml": dump(workload("a"), workload("b"), service("x", "a"), service("y", "b")),
            "a.conf": mosquitto("y.iot", topic="t/# both"),
            "b.conf": mosquitto("x.iot.svc", topic="t/# both"),
        }
    )
    assert marked(check()) == {("a.conf", "topic t/# both"), ("b.conf", "topic t/# both")}
    assert "-connection c0" in run("fix", "--diff", ".")[1]


def test_cycle_of_bases():
    write(OVERLAY | {"base/kustomization.yaml": "resources: [all.yaml, ../prod]\n"})
    assert "cycle" in gap()


@real
@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(3)
def test_direct_reading_agrees_with_kustomize(seed):
    random = Random(seed)
    write({"in/base/kustomization.yaml": "resources: [all.yaml]\n", "in/base/all.yaml": dump(*broker("mq"))})
    write({"in/kustomization.yaml": "resources: [a, b, c]\n"})
    for site in "abc":
        config = mosquitto(f"mq.{random.choice('abc'.replace(site, ''))}.svc")
        source = random.choice([{"files": ["mosquitto.conf=x"]}, {"literals": [f'mosquitto.conf="{config}"']}])
        generator = {"name": "mq-config", "behavior": random.choice(["merge", "replace"]), **source}
        more = random.choice(
            [{"commonLabels": {"app": site}}, {"images": [{"name": "eclipse-mosquitto", "newTag": "2.1"}]}]
        )
        body = {"resources": ["../base"], "namespace": site, "configMapGenerator": [generator], **more}
        write({"kustomization.yaml": dump(body), "x": config}, f"in/{site}")
    write({"out/all.yaml": subprocess.run(["kustomize", "build", "in"], capture_output=True, check=True).stdout})
    assert links("in") == links("out")
    assert codes(check("in")) == codes(check("out")) == LOOP


@real
@pytest.mark.parametrize("more", ["", "# A trailing space makes Kustomize quote the text. \n"])
def test_overlay(more):
    write(OVERLAY)
    assert verdict(check(render=True)).startswith("Proved")
    write({"prod/hub.yaml": dump(config_map("hub", "edge")) + (more and f"    {more}")})
    assert marked(check(render=True)) == {("base/all.yaml", "topic t/a/# out"), ("prod/hub.yaml", "topic t/# out")}


@real
def test_chart():
    write(CHART)
    assert verdict(check(render=True)).startswith("Proved")
    report = check("chart", render=True, values="loop.yaml", variables={"HELM_NAMESPACE": "iot"})
    assert codes(report) == LOOP
    assert marked(report) == {
        ("chart/templates/edge.yaml", "topic {{ .Values.filter }} out"),
        ("chart/files/hub.conf", "topic t/# out"),
    }
    options = ["--render", "--values", "loop.yaml"]
    assert run("trace", ".", "--from", "edge", "--topic", "t/x/1", *options)[0] == 1
    run("fix", ".", *options)
    assert {file: Path(file).read_text() for file in CHART} == CHART
    write(
        {
            file: text.replace("topic", "# momlint: ignore[MOM801]\ntopic")
            for file, text in CHART.items()
            if file.endswith(".conf")
        }
    )
    assert codes(check(render=True, values="loop.yaml")) == []


@real
def test_local_dependency():
    dependency = "dependencies: [{name: plant, version: 1.0.0, repository: 'file://../chart'}]\n"
    write(
        CHART
        | {
            "top/Chart.yaml": f"apiVersion: v2\nname: top\nversion: 1.0.0\n{dependency}",
            "top/values.yaml": "plant: {filter: t/#}\n",
        }
    )
    report = check(render=True)
    assert (codes(report), report.summary.deployments) == (LOOP, 1)


@real
def test_helm_error_is_located_and_masked():
    write(
        CHART
        | {"chart/values.yaml": "password: hunter2x\n", "chart/templates/x.yaml": "\n{{ fail .Values.password }}\n"}
    )
    text = gap(render=True)
    assert text.startswith("chart/templates/x.yaml:2:")
    assert "hunter2x" not in text


@real
@pytest.mark.parametrize(
    ("limit", "value", "template", "reason"),
    [
        ("MAX_SECONDS", 0.3, "{{ range until 99999 }}{{ range until 99999 }}{{ end }}{{ end }}", "longer than"),
        ("MAX_OUTPUT", 100, "", "larger than"),
        pytest.param(
            "MAX_MEMORY",
            programs.MAX_MEMORY,
            '{{ repeat 2000000000 "x" }}',
            "memory",
            marks=pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the limit"),
        ),
    ],
)
def test_limits(limit, value, template, reason, monkeypatch):
    monkeypatch.setattr(programs, limit, value)
    write(CHART | {"chart/templates/x.yaml": template})
    assert reason in gap(render=True)


@real
def test_helm_downloads_nothing(url):
    write(CHART | {"chart/values.schema.json": f'{{"$ref": "{url}"}}'})
    assert codes(check(render=True)) == []
    write({"chart/requirements.yaml": f"dependencies: [{{name: redis, alias: cache, repository: '{url}'}}]\n"})
    assert verdict(check(render=True)).startswith("Proved")
    write({"chart/requirements.yaml": f"dependencies: [{{name: emqx, repository: '{url}'}}]\n"})
    assert "helm dependency build" in gap(render=True)


@real
@pytest.mark.parametrize(
    "field",
    [
        "components: [URL]",
        "Bases: [URL]",
        "openapi: {Path: URL}",
        "transformers: [t.yaml]",
        "secretGenerator: [{name: x, files: [k=URL]}]",
        "helmCharts: [{name: x, repo: URL}]",
    ],
)
def test_kustomize_downloads_nothing(field, url):
    write(
        OVERLAY | {"prod/t.yaml": f"apiVersion: builtin\nkind: PatchTransformer\nmetadata: {{name: t}}\npath: {url}\n"}
    )
    write({"prod/kustomization.yaml": OVERLAY["prod/kustomization.yaml"] + field.replace("URL", url)})
    assert codes(check(render=True)) == GAP


@real
def test_nothing_outside_the_root_is_read():
    write(CHART | OVERLAY)
    Path("chart/link").symlink_to("../loop.yaml")
    assert "outside the root" in gap("chart", render=True)
    assert "outside the root" in gap("prod", render=True)
