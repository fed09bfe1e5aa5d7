"""Reads the objects that a change can affect from both revisions, and compares them."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import TYPE_CHECKING

from momlint.base.literals import has_match
from momlint.checking.base_revision import (
    BaseCopy,
    connected_files,
    grouped_inputs,
    is_grouped,
    is_terraform,
    names_in,
    packaging_files,
    text_of,
)
from momlint.checking.options import Options
from momlint.checking.results import FileResult, guarded
from momlint.checking.suppressions import apply_ignores, ignore_entries
from momlint.checking.units import units_of
from momlint.deployments.changes.effects.designs import rendered_files, settled, without_repeats
from momlint.deployments.changes.effects.discarding import (
    DiscardAdvice,
    Mention,
    added_entries,
    discard_lists,
    surviving,
    uses_of,
)
from momlint.deployments.changes.effects.findings import (
    LOSSES,
    count_judged,
    edited_containers,
    locate,
    needs_uses,
    problems_of,
)
from momlint.deployments.changes.effects.matching import compare
from momlint.deployments.changes.effects.records import Change, ChangeEffect, ManagedObjects
from momlint.findings import Finding, Problem
from momlint.model.units import Deployment, Unit
from momlint.readers.formats.helm import is_chart
from momlint.readers.formats.terraform.roots import ModuleGraph
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.readers.inputs.packagings import known_products
from momlint.readers.inputs.reading.brokers import access_to
from momlint.readers.inputs.topology_files.description import outlines_of
from momlint.source.values import folder_of, join
from momlint.source.workspace import ReadTimeout, Workspace, attempt

if TYPE_CHECKING:
    from momlint.deployments.changes.effects.resulting import ResultingState
    from momlint.model.topology.load import LoadedTopology

_STACK_FORMATS = ("cloudformation", "serverless")


class ChangeEffects:
    """The effects of the `edited` files. `kinds` and `units` are the inputs and units of the work tree."""

    def __init__(
        self, base: BaseCopy, edited: set[str], kinds: Mapping[str, str], units: Sequence[Unit], workspace: Workspace
    ) -> None:
        self._base, self._edited, self._workspace = base, edited, workspace
        self._kinds, self._units = kinds, units
        self._names = [names_in(unit, workspace) for unit in units]
        #: The module files that were read in the base.
        self._old_modules: list[str] = []
        #: The changes to the deployments, or None if their comparison has failed.
        self._changes: list[Change] | None = None
        self.state: ResultingState | None = None
        self.judged_edits = 0
        #: The units of the base and of the work tree that the change touches.
        self.old_units: Sequence[Unit] = ()
        self.new_units: Sequence[Unit] = ()

    def compare(self) -> None:
        """Compare the deployments of the revisions."""
        changes = [*self._terraform_changes(), *self._stack_changes(), *self._deployed_changes()]
        changes += [*self._supporting_changes(), *self._service_changes()]
        changes = _with_each_limit_once(changes)
        self._changes = [*settled(changes, rendered_files(self.new_units, self._base, self._workspace))]

    def problems(self, designs: Iterable[tuple[Sequence[LoadedTopology], Sequence[LoadedTopology]]]) -> list[Problem]:
        """Return the effects that ``changes.discard`` does not accept. `designs` has both revisions of each file."""
        if self._changes is None:
            return []
        of_designs: list[Change] = []
        for olds, news in designs:
            from momlint.deployments.changes.effects.designs import design_changes

            of_designs += design_changes(olds, news)
        changes = [*without_repeats(self._changes, of_designs, self.new_units), *of_designs]
        self.judged_edits = count_judged(changes)
        changes = [change for change in changes if change.effect is not ChangeEffect.HARMLESS]
        places = {
            place
            for change in changes
            for file in (change.old.at.file, change.old.deployed_by or change.old.at.file)
            for place in (file, folder_of(file))
        }
        self._base.mark_credentials([file for file in self._old_modules if folder_of(file) in places])
        topologies = self._topologies()
        with self._base.entered():
            old = [entry for each in discard_lists(topologies, self._base.workspace) for entry in each.entries]
        new = [entry for each in discard_lists(topologies, self._workspace, self._units) for entry in each.entries]
        uses = uses_of(self._units_at(places), self._workspace) if needs_uses(changes) else []
        uses += self._orphaned_uses(changes)
        advice = cache(partial(self._discard_advice, [change for change in changes if change.effect in LOSSES], places))
        problems = problems_of(changes, added_entries(old, new), uses, lambda change: advice().of(change))
        return [*problems, *edited_containers(self._units_at(self._edited), self._edited, self._workspace)]

    def _discard_advice(self, losses: Sequence[Change], places: set[str]) -> DiscardAdvice:
        """Return the advice, which prefers the files that describe the deployments of the losses to those nearby."""
        described = (unit.described_by for unit in self._units_at(places) if isinstance(unit, Deployment))
        candidates = [description.file for description in described if description]
        candidates += (change.new.deployed_by for change in losses if change.new)
        for folder in sorted({*places, *self._workspace.folders}, reverse=True):
            candidates.append(join(folder, "topology.yaml"))
        files = [file for file in dict.fromkeys(candidates) if self._kinds.get(file) == TOPOLOGY]
        with self._base.entered():
            old = [entry for each in discard_lists(files, self._base.workspace) for entry in each.entries]
        return DiscardAdvice(losses, discard_lists(files, self._workspace, self._units), old, self._workspace)

    def apply_new_ignores(self, result: FileResult) -> None:
        """Remove the findings that an added ``ignore`` entry matches, if they are in the entry's deployment."""
        topologies = self._topologies() if result.findings else []
        with self._base.entered():
            old_documents = _documents(topologies, self._base.workspace)
            known = [entry for loaded in old_documents for entry in ignore_entries(loaded)]
        for file in topologies:
            folders = {folder_of(name) for names in self._names if file in names for name in names}
            inside = FileResult([found for found in result.findings if folder_of(found.file) in folders])
            inside.sources = result.sources
            for loaded in _documents([file], self._workspace):
                apply_ignores(inside, loaded, skipped=known)
            accepted = {finding for finding in inside.findings if finding.is_hidden}
            result.findings = [finding for finding in result.findings if finding not in accepted]

    def _orphaned_uses(self, changes: Sequence[Change]) -> list[Mention]:
        """Return the uses of the deployments that are gone with their last store. Only the base links them."""
        removed = (change.old for change in changes if change.effect is ChangeEffect.REMOVED)
        sources = {managed.deployed_by or folder_of(managed.at.file) for managed in removed}
        gone = {source for source in sources if not any(map(_has_packages, self._units_at({source})))}
        if not gone:
            return []
        base, modules = self._base, set(self._old_modules)
        kinds = {file: kind for file, kind in base.kinds.items() if file in modules or not is_terraform(file)}
        with base.entered():
            units = [unit for unit in units_of([*kinds], base.workspace, kinds) if isinstance(unit, Deployment)]
            former = [unit for unit in units if not gone.isdisjoint((*unit.files, *map(folder_of, unit.files)))]
            uses = uses_of(former, base.workspace)
        kept = (surviving(use, base.text_of, partial(text_of, workspace=self._workspace)) for use in uses)
        # A client that another deployment now serves has moved there.
        served = {use.at for use in uses_of(self._units_at({use.at.file for use in uses}), self._workspace)}
        return [use for use in kept if use and use.at not in served]

    def with_resulting_state(
        self, results: list[FileResult], reported: Sequence[Finding], options: Options
    ) -> list[FileResult]:
        """Add the findings of the state that the `reported` effects leave. The user has dealt with the others."""
        state = (
            self.state.limited_to({str(finding.data.get("address")) for finding in reported}) if self.state else None
        )
        if state is None or not state.objects:
            return results
        from momlint.deployments.changes.effects.resulting_findings import with_resulting_state

        extended = [*results]

        def check() -> FileResult:
            extended[:] = with_resulting_state(results, state, grouped_inputs(self._kinds, self._units), options)
            return FileResult()

        outcome = guarded(check, state.objects[0].project, options)
        return [*extended, outcome]

    def _units_at(self, places: set[str]) -> list[Unit]:
        """Return the units that have one of some files, or a file in one of some folders."""
        pairs = zip(self._units, self._names, strict=True)
        return [unit for unit, names in pairs if not places.isdisjoint((*names, *map(folder_of, names)))]

    def _topologies(self) -> list[str]:
        """Return the topology files of both revisions that may have changed, also through an include."""
        files = {file for file in self._edited if TOPOLOGY in (self._kinds.get(file), self._base.kinds.get(file))}
        for unit in self._units_at({file for file in self._edited if not is_terraform(file)}):
            if not isinstance(unit, Deployment):
                files.add(unit)
            elif unit.described_by:
                files.add(unit.described_by.file)
        return sorted(files)

    def _terraform_changes(self) -> list[Change]:
        base, workspace = self._base, self._workspace
        described = packaging_files(self._units)
        folders = {*map(folder_of, described)}
        beside = {file for file in self._edited if folder_of(file) in folders}
        with base.entered():
            old_files = _module_files({*base.kinds, *described, *beside})
            if not old_files:
                return []
            old_graph = ModuleGraph(old_files, access_to(old_files, base.workspace))
            affected = old_graph.affected(self._edited)
        new_files = _module_files({*self._kinds, *described})
        new_access = access_to(new_files or old_files, workspace)
        new_graph = ModuleGraph(new_files, new_access)
        affected |= new_graph.affected(self._edited)
        with base.entered():
            self._old_modules = old_graph.files_of(affected)
            if not self._old_modules:
                return []
            from momlint.deployments.changes.effects.terraform import read_objects

            old_access, products = access_to(old_files, base.workspace), known_products()
            old = read_objects(self._old_modules, old_access, base.workspace.variables, products)
        new = read_objects(new_graph.files_of(affected), new_access, workspace.variables, products, old.root_modules)
        return compare(old, new)

    def _stack_changes(self) -> list[Change]:
        """Compare the CloudFormation templates and Serverless services that are edited, or that read an edited file."""
        base, workspace = self._base, self._workspace
        affected = self._edited.union(*(names for names in self._names if not self._edited.isdisjoint(names)))
        formats = (*base.kinds.items(), *self._kinds.items(), *packaging_files(self._units).items())
        templates = {file: format_ for file, format_ in formats if file in affected and format_ in _STACK_FORMATS}
        if not templates:
            return []
        from momlint.deployments.changes.effects.cloudformation import compare_stacks

        with base.entered():
            old = _read_stacks(templates, base.workspace)
        return [*compare_stacks(old, _read_stacks(templates, workspace))] if old.objects else []

    def _supporting_changes(self) -> list[Change]:
        """Compare the volumes, storage classes and coordinators in the edited files."""
        coordinators = known_products().stores.coordinators
        pattern = rf"PersistentVolume\b|StorageClass\b|{coordinators}"

        def candidates(workspace: Workspace) -> dict[str, bytes]:
            return {file: data for file, data in _contents(self._edited, workspace).items() if has_match(pattern, data)}

        with self._base.entered():
            old = candidates(self._base.workspace)
        if not old:
            return []
        from momlint.deployments.changes.effects.workloads.storage import supporting_changes

        deployed = _contents({file for names in self._names for file in names}, self._workspace)
        return [*supporting_changes(old, candidates(self._workspace), deployed, coordinators)]

    def _service_changes(self) -> list[Change]:
        """Compare the Services in the edited files that a deployment reads."""
        deployed = {file for names in self._names for file in names}
        edited = _contents([file for file in self._edited if file in deployed], self._workspace)
        new = {file: data for file, data in edited.items() if b"clusterIP" in data}
        if not new:
            return []
        from momlint.deployments.changes.effects.workloads.comparison import service_changes

        with self._base.entered():
            old = _contents(new, self._base.workspace)
        return [*service_changes(old, new, known_products().client_ports)]

    def _may_affect(self, old_kinds: Mapping[str, str]) -> bool:
        """Return whether an edit may concern the grouped inputs. Only the base shows who read a deleted file."""
        grouped = (names for unit, names in zip(self._units, self._names, strict=True) if is_grouped(unit))
        read = {*old_kinds, *grouped_inputs(self._kinds, self._units)}.union(*grouped)
        # A chart that no longer renders any object has no unit that lists its files.
        has_chart = self._workspace.render is not None and any(map(is_chart, old_kinds))
        # Nor does a remainder list the variables that have switched its broker off.
        remainders = (unit for unit in self._units if isinstance(unit, Deployment) and unit.is_remainder)
        folders = {folder_of(file) for unit in remainders for file in unit.files}
        read.update(file for file in self._edited if ".env" in os.path.basename(file) and folder_of(file) in folders)
        return any(
            file in read or (not is_terraform(file) and (has_chart or not os.path.exists(file)))
            for file in self._edited
        )

    def _deployed_changes(self) -> list[Change]:
        """Compare the brokers, their claims, the custom resources and the definitions files."""
        base, workspace = self._base, self._workspace
        old_kinds = grouped_inputs(base.kinds, self._units)
        with base.entered():
            old_contents = _contents(self._edited if old_kinds else (), base.workspace)
        # No unit lists the file of a claim.
        has_claims = any(b"PersistentVolumeClaim" in data for data in old_contents.values())
        if not old_kinds or not (has_claims or self._may_affect(old_kinds)):
            return []
        from momlint.deployments.changes.effects.deployed import read_deployed
        from momlint.deployments.changes.effects.pairing import compare_deployed
        from momlint.deployments.changes.effects.workloads.storage import claim_changes, files_naming, read_claims

        old_claims = read_claims(old_contents)
        new_units = [pair for pair in zip(self._units, self._names, strict=True) if is_grouped(pair[0])]
        with base.entered():
            grouped = filter(is_grouped, units_of([*old_kinds], base.workspace, old_kinds))
            old_units = [(unit, names_in(unit, base.workspace)) for unit in grouped]
            users = files_naming(old_claims, _contents(old_kinds, base.workspace)) if old_claims.objects else set()
            files = connected_files(self._edited | users, [names for _, names in (*old_units, *new_units)])
            self.old_units, self.new_units = _readers_of(files, old_units), _readers_of(files, new_units)
            old = read_deployed(self.old_units, base.workspace)
        if not (old.resources or old.brokers or old.workloads):
            return []
        new = read_deployed(self.new_units, workspace, old.releases)
        contents = _contents(self._edited, workspace)
        compared = compare_deployed(old, new, contents)
        self.state = compared.state
        claims = claim_changes(old_claims, read_claims(contents), old.workloads.values(), new.workloads.values())
        return [*compared.changes, *claims]


