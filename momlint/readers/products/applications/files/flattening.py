"""Flattens a settings file of any syntax to dotted keys with located values.

``mqtt: {servers: [a, b]}`` gives ``mqtt.servers`` the value ``a,b``. A mapping in a list has its index as a key. Some
files name their protocol in a value. `settings_tree` rewrites them, so that the protocol becomes a part of the keys.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Final, TypeAlias

from momlint.base.phrasing import phrase, reason_of
from momlint.base.read_cache import once_per_run
from momlint.readers.products.applications.settings import UNKNOWN
from momlint.readers.products.text import read_text
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, folder_of, text_at
from momlint.source.yaml_values import parse_values

Document: TypeAlias = dict[str, Sourced]

#: A larger file holds data.
MAX_BYTES: Final = 1_000_000
#: Starts the value of Home Assistant's and Zigbee2MQTT's ``!secret name``.
SECRET_TAG: Final = "!secret"
_STRING: Final = r'"(?:[^"\\\n]|\\.)*+"?'
_JSON_COMMENT: Final = re.compile(rf"({_STRING})|//[^\r\n]*+|/\*(?s:.*?)(?:\*/|\Z)")
#: A brace or a string. Group 2 matches after the key of a plain value.
_JSON_STRUCTURE: Final = re.compile(rf"[{{}}]|({_STRING})(\s*+:\s*+(?![{{\[]))?")
_TRAILING_COMMA: Final = re.compile(rf"({_STRING})|,(?=\s*+[}}\]])")
#: A value that Maven fills in, such as ``@project.version@``. It is not valid YAML before that.
_BUILD_PROPERTY: Final = re.compile(r"(?<=[:-] )@[\w.-]++@")
_INDEXED_KEY: Final = re.compile(r"(.+)\[[0-9]+\]")

#: A document with one of these keys describes objects, an API, a package or a dashboard.
_OTHER_DOCUMENTS = ("kind", "asyncapi", "openapi", "swagger", "dependencies", "panels", "scrape_configs", "vhosts")


@once_per_run
def documents_in(file: File, syntax: str) -> list[Document]:
    """Return the documents of a file, which the caller must not modify. May raise `UnreadableSettings`."""
    if len(file.data) > MAX_BYTES:
        raise UnreadableSettings(file.name)
    text, _, is_text = read_text(file.data, file.name, latin1=True)
    if not is_text:
        raise UnreadableSettings(file.name)
    try:
        return _READERS[syntax](PackagingFile(file.name, text, folder_of(file.name)))
    except Invalid as error:
        raise UnreadableSettings(file.name) from error


class UnreadableSettings(Exception):
    """A file is too large, is no text, or has invalid syntax. It may be a template that the application fills."""


def oversized(files: Iterable[File]) -> list[str]:
    """Return a clause for each file that `documents_in` skips because of its size."""
    names = (posixpath.basename(file.name) for file in files if len(file.data) > MAX_BYTES)
    return [f"`{name}` is larger than {MAX_BYTES // 1_000_000} MB, the limit for a settings file" for name in names]


def syntax_of(path: str) -> str:
    """Return the suffix that selects the reader of a file, or an empty string if it holds no settings."""
    name = posixpath.basename(path).lower()
    suffix = ".env" if name.startswith(".env") else posixpath.splitext(name)[1]
    return suffix if suffix in _READERS else ""


@once_per_run
def syntax_error(file: File, syntax: str, has_unique_keys: bool) -> Invalid | None:
    """Return what makes a YAML or JSON file invalid. A limit of momlint does not count."""
    text, _, is_text = read_text(file.data, file.name, latin1=True)
    if len(file.data) > MAX_BYTES or not is_text:
        return None
    source = PackagingFile(file.name, text, folder_of(file.name))
    try:
        if syntax in (".yml", ".yaml"):
            _yaml(source, unique_keys=has_unique_keys)
        elif syntax == ".json":
            json_document(source.whole(), is_strict=has_unique_keys)
    except Invalid as error:
        if reason_of(error.why) in ("not-yaml", "not-json", "key-twice"):
            return Invalid(error.at._replace(source=source), error.why)
    return None


def json_document(text: Scalar, *, is_strict: bool = False) -> Document:
    """Flatten JSON that may have comments and trailing commas. May raise `Invalid`.

    If it `is_strict`, it refuses an empty text and a repeated key, as .NET does.
    """
    from momlint.source.json_values import parse_json

    strict = _TRAILING_COMMA.sub(_blanked, _JSON_COMMENT.sub(_blanked, text.value))
    document = _document(parse_json(text._replace(value=strict))) if strict.strip() or is_strict else {}
    if is_strict and (repeated := _repeated_key(strict)):
        raise Invalid(Scalar("", text.source, *repeated.span(1)), phrase("key-twice", key=repeated[1].strip('"')))
    return document


def _repeated_key(text: str) -> re.Match[str] | None:
    """Return a key that one object of valid JSON gives two plain values, in any case."""
    objects: list[set[str]] = []
    for token in _JSON_STRUCTURE.finditer(text):
        if token[0] == "{":
            objects.append(set())
        elif token[0] == "}":
            del objects[-1:]
        elif token[2] and objects:
            if token[1].lower() in objects[-1]:
                return token
            objects[-1].add(token[1].lower())
    return None


def _blanked(match: re.Match[str]) -> str:
    return match[1] or " " * len(match[0])


def _document(root: Value) -> Document:
    return dict(_flattened(settings_tree(root), ""))


def _flattened(value: Value, key: str) -> Iterator[tuple[str, Sourced]]:
    if isinstance(value, Scalar):
        yield key, value.sourced()
    elif isinstance(value, Table):
        for name, entry in value.items():
            # An empty value still overrides that of another file.
            stated = entry or value.at[name].with_value("")
            yield from _flattened(stated, f"{key}.{name}" if key else name)
    elif value:
        items = [item for item in value if isinstance(item, Scalar)]
        if len(items) == len(value):
            yield key, items[0].with_value(",".join(item.value for item in items)).sourced()
        else:
            for index, entry in enumerate(value):
                yield from _flattened(entry, f"{key}.{index}")


def _yaml(source: PackagingFile, *, unique_keys: bool = False) -> list[Document]:
    written = source.text
    # The placeholder has the same length, so the locations stay valid.
    valid = _BUILD_PROPERTY.sub(lambda match: "$".ljust(len(match[0]), "X"), written.text)
    if valid != written.text:
        source = source._replace(text=read_text(valid.encode(errors="replace"), source.file)[0])
    documents = map(_document, parse_values(source, _untagged, unique_keys=unique_keys, bracket_keys=True))
    return [{key: value._replace(text=written) for key, value in document.items()} for document in documents]


def _untagged(tag: Scalar, value: Value) -> Value:
    """Keep the name of a secret, turn the name of a variable into a reference, and make other tags unknown."""
    if not isinstance(value, Scalar):
        return value
    if tag.value == SECRET_TAG:
        return value.with_value(f"{SECRET_TAG} {value.value}")
    if tag.value == "!env_var":
        return value.with_value("${" + value.value.replace(" ", ":", 1) + "}")
    return value.with_value(UNKNOWN)


def _json(source: PackagingFile) -> list[Document]:
    return [json_document(source.whole())]


def _properties(source: PackagingFile) -> list[Document]:
    """Read Java properties. As in Spring Boot, ``#---`` separates documents, and ``key[0]`` starts a list."""
    from momlint.readers.products.properties_syntax import read_properties

    separators = [row for row, line in enumerate(source.text.lines) if line.rstrip() in ("#---", "!---")]
    documents: list[Document] = [{}]
    for key, value in read_properties(source.text):
        while len(documents) <= len(separators) and separators[len(documents) - 1] < key.at.line:
            documents.append({})
        document, indexed = documents[-1], _INDEXED_KEY.fullmatch(key.text)
        name = indexed[1] if indexed else key.text
        if indexed and name in document:
            document[name] = document[name]._replace(value=f"{document[name].value},{value.text}")
        else:
            document[name] = Sourced(value.text, source.file, source.text, value.at.span)
    return documents


