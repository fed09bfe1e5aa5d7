"""Loads an XML broker configuration with its includes, and converts its values. ActiveMQ and Artemis share this."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import ClassVar, Final

from momlint.base.labels import reserve
from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.java_placeholders import fill
from momlint.readers.products.templates import RENDER
from momlint.readers.products.text import optional_file, read_text
from momlint.readers.products.xml_syntax import XmlElement, read_xml
from momlint.source.files import File
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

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
