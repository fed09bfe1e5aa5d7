"""Values of the official NATS chart."""

import shutil
from textwrap import indent

import pytest

from tests.support.paths import TESTS
from tests.support.repositories import check, codes, inspect, run, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

LEAF = """\
config:
  leafnodes:
    enabled: true
    merge:
      remotes:
        - url: nats-leaf://u:hunter2@hub-nats:7422
          account: WRONG
  merge:
    accounts: {A: {}}
"""
LEGACY = "leafnodes:\n  remotes:\n    - url: nats://h.example\n      account: WRONG\n"
HUB = "config:\n  cluster: {enabled: true}\n  leafnodes: {enabled: true}\n"
CHART = "apiVersion: v2\nname: app\ndependencies:\n- name: nats\n  alias: bus\n  condition: bus.enabled\n"
FLUX = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: n}\n"
FLUX += "spec:\n  chart:\n    spec:\n      chart: nats\n"
ARGO = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: n}\n"
ARGO += "spec:\n  source:\n    chart: nats\n    helm:\n"
STORE = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: v}\ndata:\n  values.yaml: |\n"
VALID = LEAF.replace("WRONG", "A")


def test_the_chart_as_a_dependency():
    shutil.copytree(TESTS / "readers/inputs/repositories/nats-helm-values", ".", dirs_exist_ok=True)
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM808", "chart/values.yaml")]


@pytest.mark.parametrize(
    "files",
    [
        {"values.yaml": LEAF},
        {"values.yaml": LEGACY + "auth: {enabled: true, basic: {accounts: {A: {}}}}\n"},
        {"values.yaml": "bus:\n" + indent(LEAF, "  "), "Chart.yaml": CHART},
        {"values.yaml": VALID + "  patch:\n  - {op: replace, path: /leafnodes/remotes/0/account, value: WRONG}\n"},
        {"values-prod.yaml": LEAF.partition("\n  merge")[0], "values.yaml": VALID},
        {"r.yaml": FLUX + "  values:\n" + indent(LEAF, "    ")},
        {"v.yaml": STORE + indent(LEAF, "    "), "r.yaml": FLUX + "  valuesFrom: [{kind: ConfigMap, name: v}]\n"},
        {"r.yaml": ARGO + "      valuesObject:\n" + indent(LEAF, " " * 8)},
        {"r.yaml": ARGO + "      values: |\n" + indent(LEAF, " " * 8)},
        {"n/values.yaml": LEAF, "apps/r.yaml": ARGO + "      valueFiles: [$values/n/values.yaml]\n"},
    ],
)
def test_a_finding_points_at_the_value(files):
    write(files)
    [finding] = check().findings
    line, column = finding.span.start
    assert (finding.code, finding.file) == ("MOM808", next(iter(files)))
    assert files[finding.file].splitlines()[line - 1][column - 1 :].startswith("WRONG")
    assert "hunter2" not in run("check", ".")[1]


@pytest.mark.parametrize(
    "files",
    [
        {"hub-values.yaml": HUB},
        {"x.yaml": HUB + "fullnameOverride: hub-nats\n"},
        {"x.yaml": HUB, "Makefile": "all:\n\thelm upgrade --install hub nats/nats \\\n\t  -f x.yaml\n"},
    ],
)
def test_releases_join_through_service_names(files):
    write(files | {"leaf-values.yaml": VALID})
    [deployment] = inspect()
    assert {"hub-nats-0", "hub-nats-1", "hub-nats-2"} < {broker["name"] for broker in deployment["brokers"]}
    assert not any(broker["external"] for broker in deployment["brokers"])
    assert codes(check()) == []


def test_gateways_do_not_depend_on_a_guessed_release_name():
    peers = "[{name: east, url: 'nats://nats.east.svc:7222'}, {name: west, url: 'nats://nats.west.svc:7222'}]"
    for name in ("east", "west"):
        write(
            {
                f"{name}.yaml": HUB.partition("  leaf")[0]
                + f"  gateway: {{enabled: true, merge: {{name: {name}, gateways: {peers}}}}}\n"
            }
        )
    report = check()
    assert (codes(report), report.summary.deployments, report.summary.brokers) == ([], 1, 6)


