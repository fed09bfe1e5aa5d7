"""Whether Artemis links start, connect and log in. The expected values follow the source of Artemis and its image."""

import hashlib

import pytest

from tests.readers.checks.hops.chains import standings
from tests.readers.products.reported_faults import CERTAINLY_REFUSED, compose
from tests.support.repositories import check, codes, run, write

pytestmark = pytest.mark.usefixtures("repository")
IMAGE, INSTANCE = "apache/activemq-artemis:2.44.0", "/var/lib/artemis-instance"
OVERRIDE = f"{INSTANCE}/etc-override"
STATIC = "<static-connectors><connector-ref>hub</connector-ref></static-connectors>"
SECURITY = (
    '<security-settings><security-setting match="#"><permission type="send" roles="amq"/></security-setting>'
    "</security-settings>"
)
#: What `artemis user add` stores for the password `k7right`.
HASH = "ENC(1024:0A0B:{})".format(hashlib.pbkdf2_hmac("sha1", b"k7right", b"\x0a\x0b", 1024, 64).hex().upper())


def core(body="", acceptor="tcp://0.0.0.0:61616", connector="tcp://hub:61616"):
    return f"""<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<connectors><connector name="hub">{connector}</connector><connector name="own">tcp://edge:61616</connector></connectors>
<acceptors><acceptor name="all">{acceptor}</acceptor></acceptors>
<addresses><address name="t"><multicast><queue name="q"/></multicast></address></addresses>
{body}{SECURITY}
</core></configuration>"""


def bridge(user="artemis", password="artemis"):
    login = f"<user>{user}</user><password>{password}</password>" if user else ""
    return f'<bridges><bridge name="b"><queue-name>q</queue-name>{login}\n{STATIC}</bridge></bridges>'


def federation(user, password):
    back = "<upstream-connector-ref>own</upstream-connector-ref>"
    downstream = f'<downstream name="d">\n{STATIC}<policy ref="p"/>{back}</downstream>'
    policy = '<address-policy name="p"><include address-match="t"/></address-policy>'
    login = f'user="{user}" password="{password}"'
    return f'<federations><federation name="f" {login}>{downstream}{policy}</federation></federations>'


def amqp(user, password, uri="tcp://hub:61616"):
    connection = f'<amqp-connection name="a" uri="{uri}" user="{user}" password="{password}">'
    return f'<broker-connections>{connection}<sender address-match="t"/></amqp-connection></broker-connections>'


def deploy(edge, hub=None, image=IMAGE, path=f"{OVERRIDE}/broker.xml", beside=None, **more):
    """Write a Compose project. The files `beside` are mounted in `etc-override`."""
    files = compose(image, path, {"edge": edge, "hub": hub or core()}, **more)
    mounts = "".join(f', "./{name}:{OVERRIDE}/{name}"' for name in beside or {})
    files["compose.yaml"] = files["compose.yaml"].replace(f':{path}"', f':{path}"{mounts}')
    write(files | (beside or {}))


def standing(condition):
    return standings("edge", "hub", ".")[condition]


def test_a_stock_deployment_meets_every_condition():
    deploy(core(bridge()))
    assert set(standings("edge", "hub", ".").values()) == {"met"}


@pytest.mark.parametrize("link", [bridge, federation, amqp])
@pytest.mark.parametrize(
    ("user", "password", "expected"),
    [("link", "k7right", "met"), ("link", "k7wrong", "broken"), ("other", "k7right", "broken")],
)
def test_a_login_is_compared_with_a_hash(link, user, password, expected):
    deploy(core(link(user, password)), beside={"artemis-users.properties": f"link = {HASH}\n"})
    assert standing("login") == expected
    assert codes(check()) == CERTAINLY_REFUSED * (expected == "broken")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("hub", "beside", "expected"),
    [
        (core().replace('"amq"', '"other"'), {}, CERTAINLY_REFUSED),
        (core().replace('match="#"', 'match="u"'), {}, CERTAINLY_REFUSED),
        (core().replace('"amq"', '"other"'), {"artemis-roles.properties": "other = artemis"}, []),
        (core("<security-enabled>false</security-enabled>").replace(SECURITY, ""), {}, []),
    ],
    ids=["other role", "other address", "file of roles", "no security"],
)
def test_a_bridge_needs_the_permission_to_send(hub, beside, expected):
    filtered = bridge().replace("<user>", '<filter string="a = 1"/><user>')
    deploy(core(filtered), hub, beside=beside)
    assert [code for code in codes(check()) if not code.endswith("note")] == expected


@pytest.mark.slow
def test_no_output_has_a_password_or_hash():
    deploy(core(bridge("link", "k7wrong")), beside={"artemis-users.properties": f"link = {HASH}\n"})
    output = "".join(run("check", ".", "--format", form)[1] for form in ("text", "json", "sarif"))
    assert "MOM808" in output
    assert "k7" not in output
    assert HASH[-20:-1] not in output


