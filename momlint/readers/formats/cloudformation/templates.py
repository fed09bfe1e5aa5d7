"""Parses templates, and finds the templates of nested stacks."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.drives import is_within
from momlint.base.read_cache import Parsed
from momlint.base.screening import NameTest
from momlint.readers.formats.cloudformation import HAS_NESTED_STACK, NESTING
from momlint.readers.formats.cloudformation.intrinsics import TemplateStack, long_form
from momlint.readers.formats.cloudformation.parameters import callers_near
from momlint.readers.formats.filesystem import exists, files_below, open_source, root_of
from momlint.readers.formats.strings import LocatedString
from momlint.source import yaml_values
from momlint.source.garbage_collector import collector_paused
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, PackagingFile, Table, folder_of, join

_SUFFIXES = (".yaml", ".yml", ".json", ".template")
#: The file name of a template without its folder, such as ``queues.yaml`` in ``stacks/queues.yaml``.
_FILE_NAME = re.compile(r"(?<![\w.-])[\w.-]+\.(?:ya?ml|json|template)\b")
#: By root folder, the files that may be templates by name, and the parent templates by each file name in them.
_BY_NAME: Parsed[dict[str, list[str]]] = Parsed()
_PARENTS: Parsed[dict[str, list[str]]] = Parsed()


class ParsedTemplate(NamedTuple):
    """A parsed template."""

    source: PackagingFile
    table: Table


@collector_paused()
def parse_template(source: PackagingFile) -> Table:
    """Parse a template without evaluating it. Raise `Invalid` if it is malformed."""
    text = source.text.text
    is_json = text.lstrip().startswith("{") and not source.file.endswith((".yaml", ".yml"))
    documents = [parse_json(source.whole())] if is_json else yaml_values.parse_values(source, long_form)
    template = next((document for document in documents if isinstance(document, Table)), Table())
    # The Serverless Framework keeps a template under `resources`.
    return template.table("resources") if isinstance(template.get("resources"), Table) else template


class Templates:
    """Reads each template once."""

    def __init__(self, access: Access) -> None:
        self.access = access
        self._parsed: dict[str, ParsedTemplate] = {}

    def open(self, file: str) -> ParsedTemplate:
        """Return a template. Raise `OSError` if it is unreadable, and `Invalid` if it is malformed."""
        if file not in self._parsed:
            source = open_source(file, self.access)
            self._parsed[file] = ParsedTemplate(source, parse_template(source))
        return self._parsed[file]

    def readable(self, file: str) -> ParsedTemplate | None:
        """Return a template, or None if it cannot be read. The check of that file itself reports why."""
        try:
            return self.open(file)
        except (OSError, Invalid):
            return None

    def release(self, file: str) -> None:
        """Free a template that is no longer needed."""
        self._parsed.pop(file, None)

    def possible_parents(self, file: str) -> Sequence[str]:
        """Return the repository's templates that have a nested stack and that mention the name of a file."""
        top = root_of(file, self.access)
        parents = _PARENTS.get(top, None)
        if parents is None:
            parents = defaultdict(list)
            for caller, text in callers_near(file, self.access).items():
                if caller.endswith(_SUFFIXES) and re.search(HAS_NESTED_STACK, text):
                    for name in {*_FILE_NAME.findall(text)}:
                        parents[name].append(caller)
            _PARENTS.put(top, None, parents)
        return parents.get(os.path.basename(file), ())

    def nested(self, stack: TemplateStack, name: str) -> ParsedTemplate | None:
        """Return the template of the nested stack `name`, if the repository has exactly one that fits."""
        resources = stack.template.table("Resources")
        entry, parent = resources.table(name), resources.at[name].source.file
        properties = entry.table("Properties")
        location = stack.evaluate(properties.get(NESTING[entry.string("Type")]))
        if not isinstance(location, LocatedString):
            return None
        url = location.partition("?")[0]
        for path in (entry.table("Metadata").string("aws:asset:path"), url, *self._assets(parent, url)):
            file = resources.at[name].with_value(path).path() if path else None
            if file and exists(self.access, file):
                return self.readable(file)
        passed = stack.evaluate(properties.get("Parameters"))
        fitting = [
            template
            for file in self._named_like(url, parent)
            if (template := self.readable(file)) and _accepts(template.table, passed)
        ]
        return fitting[0] if len(fitting) == 1 else None

    def _assets(self, parent: str, url: str) -> Iterator[str]:
        """Yield the path that CDK's asset manifest gives for the hash in a URL."""
        manifest = parent.removesuffix(".template.json") + ".assets.json"
        if parent.endswith(".template.json") and exists(self.access, manifest) and (assets := self.readable(manifest)):
            digest = url.rpartition("/")[2].removesuffix(".json")
            yield assets.table.table("files").table(digest).table("source").string("path")

    def _named_like(self, url: str, parent: str) -> list[str]:
        """Return the files whose path shares the longest end with a URL. Those below the parent's folder come first."""
        parts = re.split(r"/|\$\{[^{}]*\}", url)
        files = [file for file in self._by_name(parent).get(parts[-1], ()) if file != join("", parent)]
        shared = {file: len(os.path.commonprefix([parts[::-1], file.split("/")[::-1]])) for file in files}  # noqa: RUF071
        longest = max(shared.values(), default=0)
        files = [file for file in files if shared[file] == longest]
        below = [file for file in files if is_within(file, folder_of(parent))]
        return below or files

    def _by_name(self, near: str) -> dict[str, list[str]]:
        top = root_of(near, self.access)
        files_by_name = _BY_NAME.get(top, None)
        if files_by_name is None:
            files_by_name = defaultdict(list)
            for file in files_below(top, _may_be_template, self.access.excludes):
                files_by_name[os.path.basename(file)].append(file)
            _BY_NAME.put(top, None, files_by_name)
        return files_by_name


def _accepts(template: Table, passed: object) -> bool:
    """Return whether CloudFormation would create a stack from a template with the `passed` parameters."""
    declared = template.get("Parameters") or Table()
    if not isinstance(template.get("Resources"), Table) or not isinstance(declared, Table):
        return False
    if not isinstance(passed, Table | None):
        return True
    required = {name for name, entry in declared.items() if isinstance(entry, Table) and "Default" not in entry}
    return required <= {*(passed or ())} <= {*declared}


@NameTest
def _may_be_template(name: str) -> bool:
    return name.endswith(_SUFFIXES)
