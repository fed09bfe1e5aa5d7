"""Merges the files, variables and flags of an application in the order of its framework.

A *layer* is one document or one other source. The layers are loaded twice: first without profiles, to find the active
ones, and then with them. The active profiles decide which documents and keys apply.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Final, NamedTuple, TypeAlias

from momlint.readers.products.applications.addresses import bound_key
from momlint.readers.products.applications.files.flattening import (
    UnreadableSettings,
    documents_in,
    json_document,
    syntax_of,
)
from momlint.readers.products.applications.files.reading import refusal_of
from momlint.readers.products.applications.frameworks.locations import FileLocation, FrameworkFiles
from momlint.readers.products.applications.frameworks.table import Framework, spells
from momlint.readers.products.applications.keys import read_key
from momlint.readers.products.applications.settings import (
    COMMAND,
    REFERENCED_NAME,
    Binding,
    ClientSetting,
    Launch,
    References,
    RefusedSetting,
    by_key,
    settings_in,
)
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names
from momlint.source.values import Invalid, Scalar

Layer: TypeAlias = dict[str, ClientSetting]

OTHER_PROFILE: Final = "another profile is active"
OTHER_SOURCE: Final = "settings that the repository does not show replace this value"
_OUTER_REFERENCE: Final = re.compile(r"\$\{([\w.-]+)(:[^}]*)?\}")
_MAX_FILES: Final = 100

_TOKEN: Final = re.compile(r"[!&|()]|[^\s!&|()]++(?: ++[^\s!&|()]++)*+")
_MAX_TOKENS: Final = 100


class MergedSettings:
    """The effective settings of one application. `doubts` lists what may change those that come from files."""

    def __init__(self, launch: Launch, framework: Framework, files: FrameworkFiles) -> None:
        self._launch = launch
        self._framework = framework
        self._files = files
        client_keys = (key for client in framework.clients for key in (client.address_key, *client.defaults))
        #: The spelling of the keys that select profiles and logins, by the key without separators.
        self.own_keys = {read_key(key).flat: key for key in (*framework.profile_keys, *client_keys)}
        self.doubts: list[str] = []
        self.loaded: dict[File, None] = {}
        #: The loaded files that the framework refuses.
        self.refused: dict[File, RefusedSetting] = {}
        #: For each key, the position of the last active profile that prefixes it in the layers so far.
        self._last_prefix: dict[str, int] = {}
        self._stated = _merged([*self._stated_layers(())])
        self._stem = self._text(framework.stem_key, self._stated) or framework.stem
        profiles = self._profiles([*self._file_layers(()), *self._stated_layers(())])
        self._in_files = _merged([*self._file_layers(profiles)])
        self._effective = _merged([self._in_files, *self._stated_layers(profiles)])
        #: The variables and flags that look like the key of a file, but whose spelling does not bind to it.
        self._misspelt = [setting for setting in self._effective.values() if not self._binds(setting)]
        self._effective |= {setting.key.flat: self._in_files[setting.key.flat] for setting in self._misspelt}
        if any(self._text(key, self._effective) not in ("", "false") for key in framework.remote_keys):
            self.doubts.append(OTHER_SOURCE)

    @property
    def states_profile(self) -> bool:
        """Return whether a variable or a flag selects the profile."""
        return any(self._text(key, self._stated) for key in self._framework.profile_keys)

    @property
    def overrides_own_key(self) -> bool:
        """Return whether a variable or a flag replaces a bound key of the files, or their bootstrap servers."""
        for flat in self._stated.keys() & self._in_files.keys():
            if bound_key(flat)[0] or self._in_files[flat].key.role == "bootstrap":
                return True
        return False

    @cached_property
    def referenced(self) -> set[str]:
        """Return the keys, without separators, that a placeholder refers to."""
        return {
            read_key(name).flat
            for setting in self._effective.values()
            for name in REFERENCED_NAME.findall(setting.text)
        }

    def unbound(self) -> Iterator[tuple[ClientSetting, str]]:
        """Yield each variable or flag that fails to replace another value of a file, with that value's key."""
        for setting in self._misspelt:
            declared = self._in_files[setting.key.flat]
            if declared.text != setting.text:
                yield setting, declared.name

    def settings(self) -> Iterator[ClientSetting]:
        """Yield the effective settings of all sources. A superseded one is empty."""
        framework, references = self._framework, References(self._launch, self._effective)
        superseding = (keys for key, keys in framework.superseded.items() if self._text(key, self._effective))
        superseded = {read_key(key).flat for keys in superseding for key in keys}
        yield from (setting._replace(document="", binding=Binding.STRAY) for setting in self._misspelt)
        for flat, setting in self._effective.items():
            if flat in superseded:
                yield setting._replace(value=setting.value._replace(value=""))
                continue
            # The file's spelling of a key is that of the keys beside it.
            spelled = setting._replace(key=self._in_files.get(flat, setting).key)
            if flat in self._in_files and framework.reads_declared_keys:
                spelled = spelled._replace(binding=Binding.DECLARED)
            elif flat not in self._in_files and flat not in self.referenced and not self._is_own_key(setting):
                spelled = spelled._replace(binding=Binding.STRAY)
            if setting.document == COMMAND:
                spelled = spelled._replace(document="", is_final=setting.is_literal)
            yield references.filled(spelled) if framework.has_placeholders else spelled

    def unset_references(self) -> Iterator[tuple[ClientSetting, str, bool]]:
        """Yield each setting of a file with a name in it that nothing sets, and whether that has a default."""
        references = References(self._launch, self._effective)
        for flat, setting in self._in_files.items():
            if self._framework.has_placeholders and self._effective[flat] is setting:
                for name, end in _OUTER_REFERENCE.findall(setting.text):
                    if name not in references:
                        yield setting, name, bool(end)

    def _binds(self, setting: ClientSetting) -> bool:
        declared = self._in_files.get(setting.key.flat)
        if not self._framework.section_separator or declared is None or declared is setting:
            return True
        return spells(setting, declared.name, self._framework)

    def _is_own_key(self, setting: ClientSetting) -> bool:
        key = setting.key
        namespaces = tuple(read_key(namespace).flat for namespace in self._framework.namespaces)
        return key.flat.startswith(namespaces) or (key.protocol is not None and bound_key(key.flat)[0] is not None)

    def _text(self, key: str, layer: Layer) -> str:
        """Return the value of a key with its references filled in, or an empty string."""
        setting = layer.get(read_key(key).flat) if key else None
        if setting is None or (key.startswith("--") and setting.document != COMMAND):
            return ""
        if "${" not in setting.text:
            return setting.text
        return References(self._launch, layer | self._stated).filled(setting).text

    def _profiles(self, layers: Sequence[Layer]) -> list[str]:
        """Return the active profiles, lowest precedence first."""
        framework, merged = self._framework, _merged(layers)
        included = [name for layer in reversed(layers) for name in items_of(self._text(framework.include_key, layer))]
        stated = [*filter(None, (self._text(key, merged) for key in framework.profile_keys))]
        active = items_of(stated[0]) if stated else []
        if not active and not (included and framework.includes_replace_default):
            active = items_of(self._text(framework.default_profile_key, merged) or framework.default_profile)
        # Which of two different variables wins depends on the application's code.
        if len(set(stated)) > 1 or any(unknown_names(name) or "@" in name for name in (*included, *active)):
            self.doubts.append(OTHER_PROFILE)

        def members_of(profile: str) -> list[str]:
            return items_of(self._text(f"{framework.group_key}.{profile}", merged)) if framework.group_key else []

        return with_groups([*included, *active], members_of)

    def _stated_layers(self, profiles: Sequence[str]) -> Iterator[Layer]:
        launch, framework = self._launch, self._framework
        variables = dict(launch.environment)
        for prefix, meaning in framework.variable_prefixes.items():
            variables = {name.replace(prefix, meaning, 1): value for name, value in variables.items()}
        sources = {
            "variables": (variables, ""),
            "system_properties": (launch.system_properties, COMMAND),
            "json": (self._json_values(), ""),
            "flags": (launch.flags, COMMAND),
        }
        for source in framework.sources:
            yield self._layer(*sources[source], profiles)

    def _json_values(self) -> Mapping[str, Sourced]:
        text = self._launch.environment.get(self._framework.json_variable)
        try:
            return json_document(Scalar.of(text)) if text else {}
        except Invalid:
            self.doubts.append(OTHER_SOURCE)
            return {}

    def _layer(self, values: Mapping[str, Sourced], document: str, profiles: Sequence[str]) -> Layer:
        if not values or not self._framework.has_profile_prefixes:
            return dict(map(self._entry, settings_in(values, document)))
        general = {key: value for key, value in values.items() if not key.startswith(("%", "_"))}
        layer = by_key(settings_in(general, document))
        for position, profile in enumerate(profiles):
            for setting in settings_in(prefixed_values(values, profile), document):
                # The key of a later profile wins, even from a lower layer.
                if position >= self._last_prefix.get(setting.key.flat, 0):
                    self._last_prefix[setting.key.flat] = position
                    layer[setting.key.flat] = setting._replace(is_final=bool(document))
        return layer

    def _entry(self, setting: ClientSetting) -> tuple[str, ClientSetting]:
        """Keep a misspelling of one of the framework's own keys apart from that key."""
        own_key = self.own_keys.get(setting.key.flat)
        if own_key is None or spells(setting, own_key, self._framework):
            return setting.key.flat, setting
        return f"{setting.key.flat}?", setting._replace(binding=Binding.STRAY)

    def _file_layers(self, profiles: Sequence[str]) -> Iterator[Layer]:
        framework = self._framework
        groups = self._files.usual_groups(framework.early_stem) if framework.early_stem else []
        if locations := self._text(framework.locations_key, self._stated):
            groups += self._named_groups(locations)
        else:
            groups += self._files.usual_groups(self._stem)
        groups += self._named_groups(self._text(framework.added_locations_key, self._stated))
        groups += self._named_groups(self._text(framework.import_key, self._stated))
        loaded: set[FileLocation] = set()
        for group in groups:
            layers = self._group_layers(group, profiles, loaded)
            yield from (*layers.general, *layers.for_profiles)

    def _named_groups(self, locations: str, parent: FileLocation | None = None) -> Iterator[list[FileLocation]]:
        for written in items_of(locations):
            group = self._files.named(written, self._stem, parent)
            if group is None or not (written.startswith("optional:") or self._files.of_profile(group, "")):
                self.doubts.append(OTHER_SOURCE)
            yield group or []

    def _group_layers(
        self, group: Sequence[FileLocation], profiles: Sequence[str], loaded: set[FileLocation]
    ) -> _GroupLayers:
        """Return the layers of a group's files and of their imports. A file loads only once."""
        layers = _GroupLayers([], [])
        # The files for profiles that a general document imports override the group's own.
        deferred: list[Layer] = []
        for profile in ("", *profiles):
            target = layers.for_profiles if profile else layers.general
            for location in self._unloaded(self._files.of_profile(group, profile), loaded):
                for layer in self._documents(location, profiles, is_for_profile=bool(profile)):
                    target.append(layer)
                    later = target if profile or self._condition(layer) else deferred
                    for named in self._named_groups(self._text(self._framework.import_key, layer), location):
                        imported = self._group_layers(named, profiles, loaded)
                        target += imported.general
                        later += imported.for_profiles
        layers.for_profiles.extend(deferred)
        return layers

    def _unloaded(self, locations: Sequence[FileLocation], loaded: set[FileLocation]) -> Iterator[FileLocation]:
        for location in locations:
            if len(loaded) == _MAX_FILES:
                self.doubts.append(OTHER_SOURCE)
            elif location not in loaded:
                loaded.add(location)
                yield location

    def _condition(self, layer: Layer) -> str:
        return ",".join(filter(None, (self._text(key, layer) for key in self._framework.condition_keys)))

    def _documents(self, location: FileLocation, profiles: Sequence[str], *, is_for_profile: bool) -> Iterator[Layer]:
        """Yield the documents of a file that apply. Only a value for a profile is final, since others are defaults."""
        framework, file = self._framework, self._files.open(location)
        if file is None:
            return
        self.loaded[file] = None
        if refusal := refusal_of(file, location.path, has_unique_keys=framework.has_unique_keys):
            self.refused[file] = refusal
        try:
            documents = documents_in(file, syntax_of(location.path))
        except UnreadableSettings:
            if file not in self.refused:
                name = posixpath.basename(location.path)
                self.doubts.append(f"`{name}`, which momlint cannot parse, replaces this value")
            return
        is_built_in = self._files.is_built_in(location)
        for values in documents:
            layer = self._layer(values, framework.stem, profiles)
            condition = self._condition(layer)
            if condition and not (profiles and matches_profiles(condition, profiles)):
                continue
            if self._text(framework.platform_key, layer).lower() in ("", self._launch.service.container.platform):
                is_final = is_for_profile or bool(condition)
                yield {
                    flat: setting._replace(is_built_in=is_built_in, is_final=is_final or setting.is_final)
                    for flat, setting in layer.items()
                }


