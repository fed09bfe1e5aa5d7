"""Adds the files of the Mosquitto package to the files that Ansible writes."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence

from momlint.readers.formats.ansible.tasks import Installed
from momlint.source.jinja.rendering import OutputPiece


def with_packaged_files(files: dict[str, Installed], own: Sequence[str]) -> dict[str, Installed]:
    """Add the main file of the Mosquitto package, if tasks only write fragments or append to it.

    `own` are the paths of Mosquitto's files.
    """
    fragment = next((path for path in own if posixpath.dirname(path).endswith(".d")), None)
    if fragment is None:
        return files
    folder, at = posixpath.dirname(fragment), files[fragment].at
    main = next((path for path in own if ".d/" not in path), f"{posixpath.dirname(folder)}/mosquitto.conf")
    file = files.get(main, Installed(at, [], appended=True))
    if not file.appended or re.search(r"(?m)^include_dir", file.text):
        return files
    return {
        **files,
        main: file._replace(pieces=[OutputPiece(f"include_dir {folder}\n", at, 0, len(at.value)), *file.pieces]),
    }
