"""Names the logins of a design, which are the same for every product. The plan of each product has their grants.

A peer logs in with a certificate, whose common name and file name are the name of its login. For a link from ``shop``
to ``hub``:

    server-hub, server-shop   the servers themselves
    link-shop-hub             carries what the plan lets that link carry
    app-hub, app-shop         the applications at one broker or cluster
    operator                  the jobs and the operator, who may do everything

A name depends only on its subject, so no other change of the design renames a login.
"""

from __future__ import annotations

import hashlib
import re
from typing import Final, Literal, NamedTuple, TypeAlias

Role: TypeAlias = Literal["server", "link", "application", "operator"]

#: X.509 allows no longer common name.
_LONGEST_NAME: Final = 64
_DIGEST_LENGTH: Final = 8
#: Every file system, access list and distinguished name holds these characters without quotes.
_NAME: Final = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?")


class Login(NamedTuple):
    """The identity of a peer. `subject` is the server, link, broker or cluster that it belongs to."""

    name: str
    role: Role
    subject: str = ""


OPERATOR: Final = Login("operator", "operator")


def server_login(host: str) -> Login:
    """Return the login of a server, with which it also joins its cluster."""
    return Login(_name_of(f"server-{host}"), "server", host)


def link_login(link: str) -> Login:
    """Return the login of a link."""
    return Login(_name_of(f"link-{link}"), "link", link)


def application_login(broker: str) -> Login:
    """Return the login that the applications at a broker or a cluster share."""
    return Login(_name_of(f"app-{broker}"), "application", broker)


def is_login_name(text: str) -> bool:
    """Return whether a certificate and its file can have a name."""
    return len(text) <= _LONGEST_NAME and _NAME.fullmatch(text) is not None


def _name_of(text: str) -> str:
    """Return the text if it is a valid name. Otherwise a digest keeps the shortened texts apart."""
    if is_login_name(text):
        return text
    readable = re.sub(r"[^A-Za-z0-9]+", "-", text)[: _LONGEST_NAME - _DIGEST_LENGTH - 1].rstrip("-")
    return f"{readable}-{hashlib.sha256(text.encode(errors='replace')).hexdigest()[:_DIGEST_LENGTH]}"
