"""A fault that depends on a guess is at most a warning, and a proof names its guesses."""

import pytest

from tests.readers.formats.helm.charts import ERROR, RIGHT, WARNING, WRONG, chart, checked, faults, with_helm
from tests.support.repositories import verdict

NAMED = "{{ .Release.Name }}-mq"
FULL_NAME = '{{ contains "post" .Release.Name | ternary .Release.Name (print .Release.Name "-post") }}-mq'
OLD_CLUSTER = '{{ semverCompare "<1.25-0" .Capabilities.KubeVersion.Version | ternary 4222 4300 }}'
HAS_API = '{{ if .Capabilities.APIVersions.Has "example.org/v1" }}4222{{ else }}4300{{ end }}'
LOOKED_UP = '{{ with lookup "v1" "Secret" "a" "b" }}{{ .data.port | b64dec }}{{ else }}4300{{ end }}'
REFUSES_OTHER_SITES = '{{ if ne .Values.site "north" }}{{ fail "site must be north" }}{{ end }}'


@with_helm
@pytest.mark.parametrize(
    ("files", "option", "settled"),
    [
        (chart("url: nats://east-mq:4222\n", broker=NAMED), "HELM_RELEASE", "west"),
        (chart("url: nats://east-post-mq:4222\n", broker=FULL_NAME), "HELM_RELEASE", "west"),
        (chart(address=f"nats://mq:{OLD_CLUSTER}"), "HELM_KUBE_VERSION", "1.30.0"),
        (chart(address=f"nats://mq:{HAS_API}"), "HELM_API_VERSIONS", "other.org/v1"),
    ],
    ids=["name", "full name", "version", "api"],
)
def test_a_fault_that_depends_on_a_guess_names_the_option_that_settles_it(files, option, settled):
    report = checked(files)
    assert faults(report) == WARNING
    assert f"--var {option}=" in report.findings[0].help
    assert faults(checked(files, variables={option: settled})) == ERROR


@with_helm
def test_a_fault_that_depends_on_lookup_is_a_warning():
    report = checked(chart(address=f"nats://mq:{LOOKED_UP}"))
    assert faults(report) == WARNING
    assert "`lookup`" in report.findings[0].help


@with_helm
def test_any_other_fault_stays_an_error():
    unrelated = f'"{OLD_CLUSTER} {HAS_API} {LOOKED_UP} {{{{ .Release.Namespace }}}}"'
    assert faults(checked(chart(address=f"nats://{NAMED}:4300", broker=NAMED, more=unrelated))) == ERROR
    assert faults(checked(chart("url: nats://post-nq:4222\n", broker=NAMED))) == ERROR


@with_helm
def test_a_command_states_the_facts_of_the_cluster():
    command = "helm template a ./post --kube-version 1.30.0 -a example.org/v1 | kubectl apply -f -\n"
    assert faults(checked(chart(address=f"nats://mq:{OLD_CLUSTER}") | {"up.sh": command})) == ERROR
    assert faults(checked(chart(address=f"nats://mq:{HAS_API}"))) == []


@with_helm
def test_a_proof_names_its_values_and_its_guesses():
    report = checked(chart(address=f"nats://{NAMED}:4222", broker=NAMED))
    assert "Helm values: post/values.yaml." in verdict(report)
    assert "The release is called `post`" in verdict(report)
    assert "release-name" in dict(report.verdict.assumptions)
    assert "release-name" not in dict(checked({"up.sh": "helm install a ./post\n"}).verdict.assumptions)


@with_helm
@pytest.mark.parametrize(
    ("files", "values"),
    [
        ({"up.sh": "helm install a ./post --set site=north -f absent.yaml\n"}, "the readable values of `up.sh`"),
        ({"post/values.yaml": WRONG + "site: north\n", "post/values-dev.yaml": "site: moon\n"}, "its defaults"),
        ({"post/ci/a-values.yaml": "site: north\n"}, "the test values in `post/ci/a-values.yaml`"),
    ],
    ids=["readable", "defaults", "ci"],
)
def test_guessed_values_give_a_warning_and_the_release_stays_unread(files, values):
    report = checked(chart(WRONG + "site: ''\n", other=REFUSES_OTHER_SITES) | files)
    assert faults(report) == WARNING
    assert any(values in finding.help for finding in report.findings)
    assert report.verdict.status != "proved"
    assert {entry.name for entry in report.verdict.census if entry.outcome == "unread"} == {"mq", "courier"}


@with_helm
def test_no_values_are_guessed_if_a_release_renders():
    files = {"post/values-prod.yaml": "site: north\n", "post/ci/a-values.yaml": WRONG + "site: north\n"}
    report = checked(chart(RIGHT + "site: ''\n", other=REFUSES_OTHER_SITES) | files)
    assert (faults(report), report.verdict.status) == ([], "proved")


@with_helm
def test_a_service_counts_once_across_variants():
    files = {f"post/values-{name}.yaml": f"other: {name}\n" for name in ("dev", "prod")}
    report = checked(chart(RIGHT + "other: none\n", more="{{ .Values.other }}") | files)
    assert len(report.verdict.deployments) == 2
    assert verdict(report).startswith("Proved: 1 service reaches its broker.")


@pytest.mark.usefixtures("repository")
def test_a_deployment_with_only_unread_services_is_not_proved(monkeypatch):
    monkeypatch.setenv("PATH", "")
    metadata = "dependencies: [{name: kafka, version: 30.1.8, repository: 'https://charts.example/bitnami'}]\n"
    files = chart("url: post-kafka:9092\n", metadata=metadata)
    client = files["post/templates/courier.yaml"].replace("NATS_URL", "KAFKA_BOOTSTRAP_SERVERS")
    report = checked(files | {"post/templates/mq.yaml": "", "post/templates/courier.yaml": client})
    assert (report.summary.brokers, report.verdict.status) == (1, "incomplete")
    assert "install Helm" in report.findings[0].help
