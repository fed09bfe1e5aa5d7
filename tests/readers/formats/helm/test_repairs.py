"""momlint repairs its copy of a chart that Helm refuses. What a repair cannot know stays unknown."""

import pytest

from momlint.readers.formats.helm.private_copy import allowed_versions
from momlint.readers.formats.kubernetes.rendering.programs import masked_reason
from tests.readers.formats.helm.charts import ERROR, RIGHT, WRONG, chart, checked, dependencies, faults, with_helm
from tests.support.repositories import verdict

DATABASE = dependencies("db")
BITNAMI = dependencies("common", origin="oci://registry.example/bitnamicharts")
TOO_NEW = '{{ if semverCompare ">=1.29-0" .Capabilities.KubeVersion.Version }}{{ fail "too new" }}{{ end }}'
REPAIRED = {
    "kubeVersion": chart(metadata="kubeVersion: '>=1.20.0-0 <1.29.0-0'\n"),
    "refused version": chart(other=TOO_NEW),
    "required": chart(more='{{ required "give a" .Values.a }}{{ .Values.b | required "give b" }}'),
    "computed required": chart(more='{{ required (printf "give %s" "a") (get .Values "a") }}'),
    "default of a dependency": chart(metadata=DATABASE, more='{{ index .Values "db" "service" "port" }}'),
    "disabled dependency": chart(
        WRONG + "useCache: false\n",
        metadata=dependencies("cache", condition="useCache"),
        more='{{ include "cache.uri" . }}',
    ),
    "computed helper": chart(metadata=DATABASE, more='{{ include (print "db" ".host") . }}'),
    "common": chart(
        metadata=BITNAMI,
        broker='{{ include "common.names.fullname" . }}',
        address='{{ include "common.tplvalues.render" (dict "value" "nats://{{ .Release.Name }}:4300" "context" $) }}',
    ),
}


@with_helm
@pytest.mark.parametrize("name", REPAIRED)
@pytest.mark.sample(3)
def test_a_repaired_chart_keeps_its_errors(name):
    assert faults(checked(REPAIRED[name])) == ERROR


@with_helm
@pytest.mark.parametrize(
    "files",
    [
        chart(address="nats://mq:{{ .Values.port }}", other='# {{ required "give a port" .Values.port }}'),
        chart(address='nats://mq:{{ required "give a port" .Values.port | int | add 1 }}'),
        chart(address='nats://mq:{{ if eq (required "x" .Values.mode) "a" }}4222{{ else }}4300{{ end }}'),
        chart(address="nats://mq:{{ .Values.db.port }}", metadata=DATABASE),
        chart(address='nats://mq:{{ if include "db.isOn" . }}4300{{ else }}4222{{ end }}', metadata=DATABASE),
    ],
    ids=["printed elsewhere", "computed", "compared", "default", "helper"],
)
@pytest.mark.sample(2)
def test_an_unknown_value_gives_no_fault(files):
    assert faults(checked(files)) == []


@with_helm
@pytest.mark.parametrize("refusal", ['fail "choose a site first"', 'required "choose a site first" nil'])
def test_a_refusal_is_never_skipped_and_stays_readable(refusal):
    report = checked(chart(other=f"{{{{ {refusal} }}}}"))
    assert (faults(report), report.verdict.status) == ([], "incomplete")
    assert "choose a site first" in report.findings[0].message


@with_helm
def test_an_unknown_block_counts_only_where_a_check_reads_it():
    def with_block(template, line, indent):
        files = chart(metadata=DATABASE)
        block = f'{line}\n{{{{- include "db.block" . | nindent {indent} }}}}'
        return checked(files | {template: files[template].replace(line, block, 1)})

    assert faults(with_block("post/templates/courier.yaml", "        app: courier", 8)) == ERROR
    report = with_block("post/templates/courier.yaml", "value: {{ .Values.url }}", 12)
    assert (faults(report), report.verdict.status) == ([], "incomplete")
    assert "MOM808 error" not in faults(with_block("post/templates/mq.yaml", "    - port: 4222", 4))


@with_helm
def test_the_stand_ins_for_common_print_matching_labels():
    files = chart(RIGHT + "extra: {tier: mq}\n", metadata=BITNAMI)
    arguments = '(dict "customLabels" .Values.extra "context" $)'
    broker = files["post/templates/mq.yaml"].replace(
        " {app: mq}", f' {{{{- include "common.labels.matchLabels" {arguments} | nindent 6 }}}}'
    )
    broker = broker.replace("app: mq", '{{- include "common.labels.standard" . | nindent 8 }}')
    image = '{{ include "common.images.image" (dict "imageRoot" (dict "repository" "nats" "tag" "2.10")) }}'
    report = checked(files | {"post/templates/mq.yaml": broker.replace("nats:2.10", image)})
    assert verdict(report).startswith("Proved: 1 service reaches")


@pytest.mark.parametrize(
    ("constraint", "newest"),
    [(">=1.26.0-0 <1.31.0-0", "1.30.0"), ("<= 1.27.4", "1.27.4"), ("~1.28.0", "1.28.0"), ("> 1.40", "1.41.0")],
)
def test_the_newest_allowed_version_comes_first(constraint, newest):
    assert allowed_versions(constraint)[0] == newest


def test_an_error_shows_the_words_of_the_chart_and_no_value():
    files = {"chart/values.yaml": b"login: opensesame\n", "chart/templates/a.yaml": b'fail "weak login chosen: %s"'}
    printed = "Error: weak login chosen: opensesame OPENSESAME b3BlbnNlc2FtZQ=="
    assert masked_reason(printed, files) == "weak login chosen: ***"


@with_helm
@pytest.mark.parametrize("values", ["url: x\n", "nats:\n  config:\n    jetstream: {enabled: true}\n"])
def test_an_absent_nats_chart_is_named_after_the_release(values):
    def with_port(port):
        files = chart(values, metadata=dependencies("nats"), address=f"nats://{{{{ .Release.Name }}}}-nats:{port}")
        return checked(files | {"post/templates/mq.yaml": ""})

    assert verdict(with_port(4222)).startswith("Proved: 1 service reaches")
    assert faults(with_port(4300)) == ERROR


@with_helm
def test_another_publishers_nats_chart_is_unread():
    files = chart(RIGHT, metadata=dependencies("nats", origin="@stable"), address="nats://post-nats-client:4222")
    report = checked(files | {"post/templates/mq.yaml": ""})
    assert (faults(report), report.verdict.status) == ([], "incomplete")
