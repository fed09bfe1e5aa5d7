"""Finds the configuration of an ActiveMQ Artemis container.

The ``broker.xml`` is a mounted file, the variable ``BROKER_XML``, or the file that the image creates on its first
start. Files of broker properties, and then ``-Dbrokerconfig.`` system properties, are applied on top of it.

`instance_configs` finds the instance folder that the container runs, and `report_replacements` reports the changes to
it that are not read. `created_config` describes the instance that an image creates from its environment.
"""

from __future__ import annotations

import posixpath
import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Isolation
from momlint.model.network.clusters import location_of
from momlint.readers.formats.containers import Container, commands_of
from momlint.readers.products.artemis import ARTEMIS, OUTLINE, is_properties
from momlint.readers.products.artemis.create_command import CLUSTERED, CreateOptions, artemis_instance, outline
from momlint.readers.products.artemis.image import has_own_store, is_stock, loading_prerequisite
from momlint.readers.products.artemis.model import ArtemisServer
from momlint.readers.products.artemis.persistence import created_journal
from momlint.readers.products.artemis.reader import read_layers
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_share_volume
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.journals import Journal
from momlint.readers.products.script_launch import LaunchSignature, ScriptLaunch
from momlint.source.files import File
from momlint.source.generated_text import TextBuilder, embedded
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar

_SIGNATURE: Final = LaunchSignature(
    # Other projects also publish an image named `artemis`, so `launch` checks the publisher of that name.
    image=r"activemq-artemis|artemis-(?:broker|adoptopenjdk|centos|debian|ubuntu|alpine)|amq-broker|arkmq-org-broker",
    server=r"""\bartemis(?:["']?\s+run|-service (?:re)?start)\b""",
    client=r"(?:^|\bartemis\s+)(?:producer|consumer|browser|queue|address|check|perf|transfer|shell)\b",
    config=r"broker\.xml",
    folder=r"(?:/(?:opt|usr|var|home)(?:/[^/\s]+)*)?/[\w.-]*(?:artemis|broker|amq)[\w.-]*/(?:etc(?:-override)?|conf)",
)
#: Files that some images merge into ``broker.xml`` or apply to it.
_PATCH: Final = re.compile(r"/etc-override/(?:broker-[^/]*\.xml|[^/]*\.xslt)$")
#: The images that read ``BROKER_XML``, and the comment that makes them skip it.
_INLINE_IMAGE: Final = re.compile("amq|artemis-broker|arkmq")
_DISABLED: Final = "<!-- Remove this tag to enable custom configuration -->"
#: Starts the Java system properties that are broker properties.
_SYSTEM: Final = "brokerconfig."
#: Finds a routing property that is not a system property.
_ROUTING: Final = re.compile(
    r"(?<!-Dbrokerconfig\.)\b(?:AMQPConnections|(?:bridge|cluster|federation|divert|connector)Configurations)\."
)
#: The ports of the acceptors that ``artemis create`` writes, and the arguments that may change them.
_STOCK_PORTS: Final = (61616, 5672, 61613, 5445, 1883)
_PORT_ARGUMENT: Final = re.compile(r"port\b|acceptor|--etc\b|\$")

