"""The folders from which tests read their inputs."""

from pathlib import Path

TESTS = Path(__file__).resolve().parents[1]
CHECKOUT = TESTS.parent

#: The folders of ``examples/`` that hold one example each in a subfolder.
_GROUPS = ("formats", "products", "protocols", "topologies")
#: The folder of each example, by its name.
EXAMPLE_FOLDERS = {
    folder.name: folder
    for parent in ("", *_GROUPS)
    for folder in sorted((CHECKOUT / "examples" / parent).iterdir())
    if folder.is_dir() and folder.name not in _GROUPS
}
