"""Lists the images of the written projects, and the release of each program in them.

The trials run these releases. If neither Debian 12, conda-forge, Maven nor Go has one, they run
its `Program.substitute`. The comment above that image then records the upstream changes between the two releases.
Read them again when you change either.

``scripts/tested_release.py`` loads this file before momlint is installed, so it imports only the standard library.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple


class Program(NamedTuple):
    """The `release` of a program in an image. The trials run `substitute` if no package registry has that release."""

    release: str
    substitute: str = ""

    @property
    def tested(self) -> str:
        """Return the release that the trials run."""
        return self.substitute or self.release


class Image(NamedTuple):
    """The image of a service whose broker states no ``version``."""

    repository: str
    #: The number in its tag.
    release: str
    programs: Mapping[str, Program]
    #: The versions that are known to have no image. A version that is newer than this table may have one.
    missing: tuple[str, ...] = ()

    def reference(self, release: str | None = None, variant: str = "") -> str:
        """Return the name and the tag of this image, or of another `release`. `variant` is the end of the tag."""
        return f"{self.repository}:{release or self.release}{variant}"


#: The trials also use Debian 12's BusyBox as the shell and the tools of each Alpine image.
#:
#: After 1.35.0, by the titles of the commits to ``ash``, ``awk`` and the other tools that the scripts call: no option
#: is removed, and no limit is added. ``awk`` has several corrections, as for empty fields and for backslashes in
#: ``sub``. That reading ends in July 2024, two months before 1.37.0.
BUSYBOX: Final = Image("busybox", "1.37.0", {"busybox": Program("1.37.0", substitute="1.35.0")})

#: The image has the server, the tools and MirrorMaker.
KAFKA: Final = Image("apache/kafka", "4.4.0", {"kafka": Program("4.4.0")})

#: A proof without ``version`` assumes a release before 2.1.
#:
#: From 2.0.20 to 2.0.22, by ``ChangeLog.txt`` and ``src/conf.c``:
#:
#: - No option is removed, and no limit is added.
#: - A listener with ``cafile`` must have ``certfile`` and ``keyfile``. Each written listener has all three.
#: - ``max_queued_messages 0`` is unlimited in one more case.
MOSQUITTO: Final = Image(
    "eclipse-mosquitto",
    "2.0.22",
    {"mosquitto": Program("2.0.22", substitute="2.0.20")},
    missing=("2.0.2", "2.1.3"),
)

NATS: Final = Image(
    "nats",
    "2.15.3",
    {"nats-server": Program("2.15.3")},
    missing=("2.10.13", "2.10.15", "2.11.13", "2.12.13", "2.13", "2.13.0"),
)

#: Its entry point runs its arguments. jq comes from Alpine 3.24.
NATS_BOX: Final = Image("natsio/nats-box", "0.20.2", {"nats": Program("0.5.1"), "jq": Program("1.8.2")})

#: From 4.2.5 to 4.3.9, by the release notes, the configuration schemas, and the code that validates an import:
#:
#: - A permission, the number of ``#`` in a binding key, and ``max-hops`` have limits. `facts.rabbitmq` has them.
#: - A URI has at most 65,536 bytes, and its ``connection_timeout`` is at most 180 seconds. No written one sets that.
#: - A passive declaration needs some permission on its object.
#: - An import that changes a user's permissions closes that user's connections.
#: - Mnesia, version 1 of classic queues, and transient queues that are not exclusive are removed or disabled.
#:   The files name none of them.
#: - The schemas keep every written key, and each function that the job calls keeps its arity.
RABBITMQ: Final = Image("rabbitmq", "4.3.9", {"rabbitmq-server": Program("4.3.9", substitute="4.2.5")})

IMAGES: Final = (BUSYBOX, KAFKA, MOSQUITTO, NATS, NATS_BOX, RABBITMQ)
PROGRAMS: Final = {name: program for image in IMAGES for name, program in image.programs.items()}
