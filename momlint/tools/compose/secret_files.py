"""Makes the keys, certificates and random values that ``secrets/`` lacks, and writes them.

    secrets/                   mode 0700, so only its owner gets to anything below it
      authority/ca.pem         the key and the certificate of the authority, which no container mounts
      services/hub/            what the service `hub` mounts: its certificates, and ca.crt
      variables/hub.env        its random variables, and the digest of that folder
      clients/app-hub/         a client's certificate, ca.crt, and the settings of the product's usual client
      random/                  the value of each random variable
      settings.json            the digests of the clients' settings, to tell which of them were edited

No key is ever removed, because it may be the owner's, and a running broker may still need it.

A key and its certificate share one PEM file, with the PKCS #8 key first. No other file of the project depends on the
content of a secret.
"""

from __future__ import annotations

import hashlib
import ipaddress
import json
import os
import secrets
import ssl
import tempfile
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from functools import cached_property
from typing import Final

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import pkcs12
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from momlint.base.errors import UsageError
from momlint.base.phrasing import listed
from momlint.base.shell_words import shell_path
from momlint.base.writing import atomic_replacement
from momlint.model.written_files import digest
from momlint.tools.compose.project import (
    AUTHORITY_FILE,
    SECRETS_FOLDER,
    SECRETS_MARK,
    Certificate,
    KeyStore,
    Project,
    Service,
    Trusted,
)
from momlint.tools.folders.folder import Folder

_AUTHORITY: Final = f"{SECRETS_FOLDER}/authority/ca.pem"
#: Where an advised command writes, so that it overwrites no key.
_NEXT_AUTHORITY: Final = f"{SECRETS_FOLDER}/authority/new.pem"
_START_AGAIN: Final = f"remove `{SECRETS_FOLDER}`, and give all brokers and clients the new files"
_SETTINGS_LIST: Final = f"{SECRETS_FOLDER}/settings.json"
#: These get the usual modes under any umask. The mode of ``secrets/`` itself keeps other users out.
_ENTRIES: Final = (".gitignore", "settings.json", "authority", "variables", "random")
_DIGEST_VARIABLE: Final = "MOMLINT_SECRETS_DIGEST"
#: A container's user is not the owner, so it can read only what everybody may read.
_MOUNTABLE: Final = (f"{SECRETS_FOLDER}/services/", f"{SECRETS_FOLDER}/clients/")

_LIFETIME: Final = timedelta(days=3653)
#: The clock of a virtual machine, such as Docker Desktop's, can be behind after a sleep.
_CLOCK_TOLERANCE: Final = timedelta(days=1)
_LOCAL_HOSTS: Final = ("localhost", "127.0.0.1")
#: The options of ``openssl req -x509`` for an authority that strict clients accept.
_AUTHORITY_OPTIONS: Final = (
    f"-days {_LIFETIME.days} -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign"
)


@dataclass(slots=True)
class SecretsUpdate:
    """What a run does to ``secrets/``. Each path is relative to the project."""

    #: The new content of each file, in the order of writing.
    written: dict[str, bytes] = field(default_factory=dict)
    #: All the files that a container may mount.
    mountable: list[str] = field(default_factory=list)
    has_new_authority: bool = False
    #: Sentences about the owner's own files.
    notes: list[str] = field(default_factory=list)


def secrets_update(folder: Folder, project: Project) -> SecretsUpdate:
    """Make the missing secrets of a project, and write nothing. Raises `OSError` and `UsageError`."""
    return _Maker(folder, project).update


def write_secrets(folder: Folder, update: SecretsUpdate) -> None:
    """Apply an update. Each file appears whole, and the authority first, so an interrupted run can be repeated."""
    if not (update.written or update.mountable):
        return
    folder.add_line(".gitignore", f"/{SECRETS_FOLDER}/")
    top = folder.located(SECRETS_FOLDER)
    os.makedirs(top, mode=0o700, exist_ok=True)
    os.chmod(top, 0o700)
    # No rule in a folder above can undo this one.
    folder.add_line(f"{SECRETS_FOLDER}/.gitignore", "*")
    for parent in dict.fromkeys(map(os.path.dirname, update.written)):
        os.makedirs(folder.located(parent), exist_ok=True)
    for path, content in update.written.items():
        with atomic_replacement(folder.located(path)) as stream:
            if path.count("/") > 1 and not path.startswith(_MOUNTABLE):
                os.chmod(stream.name, 0o600)
            stream.write(content)
    folder.open_to_containers(
        [*(f"{SECRETS_FOLDER}/{name}" for name in _ENTRIES), SECRETS_MARK, *update.mountable], SECRETS_FOLDER
    )


