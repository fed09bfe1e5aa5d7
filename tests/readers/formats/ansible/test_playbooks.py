"""Ansible inventories, playbooks and roles."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.readers.formats.ansible.projects import read
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.ansible.evaluation import installed
from tests.support.budget import SCALE
from tests.support.repositories import check, codes, inspect, run, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

ORACLE = Path(__file__).parent / "oracle"
TASKS, TEMPLATE = "roles/r/tasks/main.yml", "roles/r/templates/b.conf.j2"
BRIDGE = "connection to-{{ peer }}\naddress {{ peer }}:1883\ntopic t/# out\n"
INSTALL = "- template: {src: b.conf.j2, dest: /etc/mosquitto/conf.d/b.conf}\n"
LOOP = {
    "hosts": "[brokers]\na peer=b\nb peer=a\n",
    "site.yml": "- hosts: brokers\n  roles: [r]\n",
    TASKS: INSTALL,
    TEMPLATE: BRIDGE,
}
VAULT = "$ANSIBLE_VAULT;1.1;AES256"


def test_rendering_equals_the_recorded_output_of_ansible(monkeypatch):
    monkeypatch.chdir(ORACLE)
    written = {
        Path(path).name: text
        for files in installed("site.yml", "inventory/hosts").values()
        for path, text in files.items()
    }
    assert sorted(written) == ["mqtt-e08.conf", "mqtt-hub.conf"]
    for name, text in written.items():
        assert text == Path("expected", name).read_text()


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r"])
def test_a_finding_points_into_the_template(end):
    write({name: text.replace("\n", end) for name, text in LOOP.items()})
    [finding] = check().findings
    assert (finding.code, finding.file, finding.span) == ("MOM801", TEMPLATE, ((3, 1), (3, 14)))


@pytest.mark.parametrize(
    "changes",
    [
        {"hosts": "all:\n  children:\n    brokers:\n      hosts:\n        a: {peer: b}\n        b: {peer: a}\n"},
        {TASKS: "- include_tasks: more.yml\n", "roles/r/tasks/more.yml": INSTALL},
        {
            TEMPLATE: "",
            TASKS: "- copy:\n    dest: /etc/mosquitto/mosquitto.conf\n    content: "
            + repr(f"listener 1883\nallow_anonymous true\n{BRIDGE}").replace("'", '"'),
        },
        {
            TEMPLATE: "",
            TASKS: "- blockinfile:\n    path: /etc/mosquitto/mosquitto.conf\n    block: "
            + repr(BRIDGE).replace("'", '"'),
        },
        {TASKS: "- template: src={{ item }}.j2 dest=/etc/mosquitto/conf.d/{{ item }}\n  loop: [b.conf]\n"},
        {TEMPLATE: BRIDGE + "{% if ansible_memtotal_mb > 9 %}\nmax_queued_messages 9\n{% endif %}\n"},
        {TEMPLATE: BRIDGE + "remote_username u\nremote_password {{ key }}\n", "group_vars/all/vault.yml": VAULT},
    ],
)
def test_other_spellings_have_the_same_loop(changes):
    write(LOOP | changes)
    assert codes(check()) == ["MOM801 error"]


@pytest.mark.parametrize(
    ("changes", "file", "words"),
    [
        ({TASKS: INSTALL + "  when: ansible_os_family == 'Debian'\n"}, TASKS, "ansible_os_family"),
        ({TASKS: INSTALL + "  loop: '{{ bridges }}'\n"}, TASKS, "bridges"),
        ({TEMPLATE: "{% if ansible_fqdn %}\n" + BRIDGE + "{% endif %}\n"}, TEMPLATE, "ansible_fqdn"),
        ({"host_vars/a.yml": f"peer: !vault |\n  {VAULT}\n  3132\n"}, TEMPLATE, "`peer`"),
        ({"host_vars/a.yml": "peer: \"{{ lookup('env', 'HOME') }}\"\n"}, TEMPLATE, "`peer`"),
        ({TEMPLATE: BRIDGE + "{% if %}"}, TEMPLATE, "not valid Jinja"),
        ({TASKS: "- template: [mosquitto\n"}, TASKS, "not valid YAML"),
        ({TASKS: "- include_tasks: main.yml\n" + INSTALL}, "site.yml", "nested"),
        ({"hosts": "[mqtt]\nh[1:999999999]\n"}, "hosts", "2,000 hosts"),
        ({"site.yml": "- hosts: all\n  roles: [acme.mosquitto]\n"}, "site.yml", "not in the repository"),
    ],
)
def test_unknown_or_malformed_input_is_incomplete(changes, file, words):
    write(LOOP | changes)
    report = check()
    assert set(codes(report)) == {"MOM816 note"}
    assert any(finding.file == file and words in finding.message for finding in report.findings)


def test_a_false_condition_skips_the_task():
    write(LOOP | {TASKS: INSTALL + "  when: inventory_hostname == 'a'\n"})
    assert verdict(check()).startswith("Proved")


def test_a_comment_in_the_template_suppresses_a_finding():
    write(LOOP | {TEMPLATE: BRIDGE.replace("topic", "# momlint: ignore[MOM801]\ntopic")})
    assert codes(check()) == []


def test_inventories_are_separate_deployments():
    write({name.replace("hosts", "production"): text for name, text in LOOP.items()} | {"staging.ini": LOOP["hosts"]})
    assert [[broker["name"] for broker in deployment["brokers"]] for deployment in inspect()] == [
        ["a", "b"],
        ["a", "b"],
    ]


def test_a_role_without_an_inventory_uses_its_defaults():
    write({TASKS: INSTALL, TEMPLATE: BRIDGE, "roles/r/defaults/main.yml": "peer: cloud.example\n"})
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ("/opt/n/n.conf", "port: 4222\ncluster {\nport: 6222\nroutes: [nats://{{ peer }}:6222]\n}\n"),
        (
            "/opt/amq/conf/activemq.xml",
            '<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{{ inventory_hostname }}">'
            '<networkConnectors><networkConnector uri="static:(tcp://{{ peer }}:61616)"/></networkConnectors></broker>',
        ),
        (
            "/srv/b/etc/broker.xml",
            '<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core"><connectors><connector name="p">'
            'tcp://{{ peer }}:61616</connector></connectors><cluster-connections><cluster-connection name="c">'
            "<static-connectors><connector-ref>p</connector-ref></static-connectors></cluster-connection>"
            "</cluster-connections></core></configuration>",
        ),
        (
            "/etc/vernemq/vernemq.conf",
            "plugins.vmq_bridge = on\nvmq_bridge.tcp.x = {{ peer }}:1883\nvmq_bridge.tcp.x.topic.1 = t out\n",
        ),
        (
            "/etc/kafka/mm2.properties",
            "clusters=a,b\na.bootstrap.servers=a:1\nb.bootstrap.servers=b:1\na->b.enabled=true\n",
        ),
    ],
)
def test_other_products_are_linked(path, text):
    write(LOOP | {TASKS: f"- template: src=b.conf.j2 dest={path}\n", TEMPLATE: text})
    [deployment] = inspect()
    assert deployment["complete"]
    assert {frozenset((link["from"], link["to"])) for link in deployment["links"]} == {frozenset("ab")}


SHOVELS = """\
- community.rabbitmq.rabbitmq_exchange: {name: x, type: topic}
- rabbitmq_queue: name=q
- rabbitmq_binding: {name: x, dest: q, type: queue}
- rabbitmq_policy: {name: p, pattern: ^z, tags: {max-length: 5}}
- rabbitmq_parameter:
    component: shovel
    login_password: hunter2
    name: s
    value: '{"src-uri": "amqp://", "src-queue": "q", "dest-uri": "amqp://u:hunter2@{{ peer }}", "dest-exchange": "x"}'
