"""Helm releases: where they are found, which of them run together, and what stays unknown."""

import re
import subprocess
import tempfile
from random import Random

import pytest

from momlint.readers.formats.allow_lists import allow_lists
from tests.readers.formats.kubernetes.manifests import GAP, LOOP, broker, dump, resource
from tests.readers.formats.unlisted import assert_decides, assert_irrelevant, unlisted_name
from tests.support.budget import seeds
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, inspect, verdict, write

BRIDGE = """listener 1883
    {{- if .Values.uplink.active }}
    connection up
    address {{ .Values.uplink.host }}:1883
    topic {{ .Values.uplink.topic }} out
    {{- end }}"""
PLAIN = dump(*broker("NAME")).replace("NAME", "{{ .Release.Name }}")
CHART = {
    "charts/gate/Chart.yaml": "apiVersion: v2\nname: gate\nversion: 1.0.0\n",
    "charts/gate/values.yaml": "uplink:\n  active: false\n  host: gate\n  topic: t/#\n",
    "charts/gate/templates/all.yaml": PLAIN.replace("listener 1883", BRIDGE),
}
PEERS = (("edge", "hub"), ("hub", "edge"))


def rendered(test):
    return pytest.mark.slow(pytest.mark.usefixtures("_installed")(test))


@pytest.fixture
def _installed():
    require_renderers()


def values(host, topic="t/#"):
    return {"uplink": {"active": True, "host": host, "topic": topic}}


def helm_release(name, **spec):
    chart = {"spec": {"chart": "./charts/gate", "sourceRef": {"kind": "GitRepository", "name": "r"}}}
    return resource("HelmRelease", name, spec={"chart": chart, **spec}) | {"apiVersion": "helm.toolkit.fluxcd.io/v2"}


def application(name, **helm):
    spec = {"source": {"path": "charts/gate", "helm": helm}, "destination": {"namespace": "iot"}}
    return resource("Application", name, spec=spec) | {"apiVersion": "argoproj.io/v1alpha1"}


def helmfile(*releases):
    return dump({"releases": [{"chart": "./charts/gate", **release} for release in releases]})


FILES = {f"sites/{name}.yaml": dump(values(peer)) for name, peer in PEERS}
PAIRS = {
    "values files": {f"charts/gate/values-{name}.yaml": dump(values(peer)) for name, peer in PEERS},
    "values folder": {f"deploy/values/{name}.yaml": dump(values(peer)) for name, peer in PEERS},
    "flux": {f"apps/{name}.yaml": dump(helm_release(name, values=values(peer))) for name, peer in PEERS},
    "flux generator": FILES
    | {
        "sites/kustomization.yaml": dump(
            {
                "resources": ["all.yaml"],
                "configMapGenerator": [
                    {"name": f"{name}-v", "files": [f"values.yaml={name}.yaml"]} for name, _ in PEERS
                ],
            }
        ),
        "sites/all.yaml": dump(
            *(helm_release(name, valuesFrom=[{"kind": "ConfigMap", "name": f"{name}-v"}]) for name, _ in PEERS)
        ),
    },
    "flux patch": {
        "base/all.yaml": dump(helm_release("edge", values=values("hub")), helm_release("hub")),
        "base/kustomization.yaml": "resources: [all.yaml]\n",
        "prod/kustomization.yaml": "resources: [../base]\npatches: [{path: hub.yaml}]\n",
        "prod/hub.yaml": dump(helm_release("hub") | {"spec": {"values": values("edge")}}),
    },
    "argo": FILES
    | {
        "apps.yaml": dump(
            application("edge", valueFiles=["../../sites/edge.yaml"]),
            application("hub", values=dump(values("x")), parameters=[{"name": "uplink.host", "value": "edge.iot"}]),
        )
    },
    "argo set": FILES
    | {
        "apps.yaml": dump(
            application("x")
            | {
                "kind": "ApplicationSet",
                "spec": {
                    "generators": [{"clusters": {}}],
                    "template": application("{{name}}", valueFiles=["/sites/{{name}}.yaml"]),
                },
            }
        )
    },
    "helmfile": FILES
    | {
        "helmfile.yaml": helmfile(
            *({"name": name, "values": ["sites/{{`{{ .Release.Name }}`}}.yaml"]} for name, _ in PEERS)
        )
    },
    "helmfile environment": {
        "helmfile.yaml.gotmpl": "environments:\n  live:\n    values: [{bridged: true}]\n---\n"
        + helmfile(
            {"name": "edge", "values": [values("hub")]},
            {"name": "hub", "values": ["hub.yaml.gotmpl"], "set": [{"name": "uplink.host", "value": "edge"}]},
        ),
        "hub.yaml.gotmpl": "uplink:\n  active: {{ .Values.bridged }}\n",
    },
    "script": FILES
    | {
        "bin/up.sh": '#!/bin/sh\ncd "$(dirname "$0")/.."\nfor s in edge hub; do\n'
        '  helm upgrade -i "$s" charts/gate -f "sites/$s.yaml" --set image.tag="$TAG"\ndone\n'
    },
    "makefile": FILES
    | {"Makefile": "up:\n" + "".join(f"\thelm install {n} ./charts/gate -f sites/{n}.yaml\n" for n, _ in PEERS)},
    "workflow": {
        ".github/workflows/up.yml": "jobs:\n  up:\n    steps:\n"
        + "".join(
            f"    - run: |\n        helm upgrade --install {name} ./charts/gate \\\n"
            f"          --set uplink.active=true,uplink.host={peer} --version ${{{{ github.sha }}}}\n"
            for name, peer in PEERS
        )
    },
}


