"""States the files that a Mosquitto container needs in order to start, and to connect its bridges."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.model.network.hop_facts import Prerequisite
from momlint.model.network.locations import At
from momlint.readers.formats.containers import Container
from momlint.readers.products.config_loading import is_predictable
from momlint.readers.products.container_files import StockImage, file_prerequisite, has_path
from momlint.readers.products.mqtt.acl import first_invalid_line
from momlint.readers.products.mqtt.mosquitto_admission import Admission
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine

STOCK_IMAGE: Final = StockImage(
    (
        "/mosquitto/config/mosquitto.conf",
        "/mosquitto/data",
        "/mosquitto/log",
        "/mosquitto-no-auth.conf",
        "/usr/lib/mosquitto_dynamic_security.so",
    ),
    working_dir="/",
)
_LISTENER_FILES: Final = ("certfile", "keyfile", "cafile", "crlfile", "dhparamfile")
_BRIDGE_FILES: Final = ("bridge_cafile", "bridge_certfile", "bridge_keyfile")


class NeededFiles:
    """Builds the prerequisites of one container. `stock` is None for a custom image."""

    def __init__(self, container: Container, stock: StockImage | None, version: Version) -> None:
        self.container = container
        self._stock = stock
        #: Some images of 2.0 are built with a TLS library that makes them skip a missing CA file or PSK file.
        self._is_strict = bool(version.numbers) and version.at_least(2, 1)
        self._checks_acl = bool(version.numbers) and version.at_least(2)

    def runs_stock_file(self, path: str) -> bool:
        """Return whether the broker loads the image's own file at `path`. An empty path stands for no file."""
        if self._stock is None or not is_predictable(self.container):
            return False
        return not path or has_path(self.container, path, self._stock) is True

    def of_line(self, line: MosquittoLine, links: tuple[At, ...] = ()) -> Prerequisite:
        """Return the need for the file or the folder that a line names."""
        path = line.arguments[0] if line.key.endswith("plugin") else line.value
        # The dynamic linker searches the system's folders for a library that is named without a folder.
        stock = None if line.key.endswith("plugin") and ".so" in path and "/" not in path else self._stock
        return file_prerequisite(self.container, path, stock, setting=line.key, at=line.at, links=links)

    def of_listener(self, admission: Admission) -> Iterator[Prerequisite]:
        """Yield the needs of a listener. The broker exits if one is not met."""
        settings = admission.settings
        yield from (self.of_line(settings[key]) for key in ("password_file", "acl_file") if key in settings)
        for key in ("psk_file", *(_LISTENER_FILES if admission.has_certificate else ())):
            if key in settings:
                yield self._of_key_file(settings[key], is_needed=self._is_strict or key not in ("psk_file", "cafile"))

    def of_bridge(self, lines: Mapping[str, MosquittoLine], links: tuple[At, ...]) -> Iterator[Prerequisite]:
        """Yield the needs of a bridge. The broker runs without them, and reads them only if the bridge uses TLS."""
        if "bridge_cafile" in lines or "bridge_capath" in lines or "bridge_tls_use_os_certs" in lines:
            yield from (self._of_key_file(lines[key], links) for key in _BRIDGE_FILES if key in lines)

    def of_acl(self, line: MosquittoLine, data: bytes | None) -> Prerequisite:
        """Return the need for a valid ACL file, given one that momlint could not evaluate. `data` is its content."""
        subject = f"`{line.value}` is a valid ACL file"
        number = first_invalid_line(data) if data and self._checks_acl and is_predictable(self.container) else None
        if number is None:
            return Prerequisite(line.at, subject, None)
        fault = phrase("invalid-acl-line", service=self.container.service.value, line=number, path=line.value)
        return Prerequisite(line.at, subject, is_met=False, fault=fault, advice="correct the first word, in lower case")

    def _of_key_file(self, line: MosquittoLine, links: tuple[At, ...] = (), *, is_needed: bool = True) -> Prerequisite:
        """Return the need for a key or a certificate. It is never met, because momlint does not read such files."""
        need = self.of_line(line, links)
        if need.is_met is False and is_needed:
            return need
        return Prerequisite(line.at, f"`{line.value}` is a valid `{line.key}`", None, links=links)