#: The images whose start script reads ``AMQ_CLUSTERED``, and those of them that replace UDP discovery with JGroups.
_AMQ_IMAGE: Final = re.compile("amq-broker|artemis-broker|arkmq-org-broker")
_JGROUPS_IMAGE: Final = re.compile("amq-broker|-kubernetes")


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the broker that a container runs, or return None if it does not run Artemis."""
    is_official = re.search(r"(?:^|/)apache/artemis(?:$|[:@])", container.image)
    has_config = "artemis" in container.image and any(
        path.endswith(("/broker.xml", "/broker.properties")) for path in container.paths
    )
    signature = _SIGNATURE._replace(image="artemis") if is_official or has_config else _SIGNATURE
    if "amq" in container.image_name and "AMQ_CLUSTERED" in container.environment:
        signature = signature._replace(image="amq")  # A custom build of an AMQ Broker image.
    startup = ScriptLaunch(ARTEMIS._replace(suffixes=(".xml",)), signature, container, context)
    # The scale-down controller only starts temporary pods that drain a removed broker.
    if "scaledown" in container.image_name or not startup.runs_product():
        return None

    # Collect the layers of the configuration. `origins` maps generated files back to their source.
    named = startup.search(r"""--broker[ =](?:file:)?([^\s"';]+)""")
    # The images copy `etc-override` over `etc` when they create the broker.
    standard = sorted(startup.standard_paths(), key=lambda path: "etc-override" not in path)
    file = startup.config(named, [*instance_configs(startup), *standard])
    if file is not None and OUTLINE.encode() in file.data:
        report_replacements(startup)
    origins = {}
    if (inline := startup.variable("BROKER_XML")) and _is_inline_config(inline.value, container):
        name = f"{context.id}/BROKER_XML"
        file, origins[name] = embedded(name, Scalar.of(inline))
    files = _property_files(startup)
    system = {
        key.removeprefix(_SYSTEM): setting for key, setting in startup.properties.items() if key.startswith(_SYSTEM)
    }
    has_config = file is not None or bool(files)
    created = created_config(startup) if file is None else None
    if created:
        builder = TextBuilder(Scalar.of(created))
        builder.add(created.value, Scalar.of(created))
        name = f"{context.id}/broker.xml"
        file, origins[name] = builder.build(name)

    # Read the layers, or else describe the image's default broker.
    is_configured = file is not None or bool(files or system)
    if is_configured:
        # None selects the `broker.properties` next to the container's own `broker.xml`.
        layers = None if has_config and not files else files
        broker = read_layers(file, layers, system, startup.context, container)
        broker.ports_known &= not created  # An image's start script may add acceptors.
    else:
        broker = startup.stock()
        broker.settings = ArtemisServer(is_independent=has_own_store(container), replicas=container.member_names)
    if is_stock(container) and file is not None and not origins:
        broker.prerequisites.insert(0, loading_prerequisite(container, broker.nodes[0].at))
    broker.origins.update(origins)
    _report_unread(startup, broker, has_cluster=file is not None)
    startup.finish(broker, has_config=has_config)
    if not is_configured:
        broker.settings_as(ArtemisServer).journal = stock_journal(startup, broker)
        extra = startup.variable("EXTRA_ARGS")
        may_move_ports = extra is not None and (_PORT_ARGUMENT.search(extra.value) or unknown_names(extra.value))
        if is_stock(container) and broker.is_fully_read and not may_move_ports:
            broker.listen_only_on(_STOCK_PORTS)
    return broker


def isolation(broker: BrokerBuilder, container: Container) -> Isolation | None:
    """Describe replicas that have no cluster connection, no HA policy and no shared store."""
    if broker.settings_as(ArtemisServer).has_shared_settings or may_share_volume(container):
        return None
    return Isolation("give them a `cluster-connection`")


def _is_inline_config(text: str, container: Container) -> bool:
    """Return whether the start script of an AMQ Broker or ArkMQ image writes this ``BROKER_XML`` to ``broker.xml``."""
    return "<core" in text and _DISABLED not in text and _INLINE_IMAGE.search(container.image) is not None


def _is_unread_inline(text: str, container: Container) -> bool:
    """Return whether the effect of ``BROKER_XML`` is unknown. The start script skips a blank or disabled value."""
    is_skipped = not text.strip() or (_DISABLED in text and _INLINE_IMAGE.search(container.image))
    return not is_skipped and not _is_inline_config(text, container)


def _property_files(startup: ScriptLaunch) -> list[File]:
    """Return the files of broker properties in the order that the broker applies them."""
    paths = sorted(startup.container.paths)
    named = startup.search(r"""--properties[ =]([^\s"';]+)""") or startup.variable("ARTEMIS_PROPERTIES")
    named = named or startup.properties.get("broker.properties")
    if named is None:
        standard = [
            candidate for candidate in paths if re.fullmatch(rf"(?:{_SIGNATURE.folder})/broker\.properties", candidate)
        ]
        named = startup.container.service._replace(value=",".join(standard[:1]))
    property_paths: list[str] = []
    for path in filter(None, named.value.split(",")):
        inside = [candidate for candidate in paths if posixpath.dirname(candidate) + "/" == path]
        if inside:
            property_paths += (candidate for candidate in inside if candidate.endswith((".properties", ".json")))
        else:
            property_paths.append(path)
    return [file for path in dict.fromkeys(property_paths) if (file := startup.required(named._replace(value=path)))]


def _report_unread(startup: ScriptLaunch, broker: BrokerBuilder, *, has_cluster: bool) -> None:
    """Report the files and settings from which an image may generate more configuration."""
    container, applied = startup.container, {name for name, _ in broker.texts}
    for path in container.paths:
        file = startup.optional(path) if path.endswith(".properties") else None
        # The image may apply a patch, or a file of broker properties that momlint has not applied.
        if _PATCH.search(path) or (file and file.name not in applied and is_properties(file.data)):
            startup.gap(container.service, phrase("variable-not-applied", name=path))
    for name, value in (*container.environment.items(), *(("", command) for command in startup.commands)):
        is_clustered = CLUSTERED.search(value.value) or (name.endswith("_CLUSTERED") and value.value != "false")
        is_unread = name == "BROKER_XML" and _is_unread_inline(value.value, container)
        # Unread XML and routing properties may add links. A cluster switch counts only if no `broker.xml` was read.
        if is_unread or _ROUTING.search(value.value) or (not has_cluster and is_clustered):
            startup.gap(value, phrase("generated-connections"))


def created_config(startup: ScriptLaunch) -> Sourced | None:
    """Return the ``broker.xml`` that a container without one creates, or None if it has no cluster."""
    extra, switch = startup.variable("EXTRA_ARGS", "AMQ_EXTRA_ARGS"), startup.variable("AMQ_CLUSTERED")
    if switch is None or switch.value != "true" or not _AMQ_IMAGE.search(startup.image):
        if extra and CLUSTERED.search(extra.value):
            return _create(startup, extra, extra.value)
        return None
    if not _JGROUPS_IMAGE.search(startup.image):
        return _create(startup, extra or switch, f"--clustered {extra.value if extra else ''}")
    names = map(startup.variable, ("APPLICATION_NAME", "PING_SVC_NAME", "OPENSHIFT_DNS_PING_SERVICE_NAME"))
    channel = f"<jgroups-channel>{'-'.join(name.value for name in names if name) or 'ping'}</jgroups-channel>"
    config = _create(startup, switch, "--clustered --max-hops 1")
    return config._replace(value=config.value.replace("</group-port>", f"</group-port>{channel}"))


def stock_journal(startup: ScriptLaunch, broker: BrokerBuilder) -> Journal:
    """Return the journal of a container that has neither a configuration nor a cluster."""
    extra, data = startup.variable("EXTRA_ARGS", "AMQ_EXTRA_ARGS"), startup.variable("AMQ_DATA_DIR")
    words = _words(extra.value if extra else "")
    options, at = CreateOptions(words), broker.at(extra or startup.container.service)
    has_unknown_words = any(unknown_names(words[index]) for index in options.operands)
    if has_unknown_words or not (broker.is_fully_read and startup.container.is_environment_known):
        return Journal(location_of(broker, at))
    if data is not None and _AMQ_IMAGE.search(startup.image):
        options.values.setdefault("data", data.value)
    return created_journal(broker, options, startup.container, at)


def _words(arguments: str) -> list[str]:
    return re.sub("[\"']", "", arguments).split()


def _create(startup: ScriptLaunch, at: Sourced, arguments: str) -> Sourced:
    words = _words(arguments)
    options = CreateOptions(words)
    is_unknown = options.is_unsupported or any(unknown_names(words[index]) for index in options.operands)
    if is_unknown or "apache/" not in startup.container.repository:
        options.values.setdefault("host", "${BROKER_IP}")  # Only Apache's start script passes no `--host`.
    if is_unknown:
        startup.gap(at, phrase("create-options"))
    return at._replace(value="\n".join(line.text for line in outline(options, startup.context.version)))


def instance_configs(startup: ScriptLaunch) -> list[str]:
    """Return the path of ``broker.xml`` for each instance that the container starts and whose files are known."""
    container = startup.container
    commands = ([word.value for word in words] for words in commands_of(container))
    folders = dict.fromkeys(filter(None, map(artemis_instance, commands)))
    paths = [posixpath.normpath(f"{folder}/etc/broker.xml") for folder in folders]
    paths = [path for path in paths if path in container.edited or startup.optional(path)]
    files = {path: startup.optional(path) for path in paths}
    if len({file.name if file else path for path, file in files.items()}) > 1:
        message = phrase("several-instances")
        startup.gap(container.service, message, "to check the others, list each `broker.xml` in a topology file")
    return paths


def report_replacements(startup: ScriptLaunch) -> None:
    """Report what could replace or extend a generated ``broker.xml``."""
    container = startup.container
    for folder in (posixpath.dirname(path) for path in container.paths if path.endswith("/etc/broker.xml")):
        files = r"[^/]*[*$][^/]*|bootstrap\.xml|broker\.properties"
        for path, writer in container.edited.items():
            if re.fullmatch(rf"{re.escape(posixpath.dirname(folder))}(?:/etc)?(?:/(?:{files}))?", path):
                startup.gap(writer, phrase("command-writes-config"))
        generated_config = rf"(?:file:/*)?(?:{re.escape(folder)}|\$\{{artemis[\w.]*\}}(?:/*etc)?)/+broker\.xml"
        redirects = {
            "bootstrap.xml": rf"""<server\s+configuration=["'](?!{generated_config}["'])""",
            "artemis.profile": r"-Dbroker(?:config\.|\.properties)",
        }
        for name, pattern in redirects.items():
            file = startup.optional(f"{folder}/{name}")
            if file and re.search(pattern, file.data.decode(errors="replace")):
                startup.gap(container.service, phrase("variable-not-applied", name=name))
    if named := startup.search(r"\bartemis run .*\bxml:\S+"):
        startup.gap(named, phrase("bootstrap-not-read"))
