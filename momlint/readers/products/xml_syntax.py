"""Parses XML into elements and attributes with source locations, using Expat.

Document type definitions are rejected, because their entities can expand without limit or refer to other files.

For ActiveMQ and Artemis, `XmlConfig` loads a broker configuration with its includes, and converts its values.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Final
from xml.parsers import expat

from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.java_placeholders import fill
from momlint.readers.products.templates import RENDER, mask_template
from momlint.readers.products.text import optional_file, read_text
from momlint.source.files import File
from momlint.source.gaps import Effect
from momlint.source.placeholders import PLACEHOLDER, unknown_names

DECLARE_LINKS: Final = "to check the messages that it forwards, declare equivalent `links` in a topology file"
#: The largest numbers of unknown setting names to report, and of files to load, for one broker.
_MAX_NOTES, _MAX_FILES = 20, 100
#: Matches the start of ``<?xml version="1.0" encoding="ISO-8859-1"?>``. Group 1 holds the single-byte encoding.
_SINGLE_BYTE: Final = re.compile(
    rb"""(?i)\s*<\?xml[^>]{0,200}encoding\s*=\s*["'](iso-8859-15?|latin-?1|windows-1252|cp1252)["']"""
)
#: The start of a resource path that names the broker's configuration folder.
_CONFIG_FOLDER: Final = re.compile(
    r"^(?:file:(?://)?)?(?:classpath\*?:/?|\$\{(?:activemq\.conf|artemis\.instance\.etc)\}/"
    r"|\$\{(?:activemq\.(?:base|home)|artemis\.(?:URI\.)?instance)\}/(?:conf|etc)/)?"
)

#: Matches ``name="orders"`` after whitespace. Group 1 holds the name, and group 2 or 3 the value without its quotes.
_ATTRIBUTE = re.compile(r"""\s++([^\s=<>"'/]+)\s*=\s*(?:"([^"]*)"|'([^']*)')""")
_NAME = re.compile(r"<[^\s/>]*")
#: Marks an unclosed element as a placeholder, such as ``<HOST>`` or ``<broker_ip>``. No broker has such elements.
_PLACEHOLDER_NAME = re.compile(r"_|^[A-Z0-9-]+$|^your|(?:^|-)(?:ip|hostname)$")
#: The deepest nesting of elements. Real files have about a dozen levels.
_MAX_DEPTH = 200


def read_xml(broker: BrokerBuilder, number: int = 0) -> XmlElement:
    """Parse one of a broker's XML files, and return a nameless element that holds the root.

    The first syntax error is reported, and the elements before it are kept. The result is `closed` if all was read.
    """
    return _Reader(broker, number).run()


