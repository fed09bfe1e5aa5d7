"""Finds the modules whose values may change with some files, without parsing any module."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Collection, Sequence

from momlint.base.access import Access
from momlint.base.read_cache import real_path
from momlint.base.search import reachable
from momlint.readers.formats.terraform import MODULE_SUFFIXES, VARIABLE_SUFFIXES
from momlint.readers.formats.terraform.roots import Root, assign_variable_files, local_calls
from momlint.source.decoding import as_utf8
from momlint.source.values import folder_of, join

_CODE_SUFFIXES = (*MODULE_SUFFIXES, ".tf.json", ".tofu.json")
#: A call that reads a file. Group 1 is the end of the file's name, if that is a literal.
_READS_FILE = re.compile(
    rb'\b(?:fileset\(|(?:templatefile|file|fileexists|filebase64)\((?:"[^"\n]{0,300}?([\w.-]{1,100})"\s*[,)])?)'
)


class ModuleGraph:
    """The modules of some input files, by folder, with the local modules that they call."""

    def __init__(self, files: Sequence[str], access: Access) -> None:
        self._access = access
        self._inputs: dict[str, list[str]] = defaultdict(list)
        self._callers: dict[str, set[str]] = defaultdict(set)
        #: The folders that have a link to each real path, and those that read a file whose name has each ending.
        self._linking: dict[str, set[str]] = defaultdict(set)
        self._reading: dict[str, set[str]] = defaultdict(set)
        for file in files:
            if file.endswith(MODULE_SUFFIXES):
                self._inputs[_folder(file)].append(file)
        self._variable_files = [file for file in files if file.endswith(VARIABLE_SUFFIXES)]
        # A variable file that is named on its own stands for the module next to it.
        self._folders = {*reachable([*self._inputs] or [*map(_folder, self._variable_files)], self._scan)}

    def affected(self, edited: Collection[str]) -> set[str]:
        """Return the modules that may read an edited file, with their callers."""
        folders = {*self._variable_files_of([file for file in edited if file.endswith(VARIABLE_SUFFIXES)])}
        for file in edited:
            folders |= self._linking.get(real_path(file), set())
            if file.endswith(_CODE_SUFFIXES):
                folders.add(_folder(file))
            elif file.endswith(".hcl") and not file.endswith(".lock.hcl"):
                return set(self._folders)  # Terragrunt may pass its values to any module.
            elif not file.endswith(VARIABLE_SUFFIXES):
                folders.update(*(readers for ending, readers in self._reading.items() if file.endswith(ending)))
        return {*reachable(folders, lambda folder: self._callers.get(folder, ()))}

    def files_of(self, folders: Collection[str]) -> list[str]:
        """Return the inputs of some modules."""
        variable_files = self._variable_files_of(self._variable_files)
        files = {file for folder in folders for file in self._inputs.get(folder, ())}
        return sorted(files.union(*(variable_files.get(folder, ()) for folder in folders)))

    def _variable_files_of(self, files: Sequence[str]) -> dict[str, list[str]]:
        modules = {folder: Root(folder, (), []) for folder in self._folders}
        roots = [module for folder, module in modules.items() if folder not in self._callers]
        assign_variable_files([file for file in files if _folder(file) not in modules], roots)
        for file in files:
            if module := modules.get(_folder(file)):
                module.variable_files.append(file)
        return {folder: module.variable_files for folder, module in modules.items() if module.variable_files}

    def _scan(self, folder: str) -> set[str]:
        """Record what a module reads, and return the modules that it calls."""
        called: set[str] = set()
        try:
            self._access.check(folder)
            for name in os.listdir(folder):
                if name.endswith((*MODULE_SUFFIXES, *VARIABLE_SUFFIXES)):
                    file = join(folder, name)
                    self._linking[real_path(file)].add(folder)
                    data = as_utf8(self._access.read(file))
                    called.update(local_calls(folder, data))
                    for ending in _READS_FILE.findall(data):
                        self._reading[ending.decode()].add(folder)
        except OSError:
            self._reading[""].add(folder)  # The module may read anything, and its check reports the error.
        for module in called:
            self._callers[module].add(folder)
        return called


def _folder(file: str) -> str:
    return join("", folder_of(file))
