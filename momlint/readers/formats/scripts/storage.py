"""Works out what a container of ``docker run`` keeps when it is recreated."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.readers.formats.filesystem import Volume, container_path, is_host_name_stable, is_host_path_lasting
from momlint.readers.formats.scripts.shell.options import CommandOptions
from momlint.readers.formats.scripts.shell.strings import Str


def volumes_of(options: CommandOptions) -> list[Volume] | None:
    """Return the volumes of a container, or None if it takes some from another container."""
    return None if options.get("volumes-from") else [*_volumes(options)]


def keeps_host_name(options: CommandOptions) -> bool | None:
    """Return whether a recreated container has the same host name."""
    host_name, network = options.text("h hostname"), options.text("network net")
    if not host_name and "host" in (network, options.text("uts")):
        return True
    if not host_name and (options.get("pod") or network.startswith(("container:", "$"))):
        return None
    return is_host_name_stable(host_name)


def _volumes(options: CommandOptions) -> Iterator[Volume]:
    """Yield the mounts of ``--volume``, ``--mount`` and ``--tmpfs``. An anonymous volume or a tmpfs has no source."""
    for option in options.all("v volume"):
        source, *rest = option.text.split(":")
        if rest:
            yield _volume(option, source, rest[0], is_read_only="ro" in "".join(rest[1:]).split(","))
        else:
            yield _volume(option, "", source, is_read_only=False)
    for option in options.all("mount"):
        fields = {key: value for key, _, value in (field.partition("=") for field in option.text.split(","))}
        source = fields.get("source") or fields.get("src", "")
        target = fields.get("target") or fields.get("dst") or fields.get("destination") or option.text
        is_read_only = any(fields.get(key, "false") not in ("false", "0") for key in ("readonly", "ro"))
        yield _volume(option, source, target, is_read_only=is_read_only)
    for option in options.all("tmpfs"):
        yield _volume(option, "", option.text.partition(":")[0], is_read_only=False)


def _volume(option: Str, source: str, target: str, *, is_read_only: bool) -> Volume:
    path, at = container_path("/", target), option.scalar()
    if is_read_only:
        return Volume(path, at, is_lasting=False, is_read_only=True)
    if not source:
        # A variable may hold both the source and the target.
        return Volume(path, at, None if "$" in target else False)
    name = source if re.fullmatch(r"\w[\w.-]*", source) else ""
    return Volume(path, at, is_host_path_lasting(source), name, source=name and f"volume {name}/")