@pytest.mark.parametrize(
    ("hub", "changes", "expected"),
    [
        ("", {}, "broken"),
        ("", {"environment": {"ARTEMIS_USER": "link", "ARTEMIS_PASSWORD": "k7right"}}, "met"),
        ("", {"environment": {"ANONYMOUS_LOGIN": "true"}}, "assumed"),
        ("", {"image": "example/activemq-artemis"}, "assumed"),
        ("", {"beside": {"login.config": "activemq { org.example.Ldap required; };"}}, "assumed"),
        ("", {"beside": {"bootstrap.xml": '<broker><security-manager class-name="x"/></broker>'}}, "assumed"),
        ("<security-enabled>false</security-enabled>", {}, "met"),
        ("<cluster-user>link</cluster-user><cluster-password>k7right</cluster-password>", {}, "met"),
    ],
)
def test_who_may_log_in(hub, changes, expected):
    deploy(core(bridge("link", "k7right")), core(hub), **changes)
    assert standing("login") == expected


@pytest.mark.parametrize(("hub", "expected"), [("", "met"), ("<cluster-password>k7</cluster-password>", "broken")])
def test_a_bridge_without_a_user_has_the_default_cluster_login(hub, expected):
    deploy(core(bridge("")), core(hub))
    assert standing("login") == expected


TLS = "?sslEnabled=true"


@pytest.mark.parametrize(
    ("acceptor", "connector", "expected"),
    [
        ("tcp://localhost:61616", "", "broken"),
        ("tcp://${host:localhost}:61616", "", "assumed"),
        ("tcp://0.0.0.0:61616?protocols=AMQP,MQTT", "", "broken"),
        ("tcp://0.0.0.0:61616?protocols=AMQP,CORE", "", "met"),
        (f"tcp://0.0.0.0:61616{TLS};keyStorePassword=${{secret}}", "", "broken"),
        ("tcp://0.0.0.0:61616?sslEnabled=${tls:true}", "", "assumed"),
        ("tcp://0.0.0.0:61616", TLS, "broken"),
        (f"tcp://0.0.0.0:61616{TLS}", TLS, "assumed"),
        (f"tcp://0.0.0.0:61616{TLS};needClientAuth=true", TLS, "broken"),
        (f"tcp://0.0.0.0:61616{TLS};needClientAuth=true", f"{TLS};keyStorePath=edge.p12", "assumed"),
        (f"tcp://0.0.0.0:61616{TLS};keyStorePath=/certs/hub.p12", TLS, "broken"),
    ],
)
def test_acceptors(acceptor, connector, expected):
    deploy(core(bridge(), connector=f"tcp://hub:61616{connector}"), core(acceptor=acceptor))
    assert standing("connect") == expected


def test_a_connector_needs_its_trust_store():
    edge = core(bridge(), connector=f"tcp://hub:61616{TLS};trustStorePath=/certs/ca.p12")
    deploy(edge, core(acceptor=f"tcp://0.0.0.0:61616{TLS}"))
    assert (standing("start"), codes(check())) == ("broken", CERTAINLY_REFUSED)


@pytest.mark.parametrize("path", [f"{INSTANCE}/etc/broker.xml", "/opt/activemq-artemis/etc/broker.xml"])
def test_the_image_starts_only_from_its_override_folder(path):
    deploy(core(bridge()), path=path)
    assert codes(check()) == ["MOM835 error"] * 2


def member(name, seeds, password, hops=1):
    connectors = "".join(f'<connector name="{host}">tcp://{host}:61616</connector>' for host in (name, *seeds))
    references = "".join(f"<connector-ref>{seed}</connector-ref>" for seed in seeds)
    return f"""<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<connectors>{connectors}</connectors><acceptors><acceptor name="all">tcp://0.0.0.0:61616</acceptor></acceptors>
<cluster-password>{password}</cluster-password>
<cluster-connections><cluster-connection name="c"><connector-ref>{name}</connector-ref><max-hops>{hops}</max-hops>
<static-connectors allow-direct-connections-only="true">{references}</static-connectors>
</cluster-connection></cluster-connections></core></configuration>"""


@pytest.mark.slow
def test_a_refused_cluster_user_breaks_only_the_links_of_its_member():
    configs = {name: member(name, sorted({*"abc"} - {name}), "k7right") for name in "abc"}
    configs["c"] = configs["c"].replace("<cluster-password>", "<cluster-user>other</cluster-user><cluster-password>")
    write(compose(IMAGE, f"{OVERRIDE}/broker.xml", configs))
    assert [standings(*ends, ".")["login"] for ends in ("ab", "ac", "cb")] == ["met", "broken", "broken"]


@pytest.mark.parametrize(
    "required", ["topics: {t: {publishers: [a], subscribers: [c]}}", "queues: {t: {producers: [a], consumers: [c]}}"]
)
@pytest.mark.parametrize("seeds", [["b"], ["c"]])
@pytest.mark.parametrize("password", ["k7right", "k7wrong"])
def test_no_path_leads_to_a_member_with_another_password(required, seeds, password):
    configs = {"a": member("a", seeds, "k7right", 2), "b": member("b", ["c"], "k7right", 2)}
    configs["c"] = member("c", [], password, 2)
    brokers = ", ".join(f"{name}: {{config: {name}.xml}}" for name in configs)
    write({f"{name}.xml": text for name, text in configs.items()})
    write({"topology.yaml": f"momlint: 1\nbrokers: {{{brokers}}}\n{required}\n"})
    assert ("MOM803 error" in codes(check())) == (password == "k7wrong")