def test_unquoted_values_use_the_container_environment():
    write({"values.yaml": LEAF.replace("WRONG", "<< $ACCOUNT >>") + "container: {env: {ACCOUNT: A}}\n"})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(
    "text",
    [
        LEAF.replace("WRONG", "<< $ACCOUNT >>"),
        LEAF.replace("WRONG", "{$tplYaml: '{{ .Release.Name }}'}"),
        VALID + "    a$include: ./more.conf\n",
        VALID + "  cluster: {enabled: true, replicas: 9999}\n",
        VALID + "  patch:\n" + "".join(f"  - {{op: copy, from: /accounts, path: /accounts/{n}}}\n" for n in range(40)),
        VALID + "]",
    ],
    ids=["variable", "template", "include", "replicas", "copies", "syntax"],
)
def test_unknown_or_malformed_values_are_incomplete(text):
    write({"values.yaml": text})
    assert set(codes(check())) == {"MOM816 note"}


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("valueFiles: ['https://u:hunter2@git.example/leaf.yaml']", ["MOM816 note"]),
        ("valueFiles: ['https://git.example/leaf.yaml']\nignoreMissingValueFiles: true", ["MOM816 note"]),
        ("valueFiles: [leaf.yaml]", ["MOM816 note"]),
        ("valueFiles: [leaf.yaml]\nignoreMissingValueFiles: true", []),
        ("valueFiles: [values.yaml]", []),
    ],
)
def test_an_argo_values_file_outside_the_repository_is_a_gap(settings, expected):
    write({"r.yaml": ARGO + indent(settings, " " * 6) + "\n"})
    assert codes(check()) == expected
    assert "hunter2" not in run("check", ".")[1]


def test_an_argo_file_parameter_makes_its_setting_unknown():
    values = ARGO + "      valuesObject:\n" + indent(VALID, " " * 8)
    write({"r.yaml": values})
    assert verdict(check()).startswith("Proved")
    parameter = "{name: 'config.leafnodes.merge.remotes[0].url', path: $values/url.txt}"
    write({"r.yaml": f"{values}      fileParameters: [{parameter}]\n"})
    assert verdict(check()).startswith("Incomplete")


def test_a_disabled_dependency_starts_nothing():
    write({"values.yaml": "bus:\n  enabled: false\n" + indent(LEAF, "  "), "Chart.yaml": CHART})
    report = check()
    assert (codes(report), report.summary.brokers) == ([], 0)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("--set natsBox.enabled=false", []),
        ("--set a=b,config.merge.system_account=WRONG", [("MOM808", 2)]),
        ('--set config.merge.system_account="$ACCOUNT"', []),
        ("--set-json 'config.merge={}'", [("MOM816", 2)]),
        ("\nhelm install b nats/nats -f values.yaml --set config.cluster.replicas=5", [("MOM816", 3)]),
        ("--set config.merge.authorization.password=hunter2,config.merge.prot=1", [("MOM813", 2)]),
    ],
)
def test_set_options_of_a_nearby_command(options, expected):
    write({"values.yaml": HUB, "install.sh": f"helm install a nats/nats -f values.yaml \\\n {options}\n"})
    assert [(finding.code, finding.span.start.line) for finding in check().findings] == expected
    assert "hunter2" not in run("check", "--engine", "graph")[1]


@pytest.mark.parametrize(
    ("resource", "expected"),
    [
        ("{kind: Stream, spec: {name: a, subjects: [a]}}", []),
        ("{kind: Stream, spec: {name: a, mirror: {name: b}}}", ["MOM816 note"]),
        ("{kind: Service, metadata: {name: door}, spec: {ports: [{port: 1, targetPort: 7422}]}}", ["MOM816 note"]),
        ("{kind: Service, metadata: {name: door}, spec: {ports: [{port: 7422}]}}", ["MOM808 error"]),
    ],
)
def test_extra_resources(resource, expected):
    """The remote uses the wrong port, which shows only if its host resolves."""
    leaf = VALID.replace("hub-nats:7422", "door:4222")
    write({"hub-values.yaml": f"{HUB}extraResources:\n- {resource}\n", "edge-values.yaml": leaf})
    assert codes(check()) == expected
