"""Applies the modules that write a broker's files, such as ``template`` and ``copy``."""

from __future__ import annotations

import json
import os
import posixpath
import re

from momlint.base.phrasing import phrase
from momlint.formats.ansible.model import Host, Installed, Task, undecided
from momlint.formats.ansible.repository import VAULT
from momlint.formats.filesystem import container_path
from momlint.formats.known_products import Products
from momlint.source.jinja.filters import to_bool
from momlint.source.jinja.parsing import OPTION_NAME, whole_file
from momlint.source.jinja.rendering import Piece, Renderer
from momlint.source.jinja.unknown import unknown_name
from momlint.source.values import Invalid, Scalar, folder_of, join

MODULES = ("template", "copy", "file", "blockinfile", "lineinfile", "replace", "assemble")

_CONFIG = re.compile(r"(?:\.(?:conf|config|cfg|hocon|json|xml|properties)|acl\w*|enabled_plugins)$")
_OTHER_PROGRAM = re.compile(r"/(?:systemd|init|supervisor|nginx|haproxy|telegraf|grafana|security|\w*sys\w+\.d)/")
#: Settings that define links or decide what crosses them.
_LINKS = re.compile(
    r"(?im)^(?![ \t]*#).*?(?:\b(?:connection|address(?:es)?|topic|include\w*|routes|remotes|gateways|imports"
    r"|try_private)\b|bridges?\b|connector|shovel|federation|definitions|\w->\w)"
)


def product_of(path: str, text: str, products: Products) -> str | None:
    """Return the product that a file on a host configures."""
    name = posixpath.basename(products.without_template_suffix(path))
    for kind in filter(products.ansible.installations.__contains__, products.kinds):
        names, paths = products.ansible.installations[kind].names, products.ansible.installations[kind].paths
        if (names and re.fullmatch(names, name)) or (paths and re.search(paths, path)):
            return kind
    return products.kind_of(re.sub(r"\.cfg$", ".conf", name), text.encode("utf-8", "replace"))


def apply(task: Task, host: Host) -> bool:
    """Apply a task to a host. Return whether it concerns a broker's file."""
    destination = task.argument("dest", "path", "name").value
    path = container_path("/", re.sub(r"[${}]", "_", destination))
    if task.module == "file":
        if path in host.files and task.argument("state").value == "absent" and not task.doubt:
            del host.files[path]
        return True
    if task.module not in ("template", "copy"):
        return _edit(task, host, path)
    if "content" in task.arguments:
        content = task.arguments["content"]
        matters = _matters(task, path, content.value if isinstance(content, Scalar) else "", host)
        return matters and _install(task, host, path, Installed(task.at, _inline(task, "content")))
    name = task.argument("src")
    sources = _sources(task, name.value, path, is_folder=destination.endswith(("/", ".d")))
    if not sources and (
        product_of(path, "", task.repository.products) or (unknown_name(destination) and _is_broker_folder(task, path))
    ):
        unknown = unknown_name(name.value)
        missing = name.problem(phrase("config-source-missing"), "correct `src`")
        task.repository.report(undecided(name.with_value(unknown)) if unknown else missing)
    task.repository.copied.update(sources.values())
    for target, file in sources.items():
        # A destination without a suffix may be an existing folder.
        inside = posixpath.join(target, posixpath.basename(file))
        chosen = inside if _is_broker_folder(task, inside) else target
        if _CONFIG.search(chosen) and _matters(task, chosen, task.repository.preview(file), host):
            _install(task, host, chosen, Installed(task.at, _content(task, file)))
    return True


def _is_broker_folder(task: Task, path: str) -> bool:
    folder = posixpath.dirname(path).removesuffix("/conf.d").removesuffix("/config")
    return task.repository.broker_word.fullmatch(posixpath.basename(folder)) is not None


