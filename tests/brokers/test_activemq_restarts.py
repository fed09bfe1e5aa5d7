"""Compares `tolerate: {restarts: 1}` with real ActiveMQ brokers that are killed, and started in a new container.

One folder stands for the root of every container. After the kill, only the folders of the mounted volumes remain.
"""

from concurrent.futures import ThreadPoolExecutor, wait
from typing import NamedTuple

import pytest

from tests.brokers.activemq import driver
from tests.support.repositories import check, verdict, write

pytestmark = pytest.mark.slow
DATA = "/opt/apache-activemq/data"
TOPIC, QUEUE = "VirtualTopic.orders", "Consumer.shop.VirtualTopic.orders"
SMALL = 'journalMaxFileLength="1mb" preallocationScope="none"'


class Case(NamedTuple):
    survives: bool
    volume: str = ""
    attributes: str = ""
    body: str = ""


def kahadb(folder, attributes=""):
    adapter = f'<kahaDB directory="${{activemq.data}}/{folder}" {SMALL} {attributes}/>'
    return f"<persistenceAdapter>{adapter}</persistenceAdapter>"


MULTI = f"""<persistenceAdapter><mKahaDB directory="${{activemq.data}}/multi"><filteredPersistenceAdapters>
<filteredKahaDB><persistenceAdapter><kahaDB {SMALL}/></persistenceAdapter></filteredKahaDB>
</filteredPersistenceAdapters></mKahaDB></persistenceAdapter>"""
IN_MEMORY = "<persistenceAdapter><memoryPersistenceAdapter/></persistenceAdapter>"
FORCED = "<plugins><forcePersistencyModeBrokerPlugin/></plugins>"
CASES = {
    "mounted": Case(True, f"{DATA}/mounted", body=kahadb("mounted")),
    "unmounted": Case(False, body=kahadb("unmounted")),
    "transient": Case(False, f"{DATA}/transient", 'persistent="false"', kahadb("transient")),
    "transient-unmounted": Case(False, attributes='persistent="false"'),
    "memory": Case(False, f"{DATA}/memory", 'dataDirectory="${activemq.data}/memory"', IN_MEMORY),
    "forced": Case(False, f"{DATA}/forced", body=kahadb("forced") + FORCED),
    "erased": Case(False, f"{DATA}/erased", 'deleteAllMessagesOnStartup="true"', kahadb("erased")),
    "named": Case(True, f"{DATA}/named/named/KahaDB", 'dataDirectory="${activemq.data}/named"'),
    "default": Case(True, "/activemq-data/default/KahaDB"),
    "misplaced": Case(False, f"{DATA}/misplaced"),
    # An adapter without `directory` ignores the broker's `dataDirectory`.
    "bare": Case(
        False,
        f"{DATA}/bare",
        'dataDirectory="${activemq.data}/bare"',
        f"<persistenceAdapter><kahaDB {SMALL}/></persistenceAdapter>",
    ),
    "multi": Case(True, f"{DATA}/multi", body=MULTI),
    "periodic": Case(True, f"{DATA}/periodic", body=kahadb("periodic", 'journalDiskSyncStrategy="periodic"')),
}
LOCKER = '<locker><shared-file-locker lockAcquireSleepInterval="100"/></locker></kahaDB>'
SHARED = Case(True, f"{DATA}/shared", body=kahadb("shared").replace("/>", f">{LOCKER}"))


def config(name, case):
    return f"""<beans xmlns="http://www.springframework.org/schema/beans">
<bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"/>
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="{name}" useJmx="false" {case.attributes}>
<destinations><queue physicalName="{QUEUE}"/></destinations>{case.body}
<transportConnectors><transportConnector uri="vm://{name}-clients"/></transportConnectors>
</broker></beans>
"""


def recreate(root, volumes):
    """Delete the files of the containers that are on none of the volumes."""
    kept = [root / volume[1:] for volume in volumes]
    for file in [file for file in root.rglob("*") if file.is_file() and file.parent != root]:
        if not any(file.is_relative_to(volume) for volume in kept):
            file.unlink()


@pytest.fixture(scope="module")
def observed(tmp_path_factory):
    """Return whether the queue and the durable subscriber get the message, for each case and for a slave."""
    root = tmp_path_factory.mktemp("root")
    data = f"-Dactivemq.data={root}{DATA}"
    with ThreadPoolExecutor(1) as pool, driver(root, data) as first, driver(root, data) as second:
        for name, case in {**CASES, "master": SHARED}.items():
            first.start(name, config(name, case))
            first.store(name, TOPIC)
        slave = pool.submit(second.start, "slave", config("slave", SHARED))
        assert not wait([slave], timeout=2).done, "the slave did not wait for the lock"
        first.kill()
        slave.result()
        recreate(root, [case.volume for case in (*CASES.values(), SHARED) if case.volume])
        for name, case in CASES.items():
            second.start(name, config(name, case))
        found = {name: [second.has_message(name, source) for source in (f"queue://{QUEUE}", TOPIC)] for name in CASES}
        return found | {"slave": [second.has_message("slave", f"queue://{QUEUE}")]}


def predicted(cases, subscriber, tolerate):
    """Return whether momlint proves the requirement. Otherwise it must report a loss in a restart."""
    services = ""
    for name, case in cases.items():
        mounts = [f"./{name}.xml:/opt/apache-activemq/conf/activemq.xml", *[f"data:{case.volume}"] * bool(case.volume)]
        services += f"  {name}: {{image: 'apache/activemq-classic:5.17.6', volumes: {mounts}}}\n"
        write({f"{name}.xml": config(name, case)})
    topic = f"{{publishers: [{next(iter(cases))}], subscribers: [{subscriber}], durable: true}}"
    topology = f"momlint: 1\ndeployment: .\ntopics: {{{TOPIC}: {topic}}}\nfailures: {{tolerate: {tolerate}}}\n"
    write({"compose.yaml": f"services:\n{services}volumes: {{data: {{}}}}\n", "topology.yaml": topology})
    report = check()
    is_lost = any(finding.code == "MOM836" and finding.severity == "error" for finding in report.findings)
    assert is_lost != verdict(report).startswith("Proved"), [finding.message for finding in report.findings]
    return not is_lost


@pytest.mark.parametrize("name", CASES)
def test_a_restart(name, observed, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    subscribers = f"{{broker: {name}, queue: {QUEUE}}}", name
    proved = [predicted({name: CASES[name]}, subscriber, "{restarts: 1}") for subscriber in subscribers]
    assert proved == observed[name] == [CASES[name].survives] * 2


def test_a_slave_takes_over_the_store(observed, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    pair = {"master": SHARED, "slave": SHARED}
    assert [predicted(pair, f"{{broker: slave, queue: {QUEUE}}}", "{restarts: 1, brokers: 1}")] == observed["slave"]
    assert observed["slave"] == [True]
