"""Defines `Options`, the validated settings of a check, and decides from them which rules run.

`momlint.run.options` builds them from the command line and ``momlint.toml``. A *selector* is a rule's code, with its
kind if it has one. For example, ``ignore=("MOM8",)`` disables ``MOM808/wrong-port``, because selectors match by prefix.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from momlint.base.access import MAX_MEGABYTES, MEGABYTE, Access
from momlint.base.globs import matches
from momlint.base.loading import load
from momlint.base.table_limit import LARGE_ROWS
from momlint.findings import (
    OWN_FAULT,
    RENAMED_RULES,
)
from momlint.findings.baseline import Baseline
from momlint.findings.catalogue import is_selected, rule_name, rule_names, selector_named
from momlint.prove.options import EngineChoice
from momlint.rules.interface import Request
from momlint.source.workspace import RenderSettings, Workspace

if TYPE_CHECKING:
    from momlint.findings.catalogue import Rule
    from momlint.findings.settings import Setting
    from momlint.model.custom_rules.records import CustomRule
    from momlint.source.parquet_table import GivenTable, ParquetTable


#: The name under which standard input is reported.
STDIN = "<stdin>"


@dataclass(frozen=True, slots=True)
class Options:
    """The settings of a check.

    `select` and `ignore` hold prefixes of selectors. The patterns in `per_file_ignores` are relative to `base`.
    `severities` overrides severities by such a prefix; the longest prefix wins. `policies` are custom rules.

    `timeout` is in seconds, per query. `nusmv` is the NuSMV program, and `solver` is the SMT solver. `protocol` enables
    the recovery protocol check. `sections` names extra sections of the text report. `certificate_folder` is where a
    certificate will be written, or None.

    `root` limits the files that an input may name, and `max_bytes` limits the size of each. `stdin_name` is the file
    name used for standard input.
    """

    engine: EngineChoice = "auto"
    select: tuple[str, ...] = ()
    ignore: tuple[str, ...] = ()
    timeout: float | None = None
    nusmv: str | None = None
    solver: str = "z3"
    jobs: int = 1
    per_file_ignores: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    base: str = "."
    sections: tuple[str, ...] = ()
    certificate_folder: str | None = None
    root: str | None = None
    max_bytes: int = MAX_MEGABYTES * MEGABYTE
    baseline: Baseline = field(default_factory=Baseline)
    severities: tuple[tuple[str, str], ...] = ()
    #: The limits of bounded checks, as in `Request`.
    bound: tuple[tuple[str, int], ...] = ()
    stdin_name: str = STDIN
    policies: tuple[CustomRule, ...] = ()
    protocol: bool = False
    #: The folders that were searched for input.
    folders: tuple[str, ...] = ()
    #: Values for placeholders. They override the repository's values.
    variables: Mapping[str, str] = field(default_factory=dict)
    #: Whether incomplete input fails the run.
    strict: bool = False
    #: How Helm and Kustomize may run, if they may, and the Helm values files.
    render: RenderSettings | None = None
    values: tuple[str, ...] = ()
    #: The configuration files that the search skipped because Git ignores them.
    ignored: tuple[str, ...] = ()
    #: The exclusion patterns, each with the folder that it is relative to.
    exclude: tuple[tuple[str, str], ...] = ()
    #: Whether a search skips the files that Git ignores.
    gitignore: bool = True
    #: Whether MOM803 searches for the line to change; see `momlint.checking.advice.corrections`.
    finds_corrections: bool = True
    #: Whether the findings of a topology file get their root causes; see `momlint.checking.advice.causes`.
    finds_root_causes: bool = False
    #: With ``--base``: the edited topology files. The comparison searches for their causes, changed lines first.
    edited_topologies: frozenset[str] = frozenset()
    #: As in `Request`.
    is_trial: bool = False
    is_replay: bool = False
    #: Whether an error may shorten the search; see `momlint.checking.analysing`.
    stops_early: bool = True
    #: The contents that replace files on disk, such as the packaging from standard input, by file name.
    piped: Mapping[str, bytes] = field(default_factory=dict)
    #: As in `Workspace`.
    images: tuple[tuple[str, str], ...] = ()
    named: tuple[str, ...] = ()
    tables: Mapping[str, GivenTable | ParquetTable] = field(default_factory=dict)
    compares_written_folders: bool = False
    #: The settings that the proof of the only design lists, if the caller has just proved it without its deployment.
    design_settings: Collection[Setting] | None = None
    #: As in `Request`.
    only_keys: frozenset[str] | None = None
    #: A table of topics or filters with this many rows is checked by class, in slices; see `large_tables`.
    rows_for_classes: int | None = LARGE_ROWS
    #: The most topics in one slice, besides those that every slice has.
    units_per_slice: int = 2_000

    @property
    def route_policies(self) -> tuple[CustomRule, ...]:
        """Return the custom rules about routes."""
        return tuple(policy for policy in self.policies if policy.is_about_routes)

    @property
    def topic_policies(self) -> tuple[CustomRule, ...]:
        """Return the enabled ``topics-match`` rules."""
        return tuple(policy for policy in self.policies if not policy.is_about_routes and self.selects(policy.code))

    def workspace(self, contents: Mapping[str, bytes] | None = None) -> Workspace:
        """Return the settings for reading. `contents` replaces the named files on disk."""
        replaced = {os.path.realpath(name): data for name, data in {**self.piped, **(contents or {})}.items()}
        return Workspace(
            self.root,
            self.folders,
            self.max_bytes,
            self.variables,
            self.timeout,
            contents=replaced,
            render=self.render,
            values=self.values,
            ignored=self.ignored,
            exclude=self.exclude,
            gitignore=self.gitignore,
            images=self.images,
            named=self.named,
            tables=self.tables,
            compares_written_folders=self.compares_written_folders,
        )

    def request(self, spread: Any = None, only_delivery: tuple[str, ...] | None = None) -> Request:
        """Return the settings for an analyser. `Request` describes the arguments."""
        return Request(
            selects=self.runs,
            engine=self.engine,
            timeout=self.timeout,
            nusmv=self.nusmv,
            solver=self.solver,
            sections=self.sections,
            coverage=load("momlint.answers.routed.coverage:section") if "coverage" in self.sections else None,
            certificate_folder=self.certificate_folder,
            spread=spread,
            policies=self.route_policies,
            bound=self.bound,
            protocol=self.protocol,
            only_delivery=only_delivery,
            only_keys=self.only_keys,
            is_trial=self.is_trial,
            is_replay=self.is_replay,
        )

    def access(self, file: str) -> Access:
        """Return the file access of the topology in `file`."""
        return self.workspace().topology_access(file)

    def rule(self, code: str) -> Rule:
        """Return the built-in or custom rule with this code. Raise `InternalError` if there is none."""
        for policy in self.policies:
            if policy.code == code:
                return policy.rule
        return rule_name(code).load()

    def yields_to(self, code: str) -> Mapping[str, frozenset[str]]:
        """Return the rules that supersede this rule; see `Rule.yields_to`."""
        return self.rule(code).yields_to

    def names(self) -> Iterator[tuple[str, str]]:
        """Yield the code and id of every rule, and then the ids of earlier releases."""
        yield from ((name.code, name.id) for name in rule_names())
        yield from ((policy.code, policy.rule.id) for policy in self.policies)
        yield from ((rule.code, old) for rule in rule_names() for old, new in RENAMED_RULES.items() if new == rule.id)

    def selector_named(self, word: str) -> str:
        """Return the selector for a name. A custom rule keeps its name, even if a kind has it too."""
        return next((policy.code for policy in self.policies if policy.rule.id == word), None) or selector_named(word)

    def selects(self, selector: str) -> bool:
        """Return whether a rule or kind is enabled. Internal errors are always reported."""
        code = selector.partition("/")[0]
        # MOM816 was split from MOM814; see `covers`.
        ignore = (*self.ignore, "MOM816") if "MOM814" in self.ignore and code not in self.select else self.ignore
        return code == OWN_FAULT or is_selected(selector, self.select, ignore)

    def runs(self, code: str) -> bool:
        """Return whether a rule is checked. An ignored rule still is, if its findings would change the verdict."""
        if self.selects(code) or any(selector.startswith(f"{code}/") for selector in self.select):
            return True
        if not is_selected(code, self.select, ()):
            return False
        return any(meaning.affects_verdict for meaning in self.rule(code).meanings.values())

    def selects_in(self, file: str, selector: str) -> bool:
        """Return whether a rule or kind is enabled for a file."""
        if selector == OWN_FAULT:
            return True
        return self.selects(selector) and not self.ignores_in(file, selector)

    def ignores_in(self, file: str, selector: str) -> bool:
        """Return whether ``per-file-ignores`` disables a rule or kind for a file."""
        return any(
            any(covers(prefix, selector) for prefix in codes) and matches(pattern, file, self.base)
            for pattern, codes in self.per_file_ignores.items()
        )


def covers(prefix: str, selector: str) -> bool:
    """Return whether ignoring `prefix` ignores `selector`. MOM816 was split from MOM814, so MOM814 covers both."""
    return selector.startswith(prefix) or (prefix == "MOM814" and selector.startswith("MOM816"))
