"""Finds the name with which a certificate logs in.

A repository rarely has its certificates, because they lie beside their keys. A check must give the same verdict in a
fresh clone, so a file that Git ignores counts as missing:

    bridge_certfile /run/secrets/shop-1.pem

If the repository has that file, the name is the one in the certificate. Otherwise it is assumed to be ``shop-1``.
"""

from __future__ import annotations

import posixpath
import re
from typing import Final, NamedTuple

from momlint.base.gitignore import is_left_out_of_clone
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.source.placeholders import unknown_names

_SUFFIXES: Final = re.compile(r"(?:\.(?:pem|crt|cer|cert|der|p12|pfx|jks|keystore))+$", re.IGNORECASE)
#: Tools give these names to the file of any certificate, as Kubernetes does with ``tls.crt``.
_GENERIC_NAMES: Final = frozenset(("", "tls", "cert", "certificate", "fullchain", "keystore"))
#: A file with such a name often holds a certificate with another.
_ROLE: Final = re.compile(
    r"(?:[._-]*(?:client|server|broker|bridge|leaf(?:node)?|remote|user|device|node|mqtt|mosquitto|nats|cert|tls|ssl))+",
    re.IGNORECASE,
)


class CertificateName(NamedTuple):
    """The names in a certificate. `subject` has the form of RFC 4514, such as ``CN=shop-1,O=Example``.

    With `is_assumed`, the name is only that of its file, and the certificate may have further names.
    """

    common_name: str
    subject: str
    dns_names: tuple[str, ...] = ()
    emails: tuple[str, ...] = ()
    is_assumed: bool = False

    @property
    def is_only_role(self) -> bool:
        """Return whether it comes from a file such as ``client.crt``, and so counts only if a user has that name."""
        return self.is_assumed and _ROLE.fullmatch(self.common_name) is not None


def certificate_name(builder: BrokerBuilder, context: ReaderContext, path: str) -> CertificateName | None:
    """Return the names of the certificate at a path of the configuration, or None if they are unknown.

    If the name is that of the file, the broker gets the assumption, which the verdict states once.
    """
    name = name_in(context, path)
    rely_on(builder, name)
    return name


def rely_on(builder: BrokerBuilder, name: CertificateName | None) -> None:
    """Record the assumption behind a name, if it is that of the file."""
    if name is not None and name.is_assumed:
        builder.assumed.add("certificate-names")


def name_in(context: ReaderContext, path: str) -> CertificateName | None:
    """Like `certificate_name`, but the caller records the assumption."""
    if unknown_names(path):
        return None
    content = _tracked_content(context, path)
    if content is not None and (name := _parsed(content)) is not None:
        return name
    return name_of_file(path)


def name_of_file(path: str) -> CertificateName | None:
    """Return the name that a path suggests, for a certificate that is not read."""
    stem = _SUFFIXES.sub("", posixpath.basename(path.replace("\\", "/")))
    return None if stem.lower() in _GENERIC_NAMES else CertificateName(stem, f"CN={stem}", is_assumed=True)


def _tracked_content(context: ReaderContext, path: str) -> bytes | None:
    try:
        file = context.files.read("", path)
    except (OSError, ValueError):
        return None  # The name of the file then counts.
    root = context.access.root_for(file.name) if context.access else None
    return None if is_left_out_of_clone(file.name, root) else file.data


def _parsed(content: bytes) -> CertificateName | None:
    """Return the names of the first certificate in a PEM or DER file. A key store or a placeholder has none."""
    from cryptography import x509

    try:
        is_pem = b"-----BEGIN" in content
        certificate = x509.load_pem_x509_certificates(content)[0] if is_pem else x509.load_der_x509_certificate(content)
        subject, extensions = certificate.subject, [extension.value for extension in certificate.extensions]
    except (ValueError, x509.InvalidVersion, x509.DuplicateExtension, x509.UnsupportedGeneralNameType):
        return None
    common_names = subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    others = next((names for names in extensions if isinstance(names, x509.SubjectAlternativeName)), None)
    return CertificateName(
        str(common_names[0].value) if common_names else "",
        subject.rfc4514_string(),
        tuple(others.get_values_for_type(x509.DNSName)) if others else (),
        tuple(others.get_values_for_type(x509.RFC822Name)) if others else (),
    )