class _Maker:
    """Fills `update`."""

    def __init__(self, folder: Folder, project: Project) -> None:
        self.update = SecretsUpdate()
        self._folder = folder
        #: The content that each file has or will have. None is a missing file.
        self._contents: dict[str, bytes | None] = {}
        #: The folders that get each login's certificate.
        holders: dict[str, tuple[Certificate, list[str]]] = {}
        for holder, wanted in _certificates(project):
            known, paths = holders.get(wanted.login.name, (wanted, []))
            paths.append(f"{holder}/{wanted.file}")
            if not set(wanted.hosts) <= set(known.hosts):
                known = known._replace(hosts=[*dict.fromkeys([*known.hosts, *wanted.hosts])])
            holders[wanted.login.name] = known, paths
        self._paths = {name: paths for name, (_, paths) in holders.items()}
        self._folders = [*dict.fromkeys(holder for holder, _ in _certificates(project))]
        self._folders += (service.secrets_folder for service in project.services if service.secrets_folder)
        for wanted, paths in holders.values():
            self._add_certificate(wanted, paths)
        self._note_rejected_authority(holders.values())
        for holder in self._folders:
            if self._content(f"{holder}/{AUTHORITY_FILE}") is None:
                self._put(f"{holder}/{AUTHORITY_FILE}", self._authority.certificates)
        for service in project.services:
            self._add_service(service)
        self._add_settings(project)
        if project.services:
            self._put(SECRETS_MARK, b"# Compose starts no service without this file.\n")
        self.update.mountable += (
            path for path, content in self._contents.items() if content is not None and path.startswith(_MOUNTABLE)
        )

    def _content(self, path: str) -> bytes | None:
        if path not in self._contents:
            self._contents[path] = self._folder.own_content(path)
        return self._contents[path]

    def _put(self, path: str, content: bytes) -> None:
        if self._content(path) != content:
            self.update.written[path] = self._contents[path] = content

    def _unusable(self, path: str, error: InvalidPem) -> UsageError:
        problem = f"nothing was written, because {self._folder.located(path)} cannot be used: {error}"
        return UsageError(problem, "correct that file, or remove it so that momlint makes a new one")

    # The authority

    @cached_property
    def _authority(self) -> Authority:
        pem = self._content(_AUTHORITY)
        if pem is None:
            if self._has_trusting_peers():
                raise UsageError(
                    f"nothing was written, because a new certificate needs {self._folder.located(_AUTHORITY)}",
                    f"restore that file; or {_START_AGAIN}",
                )
            pem = new_authority()
            self._contents[_AUTHORITY] = pem
            self.update.written = {_AUTHORITY: pem, **self.update.written}
            self.update.has_new_authority = True
        try:
            return Authority(pem)
        except InvalidPem as error:
            raise self._unusable(_AUTHORITY, error) from None

    def _has_trusting_peers(self) -> bool:
        """Return whether an earlier run has given a service or a client an authority to trust."""
        return any(self._folder.own_content(f"{holder}/{AUTHORITY_FILE}") for holder in self._folders)

    def _issue(self, wanted: Certificate) -> bytes:
        """Return a new key with a certificate that strict clients accept."""
        pem = self._authority.issue(wanted)
        if not self.update.has_new_authority:
            try:
                self._authority.require_accepted(pem)
            except RejectedAuthority as error:
                problem = f"nothing was written, because {self._folder.located(_AUTHORITY)} cannot be used: {error}"
                raise UsageError(problem, *self._remedy()) from None
        return pem

    def _note_rejected_authority(self, holders: Iterable[tuple[Certificate, list[str]]]) -> None:
        """Say so if strict clients reject the authority of a kept certificate. Its brokers may be running well."""
        if self.update.has_new_authority or self._content(_AUTHORITY) is None:
            return
        try:
            authority = Authority(self._content(_AUTHORITY) or b"")
        except InvalidPem:
            return  # The file may lack its key until a new certificate needs it.
        kept = [wanted for wanted, paths in holders if authority.has_issued(self._content(paths[0]) or b"")]
        if kept:
            try:
                authority.require_accepted(authority.issue(max(kept, key=lambda wanted: bool(wanted.hosts))))
            except RejectedAuthority as error:
                advice, *others = self._remedy()
                self.update.notes += (f"Kept your authority, but {error}. To correct that, {advice}", *others)

    def _remedy(self) -> list[str]:
        """Return the lines that say how to replace a rejected authority."""
        file, new_file = self._folder.located(_AUTHORITY), self._folder.located(_NEXT_AUTHORITY)
        replacing = f"replace it with the {os.path.basename(new_file)} of this command for OpenSSL 3"
        if not self._has_trusting_peers():
            return [f"remove it so that momlint makes one, or {replacing}:", creation_command(new_file)]
        return [
            f"{replacing}, which keeps its key, and remove each {AUTHORITY_FILE} that has the old one:",
            self._authority.renewal_command(file, new_file),
            f"if its key is too weak, {_START_AGAIN}",
        ]

    # Certificates

    def _add_certificate(self, wanted: Certificate, paths: list[str]) -> None:
        """Give each folder the login's certificate. A missing one is a copy of another folder's, if there is any."""
        usable = [path for path in paths if self._is_usable(wanted, path)]
        if len(usable) == len(paths):
            return
        if usable:
            pem = self._content(usable[0]) or b""
        else:
            pem = self_signed(wanted) if wanted.is_self_signed else self._issue(wanted)
        for path in set(paths).difference(usable):
            self._put(path, pem)

    def _is_usable(self, wanted: Certificate, path: str) -> bool:
        """Return whether a file stays. Only a certificate of the project's authority is replaced, for a new host."""
        pem = self._content(path)
        if pem is None:
            return False
        try:
            missing = missing_hosts(pem, wanted.hosts)
        except InvalidPem as error:
            raise self._unusable(path, error) from None
        if not missing:
            return True
        if self._content(_AUTHORITY) is not None and self._authority.has_issued(pem):
            return False
        self.update.notes.append(f"Kept your certificate `{path}`. It must be valid for {listed(missing)}.")
        return True

    def _trusted_content(self, trusted: Trusted) -> bytes:
        paths = (path for each in trusted.certificates for path in self._paths[each.login.name])
        pems = dict.fromkeys(self._content(path) or b"" for path in paths)
        return b"".join(map(public_part, pems))

    # Other files

    def _add_service(self, service: Service) -> None:
        if service.secret_variables_file is None:
            return
        holder = service.secrets_folder
        for secret in service.secrets:
            if isinstance(secret, Trusted):
                self._put(f"{holder}/{secret.file}", self._trusted_content(secret))
        variables = {name: self._random_value(name, group) for name, group in service.random_variables.items()}
        for store in (secret for secret in service.secrets if isinstance(secret, KeyStore)):
            self._add_key_store(
                f"{holder}/{store.file}", f"{holder}/{store.certificate.file}", variables[store.password_variable]
            )
        if holder is not None:
            files = sorted({AUTHORITY_FILE, *(secret.file for secret in service.secrets)})
            variables[_DIGEST_VARIABLE] = digest(b"".join(self._content(f"{holder}/{file}") or b"" for file in files))
        lines = (f"{name}={value}\n" for name, value in variables.items())
        self._put(service.secret_variables_file, "".join(lines).encode())

    def _add_key_store(self, path: str, pem_path: str, password: str) -> None:
        try:
            self._put(path, key_store(self._content(pem_path) or b"", password, self._content(path)))
        except InvalidPem as error:
            raise self._unusable(pem_path, error) from None

    def _random_value(self, variable: str, group: str) -> str:
        path = f"{SECRETS_FOLDER}/random/{variable}-{hashlib.sha256(group.encode()).hexdigest()[:12]}"
        if not self._content(path):
            self._put(path, secrets.token_hex(32).encode())
        return (self._content(path) or b"").decode(errors="replace").strip()

    def _add_settings(self, project: Project) -> None:
        """Write the settings of the clients. An edited file stays."""
        settings = {
            f"{client.folder}/{name}": text.encode()
            for client in project.clients
            for name, text in client.settings.items()
        }
        if not settings:
            return
        # A search for a digest needs no parser, so a damaged list can only keep a file.
        earlier = set((self._content(_SETTINGS_LIST) or b"").decode(errors="replace").split('"'))
        digests, kept = {}, []
        for path, content in settings.items():
            present = self._content(path)
            digests[path] = digest(content)
            if present is None or digest(present) in earlier:
                self._put(path, content)
            elif present != content and digests[path] not in earlier:
                kept.append(path)
        if kept:
            advice = "Remove such a file to get its new settings."
            self.update.notes.append(f"Kept your edits in {listed(kept)}, although the design has changed. {advice}")
        self._put(_SETTINGS_LIST, json.dumps(digests, indent=2).encode() + b"\n")


def _certificates(project: Project) -> Iterator[tuple[str, Certificate]]:
    """Yield each certificate with the folder that gets it."""
    for client in project.clients:
        yield client.folder, client.certificate
    for service in project.services:
        for secret in service.secrets:
            if isinstance(secret, Certificate) and service.secrets_folder:
                yield service.secrets_folder, secret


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
