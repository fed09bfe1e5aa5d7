"""Decides which folders a search enters."""

_SKIPPED_FOLDERS = {"node_modules", "__pycache__", "venv", "site-packages", "ISSUE_TEMPLATE"}
#: Hidden folders in which people keep deployment files. Other hidden folders hold the state and caches of tools.
_DEPLOYMENT_FOLDERS = {
    ".ci", ".circleci", ".github", ".gitlab", ".devcontainer", ".docker", ".compose", ".k8s", ".kubernetes", ".helm",
    ".deploy", ".deployment", ".infra",
}  # fmt: skip


def is_searched(folder: str) -> bool:
    """Return whether a search enters a folder with this name."""
    return folder in _DEPLOYMENT_FOLDERS if folder.startswith(".") else folder not in _SKIPPED_FOLDERS
