"""Decides what a run of ``render`` will put into a folder, and what that changes on its brokers. It writes nothing."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import NamedTuple

from momlint.deployments.plans.comparison import Change, changes_of, next_record
from momlint.model.topology.digest import digest_of_design
from momlint.model.written_files import COMPOSE_FILE, FileList, digest
from momlint.plan.design import Design
from momlint.tools.compose.common_items import common_items, common_kinds, product_refusals
from momlint.tools.compose.earlier_plan import earlier_plan
from momlint.tools.compose.folder import Conflicts, Folder, Update
from momlint.tools.compose.numbers import Numbers
from momlint.tools.compose.owner import owner_contents
from momlint.tools.compose.printing import completed, printed, project_name
from momlint.tools.compose.project import Project, Refused


class Edited(Exception):
    """The files of a project would replace what momlint did not write."""

    def __init__(self, conflicts: Conflicts, project: Project) -> None:
        super().__init__(conflicts)
        self.conflicts, self.project = conflicts, project


class Rendering(NamedTuple):
    """A project with the `contents` of its written files. `of_owner` has the other files that stay in its folder."""

    project: Project
    contents: Mapping[str, bytes]
    of_owner: Mapping[str, bytes]
    update: Update
    changes: list[Change]
    new_list: FileList

    @property
    def unedited(self) -> dict[str, bytes]:
        """Return the files of the folder as if its owner had changed none."""
        return {**self.contents, **_encoded(self.project.owner_files)}

    @property
    def future(self) -> dict[str, bytes]:
        """Return the files of the folder as they will be."""
        return {**self.unedited, **self.of_owner}


def rendering_of(design: Design, folder: Folder, max_bytes: int, *, allows_loss: bool) -> Rendering:
    """Return the next state of a folder. Raises `Refused`, `Edited`, `TooLarge`, `UsageError` and `OSError`."""
    numbers = Numbers(folder.list.numbers)
    earlier = earlier_plan(folder, design, numbers)
    # The plan of a product cannot read the items of another.
    if refusals := product_refusals(earlier, design):
        raise Refused(refusals)
    design = design.after(earlier, allows_loss=allows_loss)
    project = printed(design, numbers)
    # The volumes have the project's name, so a renamed design keeps it.
    name = folder.list.project or project_name(design, folder.path)

    # The labels in compose.yaml depend on all other files, including the edited ones that stay.
    mounted = _encoded(project.files)
    replaced = {*mounted, *folder.unedited_files(), COMPOSE_FILE}.difference(folder.kept_edits(mounted))
    of_owner = owner_contents(folder, replaced, design.loaded, max_bytes)
    project = completed(project, name, mounted | _encoded(project.owner_files) | of_owner)
    contents = _encoded(project.files)
    try:
        update = folder.update_for(contents)
    except Conflicts as conflicts:
        raise Edited(conflicts, project) from None
    if COMPOSE_FILE in update.kept:
        of_owner[COMPOSE_FILE] = folder.own_content(COMPOSE_FILE) or b""

    items = [*common_items(design, project.services), *project.items]
    changes = changes_of(earlier, items, [*common_kinds(design), *project.kinds], design.topology) if earlier else []
    design_path = os.path.relpath(os.path.realpath(design.loaded.source.file), os.path.realpath(folder.path))
    new_list = FileList(
        design=design_path.replace(os.sep, "/"),
        topology=design.topology.name,
        project=name,
        design_digest=digest_of_design(design.loaded),
        numbers=numbers.series,
        plan=next_record(earlier, items),
        files={file: digest(content) for file, content in contents.items()},
    )
    return Rendering(project, contents, of_owner, update, changes, new_list)


def _encoded(files: Mapping[str, str]) -> dict[str, bytes]:
    return {path: files[path].encode() for path in sorted(files)}