def _matters(task: Task, path: str, text: str, host: Host) -> bool:
    if not _CONFIG.search(path) or _OTHER_PROGRAM.search(path):
        return False
    is_named = any(posixpath.basename(path) in one.text for one in host.files.values())
    if is_named or task.repository.broker_word.search(path):
        return True
    return product_of(path, re.sub(r"\{\{.{0,200}?\}\}", "1", text), task.repository.products) is not None


def _sources(task: Task, name: str, path: str, *, is_folder: bool) -> dict[str, str]:
    """Return the repository file for each path on the host."""
    if not name or to_bool(task.argument("remote_src").value):
        return {}
    paths = task.paths("templates" if task.module == "template" else "files", name)
    if file := task.repository.first(paths):
        return {posixpath.join(path, posixpath.basename(file)) if is_folder else path: file}
    for folder in paths:
        if files := task.repository.walk(folder):
            return {join(join(path, posixpath.basename(name)), os.path.relpath(one, folder)): one for one in files}
    return {}


def _content(task: Task, file: str) -> list[Piece]:
    repository = task.repository
    text = whole_file(repository.source(file))
    repository.installed.add(file)
    if text.value.startswith(VAULT):
        raise Invalid(text._replace(end=0), phrase("encrypted"))
    if task.module == "copy":
        return [Piece(text.value, text, 0, len(text.value), literal=True)]

    def load(name: str) -> Scalar | None:
        found = repository.first([*task.paths("templates", name), join(folder_of(file), name)])
        repository.installed.update(filter(None, [found]))
        return whole_file(repository.source(found)) if found else None

    values = {name: task.argument(name).value for name in task.arguments if re.fullmatch(OPTION_NAME, name)}
    options = tuple((name, to_bool(one) if name.endswith("_blocks") else one) for name, one in values.items() if one)
    return Renderer(task.variables.sandbox, load, options).render(text, task.variables.__getitem__)


def _inline(task: Task, name: str) -> list[Piece]:
    written = task.arguments.get(name)
    value = task.variables.evaluate(written)
    if isinstance(value, dict | list):
        return [Piece(json.dumps(value, default=str, skipkeys=True), task.arguments.at[name], 0, len(name))]
    renderer = Renderer(task.variables.sandbox)
    return renderer.render(written, task.variables.__getitem__) if isinstance(written, Scalar) else []


def _install(task: Task, host: Host, path: str, file: Installed) -> bool:
    before = host.files.get(path)
    if task.doubt and any(_LINKS.search(one.text) for one in (file, before) if one):
        task.repository.report(undecided(task.doubt))
        if before or ".d/" in path:
            return True  # The broker also runs without this change, so a fault in it is not certain.
    if not before or to_bool(task.argument("force", default="yes").value):
        host.files[path] = file
    return True


def _edit(task: Task, host: Host, path: str) -> bool:
    """Append a line or block. Report any other edit that could change a link."""
    if path not in host.files and not product_of(path, "", task.repository.products):
        return False
    before = host.files.get(path, Installed(task.at, [], appended=True))
    name = next((one for one in ("block", "content", "line", "replace") if one in task.arguments), "")
    added = Installed(task.at, _inline(task, name))
    position = task.argument("regexp", "regex", "search_string", "insertbefore", "insertafter", default="EOF").value
    if task.module.endswith("infile") and position == "EOF" and task.argument("state").value != "absent":
        if f"\n{added.text.strip()}\n" not in f"\n{before.text}\n":
            pieces = [*before.pieces, Piece("\n", task.at, 0, 0), *added.pieces]
            _install(task, host, path, before._replace(pieces=pieces))
    elif task.module in ("assemble", "replace") or _LINKS.search(f"{position}\n{added.text}"):
        message = phrase("task-not-evaluated", module=task.module)
        task.repository.report(task.at.problem(message, "write the whole file with `template`"))
    elif path in host.files:
        host.files[path] = before._replace(appended=True)
    return True
