"""Decides whether a node that declares no users can have any besides its default user."""

from __future__ import annotations

import contextlib
import re
from typing import Final

from momlint.base.access import Access
from momlint.base.screening import NameTest, read_if_matching
from momlint.readers.formats.callers import CachedSearch
from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import files_below, root_of
from momlint.readers.products.context import ReaderContext

_DATA_FOLDER: Final = re.compile(r"(?:/var/lib/rabbitmq|/bitnami|/opt/bitnami/rabbitmq)(?:/|$)")
#: Scripts, manifests, programs and instructions, and files without a suffix.
_SEARCHED: Final = re.compile(
    r"(?i)[^.]+|.*\.(?:sh|bash|ps1|bat|cmd|mk|ya?ml|json|tf|tofu|j2|tpl|pp|rb|py|go|[jt]s|java|kt|cs|http|md|rst|adoc|txt)"
)
#: Commands, API paths, modules, resources and exported definitions that create users, or their virtual hosts.
_ADDS_USERS: Final = (
    r"ctl\b[^\n]{0,200}?add_(?:user|vhost)|declare\W+user|users\W+declare|api/(?:users/|vhosts/|definitions)|import_definitions"
    r"|rabbitmqadmin[^\n]{0,200}?import|rabbitmq_user\"? *[\"{]|rabbitmq_user:\s*\n|rabbitmqClusterReference"
    r'|"password_hash"|\bPutUser\b'
)
#: The file must also name the product or its management port, anywhere.
_ADDS_RABBITMQ_USERS: Final = rf"\A(?=(?is:.*?(?:15672|rabbit)))(?s:.*?)(?:{_ADDS_USERS})"


def may_add_users(container: Container, context: ReaderContext) -> bool:
    """Return whether an operator, or any file of the repository, may create users."""
    if container.declared is not None or container.mounts is None or context.access is None:
        return True
    return _mentions_new_users(root_of(context.project, context.access), context.access)


def doubt_about_users(container: Container) -> str:
    """Return why a node may have users from an earlier run, or an empty string if its data does not last."""
    may_keep_data = container.volumes is None or any(
        volume.is_lasting is not False and _DATA_FOLDER.match(volume.target) for volume in container.volumes
    )
    return f"the data volume of `{container.service.value}` already has that user" if may_keep_data else ""


@CachedSearch
def _mentions_new_users(top: str, access: Access) -> bool:
    for file in files_below(top, _may_add_users, access.excludes, matching=_ADDS_RABBITMQ_USERS):
        # Discovery reports an unreadable input.
        with contextlib.suppress(OSError):
            if read_if_matching(_ADDS_RABBITMQ_USERS, file, access):
                return True
    return False


@NameTest
def _may_add_users(name: str) -> bool:
    return _SEARCHED.fullmatch(name) is not None
