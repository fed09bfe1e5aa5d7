"""Input that a format's reader skips makes the result incomplete, and unrelated input does not."""

import shutil

import pytest

from momlint.readers.formats.kubernetes import projects
from momlint.source.workspace import ReadTimeout
from tests.support.paths import CHECKOUT
from tests.support.repositories import check, codes, mosquitto, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

EXAMPLES = CHECKOUT / "examples"
SHOVEL = """rabbitmqctl set_parameter shovel s '{"src-uri":"amqp://","src-queue":"q","dest-uri":"amqp://b"}'"""
PLAY = "- hosts: all\n  post_tasks:\n    - template: {src: mosquitto.conf, dest: /etc/mosquitto/mosquitto.conf}\n"
#: A variable file can redirect this bridge.
TEMPLATE = mosquitto("{{ upstream | default('cloud.example') }}")


def notes(report):
    assert report.summary.complete == (not report.findings)
    return [(finding.code, finding.file, finding.span.start.line) for finding in report.findings]


@pytest.mark.parametrize(
    ("more", "lines"),
    [
        (f"  handlers:\n    - shell: {SHOVEL}\n", [5]),
        (f"  tasks:\n    - block: [ping: ]\n      rescue:\n        - shell: {SHOVEL}\n", [7]),
        (f"  vars:\n    link: {SHOVEL}\n  tasks:\n    - shell: '{{{{ link }}}}'\n", [5]),
        ("  vars_files: [bridges.yml]\n", [4]),
        ("  vars_files: [secrets.yml]\n", []),
        ("  tasks:\n    - include_vars: bridges.yml\n", [5]),
        ("  tasks:\n    - include_vars: {dir: bridges}\n", [5]),
        ("  tasks:\n    - include_vars: {dir: templates}\n", []),
        ("  tasks:\n    - include_vars: secrets.yml\n", []),
        ("  tasks:\n    - {include_vars: bridges.yml, when: false}\n", []),
        ("  tasks:\n    - {include_vars: '{{ item }}', with_fileglob: [vars/*.yml]}\n", []),
        ("- hosts: all\n  tasks:\n    - include_vars: web.yml\n", []),
        ("- hosts: all\n  vars_files: [web.yml]\n", []),
        ("  handlers:\n    - service: {name: mosquitto, state: restarted}\n", []),
    ],
)
def test_skipped_parts_of_a_playbook(more, lines):
    write({"hosts": "[brokers]\na\n", "site.yml": PLAY + more, "templates/mosquitto.conf": TEMPLATE})
    assert notes(check()) == [("MOM816", "site.yml", line) for line in lines]


def test_a_missing_variable_file_cannot_change_a_config_without_variables():
    play = PLAY + "  vars_files: [bridges.yml]\n"
    write({"hosts": "[brokers]\na\n", "site.yml": play, "templates/mosquitto.conf": mosquitto("cloud.example")})
    assert notes(check()) == []


def test_an_unread_script_in_a_generated_config_map():
    shutil.copytree(EXAMPLES / "formats/kustomize/base", "base")
    generator = "resources: [edge.yaml, hub.yaml]\nconfigMapGenerator: [{name: links, files: [link.sh]}]\n"
    write({"kustomization.yaml": generator, "link.sh": SHOVEL}, "base")
    assert notes(check()) == [("MOM816", "base/link.sh", 1)]


def test_an_unknown_rabbitmqctl_command_with_a_shovel():
    write({"setup.sh": "rabbitmqctl add_vhost v\n" + SHOVEL.replace("set_parameter", "$ACTION")})
    assert notes(check()) == [("MOM816", "setup.sh", 2)]


def test_var_sets_the_size_of_an_artemis_resource():
    head = "apiVersion: broker.amq.io/v1beta1\nkind: ActiveMQArtemis\nmetadata: {name: a}\n"
    write({"a.yaml": head + "spec:\n  deploymentPlan:\n    size: ${N}\n"})
    assert [finding.help for finding in check().findings] == ["set it with `--var N=VALUE`"]
    report = check(variables={"N": "2"})
    assert (codes(report), report.summary.brokers) == ([], 2)


@pytest.mark.parametrize("engine", ["RABBITMQ", "ACTIVEMQ"])
def test_an_associated_configuration_matters_only_for_activemq(engine):
    template = (
        f"Resources:\n  B: {{Type: AWS::AmazonMQ::Broker, Properties: {{EngineType: {engine}}}}}\n"
        "  A: {Type: AWS::AmazonMQ::ConfigurationAssociation, Properties: {Broker: !Ref B, Configuration: {Id: c}}}\n"
    )
    write({"stack.yaml": template, "mosquitto.conf": mosquitto()})
    message = "the broker configuration depends on a resource outside this template, which momlint cannot evaluate"
    assert [finding.message for finding in check().findings] == ([message] if engine == "ACTIVEMQ" else [])


@pytest.mark.parametrize(
    ("is_slow", "expected"),
    [
        (lambda files: len(files) > 1, ["MOM901"]),
        (lambda files: "other.yaml" in files, ["MOM801", "MOM901"]),
    ],
    ids=["all files together", "one file"],
)
def test_manifests_stay_together_after_a_timeout(is_slow, expected, monkeypatch):
    for name in ("edge", "hub"):
        documents = (EXAMPLES / f"formats/kubernetes/{name}.yaml").read_text().split("---\n")
        write({f"{name}-{number}.yaml": text for number, text in enumerate(documents)})
    write({"other.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: other}\n"})
    read = projects.read

    def slow_read(files, *arguments, **options):
        if is_slow(files):
            raise ReadTimeout("reading it takes longer than 2 s")
        return read(files, *arguments, **options)

    monkeypatch.setattr(projects, "read", slow_read)
    assert sorted(finding.code for finding in check().findings) == expected


