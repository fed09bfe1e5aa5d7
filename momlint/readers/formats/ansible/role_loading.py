"""Loads the roles that plays and tasks name."""

from __future__ import annotations

from momlint.readers.formats.ansible.frames import Frame, VariableState
from momlint.readers.formats.ansible.model import Task
from momlint.readers.formats.ansible.outlines import EntryOutlines, inside
from momlint.readers.formats.ansible.repository import AnsibleRepository
from momlint.readers.formats.ansible.roles import PARTS, AnsibleRole, role_entries, role_meta
from momlint.source.jinja.filters import to_bool
from momlint.source.values import Scalar, Table, Value, join

_NO_KEYWORDS = Table()


class RoleLoader:
    """The roles of one run. `folders` are those of the roles that it has loaded."""

    def __init__(self, repository: AnsibleRepository, outlines: EntryOutlines, state: VariableState) -> None:
        self.folders: set[str] = set()
        self._repository = repository
        self._outlines = outlines
        self._state = state
        self._roles: dict[tuple[object, ...], AnsibleRole] = {}

    def listed_roles(self, entries: Value, frame: Frame) -> list[AnsibleRole | tuple[Scalar, Table]]:
        """Return the role of each entry, or the entry if the role is not in the repository."""
        roles: list[AnsibleRole | tuple[Scalar, Table]] = []
        for written, entry in role_entries(entries):
            name = written
            if "{" in written.value:
                name = written.with_value(self._state.variables(frame).text(written))
            folder = self._repository.role(name, frame.folders)
            key = id(written), folder
            if folder and (frame.roles or key not in self._roles):
                self._roles[key] = self.load_role(name, folder, entry, {}, frame)
            if folder:
                roles.append(self._roles[key])
            else:
                roles.append((name, entry))
        return roles

    def load_role(self, name: Scalar, folder: str, entry: Table, files: dict[str, str], frame: Frame) -> AnsibleRole:
        """Read a role and its dependencies."""
        self._state.enter(frame.depth)
        self.folders.add(folder)
        meta = role_meta(self._repository, folder)
        stems = (join(folder, f"{part}/{files.get(part, 'main')}") for part in ("defaults", "vars"))
        defaults, variables = (
            self._repository.variables(self._repository.first([f"{stem}.yml"]) or stem) for stem in stems
        )
        allows_duplicates = to_bool(meta.string("allow_duplicates"))
        role = AnsibleRole(
            name,
            folder,
            entry,
            files,
            meta,
            defaults,
            variables,
            dependencies=(),
            missing=(),
            is_included=False,
            allows_duplicates=allows_duplicates,
        )
        inner = frame._replace(folders=inside(folder, frame.folders), roles=(*frame.roles, role), depth=frame.depth + 2)
        listed = self.listed_roles(meta.get("dependencies"), inner)
        role.dependencies = [other for other in listed if isinstance(other, AnsibleRole)]
        role.missing = [other for other in listed if not isinstance(other, AnsibleRole)]
        return role

    def included_role(self, task: Task, entry: Table, frame: Frame) -> AnsibleRole | None:
        """Return the role that a task includes or imports, or None if it is not in the repository."""
        name = task.argument("name", "role")
        if not (folder := self._repository.role(name, frame.folders)):
            return None
        files = {part: file for part in PARTS if (file := task.argument(f"{part}_from").value)}
        key = id(task.arguments), id(entry), folder, *files.items()
        if key not in self._roles:
            keywords = Table()
            keywords.update(vars=entry.get("vars"))
            self._roles[key] = role = self.load_role(name, folder, keywords, files, frame)
            role.is_included = True
            role.allows_duplicates = to_bool(task.argument("allow_duplicates", default="yes").value)
        return self._roles[key]

    def part(self, role: AnsibleRole, part: str) -> Value:
        """Return the tasks or the handlers of a role."""
        file = self._repository.yaml_file(join(role.folder, f"{part}/{role.files.get(part, 'main')}"))
        return self._repository.document(file) if file else None

    def publish_imports(self, entries: Value, frame: Frame) -> None:
        """Expose to the play the variables of the roles that these tasks import, as Ansible does at load time."""
        self._state.enter(frame.depth)
        for call, folders in self._outlines.imported_roles(entries, frame.folders):
            inner = frame._replace(folders=folders, depth=frame.depth + 2)
            task = self._state.task(call, inner)
            if role := self.included_role(task, _NO_KEYWORDS, inner):
                self.publish_imports_of(role, inner)
                self.publish(role, task, default="yes")

    def publish_imports_of(self, role: AnsibleRole, frame: Frame) -> None:
        """Expose to the play the variables of the roles that a role and its dependencies import."""
        frame = frame._replace(folders=inside(role.folder, frame.folders))
        for dependency in role.dependencies:
            self.publish_imports_of(dependency, frame)
        if self._outlines.role(role.folder, frame.folders, role.files).total.steers:
            self.publish_imports(self.part(role, "tasks"), frame)

    def publish(self, role: AnsibleRole, task: Task, default: str) -> None:
        """Expose to the play the variables of an included or imported role, if it is public."""
        if to_bool(task.argument("public", default=default).value):
            self._state.public.append(role)
            if role.exported or role.defaults or role.needed_defaults:
                self._state.shared[id(task.at)] = task.at
