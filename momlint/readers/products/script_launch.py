"""Finds the configuration of a container that starts RabbitMQ, ActiveMQ, Artemis or MirrorMaker.

These products start through scripts and folders that differ between images, so patterns recognise them.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.model import Node
from momlint.readers.formats.containers import Container, commands_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.product import Product
from momlint.readers.products.text import optional_file
from momlint.readers.products.workloads import images_advice, is_companion_image
from momlint.source.decoding import decode
from momlint.source.files import File
from momlint.source.origin import Sourced

MOUNT_CONFIG: Final = "copy the finished configuration from a running container, and check the copy"
_ADD_FILE: Final = f"if a mounted file is missing, add it or correct its path; otherwise {MOUNT_CONFIG}"

#: Images that are known to run something else, whatever files they mount.
_OTHER_IMAGE: Final = re.compile(
    r"zookeeper|curl|nginx|haproxy|postgres|mysql|redis"
    r"|^(?:node|python|golang|ruby|php|maven|gradle|alpine|busybox|ubuntu|debian|sdk|aspnet)$"
)
#: Further images whose built-in configuration has no links, on any registry.
_STOCK_IMAGE: Final = re.compile(
    r"(?:.*/)?(?:(?:amq7|amq-broker-7)/amq-broker(?:(?:-lts)?-rhel\d+)?|amq-broker-7\d-openshift"
    r"|(?:apache|rmohr|webcenter|symptoma|vromero|artemiscloud|arkmq-org)/(?:activemq|artemis|arkmq)[\w-]*)"
)
#: Matches ``-Dactivemq.conf=/conf``. Group 1 holds the name. Group 2, 3 or 4 holds a double-quoted, single-quoted or
#: bare value.
_SYSTEM_PROPERTY: Final = re.compile(r"""(?<![\w-])-D([\w.-]+)=(?:"([^"]*)"|'([^']*)'|([^\s"']*))""")
#: Start-up scripts that ship with the images.
_STOCK_SCRIPT: Final = re.compile(
    r"docker-(?:entrypoint|run)\.sh$|^/opt/bitnami/scripts/|(?:(?:connect|kafka)-mirror-maker|kafka-run-class)\.sh$"
)


class LaunchSignature(NamedTuple):
    """Regular expressions that recognise a product in a container.

    `image` matches the last part of an image name. `server` and `client` match command lines. `config` matches the
    names of configuration files. `folder` matches the folders where the usual images keep them.
    """

    image: str
    server: str
    client: str
    config: str
    folder: str


