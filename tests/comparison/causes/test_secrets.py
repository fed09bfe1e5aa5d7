"""Tests that no report of a change has a password, wherever it is kept and whatever its variable is called."""

import base64

import pytest

from momlint.report import FORMATS, render
from tests.comparison.estates import VINEYARDS, blocks, change, compared, start_from, text_of
from tests.deployments.changes.effects.histories import edit

pytestmark = pytest.mark.slow

OLD, NEW = "Kq4heron.Marsh", "Kq4heron.Tulip"
TOPOLOGY = "momlint: 1\ndeployment: .\ntopics:\n  orders: {publishers: [leaf], subscribers: [hub]}\n"
#: The name of the variable says that it is harmless.
HUB = "leafnodes {\n  port: 7422\n  authorization {\n    user: edge\n    password: $QUEUE_NAME\n  }\n}\n"
LEAF = f'leafnodes {{ remotes: [{{url: "nats://edge:{OLD}@hub:7422"}}] }}\n'


def composed(hub_keys, files=()):
    services = "services:\n"
    for name in ("leaf", "hub"):
        services += f"  {name}:\n    image: nats:2.10\n    command: -c /n.conf\n    volumes: [./{name}.conf:/n.conf]\n"
    return {"compose.yaml": services + hub_keys, "hub.conf": HUB, "leaf.conf": LEAF, **dict(files)}


def in_pods(files, source="valueFrom: {secretKeyRef: {name: logins, key: topic}}"):
    manifests = ""
    for name, config in (("hub", HUB), ("leaf", LEAF)):
        indented = config.replace("\n", "\n    ")
        manifests += f"""---
apiVersion: v1
kind: ConfigMap
metadata: {{name: {name}}}
data:
  nats.conf: |
    {indented}
---
apiVersion: v1
kind: Service
metadata: {{name: {name}}}
spec: {{selector: {{app: {name}}}, ports: [{{port: 7422}}]}}
---
apiVersion: v1
kind: Pod
metadata: {{name: {name}, labels: {{app: {name}}}}}
spec:
  volumes: [{{name: config, configMap: {{name: {name}}}}}]
  containers:
    - name: nats
      image: nats:2.10
      args: [-c, /etc/nats/nats.conf]
      volumeMounts: [{{name: config, mountPath: /etc/nats}}]
      env:
        - name: QUEUE_NAME
          {source}
"""
    return {"nats.yaml": manifests, **files}


def with_ansible(files):
    return {
        "site.yml": "".join(
            f"- hosts: {name}\n  tasks:\n    - template: {{src: {name}.conf.j2, dest: /etc/nats/nats-server.conf}}\n"
            for name in ("hub", "leaf")
        ),
        "hosts.ini": "[servers]\nhub\nleaf\n",
        "templates/hub.conf.j2": HUB.replace("$QUEUE_NAME", '"{{ queue_name }}"'),
        "templates/leaf.conf.j2": LEAF,
        **files,
    }


SECRET = "apiVersion: v1\nkind: Secret\nmetadata: {name: logins}\n"
GENERATOR = "resources: [nats.yaml]\nsecretGenerator:\n  - name: logins\n"
#: `VALUE` stands for the hub's password, and `ENCODED` for its Base64.
PLACES = {
    "env file": composed("    env_file: hub.env\n", {"hub.env": "QUEUE_NAME=VALUE\n"}),
    "dot env": composed("    environment:\n      QUEUE_NAME: ${TOPIC}\n", {".env": "TOPIC=VALUE\n"}),
    "environment": composed("    environment:\n      - QUEUE_NAME=VALUE\n"),
    "default": composed("    environment:\n      QUEUE_NAME: ${TOPIC:-VALUE}\n"),
    "config": composed("", {"hub.conf": f'QUEUE_NAME: "VALUE"\n{HUB}'}),
    "chain": composed("", {"hub.conf": HUB.replace("leafnodes", 'topic: "VALUE"\nQUEUE_NAME: $topic\nleafnodes')}),
    "pod": in_pods({}, 'value: "VALUE"'),
    "string data": in_pods({"secret.yaml": f"{SECRET}stringData:\n  topic: |-\n    VALUE\n"}),
    "data": in_pods({"secret.yaml": f'{SECRET}data:\n  topic: "ENCODED"\n'}),
    "literal": in_pods({"kustomization.yaml": f"{GENERATOR}    literals: [topic=VALUE]\n"}),
    "generated env": in_pods({"kustomization.yaml": f"{GENERATOR}    envs: [names]\n", "names": "topic=VALUE\n"}),
    "file": in_pods({"kustomization.yaml": f"{GENERATOR}    files: [topic]\n", "topic": "VALUE"}),
    "inventory": with_ansible({"hosts.ini": "[servers]\nhub queue_name=VALUE\nleaf\n"}),
    "host variables": with_ansible({"host_vars/hub.yml": 'queue_name: "VALUE"\n'}),
}


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def encoded(password):
    return base64.b64encode(password.encode()).decode()


