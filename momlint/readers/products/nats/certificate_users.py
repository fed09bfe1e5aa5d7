"""Finds the user that a listener with ``verify_and_map`` gives a certificate.

The server tries the e-mail addresses, the host names and the URIs in the certificate, and then its whole subject.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

from momlint.readers.products.certificates import CertificateName
from momlint.source.placeholders import unknown_names

#: A user that only a certificate with this common name, or with a host name of one label, can be.
_PLAIN_USER: Final = re.compile(r"CN=[\w.-]+|[\w-]+")


def mapped_user(name: CertificateName | None, users: Collection[str]) -> str | None:
    """Return one of the `users`, or another name if the certificate is none of them. Return None if it is unknown."""
    if name is None:
        return None
    guessed = (name.common_name,) if name.is_assumed else ()
    for candidate in (*name.emails, *name.dns_names, *guessed, name.subject):
        if candidate in users:
            return candidate
    # The server compares the attributes of a subject in any order. A file's name stands only for one of them.
    own = _attributes(name.subject)
    alike = [user for user in users if own == _attributes(user) or (name.is_assumed and own < _attributes(user))]
    if len(alike) == 1:
        return alike[0]
    if name.is_only_role or any(map(unknown_names, users)):
        return None
    if name.is_assumed:
        return name.subject if all(map(_PLAIN_USER.fullmatch, users)) else None
    return None if any("://" in user or "\\" in user or "+" in user for user in users) else name.subject


def _attributes(subject: str) -> set[str]:
    return {part.strip() for part in subject.split(",")}