@rendered
@pytest.mark.parametrize("kind", PAIRS)
@pytest.mark.sample(2)
def test_releases_that_address_each_other_are_checked_together(kind):
    write(CHART | PAIRS[kind])
    assert codes(check(render=True)) == LOOP
    assert set(codes(check())) == set(GAP)


@rendered
def test_environments_are_alternatives():
    dev = [helm_release("edge", values=values("hub")), helm_release("hub")]
    prod = [helm_release("edge"), helm_release("hub", values=values("edge"))]
    write(CHART | {"clusters/east/all.yaml": dump(*dev), "clusters/west/all.yaml": dump(*prod)})
    assert verdict(check(render=True)).startswith("Proved")
    assert [found["name"] for found in inspect("--render")] == ["gate:east", "gate:west"]


@rendered
def test_equal_releases_in_two_clusters_meet_through_their_outer_names():
    annotated = "  annotations: {external-dns.alpha.kubernetes.io/hostname: '{{ .Values.site }}.example.org'}\n"
    template = CHART["charts/gate/templates/all.yaml"].replace(
        "Service\nmetadata:\n", f"Service\nmetadata:\n{annotated}"
    )
    for name, peer in PEERS:
        write({f"{name}/r.yaml": dump(helm_release("mq", values=values(f"{peer}.example.org") | {"site": name}))})
    write(CHART | {"charts/gate/templates/all.yaml": template})
    assert codes(check(render=True)) == LOOP


@rendered
def test_defaults_are_a_release_unless_they_are_placeholders():
    write(
        CHART
        | {"charts/gate/values.yaml": dump(values("gate")), "charts/gate/values-dev.yaml": "uplink: {active: false}\n"}
    )
    assert check(render=True).findings
    write({"charts/gate/values-dev.yaml": "uplink: {host: cloud.example.org}\n"})
    assert verdict(check(render=True)).startswith("Proved")


