"""The KEDA triggers that watch a broker."""

from momlint.readers.formats.model import Project, Scaler, Trigger
from momlint.readers.products.applications.reading import read_applications
from momlint.source.decoding import Text
from momlint.source.values import PackagingFile
from tests.readers.products.applications.reading import addresses, names

AT = PackagingFile("scaler.yaml", Text("packer"), ".").whole()


def applications_of(kind, **settings):
    trigger = Trigger(AT.with_value(kind), {key: AT.with_value(value) for key, value in settings.items()}, ("login",))
    return read_applications(Project("scaler.yaml", scalers=[Scaler("packer", AT, "shop", [trigger])]), {})


def session_of(kind, **settings):
    (application,) = applications_of(kind, **settings)
    assert (application.name, application.is_observer) == ("packer-scaler", True)
    return application.sessions[0]


def test_hidden_host():
    session = session_of("rabbitmq", host="${host}", queueName="orders")
    assert (session.connections, session.virtual_host, names(session)) == ((), None, [("queue", "orders", "")])
    assert (session.secrets, session.namespace) == (("login",), "shop")


def test_parameters_replace_parts_of_the_url():
    session = session_of("rabbitmq", host="amqp://a:b@hutch/old", vhostName="shop", username="keda", password="s3")
    assert (addresses(session), session.user, session.virtual_host) == ([("hutch", 5672)], "keda", "shop")


def test_management_api_only_identifies_the_broker():
    session = session_of("rabbitmq", host="http://a:b@hutch:15672/shop", queueName="orders", useRegex="true")
    assert (addresses(session), session.connections[0].service) == ([("hutch", None)], "")
    assert (session.virtual_host, names(session)) == ("shop", [("queue", None, "")])


def test_kafka():
    session = session_of("kafka", bootstrapServers="bus:9093", tls="enable", topic="orders", consumerGroup="packer")
    assert (addresses(session), session.connections[0].uses_tls) == ([("bus", 9093)], True)
    assert names(session) == [("topic", "orders", ""), ("group", "packer", "")]


def test_jetstream():
    session = session_of("nats-jetstream", natsServerMonitoringEndpoint="hub:8222", stream="ORDERS")
    assert (session.protocol, addresses(session)) == ("nats", [("hub", None)])


def test_other_trigger_is_no_client():
    assert applications_of("cron", start="0 6 * * *") == []
