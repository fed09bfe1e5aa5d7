"""Edits the network connectors of ActiveMQ."""

from __future__ import annotations

import re

from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.xml_syntax import XmlElement, read_xml
from momlint.source.patching import Patches, Unpatchable
from momlint.source.writer import EditSite, Writer


class ActiveMQWriter(Writer):
    """Edits ``activemq.xml``."""

    def __init__(self, patches: Patches) -> None:
        super().__init__(patches)
        self.root = read_xml(BrokerBuilder("activemq", [("", patches.text)]))

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove a one-way connector, or the reverse direction of a duplex connector."""
        element = self.element(site)
        duplex = element.attributes.get("duplex")
        if duplex is not None and duplex.text.strip().lower() == "true":
            if site.outward is not False:
                raise Unpatchable("the reverse direction needs this connector")
            self.write(element, "duplex", "false")
        else:
            self.disconnect(site)

    def disconnect(self, site: EditSite) -> None:
        """Remove a connector element, and its lines if they hold nothing else."""
        element = self.element(site)
        text = self.patches.text.text
        start = self.patches.index(element.at.line, element.at.column)
        end = self.end_of(start)
        first, last = self.patches.text.place(start)[0], self.patches.text.place(end)[0]
        lead, tail = text[self.line(first) : start], text[end : self.line(last + 1)]
        if lead.strip() or tail.strip():
            self.patches.put(start, end, "")
        else:
            self.cut_lines(list(range(first, last + 1)))

    def limit(self, site: EditSite, hops: int) -> None:
        """Set ``messageTTL`` if the connector uses the separate TTLs, otherwise ``networkTTL``."""
        element = self.element(site)
        names = element.attributes.keys()
        is_combined = "networkTTL" in names or names.isdisjoint(("messageTTL", "consumerTTL"))
        self.write(element, "networkTTL" if is_combined else "messageTTL", str(hops))

    def limit_subscriptions(self, site: EditSite, away: int) -> None:
        """Set ``consumerTTL``, or raise ``networkTTL``, which would override it."""
        element = self.element(site)
        if earlier := self.patches.withdraw(*self._range(element, "networkTTL"), r'(?: networkTTL=")?([0-9]+)"?'):
            self.write(element, "networkTTL", str(max(int(earlier[1]), away)))
        else:
            self.write(element, "networkTTL" if "networkTTL" in element.attributes else "consumerTTL", str(away))

    def both_ways(self, site: EditSite) -> None:
        """Make a connector duplex."""
        self.write(self.element(site), "duplex", "true")

    def rename(self, site: EditSite, new: str) -> None:
        """Replace the attribute value at the given source location."""
        start, end = self.patches.range(site.span)
        if self.patches.text.text[start - 1 : start] not in ('"', "'") or not re.fullmatch(r"[\w.-]+", new):
            raise self.unsupported(site)
        self.patches.put(start, end, new)

    def element(self, site: EditSite) -> XmlElement:
        """Return the network connector at the given source location."""
        for connector in self.root.all("networkConnector"):
            if connector.at.span == site.span:
                return connector
        raise self.unsupported(site)

    def write(self, element: XmlElement, key: str, value: str) -> None:
        """Set an attribute, appending it if it is missing."""
        self.patches.put(*self._range(element, key), value if key in element.attributes else f' {key}="{value}"')

    def _range(self, element: XmlElement, key: str) -> tuple[int, int]:
        """Return the offsets of an attribute's value, or of the place for a new attribute."""
        if held := element.attributes.get(key):
            return self.patches.range(held.at.span)
        last = max((attribute.at for attribute in element.attributes.values()), default=None)
        if last is None or last == element.at:
            at = self.patches.index(element.at.end_line, element.at.end_column)
        else:
            at = self.patches.index(last.end_line, last.end_column) + 1  # after the closing quote
        return at, at

    def end_of(self, start: int) -> int:
        """Return the end offset of the element at `start`, which must not contain an element of the same name."""
        text = self.patches.text.text
        ending = _OPENING.match(text, start)
        if ending and not ending[0].endswith("/>"):
            ending = re.compile(rf"</{re.escape(ending[1])}\s*>").search(text, ending.end())
        if ending is None:
            raise Unpatchable("cannot find the end of the XML element")
        return ending.end()


#: An opening tag, such as ``<queue physicalName="orders.>"/>``, whose quoted values may contain ``>``. The group is the
#: name of the element.
_OPENING = re.compile(r"""<(?=([^\s/>]*))(?:[^"'>]|"[^"]*"|'[^']*')*>""")
