"""Parses CloudFormation templates, and instantiates each with its nested stacks.

`resources_for` lists the generic resources of all those stacks. `overridden` finds the parameters whose default another
file of the repository may override.
"""

from __future__ import annotations

import os
import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.drives import is_within
from momlint.base.phrasing import phrase
from momlint.base.read_cache import Parsed
from momlint.base.screening import NameTest
from momlint.findings import Problem
from momlint.readers.formats.callers import CachedSearch, assignments, files_matching, files_matching_below
from momlint.readers.formats.cloudformation import HAS_NESTED_STACK, NESTING
from momlint.readers.formats.cloudformation.intrinsics import ParentStack, TemplateStack, long_form
from momlint.readers.formats.filesystem import exists, files_below, open_source, root_of
from momlint.readers.formats.packaging import Adapter
from momlint.readers.formats.resources import Resource
from momlint.readers.formats.strings import LocatedString, unknown_value
from momlint.source import yaml_values
from momlint.source.garbage_collector import collector_paused
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of, join, text_at

#: CloudFormation allows 2,500 resources in one operation on a stack and its nested stacks.
MAX_STACKS = 2_500

_SUFFIXES = (".yaml", ".yml", ".json", ".template")
#: The file name of a template without its folder, such as ``queues.yaml`` in ``stacks/queues.yaml``.
_FILE_NAME = re.compile(r"(?<![\w.-])[\w.-]+\.(?:ya?ml|json|template)\b")
#: By root folder, the files that may be templates by name, and the parent templates by each file name in them.
_BY_NAME: Parsed[dict[str, list[str]]] = Parsed()
_PARENTS: Parsed[dict[str, list[str]]] = Parsed()

#: Parameter files, deployment commands and their settings. The last pattern finds a file of ``NAME=VALUE`` entries.
_CALLER = r"""[Pp]aram|PARAM|[Cc]loud[Ff]ormation|Serverless::Application|\A[\s\["']{0,200}\w{1,255}="""
_TEMPLATE = re.compile(r"""Type["']?\s*:\s*["']?AWS::\w+::""")
_KEY = r"""ParameterKey\W{1,20}%s(?!\w)(?:\W{1,80}ParameterValue["']?\s*[:=][ \t]*(.{0,500}))?"""
#: A variable such as ``${STAGE}``, ``{stage}``, ``$(STAGE)`` or ``$STAGE``.
_VARIABLE = re.compile(r"\$?\{[\w.-]+\}|\$\([\w.-]+\)|\$\w+")
#: The name of an SSM parameter, such as ``"/app/$STAGE/topic"``. Group 1 is the name without its quotes.
_SSM_NAME = re.compile(rf"""\\?["']?(/(?:{_VARIABLE.pattern}|[\w./-])++)(?![^\s"'\\,])""")


class StackInstance(NamedTuple):
    """A stack in a tree. `files` are the templates from the top to its own. `doubt` is as in `Resource`."""

    stack: TemplateStack
    source: PackagingFile
    files: tuple[str, ...]
    doubt: Problem | None = None


def types_in(template: Table) -> dict[str, str]:
    """Return the type of each resource, by logical id."""
    return {
        name: type_.value
        for name, entry in template.table("Resources").items()
        if isinstance(entry, Table) and isinstance(type_ := entry.get("Type"), Scalar)
    }


def instantiate(top: TemplateStack, source: PackagingFile, templates: Templates) -> list[StackInstance]:
    """Return a stack and all nested stacks below it whose template is known. Raise `Invalid` if there are too many."""
    instances = [StackInstance(top, source, (source.file,))]
    for parent in instances:
        stack = parent.stack
        for name in (name for name, type_ in types_in(stack.template).items() if type_ in NESTING):
            resource = _resource(parent, name)
            template = templates.nested(stack, name) if resource.exists else None
            if template is None or template.source.file in parent.files:
                continue
            if len(instances) >= MAX_STACKS:
                raise Invalid(resource.name, phrase("too-many-nested-stacks", limit=MAX_STACKS))
            child = TemplateStack(template.table, stack.variables, stack.products, caller=ParentStack(stack, name))
            stack.children[name] = child
            instances.append(
                StackInstance(child, template.source, (*parent.files, template.source.file), resource.doubt)
            )
    return instances


