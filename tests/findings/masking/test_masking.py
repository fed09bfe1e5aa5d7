"""Test which parts of a text are masked. In the examples, « and » enclose the secrets."""

from __future__ import annotations

import re

import pytest

from momlint.findings.masking import mask, mask_lines, unmasked
from momlint.findings.masking.placeholders import Placeholders
from tests.support.timing import work_seconds

FILES = [
    "remote_password «two words # more»\n  topic # both",
    "#remote_password «old»\n# password «older»\nbridge_psk «deadbeef»",
    "remote_password=«abc»\nremote_pasword «abc»",
    "vmq_bridge.tcp.br0.password = «a,b;c}»",
    "default_pass = «abc»",
    '[{rabbit, [{default_pass, <<"«abc»">>}, {password, "«abc»"}]}].',
    '{"users":[{"name":"a","password_hash":"«a\\"b»","tags":""}],"routing_key":"token"}',
    '{"password":\n"«abc»", "a": 1}',
    '{"password" "«abc»"}',
    '"{\\"password\\": \\"«abc»\\"}"',
    'authorization { user: a, password: «abc», timeout: 2 }\nb { token: «abc» }\ntoken "«abc»"',
    'BRIDGE = "«abc»"\nusers = [{user: a, pass: «$BRIDGE»}]',
    'password = """\n«abc»\n"""\nport = 1',
    'password = "«never closed»\nport = 1',
    'password = "«one»\n«two»"\nport = 1',
    'password = "«ab"cd"»',
    'a.sasl.jaas.config = «Module required \\»\n  «username="a" \\»\n  «password="b";»\na->b.enabled = true',
    'Server { PlainLoginModule required\n user_alice="«abc»"; };',
    "ssl.key.password=«abc»\nssl.keystore.key=«abc»\nbasic.auth.user.info=«a:b»",
    "-----BEGIN RSA PRIVATE KEY-----\n«abc»\n«def==»\n-----END RSA PRIVATE KEY-----",
    "<cluster-password>«abc»</cluster-password><password>\n  «a<b»\n</password>",
    "<password><![CDATA[«a</b»]]></password>",
    '<networkConnector password="«abc»" keyStorePassword=\'«abc»\' name="x"/>',
    '<property name="password"\n value="«abc»"/><property value="«abc»" name="password"/>',
    '<property name="password">\n<value>«abc»</value></property><prop key="a.password">«abc»</prop>',
    "password: |\n  «abc»\n\n  «d: e»\nport: 1",
    "password:\n  «abc»\nport: 1",
    "password: «abc»\r\n  «def»\r\nport: 1",
    "- value: «a, b»\n  name: MQTT_PASSWORD",
    '[{"value": "hub", "name": "HOST"}, {"value": "«abc»", "name": "MQTT_PASSWORD"}]',
    '{\n  "Value": "«abc»",\n  "Name": "MQTT_PASSWORD"\n}',
    "- {value: «abc», name: MQTT_PASSWORD}",
    "- name: HOST\n  value: hub\n- name: MQTT_PASSWORD\n  valueFrom: {}\npassword: «abc»",
    "- Name: MQTT_PASSWORD\n  Value: «abc»",
    "- name: MQTT_PASSWORD\n  value: «abc»",
    '- RABBITMQ_DEFAULT_PASS=«a b»\n- "RABBITMQ_ERLANG_COOKIE=«a b»"\n- DOCKER_VERNEMQ_USER_BOB=«abc»',
    "export PASSWORD_HUB=«abc»\nAWS_SECRET_ACCESS_KEY=«abc»\nENV AUTH_TOKEN «abc»\nuser_password: «abc»",
    "EMQX_BRIDGES__MQTT__AUTH__PASSWORD: «abc»\nx: ${HUB_PASSWORD:-«abc»}",
    "command: --user a --pass «abc» --auth=«abc» -p 4222",
    "nats --token «abc» stream add B\nnats -s hub --token=«abc» stream add B",
    "args:\n  - --pass=«two words»\nrun: nats --token «$(cat a b) stream add B»",
    'command: ["--pass", "«abc»", "-js"]',
    "command:\n  - --pass\n  - «abc»\n  - -js",
    "OPTS: -Djavax.net.ssl.keyStorePassword=«abc» -Dother=1",
    'RUN echo "remote_password «abc»" >> a.conf',
    "mosquitto_sub -t a -P «abc»; rabbitmqctl add_user a «abc» && curl -u «a:b» hub",
    "mosquitto_passwd -c -b file a «abc»\na:«$7$101$abcdefghijklmnopqrstuvwxyz==»",
    "amqp://«a:b»@hub/v nats://«token»@a:1,nats://«a:p@ss»@b:2 amqp://«a:b/c#d»@hub",
    '"amqp:\\/\\/«a:b»@hub" "amqp://«a:two words»@hub"',
    "address «a:b»@hub:1883",
    'uri="static:(tcp://a:1?jms.userName=«a»&amp;jms.password=«b»,tcp://b:1?x=1;password=«c»)"',
    "İİ password=«ä»",
    'endpoint = "https://pager.example/«a/b?c=d»"\n{Endpoint: !Sub https://pager.example«?k=${Key}», Protocol: https}',
    '{"InvocationEndpoint": "https:\\/\\/a.example\\/«b»"}\nSLACK_WEBHOOK_URL=https://a.example/«b»',
    'default = ["https://hooks.chat.example/«services/T0/B0»", "https://chat.example/«api/webhooks/1/abc»"]',
    "nats -s «abc»@hub:4222 stream add A; nats -s«abc»@hub s add B; nats --server=«abc»@a,«abc»@b s add C",
    "nats --user «abc» stream add A\nnats stream add B \\\n  --user=«abc»\nadduser --user bob",
    'command: ["nats", "--user", «"abc"», "stream"]\ncommand:\n  - nats\n  - --user\n  - «abc»\n  - stream',
    "NATS_USER=«abc» nats stream add A\nexport NATS_URL=«abc»@hub:4222\n- name: NATS_USER\n  value: «abc»",
    "helm install bus kafka --set sasl.client.passwords[0]=«abc» --set replicas=3",
    "kind: Secret\nstringData: {pin: «abc», code: «def»}",
    "nats --user bob --password «abc» stream add A\nNATS_USER: bob",
    # Nothing below is a secret.
    "password_file /etc/passwords\nPASSWORD_FILE=/run/a\nkeyfile a.key\nrouting_key: a\nsrc-exchange-key: a",
    "connection token\naddress token:1883\ntopic auth/password/# both\ntopic token out\ntopic reset_password in",
    "brokers:\n  token: {config: a.conf}\n  secret:\n    config: b.conf\nlinks:\n  - token -- secret",
    "momlint: 1\nbrokers: [token, hub]\ntables:\n  a: {token: hub}",
    '{"name": "token", "value": {"uri": "amqp://token:5672/a@b"}}',
    '<queue name="token"/><connector name="secret">tcp://secret:61616?a=1</connector>',
    "password: ${HUB_PASSWORD}\nbypass: yes\nimage: nats:2@sha256:abc\nnode: rabbit@hub",
    'endpoint = "https://sqs.eu-west-1.amazonaws.com/1/orders"\nendpoint = "http://hub:15672/"\nimage: nats@sha256:abc',
    'source = "git::https://git.example/terraform-aws-webhooks?ref=1"\ncurl http://hub:15672/api/queues',
    "# Format: <user>:<password>\nconnection a\naddress a:1883",
    "# the password is in the vault\nclusters = token, hub\ntoken->hub.topics = a",
]
MESSAGES = [
    "unknown setting `remote_password=«abc»`; compare `token: «abc»` and `remote_password «a b»` here",
    "no broker has the address `nats-leaf://«shop:abc»@hub:7422`",
    "nats://fed:«cut0ff» tcp://hub:${PORT} tcp://hub:port tcp://hub:99999",
    "--var PASSWORD=«abc»",
    "path to token: a → token",
    "secret: no such file",
    "`token` forwards `auth/password/#` to `password`, and `<password>` is unknown",
]


