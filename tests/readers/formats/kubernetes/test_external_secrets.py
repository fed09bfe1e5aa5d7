"""The Secrets that the External Secrets Operator writes. The precedence is that of its function `ApplyTemplate`."""

import pytest

from momlint.findings.masking.text import mask
from momlint.readers.formats.kubernetes.model.external_secrets import evaluated_template
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile
from tests.readers.formats.kubernetes.manifests import LOOP, broker, dump, links, resource, service, workload
from tests.readers.products.rabbitmq.packaging.regions import BOTH_WAYS, REGIONS, REQUIRED, edited
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

FILE = "overlays/america/upstream.yaml"
URI = "amqp://link:{{ .password }}@rabbit.europe.example.com/freight"
OTHER = "amqp://link:{{ .password }}@rabbit.asia.example.com/freight"
HOLDER = resource("ConfigMap", "templates", data={"uri": URI, "all": f"uri: {URI}\n"})
LITERAL = {"literal": f"uri: {URI}\n"}


def external_secret(own_name="upstream", data=(), **target):
    spec = {"target": target, "data": [{"secretKey": key} for key in ("password", *data)]}
    return resource("ExternalSecret", own_name, spec=spec) | {"apiVersion": "external-secrets.io/v1"}


def from_holder(key, name="templates", **item):
    return {"configMap": {"name": name, "items": [{"key": key, **item}]}}


@pytest.mark.parametrize(
    ("template", "output"),
    [
        ("a{{ .b }}c", "a<b>c"),
        ('a{{index . "b-c" | toString}}', "a<b-c>"),
        ("a \n{{- .b -}}\n c", "a<b>c"),
        ('{{ "}}" }}{{/* }} */}}{{ $a := .b }}', "}}"),
        ('{{ .b | default "hunter2" }}', "<b_default>"),
        ("{{ if .b }}a{{ end }}", None),
        ("a{{ .b", None),
    ],
)
def test_template_output(template, output):
    result = evaluated_template(PackagingFile("a", Text(template), ".").whole(), "<{}>".format)
    assert (result and result.value) == output


@pytest.mark.parametrize("render", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.slow
def test_an_unknown_password_is_an_assumption(render):
    if render:
        require_renderers()
    write(REQUIRED)
    text = verdict(check(render=render))
    assert text.startswith("Proved")
    assert "log in" in text


@pytest.mark.parametrize(
    "objects",
    [
        [external_secret("other", name="upstream", template={"data": {"uri": URI}})],
        [external_secret(template={"templateFrom": [LITERAL]})],
        [external_secret(template={"templateFrom": [from_holder("uri")]}), HOLDER],
        [external_secret(template={"templateFrom": [from_holder("all", templateAs="KeysAndValues")]}), HOLDER],
        [external_secret(template={"templateFrom": [{"literal": f"uri: {OTHER}"}], "data": {"uri": URI}})],
        [external_secret(data=["uri"], template={"mergePolicy": "Merge", "data": {"uri": URI}})],
        [external_secret(template={"data": {"uri": URI}}), resource("Secret", "upstream", stringData={"uri": OTHER})],
    ],
)
@pytest.mark.slow
def test_a_template_links_the_regions(objects):
    write(REGIONS | {FILE: dump(*objects)})
    assert links() == BOTH_WAYS


@pytest.mark.parametrize(
    "objects",
    [
        [external_secret(template={"data": {"uri": "amqp://link:{{ .password }}@{{ .host }}/freight"}})],
        [external_secret(template={"data": {"uri": f"{{{{ if .password }}}}{URI}{{{{ end }}}}"}})],
        [external_secret(data=["uri"])],
        [external_secret(template={"data": {"uri": URI}}, creationPolicy="None")],
        [external_secret(template={"templateFrom": [LITERAL | {"target": "Annotations"}]})],
        [
            external_secret(
                template={"templateFrom": [LITERAL, from_holder("all", "absent", templateAs="KeysAndValues")]}
            )
        ],
        [external_secret(template={"templateFrom": [LITERAL, {"literal": "{{ .key }}: a"}]})],
        [external_secret(template={"data": {"uri": [URI]}})],
        [
            external_secret(
                data=["uri"], creationPolicy="Merge", template={"mergePolicy": "Merge", "data": {"a": "b"}}
            ),
            resource("Secret", "upstream", stringData={"uri": "amqp://rabbit.europe.example.com/freight"}),
        ],
    ],
)
@pytest.mark.slow
def test_an_unknown_host_stays_unknown(objects):
    write(REQUIRED | {FILE: dump(*objects)})
    report = check()
    assert "MOM816 note" in codes(report)
    assert not verdict(report).startswith("Proved")


@pytest.mark.slow
def test_a_variable_replaces_the_whole_uri():
    write(edited(REGIONS, FILE, "rabbit.europe", "rabbit.asia"))
    assert links("--var", "upstream_uri=amqp://elsewhere.example.org") != links()


@pytest.mark.slow
def test_a_patch_that_was_not_applied_hides_the_template():
    patch = "  - target: {kind: ExternalSecret}\n    path: patch.yaml\n    options: {allowNameChange: true}\n"
    files = edited(REQUIRED, "overlays/america/kustomization.yaml", "patches:\n", f"patches:\n{patch}")
    write(files | {"overlays/america/patch.yaml": dump(external_secret("renamed"))})
    assert not verdict(check()).startswith("Proved")


@pytest.mark.parametrize("is_in_config_map", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_broker_mounts_a_templated_config(is_in_config_map):
    config = {"mosquitto.conf": mosquitto("hub", more="remote_username a\nremote_password {{ .password }}\n")}
    template = {"templateFrom": [from_holder("mosquitto.conf")]} if is_in_config_map else {"data": config}
    files = {
        "hub.yaml": dump(*broker("hub", "edge")),
        "edge.yaml": dump(workload("edge", volume={"secret": {"secretName": "edge"}}), service("edge")),
        "secret.yaml": dump(external_secret("edge", template=template)),
    }
    if is_in_config_map:
        files["templates.yaml"] = dump(resource("ConfigMap", "templates", data=config))
    write(files)
    assert codes(check()) == LOOP


def test_a_masked_template_keeps_its_host():
    assert mask(f"uri: {URI}") == "uri: amqp://***@rabbit.europe.example.com/freight"
    assert mask("uri: amqp://{{ .user }}:hunter2@rabbit") == "uri: amqp://***@rabbit"


@pytest.mark.slow
def test_no_output_has_a_literal_secret():
    line = 'data: {note: hunter2, uri: "amqp://{{ .user }}:hunter2@rabbit.europe.example.com/"}'
    write(edited(REQUIRED, FILE, f'data:\n        uri: "{URI}"', line))
    outputs = [run("check")[1], run("check", "--format", "sarif")[1], run("inspect", ".")[1]]
    assert "data: {note:" in outputs[0]
    assert "hunter2" not in "".join(outputs)