class ScriptLaunch:
    """A container's command line and start-up scripts, as one product sees them."""

    def __init__(
        self, product: Product, signature: LaunchSignature, container: Container, context: ReaderContext
    ) -> None:
        self.product = product
        self.signature = signature
        self.container = container
        self.image = container.image_name
        self._files = context.files
        self._gaps: list[tuple[Sourced, str, str]] = []
        self._required: set[str] = set()
        commands = commands_of(container)
        #: The commands that the container runs, including those in its start-up scripts.
        self.commands = [words[-1]._replace(value=" ".join(word.value for word in words)) for words in commands]
        for program, *_ in commands:
            if program.value.endswith((".sh", ".bash", "entrypoint")) and not _STOCK_SCRIPT.search(program.value):
                message = phrase("start-script-not-read", program=program.value)
                self.gap(program, message)
        options = [value for key, value in container.environment.items() if re.search("_(?:OPTS|OPTIONS|ARGS)", key)]
        #: The ``-Dname=value`` Java system properties.
        self.properties = {
            match[1]: source._replace(value=match[2] or match[3] or match[4] or "")
            for source in (*options, *self.commands)
            for match in _SYSTEM_PROPERTY.finditer(source.value)
        }
        values = {key: value.value for key, value in self.properties.items()}
        self.context = context._replace(variables={**values, **context.variables})

    def search(self, pattern: str) -> Sourced | None:
        """Return the first match in the commands, or its last group if the pattern has groups."""
        for command in self.commands:
            match = re.search(pattern, command.value)
            if match is not None:
                return command._replace(value=match[match.lastindex or 0])
        return None

    def variable(self, *names: str) -> Sourced | None:
        """Return the first of these environment variables that is set and not empty."""
        values = (self.container.environment.get(name) for name in names)
        return next((value for value in values if value is not None and value.value), None)

    def runs_product(self) -> bool:
        """Return whether the command, the image or a mounted configuration shows that this is a broker."""
        if self.container.product or self.search(self.signature.server):
            return True
        if self.search(self.signature.client) or is_companion_image(self.container):
            return False
        if re.search(self.signature.image, self.image):
            return True
        is_idle = len(self.commands) == 1 and self.search(r"^(?:tail -[fF] /dev/null|sleep )")
        if is_idle or _OTHER_IMAGE.search(self.image) or DISTRIBUTIONS.is_mentioned(self.image):
            return False
        return bool(self.standard_paths()) or (not self.commands and len(self.candidates()) == 1)

    def standard_paths(self) -> list[str]:
        """Return the configuration files that the repository provides in the product's usual folders."""
        pattern = re.compile(f"(?:{self.signature.folder})/(?:{self.signature.config})")
        return [path for path in self.container.paths if pattern.fullmatch(path)]

    def candidates(self) -> list[File]:
        """Return the container's files whose content belongs to the product. Templates are included."""
        suffixes = self.product.suffixes
        paths = (
            path for path in self.container.paths if any(suffix in posixpath.basename(path) for suffix in suffixes)
        )
        files = {file.name: file for path in paths if (file := self.optional(path)) is not None}
        return [file for file in files.values() if self.product.detect(decode(file.data)[0].text.encode())]

    def optional(self, path: str) -> File | None:
        """Return the file at a container path, or None if the repository does not provide it."""
        return optional_file(self._files, "", path)

    def required(self, path: Sourced) -> File | None:
        """Return the file at a container path. Record why if it cannot be read."""
        self._required.add(path.value)
        try:
            return self._files.read("", path.value)
        except (OSError, ValueError) as error:
            reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
            self.gap(path, phrase("config-not-read", path=path.value, why=reason), _ADD_FILE)
            return None

    def config(self, named: Sourced | None, standard: Iterable[str] = ()) -> File | None:
        """Return the `named` file, else the first `standard` one, else the product's only file in the container."""
        if named is not None:
            # A relative path starts at a folder of the image, which is unknown.
            tail = "/" + re.sub(r"^(?:\.\.?/|\$\{?[\w.]+\}?/)+", "", named.value)
            matching = [path for path in self.container.paths if path.endswith(tail)]
            if len(matching) == 1 and self.optional(named.value) is None:
                named = named._replace(value=matching[0])
            file = self.required(named)
            if file is not None or named.value not in self.container.edited:
                return file
        for path in standard:
            return self.required(self.container.service._replace(value=path))
        candidates = self.candidates()
        if len(candidates) > 1:
            message = phrase("several-config-files", count=len(candidates), title=self.product.title)
            self.gap(self.container.service, message, "mount only one, or name it in the command or configuration")
        return candidates[0] if len(candidates) == 1 else None

    def gap(self, at: Sourced, message: str, help_: str = MOUNT_CONFIG) -> None:
        """Record unread input, which `finish` reports as MOM816."""
        self._gaps.append((at, message, help_))

    def stock(self) -> BrokerBuilder:
        """Return a broker that runs the image's default configuration."""
        broker = BrokerBuilder(self.product.kind, [], id=self.context.id, ports_known=False)
        broker.nodes.append(Node("", broker.at(self.container.service)))
        return broker

    def _has_published_image(self) -> bool:
        """Return whether the image is one of the product's own, also below any path of a registry."""
        repository = self.container.repository
        distribution = DISTRIBUTIONS.of_image(repository)
        is_own = distribution is not None and distribution.reader == self.product.kind
        is_listed = is_own and DISTRIBUTIONS.is_stock("/".join(repository.split("/")[-2:]))
        return is_listed or _STOCK_IMAGE.fullmatch(repository) is not None

    def finish(self, broker: BrokerBuilder, *, has_config: bool, has_gap: bool = False) -> BrokerBuilder:
        """Report the scripts and mounts that could change the broker's configuration, and return the broker.

        `has_gap` is true if the caller has already reported the missing configuration.
        """
        for path, writer in self.container.edited.items():
            folder, name = posixpath.split(path)
            is_many = re.fullmatch(self.signature.folder, folder if "*" in name or folder.endswith(".d") else path)
            if is_many or path in self._required or re.fullmatch(self.signature.config, name):
                self.gap(writer, phrase("command-writes-config"))
        for mount in self.container.opaque:
            if any(at.value == mount.value for at, _, _ in self._gaps):
                continue
            is_file = re.fullmatch(self.signature.config, posixpath.basename(mount.value))
            if is_file or (not has_config and re.fullmatch(self.signature.folder, mount.value.rstrip("/"))):
                self.gap(mount, phrase("mount-unknown", mount=mount.value), _ADD_FILE)
        # A custom image may hold a configuration. Report that only if none was found and no other gap is reported.
        if not (has_config or has_gap or self._gaps or self._has_published_image()):
            help_ = images_advice(self.container, self.product.kind, "mount a copy of its configuration")
            self.gap(self.container.service, phrase("custom-image"), help_)
        for at, message, help_ in self._gaps:
            broker.incomplete(broker.at(at), message, help_)
        return broker