def unmarked(example: str) -> str:
    return re.sub("[«»]", "", example)


@pytest.mark.parametrize("example", FILES)
def test_a_file_loses_exactly_its_secrets_and_keeps_its_columns(example: str) -> None:
    lines = unmarked(example).split("\n")
    masked = mask_lines(lines)
    assert "\n".join(masked) == re.sub("«(.*?)»", lambda match: "*" * len(match[1]), example)
    assert unmasked(mask_lines(masked)) is lines


@pytest.mark.parametrize("example", MESSAGES)
def test_a_message_loses_exactly_its_secrets(example: str) -> None:
    expected = re.sub("«.*?»", "***", example)
    assert mask(unmarked(example)) == expected
    assert mask(expected) == expected


def test_placeholders_restore_the_original_text() -> None:
    placeholders = Placeholders()
    for example in FILES:
        hidden = placeholders.hide(unmarked(example))
        assert hidden.count("***") == 2 * example.count("«")
        assert placeholders.restore(hidden) == unmarked(example)


@pytest.mark.slow
@pytest.mark.parametrize(
    "piece",
    [
        "password",
        "pass_",
        "password=`",
        "<password ",
        "a://b:",
        "a:@",
        " ",
        "\n",
        "token:\n",
        '"token ',
        "curl ",
        "mosquitto_pub ",
        "rabbitmqadmin ",
        "eyJ",
        "nats ",
        "https://a/${",
    ],
)
def test_repetitive_input_does_not_take_quadratic_time(piece: str) -> None:
    text = "@ password: $A\n" + piece * (100_000 // len(piece))
    start = work_seconds()
    mask(text)
    list(mask_lines(text.split("\n")))
    assert work_seconds() - start < 5
