"""Makes the keys and certificates of a project. Each pair is one PEM file: a PKCS #8 key, and then its certificate."""

from __future__ import annotations

import ipaddress
import os
import secrets
import ssl
import tempfile
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import pkcs12
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from momlint.base.shell_words import shell_path
from momlint.tools.compose.project import Certificate

_LIFETIME: Final = timedelta(days=3653)
#: The clock of a virtual machine, such as Docker Desktop's, can be behind after a sleep.
_CLOCK_TOLERANCE: Final = timedelta(days=1)
_LOCAL_HOSTS: Final = ("localhost", "127.0.0.1")
#: The options of ``openssl req -x509`` for an authority that strict clients accept.
_AUTHORITY_OPTIONS: Final = (
    f"-days {_LIFETIME.days} -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign"
)


class InvalidPem(Exception):
    """A file cannot be used. The argument is a clause that says why."""


class RejectedAuthority(InvalidPem):
    """A strict peer rejects the certificates that an authority signs."""


class Authority:
    """Signs certificates. `pem` is the content of its file. Raises `InvalidPem`."""

    def __init__(self, pem: bytes) -> None:
        self._certificate = _certificate_in(pem)
        key = _key_in(pem)
        if key.public_key() != self._certificate.public_key():
            raise InvalidPem("its key does not belong to its first certificate")
        self._key = key
        #: What its peers trust.
        self.certificates = public_part(pem)
        self._key_id = x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key())
        for extension in self._certificate.extensions:
            if isinstance(extension.value, x509.SubjectKeyIdentifier):
                self._key_id = x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(extension.value)

    def issue(self, wanted: Certificate) -> bytes:
        """Return a new key with its certificate."""
        key = _new_key()
        builder = _peer_builder(wanted, key).issuer_name(self._certificate.subject)
        builder = builder.add_extension(self._key_id, critical=False)
        builder = builder.add_extension(_key_usage(is_authority=False), critical=True)
        return _pem(key, builder.sign(self._key, hashes.SHA256()))

    def require_accepted(self, pem: bytes) -> None:
        """Raise `RejectedAuthority` unless a strict peer that trusts `certificates` accepts a result of `issue`.

        OpenSSL decides in a handshake, with the strict mode of Python 3.13. It also wants a root, as Mosquitto does.
        """
        certificate = _certificate_in(pem)
        usages = certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
        try:
            if ExtendedKeyUsageOID.SERVER_AUTH in usages:
                _shake_hands(pem, self.certificates, is_server=True)
            _shake_hands(pem, self.certificates, is_server=False)
        except ssl.SSLError as error:
            reason = error.verify_message if isinstance(error, ssl.SSLCertVerificationError) else error.reason
            raise RejectedAuthority(f'strict clients reject the certificates that it signs, with "{reason}"') from None

    def renewal_command(self, file: str, new_file: str) -> str:
        """Return a command that makes a right authority with the same key and name. Issued certificates stay valid."""
        file, new_file = shell_path(file), shell_path(new_file)
        key_id = (self._key_id.key_identifier or b"").hex()
        identifiers = f"-addext subjectKeyIdentifier={key_id} -addext authorityKeyIdentifier=none"
        request = f"openssl x509 -x509toreq -in {file} -key {file}"
        signing = f"openssl req -x509 -in /dev/stdin -key {file} {_AUTHORITY_OPTIONS} {identifiers}"
        return f"(openssl pkey -in {file}; {request} | {signing}) > {new_file}"

    def has_issued(self, pem: bytes) -> bool:
        """Return whether it has signed the certificate in a file."""
        try:
            _certificate_in(pem).verify_directly_issued_by(self._certificate)
        except (ValueError, TypeError, InvalidSignature):
            return False
        return True


def new_authority() -> bytes:
    """Return the key and the certificate of a new authority. Its name is unique, so a client may trust several."""
    key, name = _new_key(), _name(f"momlint authority {secrets.token_hex(4)}")
    builder = _builder(name, key).issuer_name(name)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
    builder = builder.add_extension(_key_usage(is_authority=True), critical=True)
    builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    return _pem(key, builder.sign(key, hashes.SHA256()))


def creation_command(file: str) -> str:
    """Return a command for OpenSSL 3 that makes a right authority."""
    file = shell_path(file)
    return (
        f"openssl req -x509 -newkey rsa:3072 -nodes -subj /CN=brokers {_AUTHORITY_OPTIONS} -keyout {file} -out {file}"
    )


def self_signed(wanted: Certificate) -> bytes:
    """Return a new key with a certificate that can sign no other."""
    key = _new_key()
    return _pem(key, _peer_builder(wanted, key).issuer_name(_name(wanted.login.name)).sign(key, hashes.SHA256()))