class XmlConfig:
    """The XML files of one broker. Subclasses set the words that the product accepts for `true` and `false`."""

    true: ClassVar[frozenset[str]]
    false: ClassVar[frozenset[str]]

    def __init__(self, broker: BrokerBuilder, context: ReaderContext) -> None:
        self.broker = broker
        self.context = context
        #: Whether unread input may declare more elements, so that a missing name is not an error.
        self.partial = False
        self._unknown_settings: set[str] = set()
        self._reported: set[tuple[At, str]] = set()
        self._ids: set[str] = set()

    def load(self, file: File) -> XmlElement:
        """Add a file to the broker's texts and parse it."""
        declared = _SINGLE_BYTE.match(file.data)
        data = file.data.decode(declared[1].decode(), "replace").encode() if declared else file.data
        text, problems, is_text = read_text(data, file.name)
        number = len(self.broker.texts)
        self.broker.texts.append((file.name, text))
        self.broker.problems += problems
        root = read_xml(self.broker, number) if is_text else XmlElement("", At(0, 0, 0, 0, number), {})
        self.partial |= not root.closed
        return root

    def resource(self, path: Token) -> File | None:
        """Return the file that a Spring resource or an XInclude names, or None if the repository lacks it."""
        written = fill(_CONFIG_FOLDER.sub("", path.text.strip()), self.context.variables)
        # Artemis resolves a relative path against its working folder, which is above the configuration folder.
        names = dict.fromkeys((written, re.sub(r"^(?:\.\.?/)?etc/", "", written)))
        files = (optional_file(self.context.files, self.broker.file_of(path.at), name) for name in names)
        return next(filter(None, files), None)

    def include(self, element: XmlElement, path: Token) -> None:
        """Replace `element` with the root of the file at `path`. Report MOM816 if that is not possible."""
        file = self.resource(path) if len(self.broker.texts) < _MAX_FILES else None
        if file is None or "xpointer" in element.attributes or any(file.name == name for name, _ in self.broker.texts):
            self.partial = True
            help_ = "put the file next to this one or mount it, and include the whole file only once"
            self.incomplete(element.at, phrase("included-file-not-read"), help_)
            return
        for root in self.load(file).children:
            element.name, element.at, element.attributes = root.name, root.at, root.attributes
            element.children, element.closed, element.text = root.children, root.closed, root.text
            if root.name == "include" and "href" in root.attributes:
                self.include(element, root.attributes["href"])

    def fill(self, root: XmlElement, variables: Mapping[str, str], sections: frozenset[str]) -> None:
        """Fill every placeholder below `root`. Report one that stands for the child elements of one of `sections`."""
        for element in root.walk():
            for key, value in element.attributes.items():
                element.attributes[key] = Token(fill(value.text, variables), value.at)
            if element.text is not None:
                element.text = Token(fill(element.text.text, variables), element.text.at)
                if element.name in sections and ("<" in element.text.text or unknown_names(element.text.text)):
                    self.partial = True
                    self.incomplete(element.text.at, phrase("generated-element", element=element.name), RENDER)

    def truth(self, key: str, value: Token | None, *, default: bool, unknown: bool | None = None) -> bool:
        """Convert a boolean. A placeholder gives `unknown` if that is set, else `default`."""
        if value is None:
            return default
        text = value.text.strip().lower()
        if text in self.true or text in self.false:
            return text in self.true
        self.invalid(key, value, "true or false")
        return unknown if unknown is not None and unknown_names(value.text) else default

    def whole(self, key: str, value: Token | None, default: int) -> int:
        """Convert a hop limit. A placeholder gives 1, the smallest limit that forwards anything."""
        if value is None:
            return default
        if re.fullmatch(r"[+-]?[0-9]{1,9}", value.text.strip(), re.ASCII):
            return int(value.text)
        self.invalid(key, value, "a whole number")
        return 1 if unknown_names(value.text) else default

    def invalid(self, key: str, value: Token, expected: str) -> None:
        """Report a value that is not what the broker expects: MOM816 for a placeholder, else MOM813."""
        if self.broker.is_unknown(value.text, value.at, phrase("setting", key=key)):
            return
        if self.partial and not value.text.strip():
            return
        message = phrase("wrong-value", value=value.text[:80], expected=expected)
        self.broker.report("MOM813", value.at, message, f"`{key}` takes {expected}", label=f"not {expected}")

    def uri_of(self, element: XmlElement, what: str, example: str) -> Token | None:
        """Return the element's `uri` attribute. Report MOM813 if it is missing."""
        uri = element.attributes.get("uri")
        if uri is not None and uri.text.strip():
            return uri
        if not self.partial:
            message = phrase("no-uri", what=what)
            self.broker.report("MOM813", element.at, message, f'add `uri="{example}"`', label="no address")
        return None

    def unknown_setting(self, name: str, at: At, where: str) -> None:
        """Report an unknown attribute or element (MOM814), once for each name."""
        if name not in self._unknown_settings and len(self._unknown_settings) < _MAX_NOTES:
            self._unknown_settings.add(name)
            help_ = "check the spelling; momlint ignores this setting"
            self.broker.report("MOM814", at, phrase("unknown-element", name=name[:80], where=where), help_)

    def incomplete(self, at: At, message: str, help_: str = DECLARE_LINKS, *, is_filter: bool = False) -> None:
        """Report MOM816 once for a location, even if several links use it."""
        if (at, message) not in self._reported:
            self._reported.add((at, message))
            self.broker.incomplete(at, message, help_, effect=Effect.FILTER if is_filter else Effect.ROUTE)

    def unique_id(self, preferred: str) -> str:
        """Return an unused link id, adding a number to `preferred` if necessary."""
        return reserve(preferred, self._ids)


@dataclass(slots=True)
class XmlElement:
    """An XML element. Element and attribute names have no namespace prefix.

    `at` locates the name. `closed` is true if the end tag was read. `text` is the stripped text content, if any.
    """

    name: str
    at: At
    attributes: dict[str, Token]
    children: list[XmlElement] = field(default_factory=list)
    closed: bool = False
    text: Token | None = None

    def child(self, name: str) -> XmlElement | None:
        """Return the first direct child with this name."""
        return next((child for child in self.children if child.name == name), None)

    def value(self, name: str) -> Token | None:
        """Return the text of the first direct child with this name."""
        child = self.child(name)
        return None if child is None else child.text

    def attribute(self, name: str, default: str = "") -> Token:
        """Return an attribute, or else `default` at the location of the element."""
        return self.attributes.get(name) or Token(default, self.at)

    def walk(self) -> Iterator[XmlElement]:
        """Yield this element and all its descendants in document order."""
        waiting = [self]
        while waiting:
            element = waiting.pop()
            yield element
            waiting += reversed(element.children)

    def all(self, *names: str) -> Iterator[XmlElement]:
        """Yield the outermost descendants that have one of these names, in document order."""
        waiting = [self]
        while waiting:
            element = waiting.pop()
            if element is not self and element.name in names:
                yield element
            else:
                waiting += reversed(element.children)


