"""Start scripts whose unknown parts cannot change a link."""

import pytest

from tests.support.repositories import check, codes, inspect, verdict, write

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.slow]

ACTIVEMQ = (
    "apache/activemq-classic:6.1.4",
    "/opt/apache-activemq/conf/activemq.xml",
    """<beans xmlns="http://www.springframework.org/schema/beans">
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="jms">
<systemUsage><systemUsage><storeUsage><storeUsage limit="10 gb"/></storeUsage></systemUsage></systemUsage>
<networkConnectors><networkConnector uri="static:(tcp://hub.example.net:61616)"/></networkConnectors>
</broker></beans>
""",
    "activemq console",
)
NATS = ("nats:2.10", "/etc/nats.conf", "port: 4222\nmax_connections: 10\n", "nats-server -c /etc/nats.conf")
BRIDGE = """#!/bin/sh
cat > /mosquitto/config/mosquitto.conf <<END
listener 1883
connection up
address hub.example.net:1883
remote_username edge
remote_password $PASSWORD
topic sensors/# out
END
exec /usr/sbin/mosquitto -c /mosquitto/config/mosquitto.conf
"""
SHOVEL = """#!/bin/sh
echo "load_definitions = /etc/rabbitmq/definitions.json" > /etc/rabbitmq/rabbitmq.conf
echo "[rabbitmq_shovel]." > /etc/rabbitmq/enabled_plugins
cat > /etc/rabbitmq/definitions.json <<END
{"vhosts": [{"name": "/"}], "parameters": [{"component": "shovel", "vhost": "/", "name": "up", "value": {
 "src-uri": "amqp://", "src-queue": "out", "dest-uri": "amqp://edge:$PASSWORD@hub.example.net", "dest-queue": "in"}}]}
END
exec rabbitmq-server
"""


@pytest.mark.parametrize(
    ("broker", "edit", "is_gap"),
    [
        (ACTIVEMQ, "s/10 gb/$(free_space) kb/", False),
        (ACTIVEMQ, "s/hub.example.net/other.example.net/", True),
        (NATS, "s/10/$(nproc)/", False),
        (NATS, "s/port: 4222/include more.conf/", True),
    ],
)
def test_a_conditional_edit_of_a_limit_is_no_gap(broker, edit, is_gap):
    image, path, config, command = broker
    write({
        "compose.yaml": "services:\n  mq:\n    build: .\n",
        "Dockerfile": f'FROM {image}\nCOPY config {path}\nCOPY run.sh /run.sh\nENTRYPOINT ["/run.sh"]\n',
        "config": config,
        "run.sh": f'#!/bin/sh\nif grep -q new /tmp/state; then\n  sed -i "{edit}" {path}\nfi\nexec {command}\n',
    })  # fmt: skip
    assert ("MOM816 note" in codes(check())) == is_gap


@pytest.mark.parametrize("is_started", [False, True])
@pytest.mark.parametrize(
    ("image", "script"), [("eclipse-mosquitto:2", BRIDGE), ("rabbitmq:4", SHOVEL)], ids=["bridge", "shovel"]
)
def test_the_command_of_an_image_is_read_once(image, script, is_started):
    write({"mq/Dockerfile": f"FROM {image}\nCOPY bin/start.sh /\nCMD sh /start.sh\n", "mq/bin/start.sh": script})
    if is_started:
        write({"compose.yaml": "services:\n  edge:\n    build: mq\n"})
    assert verdict(check()).startswith("Proved")
    assert [len(deployment["links"]) for deployment in inspect()] == [1]


def test_a_script_that_the_image_does_not_run_stays_a_gap():
    write({"Dockerfile": "FROM rabbitmq:4\nCOPY start.sh /\n", "start.sh": SHOVEL})
    assert codes(check()) == ["MOM816 note"]