def key_store(pem: bytes, password: str, present: bytes | None) -> bytes:
    """Return a key with its certificate as PKCS #12. That is `present`, if it has them. Raises `InvalidPem`."""
    certificate = _certificate_in(pem)
    with suppress(ValueError):  # It has another password, or is damaged.
        if present and pkcs12.load_key_and_certificates(present, password.encode())[1] == certificate:
            return present
    encryption = serialization.BestAvailableEncryption(password.encode())
    return pkcs12.serialize_key_and_certificates(b"key", _key_in(pem), certificate, None, encryption)


def public_part(pem: bytes) -> bytes:
    """Return the certificates of a file without its key. Raises `InvalidPem`."""
    return b"".join(each.public_bytes(serialization.Encoding.PEM) for each in _certificates_in(pem))


def missing_hosts(pem: bytes, hosts: Sequence[str]) -> list[str]:
    """Return those of `hosts` that the certificate in a file does not list. Raises `InvalidPem`."""
    listed: set[str] = set()
    for extension in _certificate_in(pem).extensions:
        if isinstance(extension.value, x509.SubjectAlternativeName):
            listed = {str(name.value).lower() for name in extension.value}
    return [host for host in hosts if host.lower() not in listed]


def _shake_hands(pem: bytes, trusted: bytes, *, is_server: bool) -> None:
    """Show a certificate to a strict peer, in memory. Raises `ssl.SSLError` if the peer rejects it."""
    client, server = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
    # `ssl` loads a key only from a file, so that file gets a password that nobody keeps.
    password, encoding = secrets.token_hex(32).encode(), serialization.Encoding.PEM
    encryption = serialization.BestAvailableEncryption(password)
    key = _key_in(pem).private_bytes(encoding, serialization.PrivateFormat.PKCS8, encryption)
    with tempfile.TemporaryDirectory(prefix="momlint-") as folder:
        file = os.path.join(folder, "peer.pem")
        with open(file, "wb") as stream:
            stream.write(key + public_part(pem))
        for context in (client, server):
            context.load_cert_chain(file, password=password)
    peer = client if is_server else server
    peer.verify_mode, peer.verify_flags = ssl.CERT_REQUIRED, ssl.VERIFY_X509_STRICT
    peer.set_ciphers("DEFAULT:@SECLEVEL=2")  # Python's level, whatever the system's configuration says.
    peer.load_verify_locations(cadata=trusted.decode())
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    waiting = deque([client.wrap_bio(to_client, to_server), server.wrap_bio(to_server, to_client, server_side=True)])
    while waiting:
        end = waiting.popleft()
        try:
            end.do_handshake()
        except ssl.SSLWantReadError:
            waiting.append(end)


def _key_in(pem: bytes) -> ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey:
    try:
        key = serialization.load_pem_private_key(pem, password=None)
    except (ValueError, TypeError, UnsupportedAlgorithm):
        raise InvalidPem("it has no key without a password") from None
    if not isinstance(key, ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey):
        raise InvalidPem("its key is neither an RSA nor an elliptic-curve key")
    return key


def _certificate_in(pem: bytes) -> x509.Certificate:
    return _certificates_in(pem)[0]


def _certificates_in(pem: bytes) -> list[x509.Certificate]:
    try:
        return x509.load_pem_x509_certificates(pem)
    except ValueError:
        raise InvalidPem("it has no certificate in PEM format") from None


def _new_key() -> ec.EllipticCurvePrivateKey:
    """Return a key that Java, Erlang, Go and OpenSSL accept. It is far quicker to make than an RSA key."""
    return ec.generate_private_key(ec.SECP256R1())


def _name(common_name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])


def _builder(subject: x509.Name, key: ec.EllipticCurvePrivateKey) -> x509.CertificateBuilder:
    now = datetime.now(UTC)
    return x509.CertificateBuilder(
        subject_name=subject,
        public_key=key.public_key(),
        serial_number=x509.random_serial_number(),
        not_valid_before=now - _CLOCK_TOLERANCE,
        not_valid_after=now + _LIFETIME,
    )


def _peer_builder(wanted: Certificate, key: ec.EllipticCurvePrivateKey) -> x509.CertificateBuilder:
    """Start the certificate of a login. Only a server's names a host, so no client can pose as a server."""
    builder = _builder(_name(wanted.login.name), key)
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    usages = [ExtendedKeyUsageOID.CLIENT_AUTH]
    if wanted.hosts:
        usages.append(ExtendedKeyUsageOID.SERVER_AUTH)
        names = [*map(_host_name, dict.fromkeys([*wanted.hosts, *_LOCAL_HOSTS]))]
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=False)
    return builder.add_extension(x509.ExtendedKeyUsage(usages), critical=False)


def _host_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _key_usage(*, is_authority: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=True,
        key_cert_sign=is_authority,
        crl_sign=is_authority,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _pem(key: ec.EllipticCurvePrivateKey, certificate: x509.Certificate) -> bytes:
    encoding = serialization.Encoding.PEM
    private = key.private_bytes(encoding, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return private + certificate.public_bytes(encoding)