def resources_for(adapter: Adapter, instances: Sequence[StackInstance]) -> Iterator[Resource]:
    """Yield an adapter's resources. Those of a template that is used twice are named after their stacks."""
    uses = Counter(instance.source.file for instance in instances)
    for instance in instances:
        stack = instance.stack
        for name, type_ in types_in(stack.template).items():
            if adapter.receives(type_) and name not in stack.children:
                resource = _resource(instance, name)
                if uses[instance.source.file] > 1:
                    resource = replace(resource, name=resource.name.with_value(resource.address.replace(".", "-")))
                yield resource


def _resource(instance: StackInstance, name: str) -> Resource:
    stack = instance.stack
    resource, condition = stack.resource(name), stack.template.table("Resources").table(name).scalar("Condition")
    if condition is None:
        return replace(resource, doubt=instance.doubt) if instance.doubt else resource
    truth = stack.condition(condition)
    doubt = unknown_value(condition, "this condition", truth.unknown) if truth.unknown else instance.doubt
    return replace(resource, exists=truth != "false", doubt=doubt)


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


def callers_near(file: str, access: Access) -> Mapping[str, str]:
    """Return the texts of the repository's files that may deploy a template, including all parent templates."""
    return files_matching(_CALLER, file, access)


def overridden(template: Table, file: str, access: Access) -> dict[str, str]:
    """Return the parameters that may not keep their default, each with a file that assigns another value."""
    defaults = {
        name: default.value
        for name, entry in template.table("Parameters").items()
        if isinstance(entry, Table) and isinstance(default := entry.get("Default"), Scalar)
    }
    overrides: dict[str, str] = {}
    for name, default_value in defaults.items():
        for caller, values in _values_passed(root_of(file, access), access, name, os.path.basename(file)).items():
            if caller != file and not all(_is_value(default_value, written) for written in values):
                overrides.setdefault(name, caller)
    return overrides


@CachedSearch
def _values_passed(top: str, access: Access, name: str, template_name: str) -> dict[str, list[str]]:
    """Return what each file may assign to the parameter `name` of a template with that file name."""
    callers = files_matching_below(top, access, _CALLER)
    return {
        caller: values
        for caller, values in _values_written(top, access, name).items()
        # Another template passes parameters only to its nested stacks.
        if template_name in callers[caller] or not _TEMPLATE.search(callers[caller])
    }


@CachedSearch
def _values_written(top: str, access: Access, name: str) -> dict[str, list[str]]:
    callers = files_matching_below(top, access, _CALLER)
    return {caller: values for caller, text in callers.items() if name in text and (values := [*_written(name, text)])}


def ssm_names(template: Table, file: str, access: Access) -> dict[str, tuple[str, str]]:
    """Return the SSM parameter that the files beside a template give each parameter without a default.

    The files must agree, and one of them is returned too. A variable such as ``$STAGE`` becomes a placeholder.
    """
    wanted = [
        name
        for name, entry in template.table("Parameters").items()
        if text_at(entry, "Type").startswith("AWS::SSM::Parameter::Value<") and not text_at(entry, "Default")
    ]
    if not wanted:
        return {}
    # For each template parameter: the file that passes each SSM name. An empty name stands for any other value.
    candidates: dict[str, dict[str, str]] = defaultdict(dict)
    for caller, text in _callers_in(root_of(file, access), access, folder_of(file)):
        if caller == file:
            continue
        for name in filter(text.__contains__, wanted):
            for written in _written(name, text):
                match = _SSM_NAME.match(written)
                ssm_name = _VARIABLE.sub(_placeholder, match[1]) if match else ""
                candidates[name][ssm_name] = caller
    return {
        name: next(iter(stated.items())) for name, stated in candidates.items() if len(stated) == 1 and "" not in stated
    }


def _placeholder(variable: re.Match[str]) -> str:
    return f"${{{variable[0].strip('${}()')}}}"


@CachedSearch
def _callers_in(top: str, access: Access, folder: str) -> list[tuple[str, str]]:
    return _callers_by_folder(top, access).get(folder, [])


@CachedSearch
def _callers_by_folder(top: str, access: Access) -> Mapping[str, list[tuple[str, str]]]:
    callers = defaultdict(list)
    for caller, text in files_matching_below(top, access, _CALLER).items():
        if not _TEMPLATE.search(text):
            callers[folder_of(caller)].append((caller, text))
    return callers


def _written(name: str, text: str) -> Iterator[str]:
    yield from re.findall(_KEY % re.escape(name), text)
    yield from assignments(name, text)


def _is_value(value: str, written: str) -> bool:
    """Return whether the rest of a line states exactly `value`."""
    escaped = re.escape(value)
    return bool(value) and bool(re.match(rf"""(["']){escaped}\1|{escaped}(?:["']|\s*$|\s+[\w-]+=|\s+[\\-])""", written))
