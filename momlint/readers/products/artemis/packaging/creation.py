"""Models ``artemis create`` for the shell interpreter: the files that it writes, and the programs that may change them.

`apply` is called for each command of a script. `shell.spend` charges work against the interpreter's step limit.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from momlint.base.versions import Version, image_version, parse_version
from momlint.readers.formats.containers import is_harmless
from momlint.readers.formats.scripts.shell.state import ProgramCall, Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, UNKNOWN, Str
from momlint.readers.products.artemis import ARTEMIS, OUTLINE
from momlint.readers.products.artemis.create_command import CreateOptions, artemis_instance, outline
from momlint.readers.products.artemis.packaging import GENERATOR

#: Programs that may change a file that their arguments do not name.
_GENERAL = re.compile(r"python[\d.]*|ruby|node|groovy|ant|make|xargs|patch|ansible.*|(?:ba)?sh|.*\.(?:py|rb|pl|sh)")
_READER = re.compile(r"artemis(?:-service)?|diff|cmp|less|more|tree|du|realpath|readlink")


class Creation(NamedTuple):
    """A call that creates the instance in the absolute path `folder`. `words` follow ``create``."""

    call: ProgramCall
    folder: str
    words: list[Str]
    options: CreateOptions
    is_known: bool


def creation(call: ProgramCall) -> Creation | None:
    """Return the instance that a call creates on the script's own machine, if any."""
    if call.program != "artemis" or [word.value for word in call.words[1:2]] != ["create"] or any(call.state.target):
        return None
    words = [*call.words[2:]]
    options = CreateOptions([word.text for word in words])
    operands = [words[index] for index in options.operands]
    operands = [operand for operand in operands if operand.settled != ""] or operands
    if not operands:
        return None
    # Old releases accept several operands, as in `--allow-anonymous y`, and use the last one.
    *others, folder = sorted(operands, key=lambda operand: MARKER.fullmatch(operand.value) is None)
    has_properties = re.search(r"-Dbroker(?:config\.|\.properties)", call.line)
    is_known = all(operand.known for operand in others) and not (has_properties or any(word.doubt for word in words))
    return Creation(call, call.state.path(folder.value), words, options, is_known and not options.is_unsupported)


def created_folder(call: ProgramCall) -> str | None:
    """Return the absolute path of the instance that a call creates, if any."""
    created = creation(call)
    return created.folder if created else None


def started_folder(call: ProgramCall) -> str | None:
    """Return the absolute path of the instance that a call starts, if any."""
    folder = artemis_instance([word.value for word in call.words])
    return call.state.path(folder) if folder else None


def release(call: ProgramCall, image: str = "") -> Version:
    """Return the version in the path of a call's program, or else in the image tag."""
    versions = re.findall(r"artemis-([0-9]+\.[0-9.]+)", call.state.path(call.words[0].value))
    return parse_version(versions[-1], "the installation folder") if versions else image_version(image, ARTEMIS.images)


def apply(shell: Shell, call: ProgramCall) -> None:
    """Write the files of a new instance, or make the configurations unknown that another program may change."""
    if created := creation(call):
        _write(shell, created)
    elif not is_harmless(call.program) and not _READER.fullmatch(call.program):
        for folder in [*_changed_instances(shell, call)]:
            shell.write(folder + GENERATOR.config, shell.unknown_output())


def _write(shell: Shell, created: Creation) -> None:
    """Write the outline of a new instance's ``broker.xml``, and a ``bootstrap.xml`` if the instance has none.

    Each line of the outline is located at the option that causes it. The file is unknown unless the call `is_known`.
    """
    call, folder, words, options, is_known = created
    path, at = folder + GENERATOR.config, call.words[1]
    shell.instances[folder] = GENERATOR
    if shell.disk.has(path) and shell.state.files.keys().isdisjoint((path, folder)) and "force" not in options.values:
        return  # The command refuses to overwrite the file.
    shell.spend(100 + 5 * call.line.count(","))
    places = {name: words[index] for name, index in options.positions.items()}
    lines = outline(options, release(call, shell.disk.image))
    content = at.join(places.get(line.option, at).with_value(f"{line.text}\n") for line in lines)
    shell.write(path, content if is_known else at.with_value("").doubted(at))
    if not shell.state.read(bootstrap := f"{folder}/etc/bootstrap.xml", shell.disk):
        shell.write(bootstrap, at.with_value(f'<server configuration="file:{path}"/>\n'))


def _changed_instances(shell: Shell, call: ProgramCall) -> Iterator[str]:
    """Yield the folders of the created instances whose ``broker.xml`` a call may change."""
    if any(call.state.target):
        return
    for folder in sorted(shell.instances):
        shell.spend(len(call.words))
        content = shell.state.files.get(folder + GENERATOR.config)
        if content is None or OUTLINE not in content.value:
            continue
        named = {call.state.path(re.split("[=:]", word.value)[-1]) for word in call.words[1:]}
        if call.program in ("tar", "unzip"):
            named.add(call.state.folder)
        is_named = "broker.xml" in call.line or not named.isdisjoint((folder, f"{folder}/etc"))
        is_search = call.program == "find" and re.search("sed|perl", call.line)
        is_general = _GENERAL.fullmatch(call.program) or UNKNOWN in call.program or is_search
        # A general program that runs after the start is taken to be a client.
        if is_named or (is_general and not _has_started(shell, folder)):
            yield folder


def _has_started(shell: Shell, folder: str) -> bool:
    shell.spend(len(shell.calls) // 10)
    return any(started_folder(call) == folder for call in shell.calls)