def _with_each_limit_once(changes: Iterable[Change]) -> list[Change]:
    """Keep one change for a lower limit that a resource states, and that its broker's reader finds too."""
    changes = [*changes]
    stated = {_line_of(change) for change in changes if _is_limit(change) and not change.old.kind.startswith("store.")}
    repeats = (change for change in changes if _is_limit(change) and change.old.kind.startswith("store."))
    dropped = {id(change) for change in repeats if _line_of(change) in stated}
    return [change for change in changes if id(change) not in dropped]


def _is_limit(change: Change) -> bool:
    return change.effect is ChangeEffect.TRIMMED


def _line_of(change: Change) -> tuple[str, int]:
    file, span = locate(change)
    return file, span.start.line


def _contents(files: Iterable[str], workspace: Workspace) -> dict[str, bytes]:
    """Return the files that exist in a revision."""
    contents = {file: attempt(partial(workspace.access(file).read, file)) for file in sorted(files)}
    return {file: data for file, data in contents.items() if data is not None}


def _read_stacks(templates: Mapping[str, str], workspace: Workspace) -> ManagedObjects:
    from momlint.deployments.changes.effects.cloudformation import read_stacks

    present = {file: format_ for file, format_ in templates.items() if os.path.isfile(file)}
    return read_stacks(present, access_to([*templates], workspace), workspace.variables, known_products())


def _has_packages(unit: Unit) -> bool:
    return isinstance(unit, Deployment) and bool(unit.packages)


def _module_files(files: Iterable[str]) -> list[str]:
    return sorted(file for file in files if is_terraform(file) and os.path.isfile(file))


def _readers_of(files: set[str], units: Iterable[tuple[Unit, set[str]]]) -> list[Unit]:
    """Return the units that read any of the files. Raise `ReadTimeout` if they could not be grouped in time."""
    readers = [unit for unit, names in units if not files.isdisjoint(names)]
    for unit in readers:
        if isinstance(unit, Deployment) and unit.timed_out:
            raise ReadTimeout(unit.timed_out)
    return readers


def _documents(files: Iterable[str], workspace: Workspace) -> Iterator[LoadedTopology]:
    for file in files:
        yield from (loader.loaded for loader in attempt(partial(outlines_of, file, workspace)) or ())
