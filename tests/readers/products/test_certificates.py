"""Tests where the readers take the name of a certificate from."""

import subprocess

import pytest

from momlint.base.access import Access
from momlint.plan.design import Login
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.certificates import CertificateName, certificate_name
from momlint.readers.products.context import ReaderContext
from momlint.source.files import RepositoryFiles
from momlint.tools.compose.project import Certificate
from momlint.tools.compose.secret_files import self_signed

OF_FILE = CertificateName("shop", "CN=shop", is_assumed=True), {"certificate-names"}
OF_CERTIFICATE = CertificateName("till", "CN=till", ("till.example.net", "localhost")), set()


@pytest.fixture(autouse=True)
def certificate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "tls").mkdir()
    (tmp_path / "tls/shop.pem").write_bytes(self_signed(Certificate(Login("till", "link"), ["till.example.net"])))


def named(path):
    builder, access = BrokerBuilder("mosquitto", []), Access(".")
    context = ReaderContext("shop", RepositoryFiles(access), {}, access=access)
    return certificate_name(builder, context, path), builder.assumed


def test_a_certificate_in_the_repository_has_its_own_name():
    assert named("tls/shop.pem") == OF_CERTIFICATE


@pytest.mark.parametrize(
    ("commands", "expected"),
    [([], OF_FILE), (["init"], OF_FILE), (["init", "add --force tls"], OF_CERTIFICATE)],
    ids=["no repository", "untracked", "tracked"],
)
def test_an_ignored_certificate_counts_as_missing_unless_it_is_tracked(tmp_path, commands, expected):
    (tmp_path / ".gitignore").write_text("/tls/\n")
    for command in commands:
        subprocess.run(["git", *command.split()], capture_output=True, check=True)
    assert named("tls/shop.pem") == expected


@pytest.mark.parametrize("path", ["/run/secrets/shop.crt", "shop.keystore.jks", "C:\\tls\\shop.PFX"])
def test_a_missing_certificate_has_the_name_of_its_file(path):
    assert named(path) == OF_FILE


def test_a_placeholder_has_the_name_of_its_file(tmp_path):
    (tmp_path / "tls/shop.pem").write_text("-----BEGIN CERTIFICATE-----\nreplace me\n-----END CERTIFICATE-----\n")
    assert named("tls/shop.pem") == OF_FILE


@pytest.mark.parametrize("path", ["/certs/tls.crt", "/certs/${NAME}.pem", ""])
def test_a_file_name_that_says_nothing_is_not_assumed(path):
    assert named(path) == (None, set())