class _Refused(Exception):
    """The file contains an unsupported construct that starts with `opening`."""

    def __init__(self, why: str, opening: str = "<") -> None:
        super().__init__(why)
        self.why = why
        self.opening = opening


class _Reader:
    def __init__(self, broker: BrokerBuilder, number: int) -> None:
        self.broker = broker
        self.number = number
        self.text = broker.texts[number][1]
        self.source, self.has_statements = mask_template(broker, number)
        self.data = self.source.encode("utf-8", "replace")
        self.is_plain = len(self.data) == len(self.source)
        #: The last byte offset that `index` converted, and its result.
        self.latest = 0, 0
        self.root = XmlElement("", At(0, 0, 0, 0), {})
        self.open = [self.root]
        #: For each open element, the pieces of its text content and the index where they start.
        self.contents: list[tuple[list[str], int]] = [([], 0)]
        self.parser = expat.ParserCreate("utf-8")
        self.parser.StartElementHandler = self.start
        self.parser.EndElementHandler = self.end
        self.parser.CharacterDataHandler = self.characters
        self.parser.StartDoctypeDeclHandler = self.refuse_doctype

    def run(self) -> XmlElement:
        try:
            self.parser.Parse(self.data, True)  # noqa: FBT003
        except expat.ExpatError as error:
            why = expat.ErrorString(error.code) or phrase("ends-early")
            self.report(self.index(max(self.parser.ErrorByteIndex, 0)), phrase("invalid-xml", why=why))
        except _Refused as error:
            index = self.index(max(self.parser.CurrentByteIndex, 0))
            self.report(max(self.source.rfind(error.opening, 0, index + 1), 0), error.why)
        else:
            self.root.closed = not self.has_statements
        return self.root

    def report(self, index: int, message: str) -> None:
        index = min(index, len(self.source))
        at = self.place(index, min(index + 1, len(self.source)))
        in_attribute = self.source.count('"', index - at.column, index) % 2 == 1
        is_tag = self.source.startswith("<", index) and not in_attribute
        is_open_placeholder = not self.open[-1].attributes and _PLACEHOLDER_NAME.search(self.open[-1].name)
        # Template syntax may have caused the error, so the rendered file may be valid.
        if self.has_statements or is_open_placeholder or (not is_tag and PLACEHOLDER.match(self.source, index)):
            self.broker.incomplete(at, phrase("unrendered-xml"), RENDER)
        else:
            self.broker.report("MOM101", at, message, "fix this error; the rest of the file is not read")

    def start(self, name: str, attributes: dict[str, str]) -> None:
        if len(self.open) > _MAX_DEPTH:
            raise _Refused(phrase("elements-too-deep", limit=_MAX_DEPTH))
        index = self.index(self.parser.CurrentByteIndex)
        match = _NAME.match(self.source, index)
        end = match.end() if match else index + 1
        at = self.place(index, end)
        element = XmlElement(_local(name), at, self.attributes(end, attributes, at))
        self.open[-1].children.append(element)
        self.open.append(element)
        self.contents.append(([], 0))

    def characters(self, text: str) -> None:
        pieces, begun = self.contents[-1]
        if not pieces:
            bare = text.lstrip()
            if not bare:
                return
            begun = self.index(self.parser.CurrentByteIndex) + len(text) - len(bare)
            self.contents[-1] = pieces, begun
        pieces.append(text)

    def attributes(self, index: int, values: dict[str, str], at: At) -> dict[str, Token]:
        """Add source locations to the attributes that Expat found."""
        places: dict[str, At] = {}
        for _ in values:
            match = _ATTRIBUTE.match(self.source, index)
            if match is None:
                break
            group = 2 if match[2] is not None else 3
            places[match[1]] = self.place(match.start(group), match.end(group))
            index = match.end()
        return {_local(name): Token(value, places.get(name, at)) for name, value in values.items()}

    def end(self, _name: str) -> None:
        element = self.open.pop()
        element.closed = True
        pieces, begun = self.contents.pop()
        if pieces:
            ends = self.index(self.parser.CurrentByteIndex)
            written = self.source[begun:ends].rstrip()
            element.text = Token("".join(pieces).strip(), self.place(begun, begun + len(written)))

    def refuse_doctype(self, *_: object) -> None:
        raise _Refused(phrase("document-type"), "<!DOCTYPE")

    def index(self, byte: int) -> int:
        """Convert a byte offset to a character index. This is fastest when offsets increase."""
        if self.is_plain:
            return byte
        last, index = self.latest
        if byte < last:
            last, index = 0, 0
        index += len(self.data[last:byte].decode("utf-8", "replace"))
        self.latest = byte, index
        return index

    def place(self, start: int, end: int) -> At:
        return At(*self.text.place(start), *self.text.place(end), self.number)


def _local(name: str) -> str:
    return name.rpartition(":")[2]