def filled(files, password):
    return {file: text.replace("VALUE", password).replace("ENCODED", encoded(password)) for file, text in files.items()}


def leaks(report):
    parts = ("Kq4heron", "Marsh", "Tulip", encoded(OLD)[:8])
    lines = [line for form in FORMATS for line in render(form, report).text.splitlines()]
    return [line for line in lines if any(part in line for part in parts)]


@pytest.mark.parametrize("action", ["rotate", "empty", "inline"])
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.sample(3)
def test_no_report_has_a_password(place, action):
    start_from(filled(PLACES[place], OLD) | {"topology.yaml": TOPOLOGY})
    files = filled(PLACES[place], NEW if action == "rotate" else "")
    if action == "inline":
        files = {
            file: text.replace("$QUEUE_NAME", NEW).replace("{{ queue_name }}", NEW) for file, text in files.items()
        }
    edit(files)
    report = compared()
    assert leaks(report) == []
    # An empty password, or one that the environment can replace, may be unknown.
    assert report.verdict.status == "failed" or action == "empty" or place == "default"


@pytest.mark.parametrize("lines", [1, 3])
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.sample(3)
def test_no_report_has_a_deleted_password(place, lines):
    files = filled(PLACES[place], OLD)
    start_from(files | {"topology.yaml": TOPOLOGY})
    for file, text in files.items():
        written = text.splitlines(keepends=True)
        for number, line in enumerate(written):
            if OLD in line or encoded(OLD) in line:
                edit({file: "".join(written[: max(number + 1 - lines, 0)] + written[number + 1 :])})
                assert leaks(compared()) == []
                edit({file: text})


@pytest.mark.parametrize("place", ["env file", "dot env", "environment", "config", "inventory", "host variables"])
def test_the_note_about_a_broker_with_data_has_no_password(place):
    files = {}
    for file, text in PLACES[place].items():
        with_store = text.replace("leafnodes {\n", "jetstream {store_dir: /data}\nleafnodes {\n")
        files[file] = with_store.replace("[./hub.conf", "[./data:/data, ./hub.conf").replace(OLD, "VALUE")
    start_from(filled(files, OLD))
    edit(filled(files, NEW))
    report = compared()
    assert [finding.code for finding in report.findings] == ["MOM848"]
    assert leaks(report) == []


def test_a_password_that_breaks_its_file():
    start_from(filled(PLACES["host variables"], OLD))
    change("host_vars/hub.yml", OLD, f'{NEW}"@')
    report = compared()
    assert (blocks(report), leaks(report)) == (["host_vars/hub.yml:1"], [])


def test_a_rotated_password_has_its_location():
    start_from(filled(PLACES["env file"], OLD) | {"topology.yaml": TOPOLOGY})
    change("hub.env", OLD, NEW)
    report = compared()
    assert blocks(report) == ["hub.env:1"]
    assert "QUEUE_NAME=***" in text_of(report)
    assert "undo this change" in text_of(report)


def test_a_topic_is_shown_and_its_unread_neighbour_is_not():
    start_from(VINEYARDS | {"hosts.ini": VINEYARDS["hosts.ini"] + f"slope3 uplink_topic=soil/+/# zone={OLD}\n"})
    change("hosts.ini", "soil/+/#", "frost/#")
    change("topology.yaml", "soil/#", "soil/+/#")
    report = compared()
    assert leaks(report) == []
    assert "slope3 uplink_topic=frost/# zone=***" in text_of(report)


def test_a_weaker_promise_hides_the_variables_of_the_next_host():
    start_from(VINEYARDS | {"hosts.ini": VINEYARDS["hosts.ini"].replace("slope2", f"slope2 zone={OLD}")})
    change("hosts.ini", "slope1\n", "")
    report = compared()
    assert ("MOM857", "hosts.ini") in {(finding.code, finding.file) for finding in report.findings}
    assert leaks(report) == []


@pytest.mark.parametrize("delimiter", ",;|\t")
@pytest.mark.parametrize(("row", "advice"), [("1,south,,", "undo this change"), (f"1,north,{OLD},", "restore `south`")])
@pytest.mark.sample(3)
def test_the_help_quotes_no_unused_cell(delimiter, row, advice):
    topology = """\
momlint: 1
brokers: {north: {}, south: {}, "shop-{id}": {for_each: shops.csv}}
links:
  - [north, south]
  - {for_each: shops.csv, between: ["shop-{id}", "{hub}"]}
  - {for_each: shops.csv, between: ["shop-{id}", "{backup}"]}
topics:
  prices: {publishers: [north], subscribers: ["shop-*"], tolerate: single-link}
"""
    sheet = "id,hub,note,backup\n{}\n2,south,,north\n"
    start_from({"topology.yaml": topology, "shops.csv": sheet.format(f"1,north,{OLD},south").replace(",", delimiter)})
    edit({"shops.csv": sheet.format(row).replace(",", delimiter)})
    report = compared()
    assert leaks(report) == []
    assert advice in text_of(report)
