"""Parses XML into elements and attributes with source locations, using Expat.

Document type definitions are rejected, because their entities can expand without limit or refer to other files.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from xml.parsers import expat

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.templates import RENDER, mask_template
from momlint.source.placeholders import PLACEHOLDER

#: Matches ``name="orders"`` after whitespace. Group 1 holds the name, and group 2 or 3 the value without its quotes.
_ATTRIBUTE = re.compile(r"""\s++([^\s=<>"'/]+)\s*=\s*(?:"([^"]*)"|'([^']*)')""")
_NAME = re.compile(r"<[^\s/>]*")
#: Marks an unclosed element as a placeholder, such as ``<HOST>`` or ``<broker_ip>``. No broker has such elements.
_PLACEHOLDER_NAME = re.compile(r"_|^[A-Z0-9-]+$|^your|(?:^|-)(?:ip|hostname)$")
#: The deepest nesting of elements. Real files have about a dozen levels.
_MAX_DEPTH = 200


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


def read_xml(broker: BrokerBuilder, number: int = 0) -> XmlElement:
    """Parse one of a broker's XML files, and return a nameless element that holds the root.

    The first syntax error is reported, and the elements before it are kept. The result is `closed` if all was read.
    """
    return _Reader(broker, number).run()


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
