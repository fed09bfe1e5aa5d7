"""Writes the files that replace the absent dependencies of a chart, so that Helm can render the rest.

A helper of such a dependency has an unknown output. If it prints a word, its stand-in prints a placeholder. If it
prints a block of YAML, its stand-in prints a comment, which `momlint.readers.formats.helm.unknown_blocks` finds in the
output.

Bitnami's ``common`` chart gets its usual helpers. An object that needs another absent helper is unread, unless that
helper gives only labels, annotations, resources, probes or a client's placement.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import cache, cached_property
from importlib.resources import files
from typing import Any, Final

from momlint.base.loading import load
from momlint.readers.formats.helm.actions import DEFINITION, HELPER_CALL, actions_in, is_test, value_paths
from momlint.readers.formats.helm.charts import Chart, Dependency
from momlint.source.values import YAML_BOOLEANS

BLOCK_MARKER: Final = "# momlint-unknown-helper: "
#: Helm loads the deepest templates first, so any real definition replaces these, also one in a packed chart. The file
#: belongs to the top chart, because a dependency may be switched off.
_HELPERS_FILE: Final = "templates/" + "momlint/" * 12 + "_stand_ins.tpl"
_MAX_KEYS: Final = 10

#: Returns the text that stands for the unknown value with a name.
Unknown = Callable[[str], str]


class StandIns:
    """The stand-ins of one chart."""

    def __init__(self, chart: Chart) -> None:
        self._chart = chart

    def files(self, unknown: Unknown, more_helpers: Collection[str]) -> Iterator[tuple[str, str]]:
        """Yield the path and text of each file. `more_helpers` have names that the templates compute."""
        for absent in self._chart.absent:
            # Helm applies an alias only if the version fits the constraint.
            stated = re.search(r"[0-9]+(?:\.[0-9]+){0,2}", absent.source.version)
            version = ".".join(f"{stated[0] if stated else 0}.0.0".split(".")[:3])
            yield f"{absent.place}/Chart.yaml", f"apiVersion: v2\nname: {absent.name.value}\nversion: {version}\n"
            yield f"{absent.place}/values.yaml", json.dumps(self._defaults(absent, unknown))
        if self._chart.absent:
            definitions = [self._library]
            for name, is_block in (dict.fromkeys(more_helpers, False) | self._missing_helpers).items():
                output = BLOCK_MARKER + name if is_block else unknown(name)
                definitions.append('{{ define "' + name + '" }}{{ ' + json.dumps(output) + " }}{{ end }}")
            yield _HELPERS_FILE, "\n".join(definitions)

    @cached_property
    def tested_helpers(self) -> list[str]:
        """Return the absent helpers whose output decides a condition."""
        conditions = (code for code, _ in self._actions if re.match(r"(?:else\s+)?(?:if|with)\b", code))
        return sorted(
            {name for code in conditions for name in HELPER_CALL.findall(code)} & self._missing_helpers.keys()
        )

    @cached_property
    def _actions(self) -> list[tuple[str, bool]]:
        """Return the code of each action, and whether it prints a block of YAML."""
        if not self._chart.absent:
            return []
        actions = []
        for text in self._chart.texts.values():
            for action in actions_in(text):
                # The body of a helper may be a single call that prints a word.
                before = text[max(0, action.start() - 200) : action.start()]
                follows_document = re.search(r"(?:\A|^---)\s*\Z", before, re.MULTILINE) and "define" not in before
                is_block = re.search(r"\bn?indent\b|\bfromYaml", action[1]) or (
                    follows_document and not is_test(action[1])
                )
                actions.append((action[1], bool(is_block)))
        return actions

    @cached_property
    def _library(self) -> str:
        """Return the helpers of Bitnami's ``common``, which each of that publisher's charts brings along."""
        has_common = any("bitnami" in absent.source.origin for absent in self._chart.absent)
        return _common_helpers() if has_common else ""

    @cached_property
    def _missing_helpers(self) -> dict[str, bool]:
        """Return the helpers that the chart calls and does not define, and whether each prints a block."""
        defined = {name for text in (*self._chart.texts.values(), self._library) for name in DEFINITION.findall(text)}
        missing: dict[str, bool] = {}
        for code, is_block in self._actions:
            # A further call in the same action is an argument of the first.
            for position, name in enumerate(HELPER_CALL.findall(code)):
                if name not in defined:
                    missing[name] = missing.get(name, False) or (is_block and position == 0)
        return missing

    def _defaults(self, absent: Dependency, unknown: Unknown) -> dict[str, Any]:
        """Return the known defaults of a dependency, and the unknown ones that its parent's templates print."""
        root: dict[str, Any] = {}

        def mapping_at(keys: Iterable[str]) -> dict[str, Any]:
            table = root
            for key in keys:
                if not isinstance(table.get(key), dict):
                    table[key] = {}
                table = table[key]
            return table

        # A value that the templates also test, such as `existingSecret`, is usually empty by default.
        is_tested: dict[tuple[str, ...], bool] = {}
        for code, _ in self._actions:
            for key, *path in value_paths(code):
                if key == absent.key and 0 < len(path) <= _MAX_KEYS:
                    is_tested[*path,] = is_tested.get((*path,), False) or is_test(code)
        for (*parents, name), has_test in is_tested.items():
            table = mapping_at(parents)
            if not has_test:
                table.setdefault(name, unknown(".".join((absent.key, *parents, name))))
        if adapter := absent.source.adapter(self._chart.products):
            for dotted, text in load(adapter.defaults).items():
                *parents, name = dotted.split(".")
                mapping_at(parents)[name] = int(text) if text.isdigit() else YAML_BOOLEANS.get(text, text)
        return root


@cache
def _common_helpers() -> str:
    return files(__package__).joinpath("common.tpl").read_text("utf-8")