def _toml(source: PackagingFile) -> list[Document]:
    from momlint.readers.products.applications.files.toml_syntax import parse_toml

    root = parse_toml(source)
    if root is None:
        raise UnreadableSettings(source.file)
    return [_document(root)]


def _ini(source: PackagingFile) -> list[Document]:
    from momlint.readers.products.applications.files.ini_syntax import parse_ini

    return [_document(parse_ini(source))]


def _env(source: PackagingFile) -> list[Document]:
    from momlint.readers.formats.compose.variables import read_env

    return [{name: value.sourced() for name, value in read_env(source, {}, []).items()}]


def _by_content(source: PackagingFile) -> list[Document]:
    """Read a file whose suffix does not show its syntax."""
    from momlint.readers.products.applications.files.toml_syntax import parse_toml

    text = source.text.text
    if text.lstrip().startswith("{"):
        return _json(source)
    if re.match(r"(?:\s|#.*+|---)*+[\w.-]++:\s", text):
        return _yaml(source)
    root = parse_toml(source)
    return _ini(source) if root is None else [_document(root)]


_READERS: Final[dict[str, Callable[[PackagingFile], list[Document]]]] = {
    ".yaml": _yaml,
    ".yml": _yaml,
    ".properties": _properties,
    ".json": _json,
    ".jsonc": _json,
    ".toml": _toml,
    ".ini": _ini,
    ".env": _env,
    ".conf": _by_content,
    ".cfg": _by_content,
}


def settings_tree(root: Value) -> Table:
    """Return the settings in a document. The result is empty if the document has another purpose."""
    if isinstance(root, list):
        return _node_red_brokers([node for node in root if isinstance(node, Table)])
    if not isinstance(root, Table):
        return Table()
    if text_at(root, "apiVersion").startswith("dapr.io/"):
        return _dapr_component(root.table("spec"))
    is_application = "spring" in root or "quarkus" in root
    return root if is_application or root.keys().isdisjoint(_OTHER_DOCUMENTS) else Table()


def _dapr_component(spec: Table) -> Table:
    """Return the metadata of a component below its type, such as ``pubsub.rabbitmq``."""
    kind, metadata = spec.scalar("type"), Table()
    for entry in spec.entries("metadata"):
        if isinstance(entry, Table) and (name := entry.scalar("name")):
            metadata.put(name, entry.get("value") or name.with_value("${secret}"))
    return Table([(kind, metadata)] if kind else [])


def _node_red_brokers(nodes: list[Table]) -> Table:
    """Return the MQTT brokers that the enabled nodes of Node-RED's flows use."""
    disabled = {text_at(node, "id") for node in nodes if text_at(node, "disabled") == "true"}
    enabled = (node for node in nodes if text_at(node, "d") != "true" and text_at(node, "z") not in disabled)
    used = {text_at(node, "broker") for node in enabled if text_at(node, "type") != "mqtt-broker"}
    brokers = Table()
    for node in nodes:
        kind = node.get("type")
        is_connected = text_at(node, "id") in used and text_at(node, "autoConnect") != "false"
        if isinstance(kind, Scalar) and kind.value == "mqtt-broker" and is_connected:
            settings = Table(
                (node.at[key], node[key]) for key in ("broker", "port", "usetls", "credentials") if key in node
            )
            brokers.put(kind.with_value(f"{len(brokers)}.mqtt"), settings)
    return brokers
