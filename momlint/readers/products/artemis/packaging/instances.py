"""Finds the Artemis instances that a stand-alone script creates with ``artemis create`` on the user's machine.

`shell` holds the result of interpreting the script: its calls, and the files at the time of each call. Each instance
becomes a service with a made-up container, so that it is read like any other broker.

A script may edit the generated ``broker.xml``, for example with ``sed``. momlint has only an outline of that file (see
`momlint.readers.products.artemis.create_command`), so it evaluates only *exact* edits. These have the same effect on
routing in the outline as in the real file.
"""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence

from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import Container
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Project, Service
from momlint.readers.formats.scripts.launches import BrokerLaunch
from momlint.readers.formats.scripts.leftovers import copied_file
from momlint.readers.formats.scripts.runs import moved, overlay
from momlint.readers.formats.scripts.shell.instances import is_first_start
from momlint.readers.formats.scripts.shell.state import ProgramCall, Shell
from momlint.readers.formats.scripts.shell.strings import MARKER, Str, visible
from momlint.readers.formats.scripts.startup import words_of
from momlint.readers.products.artemis.packaging import GENERATOR
from momlint.readers.products.artemis.packaging.creation import Creation, creation, release, started_folder

_LINK = re.compile(r"<(?:cluster-connection|federation|bridge|amqp-connection|xi:include)\b")

_ROLE = re.compile(r"</?(master|slave|primary|backup)\b")
#: A pattern with a tag, an attribute or a hyphenated name does not also match the prose in the real file's comments.
_ANCHOR = re.compile(r"<\\?/?\w{3}|\w{3}>|\w=\\?\"|\w{3}-\w{3}")
#: An unknown value of an element, an attribute or a parameter. Any other unknown text could hold elements.
_UNKNOWN_VALUE = re.compile(rf"""(?:<[\w-]+>|=["']?)[\w/.\\-]*{MARKER.pattern}""")


def instances(project: Project, shell: Shell, names: set[str]) -> Iterator[BrokerLaunch]:
    """Yield the instances that a script creates, and the copies of them that it starts.

    If the script does not start an instance, the user is assumed to start it.
    """
    created = {instance.folder: instance for instance in map(creation, shell.calls) if instance}
    if not created:
        return
    starts: dict[str, list[ProgramCall]] = defaultdict(list)
    for call in shell.calls:
        if (folder := started_folder(call)) and (folder in created or folder + GENERATOR.config in call.state.files):
            starts[folder].append(call)
    for folder in dict.fromkeys([*created, *starts]):
        origin = created.get(folder) or next(iter(created.values()))._replace(folder=folder)
        if launch := _instance(project, shell, origin, starts[folder], names):
            yield launch


def is_exact_edit(patterns: Sequence[re.Pattern[str]], text: Str, content: Str, *, is_range: bool) -> bool:
    """Return whether an edit of the lines that `patterns` select can be evaluated. It inserts `text`."""
    sought = " ".join(pattern.pattern for pattern in patterns)
    if not patterns or _seeks_omitted_text(sought) or _has_unbalanced_comment(text.value):
        return False
    if not is_range and not _concerns_routing(sought, text.value):
        return True
    if (is_range or "<" in text.value) and not all(map(_matches_only_markup, patterns)):
        return False
    lines = content.value.splitlines()
    return all(any(map(pattern.search, lines)) for pattern in patterns)


def _instance(
    project: Project, shell: Shell, origin: Creation, starts: Sequence[ProgramCall], names: set[str]
) -> BrokerLaunch | None:
    """Return the launch of one instance. Its configuration is the ``broker.xml`` at its first start."""
    folder, path = origin.folder, origin.folder + GENERATOR.config
    states = (*(start.state for start in starts), shell.state)
    versions = [(state, content) for state in states if (content := state.read(path, shell.disk))]
    if not versions:
        return None
    state, content = versions[0]
    name = reserve(MARKER.sub("", posixpath.basename(folder)) or shell.products.stem_of(project.file), names)
    service = Service(name, _container(origin, starts, name), shell.disk.files, shares_network="host")
    written = moved(state.files, folder, folder)
    overlay(project, service, base=shell.disk.files, written=written, folder=state.folder, products=shell.products)
    if any(version.value != content.value for _, version in versions):
        message = phrase("changed-after-start")
        service.problems.append(shell.writers[path].scalar().problem(message, "make all edits before the start"))
    call = origin.call
    call = call._replace(guards=[guard for guard in call.guards if not is_first_start(guard, call.state, folder)])
    contents = [version for _, version in versions]
    is_needed = bool(origin.options.cluster_option) or any(
        _has_new_links(content, shell.products) for content in contents
    )
    return BrokerLaunch(call, service, contents, is_needed)


def _container(origin: Creation, starts: Sequence[ProgramCall], name: str) -> Container:
    at = origin.call.words[1]
    command = [at.with_value(word).scalar().sourced() for word in (f"{origin.folder}/bin/artemis", "run")]
    if starts:
        command += words_of(starts[0])[2:]
    command.append(command[0]._replace(value=f"--broker={visible(origin.folder)}{GENERATOR.config}"))
    exported = (starts[0] if starts else origin.call).state.environment()
    environment = {key: value.scalar().sourced() for key, value in exported.items()}
    image = f"apache/artemis:{'.'.join(map(str, release(origin.call).numbers)) or 'latest'}"
    return Container(
        service=command[0]._replace(value=name),
        image=image,
        entrypoint=(),
        command=command,
        environment=environment,
        paths=(),
        opaque=(),
    )


def _has_new_links(content: Str, products: Products) -> bool:
    """Return whether a configuration has links and is not a copy of a file that is checked anyway."""
    original = copied_file(content)
    return _LINK.search(content.value) is not None and not (original and products.may_be_config(original))


def _seeks_omitted_text(sought: str) -> bool:
    """Return whether a pattern seeks a comment or one of the first tags, as ``<core`` does.

    The real file has more comments, and its first tags span several lines.
    """
    return re.search("!--|-->|xmlns|xsi|<co(?:re|nfiguration)", sought) is not None


def _has_unbalanced_comment(inserted: str) -> bool:
    """Return whether a text such as ``<!-- <acceptor>`` could enclose one of the real file's comments."""
    return inserted.count("<!--") != inserted.count("-->")


def _concerns_routing(sought: str, inserted: str) -> bool:
    """Return whether an edit names a routing setting, or may add one."""
    names_setting = re.search(GENERATOR.routing, f"{sought} {inserted}") is not None
    return names_setting or _may_hide_elements(inserted) or _adds_role(sought, inserted)


def _may_hide_elements(inserted: str) -> bool:
    """Return whether unknown text could hold elements. ``$EXTRA`` could, but ``<name>$NAME</name>`` could not."""
    return MARKER.search(_UNKNOWN_VALUE.sub("", inserted)) is not None


def _adds_role(sought: str, inserted: str) -> bool:
    """Return whether an edit inserts another HA role, as ``s/<primary>/<backup>/`` does."""
    return not {*_ROLE.findall(inserted)} <= {*_ROLE.findall(sought)}


def _matches_only_markup(pattern: re.Pattern[str]) -> bool:
    """Return whether a pattern cannot match prose. ``</acceptors>`` cannot, but ``acceptors`` can."""
    return _ANCHOR.search(pattern.pattern) is not None
