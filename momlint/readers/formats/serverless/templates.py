"""Builds the CloudFormation template that the framework generates for a service.

`Gaps` reports the parts of the service that may add links or grants and that have no reader.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists, open_source
from momlint.readers.formats.serverless import EVENT_NAMES, PLUGIN_WORDS
from momlint.readers.formats.serverless.functions import (
    Function,
    FunctionEvents,
    Generated,
    add_function,
    add_roles,
    alphanumeric,
    normalised,
)
from momlint.readers.formats.serverless.trees import is_symbol, located, merged, symbol_in
from momlint.readers.formats.serverless.variables import REGION, ServiceVariables
from momlint.readers.formats.strings import unknown_value
from momlint.source.gaps import Effect, gap
from momlint.source.values import Invalid, Scalar, Table, Value, as_list, mapping_of, overlaid, rewritten, text_at, walk

#: The plugins that let ``#{NAME}`` stand for a reference.
_REFERENCE_PLUGINS = ("serverless-pseudo-parameters", "serverless-cloudformation-sub-variables")
#: The settings of a function that can affect a link.
_SETTINGS = re.compile("name|events|role|condition|timeout|onError|destinations|provisionedConcurrency|snapStart|iam.*")

PACKAGE_HELP = "check the template that `serverless package` writes, then exclude this file"

_READ_EVENTS = re.compile(f"{EVENT_NAMES}|stream")
#: The events of plugins that involve a topic, queue, bus or bucket, such as ``snsSqs``.
_PLUGIN_EVENTS = re.compile("(?i)sns|sqs|s3|queue|topic|eventbridge")
_LINKING_PLUGINS = re.compile(rf"(?!.*(?:offline|local)).*(?:{PLUGIN_WORDS})")
#: The plugins that rewrite the settings of a service.
_REWRITING_PLUGINS = re.compile("ifelse|merge-config|import-config|config-merge|plugin-include|plugin-modularize")
_LINKING_CODE = re.compile(
    r"AWS::(?:SNS|SQS|Events)::|AWS::Lambda::(?:Permission|EventSourceMapping)|(?:sns|sqs):[A-Z]"
)
_LINKING_CONSTRUCTS = ("queue", "webhook")


class ServerlessService:
    """A service and its `template`. The constructor raises `Invalid` for a malformed file."""

    def __init__(self, variables: ServiceVariables) -> None:
        self._variables = variables
        self._generated = Generated()
        self.gaps = Gaps(variables, self._generated)
        self._has_references = any(name in _REFERENCE_PLUGINS for name in self.gaps.plugins)
        self._region = variables.region()
        self._prefix = f"{variables.service()}-{variables.stage()}"
        self.stack_name = text_at(variables.find("provider", "stackName")) or self._prefix
        stated = self._stated_resources()
        functions = {function.key.value: function for function in self._functions()}
        buses = [
            text_at(entry, "Properties", "Name")
            for entry in stated.table("Resources").values()
            if text_at(entry, "Type") == "AWS::Events::EventBus"
        ]
        for function in functions.values():
            add_function(function, functions, variables, self._generated)
            self._add_events(function, buses)
        add_roles([*functions.values()], variables, self.gaps.plugins, self._generated)
        self.gaps.note_plugins()
        self.template = mapping_of(self._substituted(self._extended(stated)))

    def _parts(self, section: str) -> Iterator[Table]:
        """Yield the mappings of a section, which may be a list of them."""
        for part in as_list(self._variables.find(section)):
            yield self.gaps.known_mapping(self._variables.expanded(part))

    def _stated_resources(self) -> Table:
        parts = []
        for stated in self._parts("resources"):
            part = self._normal(mapping_of(self._variables.resolved(stated)))
            for section in ("Resources", "extensions"):
                if section in part:
                    part[section] = entries = self.gaps.known_mapping(part[section])
                    for name, entry in entries.items():
                        entries[name] = self.gaps.known_mapping(entry)
            # Whatever needs a value from an unknown section gets a placeholder.
            parts.append(Table((part.at[key], value) for key, value in part.items() if not is_symbol(value)))
        template: Value = Table()
        for part in parts:
            template = merged(template, part)
        return mapping_of(template)

    def _functions(self) -> Iterator[Function]:
        functions = Table()
        for part in self._parts("functions"):
            for name, entry in part.items():
                stated = self.gaps.known_mapping(self._variables.expanded(entry))
                settings = Table(
                    (stated.at[key], self._variables.resolved(stated[key]))
                    for key in filter(_SETTINGS.fullmatch, stated)
                )
                if stated:
                    functions.put(part.at[name], merged(functions.get(name), self._normal(settings)))
        for name, key in functions.at.items():
            settings = functions.table(name)
            yield Function(key, settings, text_at(settings, "name") or f"{self._prefix}-{name}", normalised(name))

    def _add_events(self, function: Function, buses: Sequence[str]) -> None:
        events = FunctionEvents(function, self._variables, self._generated, buses)
        for position, entry in enumerate(as_list(function.settings.get("events")), 1):
            event = self.gaps.known_mapping(entry)
            for type_, stated in event.items():
                if stated and self.gaps.is_read(event.at[type_], stated):
                    events.add(event.at[type_], stated, position)

    def _extended(self, stated: Table) -> Table:
        """Merge the stated resources into the generated ones. An extension then replaces whole properties."""
        resources = mapping_of(merged(self._generated.resources, stated.get("Resources")))
        extensions = stated.table("extensions")
        for name in filter(resources.__contains__, extensions):
            entry, extension = resources.table(name), extensions.table(name)
            resources[name] = extended = overlaid(entry, extension)
            if "Properties" in extended:
                extended["Properties"] = overlaid(entry.table("Properties"), extension.table("Properties"))
        template = Table((stated.at[key], value) for key, value in stated.items() if key != "extensions")
        template.put(self.gaps.start.with_value("Resources"), resources)
        return template

    def _normal(self, table: Table) -> Table:
        """Write references and the service's own region as symbols."""

        def change(_key: str, scalar: Scalar) -> Scalar:
            text = scalar.value
            if self._has_references:
                text = re.sub(r"#\{([\w:.]+)\}", lambda match: f"${{{match[1].replace('::', '.')}}}", text)
            text = re.sub(rf"(arn:[^:]*:[\w-]+:){re.escape(self._region)}:", rf"\1${{{REGION}}}:", text)
            # The framework reads YAML 1.2, in which these words are strings.
            is_word = text.lower() in ("yes", "no", "on", "off")
            return scalar.with_value(text) if is_word or text != scalar.value else scalar

        return rewritten(table, change)

    def _substituted(self, value: Value) -> Value:
        """Wrap each string that has a symbol in the function that makes it a placeholder."""
        if isinstance(value, list):
            return [self._substituted(item) for item in value]
        if isinstance(value, Table):
            return Table((value.at[key], self._argument(key, item)) for key, item in value.items())
        if value is None or not (symbol := symbol_in(value)):
            return value
        if is_symbol(value) and symbol.startswith(("self.", "file.")):
            # Such a value may be a reference to any resource of the service.
            return located({"Fn::Select": [{"Ref": symbol}, []]}, value)
        return located({"Fn::Sub": value}, value)

    def _argument(self, key: str, value: Value) -> Value:
        """Like `_substituted`, but keep the values that CloudFormation reads as plain strings."""
        if key in ("Fn::Sub", "Fn::If") and isinstance(value, list):
            return [*value[:1], *map(self._substituted, value[1:])]
        if key in ("Fn::Sub", "Type", "Condition", "Default", "Transform") and isinstance(value, Scalar):
            return value
        return self._substituted(value)


