"""Tests which secrets a run makes, keeps and replaces. OpenSSL judges the certificates."""

import os
import shutil
import stat
import subprocess
from pathlib import Path

import pytest

from momlint.base.errors import UsageError
from momlint.plan.design import OPERATOR, application_login, is_login_name, link_login, server_login
from momlint.tools.compose.project import Certificate, Client, KeyStore, Project, Service, Trusted
from momlint.tools.compose.secret_files import Authority, new_authority, secrets_update, write_secrets
from momlint.tools.folders.folder import Folder
from tests.brokers.processes import program
from tests.tools.compose.designs import contents

APPLICATION = Certificate(application_login("hub"), is_self_signed=True)
LINK = Certificate(link_login("shop"))
SERVER = Path("deploy/secrets/services/hub/server-hub.pem")
AUTHORITY = Path("deploy/secrets/authority/ca.pem")
SETTINGS = Path("deploy/secrets/clients/app-hub/settings")


def written(hosts=("hub",), shops=("shop-1",), settings="port=19000\n"):
    hub = [Certificate(server_login("hub"), hosts), Trusted("clients.crt", [APPLICATION])]
    services = [Service("hub", "image", secrets=hub, random_variables={"COOKIE": "hub"})]
    services += (Service(name, "image", secrets=[LINK], random_variables={"COOKIE": "shop"}) for name in shops)
    clients = [Client(APPLICATION, {"settings": settings}), Client(Certificate(OPERATOR))]
    folder = Folder("deploy")
    update = secrets_update(folder, Project("", services=services, clients=clients))
    write_secrets(folder, update)
    return update


def changed_by(**change):
    before = contents()
    written(**change)
    return {path.removeprefix("secrets/") for path, content in contents().items() if before.get(path) != content}


def verifies(certificate, *options, trusted="deploy/secrets/services/hub/ca.crt"):
    command = [program("openssl"), "verify", "-CAfile", trusted, *options, certificate]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def variables(service):
    return dict(line.split("=") for line in Path(f"deploy/secrets/variables/{service}.env").read_text().splitlines())


def test_only_a_servers_certificate_serves_its_hosts():
    written()
    for name in (("-verify_hostname", "hub"), ("-verify_hostname", "localhost"), ("-verify_ip", "127.0.0.1")):
        assert verifies(SERVER, "-x509_strict", "-purpose", "sslserver", *name)
    assert not verifies(SERVER, "-verify_hostname", "shop-1")
    link = "deploy/secrets/services/shop-1/link-shop.pem"
    assert verifies(link, "-x509_strict", "-purpose", "sslclient")
    assert not verifies(link, "-purpose", "sslserver")


def test_a_self_signed_certificate_is_valid_only_where_it_is_listed():
    written()
    application, listed = "deploy/secrets/clients/app-hub/app-hub.pem", "deploy/secrets/services/hub/clients.crt"
    assert verifies(application, "-purpose", "sslclient", trusted=listed)
    assert not verifies(application)
    assert not verifies(SERVER, trusted=listed)


def test_a_container_gets_only_its_own_keys():
    written()
    with_keys = {path for path, content in contents("deploy/secrets/services").items() if b"PRIVATE KEY" in content}
    assert with_keys == {"hub/server-hub.pem", "shop-1/link-shop.pem"}


@pytest.mark.parametrize("umask", [0o000, 0o077])
def test_the_modes_let_only_the_owner_and_the_containers_read(umask):
    earlier = os.umask(umask)
    try:
        written()
    finally:
        os.umask(earlier)
    assert stat.S_IMODE(os.stat("deploy/secrets").st_mode) == 0o700
    assert stat.S_IMODE(AUTHORITY.stat().st_mode) == 0o600
    assert SERVER.stat().st_mode & stat.S_IROTH
    assert SERVER.parent.stat().st_mode & stat.S_IXOTH


def test_a_second_run_writes_nothing():
    assert written().has_new_authority
    assert written().written == {}


def test_a_further_service_shares_the_key_and_the_random_value_of_its_group():
    written()
    assert changed_by(shops=("shop-1", "shop-2")) == {
        "services/shop-2/ca.crt",
        "services/shop-2/link-shop.pem",
        "variables/shop-2.env",
    }
    assert variables("shop-2") == variables("shop-1")
    assert variables("hub")["COOKIE"] != variables("shop-1")["COOKIE"]


