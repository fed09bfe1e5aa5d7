"""Tests which of an owner's authorities `render` accepts. The program ``openssl`` makes and judges them."""

import re
import subprocess
from pathlib import Path

import pytest

from tests.brokers.processes import program
from tests.support.paths import CHECKOUT
from tests.tools.compose.designs import contents, render, shops

AUTHORITY = Path("deploy/secrets/authority/ca.pem")
HUB = Path("deploy/secrets/services/hub")
CAN_SIGN, USAGE = "basicConstraints = critical, CA:TRUE", "keyUsage = critical, keyCertSign"
RIGHT = f"{CAN_SIGN}\n{USAGE}"
CURVE = "-newkey ec -pkeyopt ec_paramgen_curve:P-256"
#: The extensions of an authority, its other options, and the reason that OpenSSL gives.
REJECTED = {
    "no authority": ("basicConstraints = critical, CA:FALSE", CURVE, "invalid CA certificate"),
    "no key usage": (CAN_SIGN, CURVE, "does not include key usage"),
    "another key usage": (f"{CAN_SIGN}\nkeyUsage = critical, digitalSignature", CURVE, "invalid CA certificate"),
    "constraints not critical": (f"basicConstraints = CA:TRUE\n{USAGE}", CURVE, "not marked critical"),
    "no key identifier": (f"{RIGHT}\nsubjectKeyIdentifier = none", CURVE, "Key Identifier"),
    "only for servers": (f"{RIGHT}\nextendedKeyUsage = serverAuth", CURVE, "certificate purpose"),
    "only for clients": (f"{RIGHT}\nextendedKeyUsage = clientAuth", CURVE, "certificate purpose"),
    "for other hosts": (f"{RIGHT}\nnameConstraints = permitted;DNS:example.net", CURVE, "permitted subtree"),
    "weak key": (RIGHT, "-newkey rsa:1024", "too weak"),
}


def openssl(arguments):
    return subprocess.run([program("openssl"), *arguments.split()], capture_output=True, check=False).returncode == 0


def make_authority(extensions, options=CURVE, name="own"):
    """Write NAME.key and NAME.crt, and put both into the project."""
    request = f"[req]\nprompt = no\ndistinguished_name = dn\nx509_extensions = v3\n[dn]\nCN = {name}\n[v3]\n"
    Path("request.cnf").write_text(f"{request}{extensions}\n")
    assert openssl(f"req -x509 -config request.cnf -nodes {options} -keyout {name}.key -out {name}.crt")
    AUTHORITY.parent.mkdir(parents=True, exist_ok=True)
    AUTHORITY.write_text(Path(f"{name}.key").read_text() + Path(f"{name}.crt").read_text())


def verifies_strictly():
    verify = f"verify -x509_strict -auth_level 2 -CAfile {HUB}/ca.crt"
    return all(openssl(f"{verify} -purpose {purpose} {HUB}/server-hub.pem") for purpose in ("sslserver", "sslclient"))


def render_unchecked(run, monkeypatch):
    """Write the project as 0.12 did, which signed with any authority."""
    with monkeypatch.context() as patch:
        patch.setattr("momlint.tools.compose.secret_files.Authority.require_accepted", lambda *_: None)
        assert render(run, shops(1)).code == 0


def follow_the_advice(output):
    (command,) = re.findall(r"\(?openssl .*", output)
    subprocess.run(command, shell=True, capture_output=True, check=True)
    AUTHORITY.with_name("new.pem").replace(AUTHORITY)


@pytest.mark.slow
@pytest.mark.parametrize("fault", REJECTED)
@pytest.mark.sample(3)
def test_an_authority_that_openssl_rejects_is_refused(run, monkeypatch, fault):
    extensions, options, reason = REJECTED[fault]
    make_authority(extensions, options)
    before = contents()
    ran = render(run, shops(1))
    assert (ran.code, reason in ran.err, contents()) == (2, True, before), ran.err
    render_unchecked(run, monkeypatch)
    assert not verifies_strictly()


@pytest.mark.slow
def test_an_intermediate_authority_needs_its_root(run):
    make_authority(RIGHT, name="root")
    make_authority(RIGHT, f"{CURVE} -CA root.crt -CAkey root.key")
    assert "issuer certificate" in render(run, shops(1)).err
    AUTHORITY.write_text(AUTHORITY.read_text() + Path("root.crt").read_text())
    assert render(run).code == 0
    assert verifies_strictly()


@pytest.mark.slow
def test_the_advised_command_makes_a_right_authority(run):
    make_authority(CAN_SIGN)
    follow_the_advice(render(run, shops(1)).err)
    ran = render(run)
    assert (ran.code, "authority" in ran.out, verifies_strictly()) == (0, False, True), ran.out


@pytest.mark.slow
def test_the_advice_for_an_authority_in_use_keeps_its_certificates_valid(run, monkeypatch):
    make_authority(f"{CAN_SIGN}\nsubjectKeyIdentifier = 0a0b0c")
    render_unchecked(run, monkeypatch)
    before = contents()
    kept = render(run)
    assert (kept.code, "Kept your authority" in kept.out, contents()) == (0, True, before)
    assert render(run, shops(2)).code == 2
    follow_the_advice(kept.out)
    for file in Path("deploy/secrets").rglob("ca.crt"):
        file.unlink()
    assert render(run).code == 0
    assert contents()["secrets/services/hub/server-hub.pem"] == before["secrets/services/hub/server-hub.pem"]
    assert verifies_strictly()
    # A client that still has the old file accepts the new certificates as before.
    (issued,) = Path("deploy/secrets/services/shop-2").glob("server-*.pem")
    assert openssl(f"verify -CAfile own.crt {issued}")


@pytest.mark.slow
def test_the_commands_of_the_manual_work(run):
    manual = (CHECKOUT / "docs/reference/written-files.md").read_text()
    (creation,) = re.findall(r"```sh\n(openssl req [^`]*)```", manual)
    subprocess.run(creation, shell=True, capture_output=True, check=True)
    AUTHORITY.parent.mkdir(parents=True)
    Path("new.pem").replace(AUTHORITY)
    assert (render(run, shops(1)).code, verifies_strictly()) == (0, True)
    (conversion,) = re.findall(r"`openssl (pkcs12 [^`]*)`", manual)
    assert openssl(f"{conversion.replace('LOGIN', str(HUB / 'server-hub'))} -passout pass:sesame")