class Gaps:
    """Collects the `problems` of a service. `start` is the key of its provider."""

    def __init__(self, variables: ServiceVariables, generated: Generated) -> None:
        self._variables, self._generated = variables, generated
        self.start = mapping_of(variables.find()).at["provider"]
        stated = variables.get("plugins")
        entries = as_list(stated.get("modules") if isinstance(stated, Table) else stated)
        self._plugins = [entry for entry in entries if isinstance(entry, Scalar)]
        self.plugins = [plugin.value for plugin in self._plugins]
        self.problems: list[Problem] = []

    def known_mapping(self, value: Value) -> Table:
        """Return a mapping that may declare links. An unknown one is a gap. Raise `Invalid` for another value."""
        if isinstance(value, Scalar) and is_symbol(value):
            problem = unknown_value(value, phrase("serverless-part"), symbol_in(value))
            self._gap(value, problem.message)
        elif isinstance(value, Scalar) and value.value:
            raise Invalid(value, phrase("serverless-needs-mapping"))
        elif isinstance(value, list) and value:
            raise Invalid(next((scalar for _, scalar in walk(value)), self.start), phrase("serverless-needs-mapping"))
        return mapping_of(value)

    def is_read(self, type_: Scalar, settings: Value) -> bool:
        """Return whether an event has a reader. Report one that may declare a link."""
        if _READ_EVENTS.fullmatch(type_.value):
            needs_mapping = type_.value in ("eventBridge", "cloudwatchEvent")
            return not needs_mapping or bool(self.known_mapping(settings))
        if _PLUGIN_EVENTS.search(type_.value):
            self._unread(type_, phrase("serverless-event", name=type_.value), settings)
        return False

    def note_plugins(self) -> None:
        """Report the plugins, constructs and state machines that may add links or grants."""
        variables = self._variables
        constructs = mapping_of(variables.find("constructs"))
        for name, at in constructs.at.items():
            if text_at(variables.find("constructs", name, "type")) in _LINKING_CONSTRUCTS:
                self._unread(at, phrase("serverless-construct", name=name), variables.get("constructs", name))
        for at, settings in self._state_machine_links():
            self._unread(at, phrase("serverless-state-machine"), settings)
        for plugin in self._plugins:
            message = phrase("serverless-plugin", name=plugin.value)
            if _REWRITING_PLUGINS.search(plugin.value) or self._has_linking_code(plugin):
                self._unread(plugin, message, self._all_resources(plugin))
            elif _LINKING_PLUGINS.match(plugin.value):
                self._unread(plugin, message, variables.get("custom"))

    def _state_machine_links(self) -> Iterator[tuple[Scalar, Value]]:
        for name in mapping_of(self._variables.find("stepFunctions", "stateMachines")):
            machine = mapping_of(self._variables.find("stepFunctions", "stateMachines", name))
            for key in ("alarms", "notifications"):
                if key in machine:
                    yield machine.at[key], self._variables.resolved(machine[key])
            for event in map(mapping_of, as_list(self._variables.resolved(machine.get("events")))):
                yield from ((event.at[key], event[key]) for key in filter(_READ_EVENTS.fullmatch, event))

    def _has_linking_code(self, plugin: Scalar) -> bool:
        """Return whether a plugin is in the repository, and names a type or action that a link needs."""
        access, path = self._variables.access, plugin.path(self.start.source.folder)
        if path is None or not plugin.value.startswith("."):
            return False
        files = [f"{path}{end}" for end in (".js", ".cjs", ".ts", "/index.js", "/index.ts")]
        if path.endswith(("js", ".ts")):
            files.append(path)
        return any(exists(access, file) and _LINKING_CODE.search(open_source(file, access).text.text) for file in files)

    def _all_resources(self, at: Scalar) -> Value:
        names = [*self._generated.resources]
        for part in as_list(self._variables.get("resources")):
            names += mapping_of(mapping_of(part).get("Resources"))
        return [Table([(at.with_value("Ref"), at.with_value(name))]) for name in names]

    def _unread(self, at: Scalar, message: str, settings: Value) -> None:
        """Report a gap. It acts as a custom resource, which may add grants to the resources that its settings name."""
        self._gap(at, message)
        logical_id = f"{alphanumeric(at.value)}Plugin{len(self.problems)}"
        self._generated.add(logical_id, "Custom::ServerlessPlugin", {"Settings": settings}, at)

    def _gap(self, at: Scalar, message: str) -> None:
        self.problems.append(gap(at.span, message, PACKAGE_HELP, file=at.source.file, effect=Effect.LINK))
