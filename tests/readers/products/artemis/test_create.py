"""Tests scripts and images that run ``artemis create``. The expected values follow ``Create.java`` in Artemis 2.44."""

import pytest

from tests.support.repositories import check, codes, inspect, run, verdict, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]
CREATE = "/opt/artemis/bin/artemis create --silent --user u --password Hunter2x --cluster-password=Hunter3x"
PAIR = f"{CREATE} --clustered a\n{CREATE} --clustered --port-offset 1 b\n"
START = "a/bin/artemis-service start\ncd b/bin && ./artemis run\n"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def script(text):
    write({"setup.sh": f"#!/bin/bash\n{text}\n"})
    return check()


def links():
    return sorted(link["from"] + link["to"] for deployment in inspect() for link in deployment["links"])


def bridge(address, target):
    return (
        f"<connectors><connector name='peer'>tcp://{address}</connector></connectors><bridges><bridge name='out'>"
        f"<queue-name>orders</queue-name><forwarding-address>{target}</forwarding-address>"
        "<static-connectors><connector-ref>peer</connector-ref></static-connectors></bridge></bridges>"
    )


def add_bridge(folder, address, target):
    return rf'sed -i "/<\/acceptors>/a {bridge(address, target)}" {folder}/etc/broker.xml' + "\n"


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("--clustered", "--clustered --port-offset 1", ["ab", "ba"]),
        ("--clustered --max-hops=0", "--clustered --port-offset 1", ["ba"]),
        ("--replicated --allow-anonymous y", "--replicated --slave --port-offset 100", ["ab", "ba"]),
        ("--staticCluster tcp://localhost:7001", "--default-port 7000 --port-offset 1", ["ab"]),
        ("--host 10.0.0.1 --static-cluster tcp://10.0.0.2:61616", "--host 10.0.0.2", ["ab"]),
    ],
)
def test_options(first, second, expected):
    found = script(f"{CREATE} {first} a\n{CREATE} b {second}")
    assert (codes(found), links()) == ([], expected)


def test_the_installation_folder_selects_the_default_hops():
    found = script(PAIR.replace("/opt/artemis", "apache-artemis-2.43.0"))
    assert (found.summary.brokers, found.summary.links) == (2, 0)


@pytest.mark.parametrize(("target", "expected"), [("orders", ["MOM801 error"]), ("archive", [])])
@pytest.mark.parametrize("second", [f"{CREATE} --queues orders b", "cp -r a b; sed -i s,/a/,/b/, b/etc/bootstrap.xml"])
def test_bridges_that_sed_adds(second, target, expected):
    text = f"{CREATE} --queues orders a\n{second}\nsed -i s/61616/61617/ b/etc/broker.xml\n"
    found = script(
        text + add_bridge("a", "localhost:61617", "orders") + add_bridge("b", "localhost:61616", target) + START
    )
    assert (codes(found), links()) == (expected, ["ab", "ba"])
    assert all(finding.file == "setup.sh" and finding.span.start.line in (5, 6) for finding in found.findings)


@pytest.mark.parametrize(
    "text",
    [
        PAIR + "sed -i 's/<journal-pool-files>10/<journal-pool-files>20/' a/etc/broker.xml",
        PAIR + 'sed -i "s/<global-max-size>.*</<global-max-size>$SIZE</" a/etc/broker.xml',
        PAIR + "sed -i s/localhost/0.0.0.0/ a/etc/bootstrap.xml",
        "rm -rf a b\n" + PAIR,
        PAIR + START + "python client.py",
        PAIR.replace("/opt/artemis", "$ARTEMIS_HOME").replace(" a\n", " $BASE/a\n"),
        f"for n in 1 2; do [ -x n$n/bin/artemis ] || {CREATE} --clustered --port-offset $n n$n; done",
    ],
)
def test_steps_that_keep_the_cluster(text):
    found = script(text)
    assert (codes(found), found.summary.links) == ([], 2)
    assert verdict(found).startswith("Proved")