@pytest.mark.parametrize("has_hcl", [False, True])
@pytest.mark.parametrize(
    ("resource", "is_reported"),
    [
        ("rabbitmq_shovel", True),
        ("rabbitmq_binding", True),
        ("aws_mq_configuration", True),
        ("aws_msk_replicator", True),
        ("aws_s3_bucket", False),
    ],
)
def test_broker_resources_in_terraform_json(resource, is_reported, has_hcl):
    write({"a.conf": mosquitto("b"), "infra/main.tf.json": f'{{"resource": {{"{resource}": [{{"a": {{}}}}]}}}}'})
    write({"infra/variables.tf": 'variable "mq" {}\n'} if has_hcl else {})
    assert notes(check()) == [("MOM816", "infra/main.tf.json", 1)] * is_reported


@pytest.mark.parametrize(
    ("name", "text", "lines"),
    [
        ("b.conf.prototype", mosquitto("a"), [2]),
        ("nats.conf.node2", "cluster {\n  routes = [nats-route://a:6222]\n}\n", [1]),
        ("activemq.xml.prod", '<networkConnector uri="static:(tcp://a:61616)"/>\n', [1]),
        ("mm2.properties.dr", "clusters = a, b\na->b.enabled = true\n", [2]),
        ("definitions.json.prod", '{"parameters": [{"component": "shovel"}]}', [1]),
        ("mosquitto.conf.prod", mosquitto(), []),
        ("b.conf_template", mosquitto("a"), [2]),
        ("b.conf-site2", mosquitto("a"), [2]),
        ("b.conf_old", mosquitto("a"), []),
        ("b.conf.bak", mosquitto("a"), []),
        ("b.conf.example", mosquitto("a"), []),
        ("b.conf.dpkg-old", mosquitto("a"), []),
        ("b.conf.20240101", mosquitto("a"), []),
        ("b.config.js", mosquitto("a"), []),
    ],
)
def test_links_in_a_config_with_an_extra_suffix(name, text, lines):
    write({"a.conf": mosquitto("b"), name: text})
    assert notes(check()) == [("MOM816", name, line) for line in lines]


@pytest.mark.parametrize(
    ("name", "text", "lines"),
    [
        ("resources.yml", "Orders:\n  Type: AWS::SNS::Subscription\n", [2]),
        ("rules.json", '{"Orders": {"Type": "AWS::Events::Rule"}}', [1]),
        ("resources.yml", "Orders:\n  Type: AWS::SQS::Queue\n", []),
        ("resources.yml", "# Type: AWS::Events::Rule\n", []),
    ],
)
def test_aws_links_outside_a_template(name, text, lines):
    write({"a.conf": mosquitto("b"), name: text})
    assert notes(check()) == [("MOM816", name, line) for line in lines]


@pytest.mark.parametrize(
    ("name", "last", "lines"),
    [
        ("compose.yml", "", [2]),
        ("compose.yml", "rm compose.yml", [10]),
        ("stack.yaml", "", [2]),
        ("notes.txt", "", []),
    ],
)
def test_a_set_up_script_that_writes_its_compose_file(name, last, lines):
    services = "services:\n  a:\n    image: rabbitmq\n  b:\n    image: rabbitmq\n"
    write({"up.sh": f"#!/bin/sh\ncat > {name} <<EOF\n{services}EOF\ndocker compose exec a {SHOVEL}\n{last}\n"})
    assert notes(check()) == [("MOM816", "up.sh", line) for line in lines]


def test_a_mounted_config_with_an_extra_suffix_is_read():
    service = "{image: eclipse-mosquitto, volumes: ['./a.conf.prod:/mosquitto/config/mosquitto.conf']}"
    write({"compose.yaml": f"services:\n  a: {service}\n", "a.conf.prod": mosquitto("cloud.example")})
    report = check()
    assert (notes(report), report.summary.links) == ([], 1)


@pytest.mark.parametrize("text", ["resources:\n\t- ../{}\n", "resource: [../{}]\n"])
@pytest.mark.parametrize(("base", "is_reported"), [("base", True), ("web", False)])
def test_a_malformed_overlay_is_reported_if_its_base_has_brokers(text, base, is_reported):
    shutil.copytree(EXAMPLES / "formats/kustomize/base", "base")
    write({"web/kustomization.yaml": "resources: []\n", "prod/kustomization.yaml": text.format(base)})
    assert [note[:2] for note in notes(check())] == [("MOM816", "prod/kustomization.yaml")] * is_reported


def test_a_role_without_a_playbook_reports_a_missing_variable_file():
    tasks = "- include_vars: bridges.yml\n- template: {src: mosquitto.conf, dest: /etc/mosquitto/mosquitto.conf}\n"
    write({"tasks/main.yml": tasks, "templates/mosquitto.conf": TEMPLATE})
    assert notes(check()) == [("MOM816", "tasks/main.yml", 1)]
