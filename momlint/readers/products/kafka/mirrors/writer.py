"""Edits the flows of MirrorMaker 2."""

from __future__ import annotations

import re

from momlint.readers.products.properties_syntax import JavaProperty, read_properties
from momlint.source.patching import Patches
from momlint.source.writer import EditSite, Writer


class MirrorMakerWriter(Writer):
    """Edits ``mm2.properties``."""

    def __init__(self, patches: Patches) -> None:
        super().__init__(patches)
        self.settings = list(read_properties(patches.text))

    def remove_forwarding(self, site: EditSite) -> None:
        """Remove a topic from a flow's list, or else disable the flow."""
        for setting in self.settings:
            items = list(setting.value.items())
            spans = [item.at.span for item in items]
            if setting.key.text.endswith(".topics") and site.span in spans and len(items) > 1:
                index = spans.index(site.span)
                ends = [self.patches.range(span) for span in spans]
                if index == 0:  # Remove the separator after the first item, or before any other.
                    start, end = ends[0][0], ends[1][0]
                else:
                    start, end = ends[index - 1][1], ends[index][1]
                self.patches.put(start, end, "")
                return
        self.disconnect(site)

    def disconnect(self, site: EditSite) -> None:
        """Disable the flow at the given source location."""
        flow = self.flow(site)
        for setting in self.settings:
            if setting.key.text == f"{flow}.enabled":
                self.write(setting, "false")
                return
        raise self.unsupported(site)

    def add_filter(self, site: EditSite, filter_: str) -> None:
        """Append a filter to the flow's topics as a regular expression."""
        flow = self.flow(site)
        if not re.fullmatch(r"[\w.*-]+", filter_):
            raise self.unsupported(site)
        written = filter_.replace(".", r"\\.").replace("*", ".*")
        for setting in self.settings:
            if setting.key.text == f"{flow}.topics" and setting.value.text:
                at = self.patches.index(setting.value.at.end_line, setting.value.at.end_column)
                self.patches.put(at, at, f", {written}")
                return
        raise self.unsupported(site)

    def flow(self, site: EditSite) -> str:
        """Return the name of the flow at the given source location."""
        for setting in self.settings:
            rows = range(setting.key.at.line, setting.value.at.end_line + 1)
            if site.row in rows and "->" in setting.key.text:
                return setting.key.text.rpartition(".")[0]
        raise self.unsupported(site)

    def write(self, setting: JavaProperty, value: str) -> None:
        """Replace the value of a setting."""
        at = setting.value.at
        self.patches.put(self.patches.index(at.line, at.column), self.patches.index(at.end_line, at.end_column), value)
