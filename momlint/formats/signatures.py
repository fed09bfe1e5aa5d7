"""The patterns by which `momlint.formats.unread` recognises broker links in files that have no reader."""

from __future__ import annotations

from typing import NamedTuple

from momlint.products.mqtt import RSMB_LISTENER


class Signature(NamedTuple):
    """One kind of unread link definition.

    A file matches if it is of one of the `kinds` and contains `pattern`, and if its name or content contains `context`.
    The lower-case `keywords` are a fast filter: one must occur, where ``a&b`` requires both words.
    `what` names the definition in the message.

    Of the signatures with the same `help`, only the first match is reported. A pattern that `is_command` also matches
    across continued lines, but not in a line that only prints text.
    """

    what: str
    help: str
    kinds: tuple[str, ...]
    keywords: tuple[bytes, ...]
    pattern: str
    context: str = ""
    is_command: bool = False
    #: Whether a product reader handles the same text in an inline Compose config or a Dockerfile's `COPY`.
    has_reader: bool = True


_MANIFESTS = ("yaml", "json", "template", "terraform")
#: The product readers interpret the flags and environment variables of a Compose service.
_LAUNCHERS = (*_MANIFESTS, "script", "suffixed")
_PACKAGING = (*_LAUNCHERS, "compose")
_ALL = (*_PACKAGING, "config")

_EXCLUDE = ", then exclude this file"
_RENDER = "save the resulting broker config as a file where momlint can check it" + _EXCLUDE
_EXPORT = "export the result with `rabbitmqctl export_definitions` where momlint can check it" + _EXCLUDE
_MIRROR = "describe the same flows in an `mm2.properties` file" + _EXCLUDE
_DESCRIBE = "describe these links in a momlint topology file" + _EXCLUDE

#: The start of a config line, which may be inside a string or an `echo` command.
_LINE = r"""(?:^[ \t]*+|\\n[ \t]*+|["']|\becho +|%\}|\}\})"""
#: The end of a key in YAML, JSON or HCL, which may be inside a string.
_KEY = r"""\\?["']?[ \t]*[:=]"""
#: The end of a key whose value is not empty.
_FILLED = rf"""{_KEY}(?![ \t]*(?:\[ *\]|\{{ *\}}|null|false|""|''))"""
#: The separator of two arguments on a command line or in a list.
_NEXT = r"""[\s"',-]{1,60}"""
_KIND = r"""\bkind"? *: *["']?"""
_CONFIG_FILE = r"(?:(?:mosquitto|emqx|nanomq|vernemq|nats(?:-server)?)\.conf|(?:activemq|broker)\.xml|mm2\.properties)"
_BROKERS = (b"mosquitto", b"emqx", b"nanomq", b"vernemq", b"nats", b"activemq", b"broker.xml", b"mm2")
#: A broker protocol inside the `input` or `output` block of a pipeline.
_BROKER_END = (
    r"(?:_resources)?:(?:.*\n(?>(?:\1[ -].*| *)\n){0,200}?\1[ -]++|.{0,200}?[{,] *)"
    r"(?:mqtt|nats\w*|amqp_\w+|kafka\w*|redpanda\w*): *(?:$|[{&*])"
)
_HTTP_WRITE = r"(?i)\b(?:-?X)?(?:put|post)\b"