class _GroupLayers(NamedTuple):
    general: list[Layer]
    for_profiles: list[Layer]


def _merged(layers: Sequence[Layer]) -> Layer:
    return {flat: setting for layer in layers for flat, setting in layer.items()}


def items_of(text: str) -> list[str]:
    """Split a list with commas."""
    return [*filter(None, map(str.strip, text.split(",")))]


def with_groups(profiles: Sequence[str], members_of: Callable[[str], Sequence[str]]) -> list[str]:
    """Return the profiles, each followed by the members of its group. A profile keeps its first position."""
    expanded: dict[str, None] = {}
    pending = [*reversed(profiles)]
    while pending:
        profile = pending.pop()
        if profile not in expanded:
            expanded[profile] = None
            pending += reversed(members_of(profile))
    return [*expanded]


def matches_profiles(condition: str, profiles: Sequence[str]) -> bool:
    """Return whether one of the expressions in a list such as ``docker, cloud & !test`` holds."""
    return any(_holds(iter(_TOKEN.findall(text)[:_MAX_TOKENS]), profiles) for text in items_of(condition))


def _holds(tokens: Iterator[str], profiles: Sequence[str]) -> bool:
    """Evaluate up to the closing bracket. Spring allows only one kind of operator between two brackets."""
    operands: list[bool] = []
    needs_all = is_negated = False
    for token in tokens:
        if token == ")":
            break
        if token == "!":
            is_negated = not is_negated
        elif token in ("&", "|"):
            needs_all = token == "&"
        else:
            operand = _holds(tokens, profiles) if token == "(" else token in profiles
            operands.append(operand != is_negated)
            is_negated = False
    return all(operands) if needs_all else any(operands)


def prefixed_values(values: Mapping[str, Sourced], profile: str) -> dict[str, Sourced]:
    """Return the keys such as ``%prod.host``, ``%dev,prod.host`` and ``_PROD_HOST`` without their prefix."""
    selected = {}
    # A key with fewer profiles takes precedence.
    for key in sorted(values, key=lambda key: -key.count(",")):
        prefix, _, rest = key.partition(".")
        if prefix.startswith("%") and profile in items_of(prefix[1:]):
            selected[rest] = values[key]
        elif key.startswith(f"_{profile.upper()}_"):
            selected[key[len(profile) + 2 :]] = values[key]
    return selected