@pytest.mark.parametrize(
    "edit",
    [
        "sed -i 120,130d a/etc/broker.xml",
        "sed -i '/<journal-type>/a <diverts/>' a/etc/broker.xml",
        "sed -i '/<journal-type>/,/<addresses>/d' a/etc/broker.xml",
        "sed -i '/<!--/d' a/etc/broker.xml",
        "sed -i 's/<max-hops>0/<max-hops>2/' a/etc/broker.xml",
        'sed -i "/<journal-type>/a $MORE" a/etc/broker.xml',
        'sed -i "/<addresses>/i $MORE" a/etc/broker.xml',
        "sed -i s/61616/1/ $OTHER/etc/broker.xml",
        "sed -i s/broker.xml/other.xml/ a/etc/bootstrap.xml",
        "grep -q journal a/etc/broker.xml && sed -i s/9876/1/ a/etc/broker.xml",
        "xmlstarlet ed -L -d //max-hops a/etc/broker.xml",
        "python configure.py",
        "configure a",
        "$EDITOR_SCRIPT",
        "cp $CONFIG/* a/etc/",
        "cp -r $CONFIG/etc a/",
        "cp $CONFIG a/etc/broker.xml",
        "echo 'JAVA_ARGS=-Dbroker.properties=/x' >> a/etc/artemis.profile",
        "a/bin/artemis run xml:/other/bootstrap.xml",
        "a/bin/artemis run & sed -i s/9876/1/ a/etc/broker.xml",
        f"{CREATE} --clustered $MORE c",
        f"{CREATE} --clustered --etc /conf c",
        f"{CREATE} --clustered --port-offset 2 --max-hops $HOPS c",
        f'if [ "$THIRD" = yes ]; then {CREATE} --clustered --port-offset 2 c; fi',
        f"ssh far {CREATE} --clustered c",
    ],
)
def test_undecided_steps_are_reported(edit):
    assert set(codes(script(PAIR + edit))) == {"MOM816 note"}


def test_a_broker_without_links_is_not_reported():
    assert codes(script(f"{CREATE} $OPTIONS a\na/bin/artemis run")) == []


@pytest.mark.parametrize("output", ["text", "json", "sarif"])
def test_passwords_are_masked(output):
    script("artemis create --password Hunter2x --clustered --cluster-password Hunter3x a")
    text = run("check", "--format", output)[1]
    assert "MOM816" in text
    assert "Hunter" not in text


def containers(build, start, target="orders", more=""):
    services = (
        f"  {name}: {{build: ., hostname: {name}, environment: {{PEER: {peer}, TARGET: {to}}}, {more}}}\n"
        for name, peer, to in (("a", "b", "orders"), ("b", "a", target))
    )
    dockerfile = f'FROM eclipse-temurin\nRUN {build}\nCOPY start.sh /\nCMD ["/start.sh"]\n'
    entrypoint = f"#!/bin/sh\n{start}\nexec /srv/one/bin/artemis run\n"
    write({"compose.yaml": "services:\n" + "".join(services), "Dockerfile": dockerfile, "start.sh": entrypoint})
    return check()


@pytest.mark.parametrize(("target", "expected"), [("orders", ["MOM801 error"]), ("archive", [])])
def test_an_entrypoint_edits_the_instance_of_the_image(target, expected):
    found = containers(f"{CREATE} --queues orders /srv/one", add_bridge("/srv/one", "$PEER:61616", "$TARGET"), target)
    assert (codes(found), links()) == (expected, ["ab", "ba"])


@pytest.mark.parametrize("more", ["", "volumes: [/srv/one]"])
def test_an_entrypoint_creates_the_instance_once(more):
    start = f"[ -d /srv/one/bin ] || {CREATE} --host $HOSTNAME --static-cluster tcp://$PEER:61616 $EXTRA /srv/one"
    assert (codes(containers("true", start, more=more)), links()) == ([], ["ab", "ba"])


@pytest.mark.parametrize(
    ("build", "start", "more"),
    [
        ("", f"{CREATE} /srv/two; /srv/two/bin/artemis-service start", ""),
        ("", "", "volumes: ['/outside:/srv/one']"),
        ("RUN find /srv -name broker.xml | xargs sed -i s/9876/1/", "", ""),
        ("RUN python /configure.py", "", ""),
        ("RUN cp /downloaded/* /srv/one/etc/", "", ""),
    ],
)
def test_undecided_containers_are_reported(build, start, more):
    assert set(
        codes(containers(f"{CREATE} --clustered --host $(hostname -i) /srv/one\n{build}", start, more=more))
    ) == {"MOM816 note"}


def test_other_build_steps_keep_the_instance():
    build = f"{CREATE} --clustered --host $(hostname -i) /srv/one\n"
    build += "RUN ln -s /srv/one/etc /conf && sed -i s/a/b/ /conf/jolokia.xml"
    assert (codes(containers(build, "")), links()) == ([], ["ab", "ba"])
