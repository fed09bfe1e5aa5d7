"""Finds the parameters whose default another file of the repository may override."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping

from momlint.base.access import Access
from momlint.readers.formats.callers import CachedSearch, assignments, files_matching, files_matching_below
from momlint.readers.formats.filesystem import root_of
from momlint.source.values import Scalar, Table, folder_of, text_at

#: Parameter files, deployment commands and their settings. The last pattern finds a file of ``NAME=VALUE`` entries.
_CALLER = r"""[Pp]aram|PARAM|[Cc]loud[Ff]ormation|Serverless::Application|\A[\s\["']{0,200}\w{1,255}="""
_TEMPLATE = re.compile(r"""Type["']?\s*:\s*["']?AWS::\w+::""")
_KEY = r"""ParameterKey\W{1,20}%s(?!\w)(?:\W{1,80}ParameterValue["']?\s*[:=][ \t]*(.{0,500}))?"""
#: A variable such as ``${STAGE}``, ``{stage}``, ``$(STAGE)`` or ``$STAGE``.
_VARIABLE = re.compile(r"\$?\{[\w.-]+\}|\$\([\w.-]+\)|\$\w+")
#: The name of an SSM parameter, such as ``"/app/$STAGE/topic"``. Group 1 is the name without its quotes.
_SSM_NAME = re.compile(rf"""\\?["']?(/(?:{_VARIABLE.pattern}|[\w./-])++)(?![^\s"'\\,])""")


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