"""


def test_rabbitmq_modules_define_links():
    write(LOOP | {TASKS: SHOVELS, TEMPLATE: ""})
    assert codes(check()) == ["MOM801 error"]
    assert "hunter2" not in run("check", ".")[1]


def test_a_shell_task_with_links_is_not_ignored():
    task = "- command: rabbitmqctl set_parameter federation-upstream u '{}'\n"
    write(LOOP | {TASKS: INSTALL + task})
    assert codes(check()) == ["MOM801 error", "MOM816 note"]


@pytest.mark.parametrize(
    "changes",
    [
        {"hosts": "[mqtt]\na ansible_become_pass=hunter2 ansible_password=hunter2 broken\n"},
        {"group_vars/all.yml": "mqtt_bridge_password: hunter2\n]\n"},
        {TEMPLATE: BRIDGE.replace("topic", "remote_password {{ key | default('hunter2') }}\ntopic")},
    ],
)
def test_secrets_are_masked(changes):
    write(LOOP | changes)
    output = run("check", ".")[1]
    assert "MOM8" in output
    assert "hunter2" not in output


def test_mutations_keep_problems_inside_their_files():
    files = {str(path.relative_to(ORACLE)): path.read_text() for path in sorted(ORACLE.rglob("*")) if path.is_file()}
    files[TASKS] += SHOVELS + INSTALL.replace("b.conf.j2", "t.j2")
    write(files)
    generator = random.Random(27)
    for _ in range(20 * SCALE):
        name = generator.choice([TASKS, "site.yml", "inventory/hosts", "roles/r/templates/t.j2"])
        text = files[name]
        start, other = generator.randrange(len(text)), generator.randrange(len(text))
        insert = generator.choice([text[other : other + 9], "", "[]", "{}", "\0", "{{ x }}", "\n", "~", "9" * 30])
        write({name: text[:start] + insert + text[start + generator.randrange(9) :]})
        for project in read(["site.yml"], Access("."), {}, known_products()):
            assert all(
                problem.span.start.line <= len(project.texts[problem.file].starts) for problem in project.problems
            )
        write({name: text})


@pytest.mark.parametrize("first", ["missing.yml", "{{ ansible_os_family }}.yml", "os-{{ ansible_os_family }}.yml"])
@pytest.mark.parametrize(("pattern", "expected"), [("t", ["MOM801 error"]), ("{{ peer }}", [])])
def test_first_found_accepts_files_and_paths(first, pattern, expected):
    terms = f"[{{files: ['{first}', default.yml], paths: 'none:../settings', skip: true}}]"
    write(LOOP | {TASKS: f"- include_vars: '{{{{ item }}}}'\n  with_first_found: {terms}\n{INSTALL}"})
    write({TEMPLATE: BRIDGE.replace("t/#", "{{ pattern }}"), "roles/r/settings/default.yml": f"pattern: '{pattern}'"})
    assert codes(check()) == expected


def test_inline_content_in_another_file_does_not_make_a_play_concern_a_broker():
    play = "- hosts: '{{ stage }}'\n  tasks:\n  - copy: {dest: /home/u/.ssh/id_rsa, content: '{{ key }}'}\n"
    files = {"keys.yml": play, "group_vars/all.yml": "key: AAAAmqttBBBB\n", "host_vars/b.yml": "peer: c\n"}
    write(LOOP | files | {"hosts": "[brokers]\na peer=b\nb\n", TASKS: INSTALL + "  when: peer == 'b'\n"})
    write({"README.md": "Run `ansible-playbook -e stage=qa keys.yml`.\n"})
    assert "README.md" not in {finding.file for finding in check().findings}


CHAIN = LOOP | {"hosts": "[brokers]\na peer=b\nb peer=cloud.example\n"}
FOLDER = "  tasks:\n    - copy: {content: '', dest: /srv/app/queue/more/empty.conf}\n"


@pytest.mark.parametrize(
    ("task", "expected"),
    [
        ("set_fact: {'{{ prefix }}_changed': a}", "Proved"),
        ("set_fact: {'{{ prefix }}eer': a}", "Incomplete"),
        ("set_fact: {'{{ prefix }}': a}", "Incomplete"),
        ("{command: hostname, register: other}", "Proved"),
        ("{command: hostname, register: peer}", "Incomplete"),
    ],
)
def test_a_variable_of_another_play_counts_only_if_the_broker_may_use_it(task, expected):
    write(CHAIN | {"site.yml": f"- hosts: all\n  vars: {{prefix: p}}\n  tasks:\n    - {task}\n" + LOOP["site.yml"]})
    assert verdict(check()).startswith(expected)


@pytest.mark.parametrize(
    ("folder", "expected"),
    [
        ("{{ top }}", "Incomplete"),
        ("{{ top }}/{{ name_of_app }}", "Incomplete"),
        ("{{ top }}/app/", "Incomplete"),
        ("{{ top }}/www", "Proved"),
    ],
)
@pytest.mark.parametrize("playbook", ["site.yml", "another.yml"])
def test_an_archive_counts_only_above_the_files_of_a_broker(folder, expected, playbook):
    install = "- template: {src: b.conf.j2, dest: /srv/app/queue/mosquitto.conf}\n"
    play = "- hosts: all\n  vars: {top: /srv, name_of_app: app}\n  tasks:\n"
    config = f"listener 1883\nallow_anonymous true\ninclude_dir /srv/app/queue/more\n{BRIDGE}"
    files = CHAIN | {TASKS: install, TEMPLATE: config, "site.yml": LOOP["site.yml"] + FOLDER}
    write(files | {playbook: files.get(playbook, "") + play + f"    - unarchive: {{src: a.tgz, dest: '{folder}'}}\n"})
    assert verdict(check()).startswith(expected)


def test_plays_that_name_one_missing_variable_file_share_a_note():
    write(CHAIN | {"site.yml": "- hosts: brokers\n  vars_files: [peers.yml]\n  roles: [r]\n" * 3})
    assert [(finding.code, finding.span.start.line) for finding in check().findings] == [("MOM816", 2)]