SIGNATURES = (
    # MQTT
    Signature(
        "the RSMB bridge", _DESCRIBE, ("config",), (b"connection &address",), r"^[ \t]*connection ", RSMB_LISTENER
    ),
    Signature(
        "the Mosquitto bridge",
        _RENDER,
        _ALL,
        (b"connection &address", b"connection &topic", b"connection\t"),
        rf"""{_LINE}connection[ \t]+(?:[\w.-]*(?:\{{|<%|[$@]|%\w+%)|[\w.-]+ *(?:$|\\n|["'>]))""",
        rf"\A(?!(?s:.*?){RSMB_LISTENER})(?s:.*?)"
        rf"""{_LINE}(?:address(?:es)?[ \t]+(?:[\w.-]*(?:\{{|<%|[$@]|%\w+%|:\d)|[\w.-]+ *(?:$|\\n|["']? *>))"""
        r"""|topic +\S+ +(?:in|out|both)\b)""",
    ),
    Signature(
        "the Mosquitto bridge topic",
        _RENDER,
        _PACKAGING,
        (b"topic ",),
        rf"""{_LINE}topic +\S+ +(?:in|out|both)(?: +[012]\b| *(?:$|["']|\\n))""",
    ),
    Signature(
        "the MQTT bridge settings",
        _RENDER,
        _LAUNCHERS,
        (b"bridge&mqtt", b"vmq_bridge", b"mosquitto_bridge", b"emqx_c"),
        r"\bbridges?\.mqtt\.[\w{$]|\bvmq_bridge\.(?:tcp|ssl)\.|VMQ_BRIDGE(?:__|\.)|EMQX_(?:BRIDGES?|CONNECTORS)__MQTT"
        rf"|EMQX_CLUSTER__LINKS|\bmosquitto_bridges?{_FILLED}",
    ),
    Signature(
        "the MQTT bridge",
        _RENDER,
        _PACKAGING,
        (b"mqtt",),
        r"\b(?:bridges|connectors)(?:\.|[ =]*\{\s*)mqtt(?:\.[\w-]+)?[ =]*\{",
    ),
    Signature(
        "the MQTT bridge settings",
        _RENDER,
        ("yaml",),
        (b"mosquitto", b"emqx", b"vernemq", b"nanomq", b"hivemq"),
        r"^( *)bridges?: *\n(?!\s*enabled: false)(?:\1[ -].*\n){0,12}?\1[ -]+(?:address(?:es)?|server|host|topics?):",
        r"^(?:mosquitto|emqx|vernemq|nanomq|hivemq):|repository:.*(?:mosquitto|emqx|vernemq|nanomq|hivemq)|\A.*mosquitto",
    ),
    Signature(
        "the EMQX bridge set-up",
        _RENDER,
        _PACKAGING,
        (b"api/v5/",),
        r"api/v5/(?:bridges|connectors|cluster/links)",
        rf"""type{_KEY} *\\?["']mqtt|(?:-d|--data\S*) +["']?@|cluster/links""",
        is_command=True,
    ),
    Signature(
        "the HiveMQ bridge",
        _DESCRIBE,
        _ALL,
        (b"hivemq", b"<mqtt-bridge"),
        r"<hivemq-bridge-extension\b|<mqtt-bridge[\s>]",
        has_reader=False,
    ),
    Signature(
        "the HiveMQ bridge",
        _DESCRIBE,
        _PACKAGING,
        (b"hivemq", b"/management/bridges"),
        r"hivemq-(?:enterprise-)?bridge-extension(?![\"' ]*\n(?: +\w.*\n){0,3} +enabled: false)"
        r"|/api/v1/management/bridges\b",
    ),
    # RabbitMQ
    Signature(
        "the RabbitMQ federation or shovel command",
        _EXPORT,
        _PACKAGING,
        (b"federation", b"shovel"),
        r"\bset_parameter\b(?s:.{0,200}?)\b(?:federation-upstream|shovel)\b|\bset_policy\b(?s:.{0,300}?)federation-upstream"
        rf"""|\bcomponent[= ]["']?(?:federation-upstream|shovel)|\b(?:shovels|federation){_NEXT}declare_\w+""",
        is_command=True,
    ),
    Signature(
        "the RabbitMQ federation or shovel request",
        _EXPORT,
        _PACKAGING,
        (b"parameters/",),
        r"parameters/(?:federation-upstream|shovel)",
        _HTTP_WRITE,
        is_command=True,
    ),
    Signature(
        "the RabbitMQ operator resource",
        _EXPORT,
        _MANIFESTS,
        (b"rabbitmq.com/v",),
        rf"{_KIND}(?:Federation|Shovel|Binding)\b|\b(?:dead-letter|alternate)-exchange{_KEY}",
        r"""apiVersion"? *: *["']?rabbitmq\.com/v""",
    ),
    Signature(
        "the RabbitMQ routing resource",
        _EXPORT,
        _MANIFESTS,
        (b"rabbitmq_",),
        r"""\bresource +"?rabbitmq_(?:federation_upstream|shovel|binding)\b"""
        r"""|"rabbitmq_(?:federation_upstream|shovel)" *:[\s\[]*\{"""
        r"|\brabbitmq_binding:",
    ),
    Signature(
        "the RabbitMQ federation or shovel definition",
        _EXPORT,
        _PACKAGING,
        (b"federation-upstream", b"shovel", b"src-uri"),
        rf"""\bcomponent{_KEY} *\\?["']?federation-upstream|\bcomponent\\?"{_KEY} *\\?"shovel\\?"|"""
        rf"""\b(?:src-uri|federation-upstream(?:-set)?){_KEY}"""
        r"|\brabbitmq_parameter:(?s:.{0,300}?)shovel",
    ),
    Signature(
        "the static RabbitMQ shovel",
        _RENDER,
        _ALL,
        (b"shovels",),
        r"\{\s*shovels\s*,\s*\[\s*[{<]",
    ),
    Signature(
        "the RabbitMQ 2.x federation",
        _DESCRIBE,
        _ALL,
        (b"upstream_sets",),
        r"\{\s*upstream_sets\s*,\s*\[\s*[{<]",
        "rabbitmq_federation",
        has_reader=False,
    ),
    Signature(
        "the application's shovel or federation settings",
        _EXPORT,
        ("config",),
        (b"shovel&amqp", b"federation&amqp"),
        r"(?i)^[\w.-]{0,80}(?:shovel|federation)[\w.-]{0,80}ur[il] *=.{0,80}amqps?://",
        r"(?i)rabbit",
    ),
    # NATS
    Signature(
        "the NATS routes",
        _RENDER,
        _LAUNCHERS,
        (b"-routes",),
        r"(?<![\w-])--?routes\b",
        r"nats(?:-route)?://|nats-(?:streaming-)?server|gnatsd|\bnats:",
        is_command=True,
    ),
    Signature(
        "the NATS routes, gateways or leaf nodes",
        _RENDER,
        _PACKAGING,
        (b"remotes&leaf", b"gateways", b"routes&nats", b"routes&222"),
        rf"""\b(?i:leaf(?:_?nodes?)?)\\?["']?[ \t]*[:={{](?s:.{{0,2000}}?)\bremotes(?:{_FILLED}| *\[)"""
        rf"|(?<![\w-])(?:remotes|gateways|routes)(?:{_FILLED}| *\[)(?s:.{{0,200}}?)\bnats-(?:route|leaf)://"
        r"""|\b(?:gateway|cluster)\\?"?[ \t]*[:={](?s:.{0,2000}?)\b(?:gateways|routes)\\?"?[ \t:=]*"""
        r"""(?:\[[^\]]{0,200}?|\n *-.{0,200}?(?:\n[ -]+urls?:[\s-]*.{0,200}?)?)(?:nats://|:[67]222)""",
    ),
    Signature(
        "the NATS routes or gateways",
        _RENDER,
        ("template", "script", "suffixed"),
        (b"gateways", b"routes"),
        r"^[ \t]*(?:cluster|gateway)[ :=]*\{(?s:.{0,2000}?)^[ \t]*(?:routes|gateways)[ :=]*[\[${]",
        r"nats|[467]222|jetstream",
    ),
    Signature(
        "the JetStream mirror or source",
        _DESCRIBE,
        _MANIFESTS,
        (b'"retention"', b"jetstream", b"max_msgs", b"$js.", b'"storage"', b"filter_subject"),
        rf"""\b(?:mirror|sources?)(?:{_FILLED}\s*[\[{{-]|: *\n +(?:name|external|filter)| *\{{)""",
        r"""jetstream\.nats\.io/|"jetstream_stream"|"retention" *: *"(?:limits|interest|workqueue)"|"""
        r'"max_msgs"|\$JS\.|"filter_subject"|"storage" *: *"(?:file|memory)"',
    ),
    Signature(
        "the JetStream mirror or source",
        _DESCRIBE,
        _PACKAGING,
        (b"--mirror", b"--source"),
        r"\bnats\b.{0,200}?\b(?:stream|str|s|kv) +(?:add|create|edit|update)\b.{0,600}?--(?:mirror|source)\b",
        is_command=True,
    ),
    Signature(
        "the JetStream republishing",
        _DESCRIBE,
        _PACKAGING,
        (b"republish",),
        rf"""\brepublish[_-]destination\b|\brepublish{_KEY}[\s{{"]*(?:src|source|dest|headers)""",
        r'\bnats\b|jetstream|"subjects"',
    ),
    Signature(
        "the NATS links of the `helm` command",
        "move these settings to a values file",
        ("script",),
        (b"--set&nats",),
        r"""--set[\w-]*[ =]+\S{0,300}?\b(?:leafnodes|gateway|cluster)\.(?:merge\.)?(?:remotes|gateways|routes)\b""",
        is_command=True,
    ),
    # ActiveMQ and Artemis
    Signature(
        "the ActiveMQ network connector",
        _RENDER,
        _ALL,
        (b"networkconnector",),
        r"(?:<|&lt;|\\u003c)(?:\w+:)?networkConnector\s",
    ),
    Signature(
        "the Artemis broker connection",
        _RENDER,
        _ALL,
        (b"<cluster-connection", b"<amqp-connection", b"<federation", b"<bridge"),
        r"<(?:cluster-connection|amqp-connection|federation|bridge)\s[^<>]{0,300}\bname=",
        r"connector|discovery-group|amqp-connection",
    ),
    Signature(
        "the Artemis broker properties",
        "describe the same connections in `broker.properties`" + _EXCLUDE,
        _ALL,
        (b"amqpconnections.", b"configurations."),
        r"(?<!-Dbrokerconfig\.)"
        r"""\b(?:AMQPConnections|(?:bridge|federation|cluster)Configurations)\.[\w"\\${}-]+\.\S{1,300} *[=:]""",
    ),
    Signature(
        "the Artemis broker properties",
        "describe the same connections in `broker.properties`" + _EXCLUDE,
        _LAUNCHERS,
        (b"-dbrokerconfig.",),
        r"-Dbrokerconfig\.(?:AMQPConnections|(?:bridge|federation|cluster)Configurations)\.",
    ),
    Signature(
        "the Artemis cluster set-up",
        _RENDER,
        _LAUNCHERS,
        (b"--clustered", b"--static"),
        r"--(?:clustered|static-?[cC]luster)\b",
        r"(?i)artemis|amq",
        is_command=True,
    ),
    # Kafka
    Signature(
        "the MirrorMaker resource",
        _MIRROR,
        _MANIFESTS,
        (b"kafkamirrormaker",),
        rf"{_KIND}KafkaMirrorMaker2?\b",
        r"""apiVersion"? *: *["']?kafka\.strimzi\.io/""",
    ),
    Signature(
        "the patch that starts a MirrorMaker flow",
        "check the manifests with the connector states that apply after this command" + _EXCLUDE,
        ("script",),
        (b"sourceconnector&patch",),
        r"\bpatch\s.{0,300}?sourceConnector.{0,5}state.{0,30}running",
        is_command=True,
    ),
    Signature(
        "the Kafka Connect replication connector",
        _MIRROR,
        _ALL,
        (b"sourceconnector",),
        rf"""class{_KEY} *\\?["']?[\w.]*(?:Mirror|Replicator)SourceConnector""",
    ),
    Signature(
        "the MirrorMaker flow",
        _MIRROR,
        _PACKAGING,
        (b"->&.enabled",),
        r"->[\w${} .-]{1,80}\.enabled *[=:] *+(?!false)",
        r"bootstrap\.servers|clusters *[=:]",
    ),
    Signature(
        "the Kafka replication set-up",
        _MIRROR,
        _LAUNCHERS,
        (b"mirror&maker",),
        r"\b(?:kafka-mirror-maker|kafka\.tools\.MirrorMaker)(?s:.{0,400}?)--(?:whitelist|include)",
        is_command=True,
    ),
    Signature(
        "the Kafka replication set-up",
        _MIRROR,
        _PACKAGING,
        (b"replicator", b"cluster-link", b"cluster_link", b"clusterlink"),
        r"\bkafka-cluster-links\b.{0,400}--create"
        r"""|\bresource +"(?:aws_msk_replicator|confluent_cluster_link|aiven_mirrormaker_replication_flow)\""""
        r"|AWS::MSK::Replicator"
        r"|platform\.confluent\.io/\w+\s+kind: ClusterLink",
        is_command=True,
    ),
    # AMQP routers
    Signature(
        "the Qpid Dispatch or Skupper router config",
        _RENDER,
        (*_LAUNCHERS, "config"),
        (b"connector&inter-router", b"connector&role&edge"),
        r"""\bconnector(?:\\?["'],)? *\{[\s\S]{0,400}?\brole\\?["']?: *\\?["']?(?:inter-router|edge)""",
    ),
    Signature(
        "the router or broker link command",
        _DESCRIBE,
        _PACKAGING,
        (b"skupper", b"qpid-route", b"qdmanage", b"skmanage"),
        r"\bskupper +(?:link +create|token +redeem)\b|\bqpid-route\b.{0,100}\badd\b"
        r"|\b(?:qd|sk)manage\b.{0,200}\b(?:create|CREATE)\b.{0,200}\b(?:connector|listener)\b",
        is_command=True,
    ),
    # Programs that forward messages from one broker to another
    Signature(
        "the Redpanda Connect or Benthos pipeline",
        "make sure that its output cannot return to its input or arrive twice" + _EXCLUDE,
        ("yaml", "template"),
        (b"input:&output:",),
        f"^( *+)input{_BROKER_END}",
        f"^( *+)output{_BROKER_END}",
    ),
    # Commands that rewrite a config file, so that the broker runs something other than the checked text
    Signature(
        "the edit of a broker config",
        _RENDER,
        ("script", "compose", "yaml"),
        (*_BROKERS, b"definitions.json"),
        rf"\b(?:sed +(?:-\w+ +)?-(?:\w*i|-in-place)|cat +[^\s<>]+ *>>).{{0,400}}?"
        rf"(?:{_CONFIG_FILE}|rabbit\S*/definitions\.json)",
        is_command=True,
    ),
    # Packaging of a whole broker, which other brokers may link to
    Signature(
        "the Terraform broker resource",
        "write this file in HCL",
        ("json",),
        (b'"resource"',),
        r'"(?:rabbitmq_(?:binding|exchange|queue|(?:operator_)?policy)|aws_mq_configuration|aws_msk_replicator'
        r'|confluent_cluster_link|aiven_mirrormaker_replication_flow)"\s*:',
        r"\A.*\.(?:tf|tofu)\.json$",
    ),
    Signature(
        "the broker or router resource",
        _RENDER,
        _MANIFESTS,
        (b"broker.amq.io", b"interconnectedcloud", b"nats.io/v", b"apps.emqx.io", b"skupper.io"),
        rf"{_KIND}(?:ActiveMQArtemis|Interconnect|NatsCluster|EMQX|EmqxBroker|Link)\b",
        r"""apiVersion"? *: *["']?(?:broker\.amq|interconnectedcloud\.github|nats|apps\.emqx|skupper)\.io/""",
    ),
    Signature(
        "the broker config",
        _RENDER,
        ("yaml", "json", "template"),
        _BROKERS,
        rf"""(?<![\w/.-]){_CONFIG_FILE}["']? *:\s""",
        rf"{_KIND}(?:ConfigMap|Secret|SealedSecret)\b|\A.*values",
    ),
    Signature(
        "the RabbitMQ definitions",
        _EXPORT,
        ("yaml", "template"),
        (b"definition",),
        r"""^ +"?(?:load_)?definitions?\.json"? *:\s""",
        r"(?i)rabbit",
    ),
    Signature(
        "the broker config",
        _RENDER,
        _MANIFESTS,
        (b"amazonmq", b"aws_mq_"),
        r'''AWS::AmazonMQ::Configuration\b|\bresource +"aws_mq_configuration"''',
    ),
    Signature(
        "the broker chart",
        _RENDER,
        ("yaml",),
        (*_BROKERS, b"hivemq"),
        r"""\b(?:name|chart): *["']?(?:[\w-]+/)?"""
        r"""(?:mosquitto|emqx|nanomq|vernemq|hivemq|activemq(?:-artemis)?)["' ]*$""",
        r"\AChart\.yaml$|\Ahelmfile|^helmCharts:",
    ),
    Signature(
        "the broker chart",
        _RENDER,
        ("yaml",),
        (b"nats",),
        r"""\b(?:name|chart): *["']?(?:[\w-]+/)?nats["' ]*$""",
        r"\Ahelmfile|^helmCharts:",
    ),
    # A client's release also names the broker, in `dependsOn` and in references to Secrets.
    Signature(
        "the broker chart",
        _RENDER,
        ("yaml",),
        (*_BROKERS, b"hivemq", b"nats"),
        r"""(?:(?:(?<=^  )|(?<=^    )|\bchartRef:\s+(?:kind: \w+\s+)?)name|\bchart): *["']?(?:[\w-]+/)?"""
        r"""(?:mosquitto|emqx|nanomq|vernemq|hivemq|nats|activemq(?:-artemis)?)["' ]*$""",
        r"^kind: HelmRelease",
    ),
    Signature("the broker config", _RENDER, ("template",), _BROKERS, r"\S", rf"\A{_CONFIG_FILE}\."),
)
