"""Whether ActiveMQ network connectors start, connect and log in."""

import pytest

from tests.brokers.activemq import broker, connector
from tests.readers.checks.hops.chains import standings
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, compose
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")
IMAGE, CONF = "apache/activemq-classic:6.1.4", "/opt/apache-activemq/conf"
RIGHT, WRONG = 'userName="link" password="k7right"', 'userName="link" password="k7wrong"'
JAAS = '<plugins><jaasAuthenticationPlugin configuration="activemq"/></plugins>'
LOGIN_CONFIG = """/* The stock file. */ activemq {
    org.apache.activemq.jaas.PropertiesLoginModule required
        org.apache.activemq.jaas.properties.user="users.properties"
        org.apache.activemq.jaas.properties.group="groups.properties";
};"""


def simple(password="k7right"):
    user = f'<authenticationUser username="link" password="{password}" groups="g"/>'
    return f"<plugins><simpleAuthenticationPlugin><users>\n{user}\n</users></simpleAuthenticationPlugin></plugins>"


def pair(login="", hub="", edge="", listener="tcp://0.0.0.0:61616", scheme="tcp"):
    return {
        "hub": broker("hub", more=hub).replace("tcp://hub:61616", listener),
        "edge": broker("edge", connector("hub", login).replace("tcp:", f"{scheme}:"), more=edge),
    }


def deploy(configs, image=IMAGE, path=f"{CONF}/activemq.xml", beside=None, **more):
    """Write a Compose project. The files `beside` are mounted next to each configuration."""
    files = compose(image, path, configs, **more)
    mounts = "".join(f', "./{name}:{CONF}/{name}"' for name in beside or {})
    files["compose.yaml"] = files["compose.yaml"].replace(f':{path}"', f':{path}"{mounts}')
    write(files | (beside or {}))


def standing(condition):
    return standings("edge", "hub", ".")[condition]


def test_a_stock_deployment_meets_every_condition():
    deploy(pair(RIGHT, simple(), simple()))
    assert set(standings("edge", "hub", ".").values()) == {"met"}


@pytest.mark.parametrize(
    ("configs", "expected"),
    [
        (pair(), "met"),
        (pair(WRONG, hub=simple()), "broken"),
        (pair(WRONG, edge=simple()), "broken"),
        (pair('userName="link"', hub=simple()), "broken"),
        (pair('remoteUserName="link" remotePassword="k7right"', hub=simple()), "met"),
        (pair('remoteUserName="link" remotePassword="k7right" duplex="true"', hub=simple()), "broken"),
        (pair(WRONG, hub=simple("${secret}")), "assumed"),
        (pair(WRONG, hub=simple("${secret:k7right}")), "assumed"),
        (pair(WRONG, hub=simple("ENC(k7)")), "assumed"),
        (pair(WRONG, hub=simple("CHANGEME")), "assumed"),
        (pair(WRONG, hub="<plugins><bean class='org.example.Login'/></plugins>"), "assumed"),
        (pair(WRONG, hub=JAAS), "assumed"),
    ],
)
def test_logins(configs, expected):
    deploy(configs)
    assert standing("login") == expected
    assert [code for code in codes(check()) if "MOM808" in code] == CERTAINLY_REFUSED * (expected == "broken")


def test_a_password_comes_from_a_properties_file():
    configurer = '<context:property-placeholder location="file:${activemq.conf}/credentials.properties"/>\n<broker '
    configs = pair(WRONG, hub=simple("${activemq.password}"))
    configs["hub"] = configs["hub"].replace("<broker ", configurer)
    deploy(configs, beside={"credentials.properties": "activemq.password=k7right\n"})
    assert standing("login") == "broken"


@pytest.mark.parametrize(
    ("login_config", "users", "expected"),
    [
        (None, "link=k7right", "met"),
        (LOGIN_CONFIG, "link=k7wrong", "broken"),
        (LOGIN_CONFIG, "other=k7right", "broken"),
        (LOGIN_CONFIG.replace(";\n}", ";\norg.example.Ldap sufficient;\n}"), "other=k7right", "assumed"),
        (LOGIN_CONFIG.replace("required", "required decrypt=true"), "link=k7wrong", "assumed"),
        ("activemq {", "other=k7right", "assumed"),
    ],
)
def test_jaas_users(login_config, users, expected):
    beside = {"users.properties": users} | ({"login.config": login_config} if login_config else {})
    deploy(pair(RIGHT, hub=JAAS), beside=beside)
    assert standing("login") == expected


@pytest.mark.parametrize("hub", [simple(), JAAS])
@pytest.mark.slow
def test_no_output_has_a_password(hub):
    deploy(pair(WRONG, hub=hub), beside={"users.properties": "link=k7right\n"})
    outputs = [run("check", ".", "--format", form)[1] for form in ("text", "json", "sarif")]
    assert all("MOM808" in output for output in outputs)
    assert "k7" not in "".join([*outputs, run("inspect", ".")[1]])


def test_a_start_script_may_change_a_password():
    deploy(pair(WRONG, hub=simple()), command=["sh", "-c", "prepare && activemq console"])
    assert standing("login") == "assumed"


STORE = '<sslContext><sslContext {}="${{activemq.conf}}/broker.ks"/></sslContext>'
MUTUAL = {"listener": "ssl://0.0.0.0:61616?transport.needClientAuth=true", "scheme": "ssl"}


@pytest.mark.parametrize(
    ("configs", "expected"),
    [
        (pair(listener="tcp://localhost:61616"), "broken"),
        (pair(listener="tcp://${host:localhost}:61616"), "assumed"),
        (pair(listener="auto://0.0.0.0:61616"), "met"),
        (pair(listener="auto://0.0.0.0:61616?auto.protocols=stomp,mqtt"), "broken"),
        (pair(**MUTUAL), "broken"),
        (pair(edge=STORE.format("trustStore"), **MUTUAL), "broken"),
        (pair(edge=STORE.format("keyStore"), **MUTUAL), "assumed"),
    ],
)
def test_listeners(configs, expected):
    deploy(configs)
    assert standing("connect") == expected


def test_a_jvm_option_may_supply_the_certificate():
    deploy(pair(**MUTUAL), environment={"ACTIVEMQ_SSL_OPTS": "-Djavax.net.ssl.keyStore=/opt/edge.ks"})
    assert standing("connect") == "assumed"


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, "broken"),
        ({"image": "rmohr/activemq"}, "assumed"),
        ({"environment": {"ACTIVEMQ_CONF": "/opt/activemq/conf"}}, "assumed"),
        ({"command": "activemq console xbean:file:/opt/activemq/conf/activemq.xml"}, "met"),
    ],
)
def test_the_image_loads_only_its_own_path(changes, expected):
    deploy(pair(), path="/opt/activemq/conf/activemq.xml", **changes)
    assert standing("start") == expected


def test_a_missing_key_store_stops_the_broker():
    deploy(pair(hub='<sslContext><sslContext keyStore="file:/certs/hub.ks"/></sslContext>'))
    assert codes(check()) == ["MOM835 error"]
