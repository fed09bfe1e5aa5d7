"""Decides which folders a search enters, and which files of package managers it skips."""

import os

from momlint.model.written_files import LIST_FILE

#: Large files that only list packages or written files, although their suffixes are those of inputs.
LOCK_FILES = ("package-lock.json", "npm-shrinkwrap.json", "packages.lock.json", "pnpm-lock.yaml", LIST_FILE)
_SKIPPED_FOLDERS = {
    "node_modules", "bower_components", "jspm_packages", "__pycache__", "venv", "site-packages", "dist-packages",
    "Godeps", "vcpkg_installed", "ISSUE_TEMPLATE",
}  # fmt: skip
#: Folders that people also use for their own files, each with the files that show that a package manager fills it.
_PACKAGE_FOLDERS = {
    "vendor": (
        "../go.mod", "../go.work", "../Gopkg.toml", "../glide.yaml", "../composer.json", "../Cargo.toml", "../Gemfile",
        "modules.txt", "vendor.json", "autoload.php", "composer/installed.json", "bundle", "github.com",
    ),
    "deps": ("../mix.exs", "../erlang.mk"),
    "_build": ("../mix.exs", "../rebar.config"),
    "target": ("../Cargo.toml", ".rustc_info.json"),
    "Pods": ("../Podfile",),
}  # fmt: skip
#: Hidden folders in which people keep deployment files. Any other counts only for its topology or broker files.
_DEPLOYMENT_FOLDERS = {
    ".ci", ".circleci", ".github", ".gitlab", ".devcontainer", ".docker", ".compose", ".k8s", ".kubernetes", ".helm",
    ".deploy", ".deployment", ".infra",
}  # fmt: skip
#: Hidden folders that tools fill with their state, with downloads, or with copies of the repository's own files.
_TOOL_FOLDERS = {
    ".git", ".hg", ".svn", ".bzr", ".jj", ".history", ".ipynb_checkpoints", ".idea", ".vs", ".Trash", ".Trashes",
    ".venv", ".tox", ".nox", ".eggs", ".hypothesis", ".pixi", ".direnv", ".devenv", ".local", ".bundle", ".cargo",
    ".gradle", ".m2", ".npm", ".yarn", ".pnpm-store", ".next", ".nuxt", ".turbo", ".terraform", ".serverless",
    ".aws-sam", ".vagrant", ".ansible", ".external_modules",
}  # fmt: skip
#: Files that mark such a folder, whatever its name.
_TOOL_MARKERS = ("CACHEDIR.TAG", "pyvenv.cfg")


def is_searched(folder: str) -> bool:
    """Return whether a search enters a folder with this name."""
    return folder in _DEPLOYMENT_FOLDERS if folder.startswith(".") else folder not in _SKIPPED_FOLDERS


def may_hold_topologies(path: str) -> bool:
    """Return whether a folder that `is_searched` rejects is a hidden one in which people may keep topology files."""
    name = os.path.basename(path)
    # Kubernetes keeps the files of a mounted ConfigMap in folders that start with two dots.
    if not name.startswith(".") or name.startswith("..") or name in _TOOL_FOLDERS or name.endswith("cache"):
        return False
    return not any(os.path.lexists(os.path.join(path, marker)) for marker in _TOOL_MARKERS)


def is_package_copy(path: str) -> bool:
    """Return whether a folder holds a package manager's build output or its copies of other projects."""
    markers = _PACKAGE_FOLDERS.get(os.path.basename(path), ())
    return any(os.path.lexists(os.path.join(path, marker)) for marker in markers)


def is_vendor(path: str) -> bool:
    """Return whether a path is a folder named ``vendor``. Unlike `is_package_copy`, this needs no marker file."""
    return os.path.basename(path) == "vendor" and os.path.isdir(path)