def test_a_new_host_replaces_one_certificate_and_restarts_its_service():
    written()
    cookie = variables("hub")["COOKIE"]
    assert changed_by(hosts=("hub", "mq.example.net")) == {"services/hub/server-hub.pem", "variables/hub.env"}
    assert verifies(SERVER, "-verify_hostname", "mq.example.net")
    assert variables("hub")["COOKIE"] == cookie


def test_the_owners_certificate_is_never_replaced():
    written()
    SERVER.write_bytes(Authority(new_authority()).issue(Certificate(server_login("hub"), ["hub"])))
    assert changed_by(hosts=("hub", "mq.example.net")) == {"variables/hub.env"}
    assert "must be valid for `mq.example.net`" in written(hosts=("hub", "mq.example.net")).notes[0]


def test_the_owners_authority_signs():
    AUTHORITY.parent.mkdir(parents=True)
    request = (
        "req -x509 -newkey rsa:2048 -nodes -subj /CN=company -addext keyUsage=keyCertSign -keyout key -out own.crt"
    )
    subprocess.run([program("openssl"), *request.split()], capture_output=True, check=True)
    AUTHORITY.write_text(Path("own.crt").read_text() + Path("key").read_text())
    assert not written().has_new_authority
    assert verifies(SERVER, trusted="own.crt")


def test_a_key_store_follows_its_certificate():
    def stored_and_listed(*hosts):
        certificate = Certificate(server_login("hub"), hosts, is_self_signed=True)
        secrets = [certificate, KeyStore(certificate, "STORE")]
        service = Service("hub", "image", secrets=secrets, random_variables={"STORE": "hub"})
        write_secrets(Folder("deploy"), secrets_update(Folder("deploy"), Project("", services=[service])))
        listing = f"pkcs12 -in {SERVER.with_suffix('.p12')} -nokeys -passin pass:{variables('hub')['STORE']}"
        stored = subprocess.check_output([program("openssl"), *listing.split()], text=True)
        return [text[text.index("-----BEGIN CERTIFICATE") :] for text in (stored, SERVER.read_text())]

    old_store, old_file = stored_and_listed("hub")
    SERVER.unlink()
    new_store, new_file = stored_and_listed("hub", "mq.example.net")
    assert old_store == old_file != new_file == new_store


def test_the_authority_is_needed_only_for_a_new_certificate():
    written()
    AUTHORITY.unlink()
    assert written().written == {}
    SERVER.unlink()
    with pytest.raises(UsageError, match=r"a new certificate needs .*ca\.pem"):
        written()


@pytest.mark.parametrize("damaged", [SERVER, AUTHORITY])
def test_a_damaged_file_stops_the_run_and_stays(damaged):
    written()
    damaged.write_text("damaged")
    before = contents()
    with pytest.raises(UsageError, match=f"{damaged} cannot be used"):
        written(shops=("shop-1", "shop-2"))
    assert contents() == before


def test_a_clients_settings_change_unless_they_are_edited():
    written()
    written(settings="port=19001\n")
    assert SETTINGS.read_text() == "port=19001\n"
    SETTINGS.write_text("mine\n")
    assert written(settings="port=19001\n").notes == []
    assert "Kept your edits" in written(settings="port=19002\n").notes[0]
    assert SETTINGS.read_text() == "mine\n"


def test_the_owners_ignore_rules_stay_and_cannot_expose_a_key():
    Path("deploy").mkdir()
    Path("deploy/.gitignore").write_text("!secrets/\n!*.pem")
    written()
    assert Path("deploy/.gitignore").read_text() == "/secrets/\n!secrets/\n!*.pem"
    subprocess.run(["git", "init", "--quiet"], check=True)
    untracked = subprocess.check_output(["git", "ls-files", "--others", "--exclude-standard"], text=True)
    assert untracked == "deploy/.gitignore\n"


@pytest.mark.parametrize("linked", ["secrets", "secrets/services/hub", ".gitignore"])
def test_no_secret_is_written_through_a_symbolic_link(linked):
    written()
    Path("outside").mkdir()
    Path("deploy", linked).symlink_to(Path(shutil.move(Path("deploy", linked), "outside")).resolve())
    before = contents("outside")
    with pytest.raises(UsageError, match="not a regular file"):
        written(hosts=("hub", "other"))
    assert contents("outside") == before


def test_every_subject_gets_a_valid_login_of_its_own():
    subjects = ["a b", "a-b", "a/b", "../a", "ü", "a,CN=operator", "x" * 80, "x" * 81, "a."]
    names = {link_login(subject).name for subject in subjects}
    assert len(names) == len(subjects)
    assert all(map(is_login_name, names))
