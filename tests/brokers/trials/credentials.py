"""Defines what a client of a trial shows to a broker: a written certificate, another project's, or none."""

from __future__ import annotations

import ssl
from pathlib import Path
from typing import NamedTuple


class Credentials(NamedTuple):
    """`certificate` also has the key, and `folder` has the client's settings. Every client trusts `authority`."""

    certificate: Path | None
    authority: Path
    folder: Path

    def context(self) -> ssl.SSLContext:
        """Return the settings of a client that verifies the server and its name, as strictly as Python 3.13 does."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        context.load_verify_locations(self.authority)
        if self.certificate is not None:
            context.load_cert_chain(self.certificate)
        return context