@rendered
@pytest.mark.parametrize(
    "files",
    [
        {"up.sh": "helm install hub ./charts/gate --set uplink.active=$ON\n"},
        {"up.sh": 'helm install hub ./charts/gate "$@" $MORE\n'},
        {"up.sh": "helm install hub ./charts/gate -f /etc/hub.yaml\n"},
        {"hub.yaml": dump(helm_release("hub", valuesFrom=[{"kind": "Secret", "name": "absent"}]))},
        {"hub.yaml": dump(helm_release("hub", postRenderers=[{"kustomize": {"patches": []}}]))},
        {"main.tf": 'resource "helm_release" "hub" {\n  chart = "${path.module}/charts/gate"\n}\n'},
        {"helmfile.yaml": helmfile({"name": "hub", "values": [{"a": "b"}]}) + '  {{ readFile "x" | indent 2 }}\n'},
        {"helmfile.yaml": helmfile({"name": "hub", "secrets": ["s.yaml"]})},
        {
            "hub.yaml": dump(helm_release("hub")),
            "kustomization.yaml": dump(
                {
                    "resources": ["hub.yaml"],
                    "patches": [
                        {"target": {"kind": "HelmRelease"}, "patch": "- {op: add, path: /spec/values, value: {}}\n"}
                    ],
                }
            ),
        },
    ],
)
@pytest.mark.sample(3)
def test_values_that_were_not_applied_are_a_gap(files):
    edge = {"edge.yaml": dump(helm_release("edge", values=values("hub")))}
    assert_decides(CHART | edge, files, render=True)


def test_an_unrendered_chart_is_a_gap_in_links_only_if_it_may_have_one():
    def reasons(files):
        with tempfile.TemporaryDirectory() as folder:
            write(files, folder)
            return {finding.reason for finding in check(folder).findings}

    template = PLAIN.replace("listener 1883", "listener 1883\n    {{- .Values.more | nindent 4 }}")
    files = CHART | {"charts/gate/templates/all.yaml": template, "charts/gate/values.yaml": "more: ''\n"}
    assert reasons(files) == {"broker-not-read"}
    link = helm_release("hub", values={"more": "connection up\naddress edge\n"})
    assert "links-not-read" in reasons(files | {"hub.yaml": dump(link)})
    hidden = helm_release("hub", valuesFrom=[{"kind": "Secret", "name": "absent"}])
    assert "chart-not-rendered" in reasons(files | {"hub.yaml": dump(hidden)})


@rendered
def test_a_command_in_a_document_is_no_release():
    files = CHART | {"edge.yaml": dump(helm_release("edge", values=values("hub")))}
    assert_irrelevant(files, {"README.md": "helm install hub ./charts/gate --set uplink.active=true\n"}, render=True)


def _with_key(random, chart):
    """Return the files of a release of `chart` without and with an unlisted key."""
    key = unlisted_name(random)
    flux, argo = helm_release("edge", values=values("hub")), application("edge", valuesObject=values("hub"))
    entry = {"name": "edge", "values": [values("hub")]}
    command = "helm install edge ./charts/gate --set uplink.active=true,uplink.host=hub"

    def texts(option):
        return [
            ("r.yaml", dump(flux)),
            ("r.yaml", dump(argo)),
            ("helmfile.yaml", helmfile(entry)),
            ("up.sh", f"{command}{option}\n"),
        ]

    before, number = texts(""), random.randrange(4)
    source = argo["spec"]["source"]
    for places in ([flux["spec"], flux["spec"]["chart"]["spec"]], [argo["spec"], source, source["helm"]], [entry]):
        random.choice(places)[key] = "x"
    return [
        {f"{chart}-{name}": text.replace("charts/gate", f"charts/{chart}")}
        for name, text in (before[number], texts(f" --{key}=x")[number])
    ]


@rendered
@pytest.mark.parametrize("seed", seeds(2))
def test_an_unlisted_key_matters_only_in_a_release_of_a_broker(seed):
    own, changed = _with_key(Random(seed), "gate")
    assert_decides(CHART | own, changed, render=True)
    other, changed = _with_key(Random(seed), "web")
    web = {"charts/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n"}
    assert_irrelevant(CHART | own | web | other, changed, render=True)


@rendered
def test_every_option_of_helm_is_classified():
    text = "".join(subprocess.check_output(["helm", action, "--help"], text=True) for action in ("install", "upgrade"))
    options = set(re.findall(r"(?m)^ +(?:-\w, )?--([\w-]+)", text))
    assert len(options) > 40
    assert [option for option in options if allow_lists("helm")["option"].find(option) is None] == []
