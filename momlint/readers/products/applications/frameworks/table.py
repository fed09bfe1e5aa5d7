"""Loads the rules of each framework from ``frameworks.toml``.

`spells` applies one of them: it decides whether a framework takes a name for a key. The rest of momlint compares names
without any separator.
"""

from __future__ import annotations

import pkgutil
import posixpath
import re
import tomllib
from collections.abc import Mapping, Sequence
from functools import cache
from typing import NamedTuple

from momlint.readers.products.applications.settings import ClientSetting


@cache
def frameworks() -> list[Framework]:
    """Return the frameworks in the order in which they are tried."""
    data = pkgutil.get_data("momlint.readers.products.applications.frameworks", "frameworks.toml") or b""
    tables = tomllib.loads(data.decode()).values()
    for fields in tables:
        fields["clients"] = [FrameworkClient(**client) for client in fields.get("clients", ())]
    return [Framework(**fields) for fields in tables]


def spells(setting: ClientSetting, key: str, framework: Framework) -> bool:
    """Return whether a setting binds to a dotted key that has the same letters."""
    name, key, is_variable = setting.name.lower(), key.lower().removeprefix("--"), not setting.document
    if separator := framework.section_separator:
        sections = (name.replace(separator, ":") if is_variable else name).split(":")
        is_dotted = len(sections) == 1 and "." in name
        return ".".join(sections) == key.replace(":", ".") and not is_dotted
    # Hyphens and underscores inside a section do not count. In a variable, they may also separate sections.
    if re.sub("[-_ ]", "", re.sub(r"\.+", ".", name).strip(".")) == key.replace("-", ""):
        return True
    dotted = re.sub("[-_.]+", ".", name).strip(".")
    return is_variable and dotted in (key.replace("-", ""), key.replace("-", "."))


class FrameworkClient(NamedTuple):
    """A client that the framework creates if the build file matches `dependency`."""

    dependency: str
    #: The key of its address and that key's default. The other keys start with the same two words.
    address_key: str
    default_address: str
    defaults: Mapping[str, str] = {}


class Framework(NamedTuple):
    """How a framework finds and merges settings. A field that ends in `key` names a setting, or is empty."""

    #: The ends of the names of the files that mark a module.
    build_files: Sequence[str]
    #: A pattern for a Dockerfile or a command that builds or runs such a module.
    runtime: str
    #: A file is named `stem`, then optionally `profile_separator` and a profile, and then one of the `suffixes`.
    stem: str
    profile_separator: str
    suffixes: Sequence[str]
    #: The folders of those files in a module, and in the working directory. The latter take precedence.
    source_folders: Sequence[str]
    container_folders: Sequence[str]
    #: What overrides the files.
    sources: Sequence[str]
    #: The first of these that has a value lists the active profiles. One that starts with ``--`` is only a flag.
    profile_keys: Sequence[str]
    default_profile: str
    #: A pattern that the build file, a settings file or a variable must match.
    sign: str = ""
    stem_key: str = ""
    default_profile_key: str = ""
    #: The stem of the files that load before all others.
    early_stem: str = ""
    #: Whether a file in the container takes the place of the module's file of that name.
    replaces_files: bool = False
    has_placeholders: bool = True
    #: Whether a key such as ``%prod.host`` applies only with its profile.
    has_profile_prefixes: bool = False
    json_variable: str = ""
    #: The prefixes of variables that stand for another prefix.
    variable_prefixes: Mapping[str, str] = {}
    #: These add profiles: before the active ones, and after the one that names the group.
    include_key: str = ""
    group_key: str = ""
    includes_replace_default: bool = False
    #: These limit a document to some profiles, and to a platform.
    condition_keys: Sequence[str] = ()
    platform_key: str = ""
    #: These name files: after the importing document, in place of the usual folders, and after them.
    import_key: str = ""
    locations_key: str = ""
    added_locations_key: str = ""
    #: With one of these, settings also come from a source that momlint does not read.
    remote_keys: Sequence[str] = ()
    #: A pattern for a command that applies the settings of a developer's machine.
    development_command: str = ""
    #: The keys that have no effect if another key is set.
    superseded: Mapping[str, Sequence[str]] = {}
    #: Like `sign`, but it shows that the application has this framework, and not another with the same file names.
    proof: str = ""
    has_unique_keys: bool = False
    #: What separates the sections in the name of a variable, if no other spelling binds.
    section_separator: str = ""
    #: The first words of the keys that the framework or its extensions may read.
    namespaces: Sequence[str] = ()
    #: Whether the application's code reads the keys of its files, because the framework has no keys for brokers.
    reads_declared_keys: bool = False
    #: The `profile_keys` that have no effect if the build file matches a pattern.
    ignored_profile_keys: Mapping[str, str] = {}
    #: The keys whose spelling is checked, each with a pattern for its values.
    checked_keys: Mapping[str, str] = {}
    clients: Sequence[FrameworkClient] = ()
    #: A pattern for ``key=value`` that declares a channel. Its topic is the group ``name``, unless one is stated.
    channel: str = ""

    def reads(self, name: str) -> bool:
        """Return whether a file has the name of its settings for any profile."""
        stem, suffix = posixpath.splitext(name)
        return suffix in self.suffixes and stem.partition(self.profile_separator)[0] == self.stem
