"""Edits the written files of a starter as a team would for production. Each function returns new files."""

import base64
import hashlib
import json
import re

PASSWORD = "k7Qm2xWv9pLr"
_CERTIFICATES = {f"certs/{name}": "placeholder\n" for name in ("ca.pem", "server.pem", "server.key")}


def _edited(files, suffix, old, new):
    """Replace a regular expression in the files with a suffix. Some file must have it."""
    changed = {
        name: re.sub(old, new, text, flags=re.MULTILINE) for name, text in files.items() if name.endswith(suffix)
    }
    assert any(text != files[name] for name, text in changed.items()), old
    return files | changed


def _with_certificates(files):
    return _edited(files, "compose.yaml", r"^    volumes:\n", r"\g<0>      - ./certs:/certs:ro\n") | _CERTIFICATES


def moved(files):
    """Put the Compose file and the brokers' files into two other folders."""
    compose = files["compose.yaml"].replace("- ./", "- ../../config/prod/")
    others = {f"config/prod/{name}": text for name, text in files.items() if name != "compose.yaml"}
    return others | {"docker/prod/docker-compose.yml": compose}


def _mosquitto_password(user):
    salt = hashlib.sha256(user.encode()).digest()[:12]
    digest = hashlib.pbkdf2_hmac("sha512", PASSWORD.encode(), salt, 101)
    return f"{user}:$7$101${base64.b64encode(salt).decode()}${base64.b64encode(digest).decode()}\n"


def mosquitto_passwords(files):
    """Let every peer log in with a password in place of its certificate."""
    files = _edited(files, ".conf", r"require_certificate true\nuse_identity_as_username true\n", "")
    files = _edited(files, ".conf", r"^acl_file .*\n", r"\g<0>password_file /mosquitto/config/passwords\n")
    files = _edited(files, ".conf", r"^remote_username .*\n", "")
    login = rf"remote_username \1\nremote_password {PASSWORD}\n"
    files = _edited(files, ".conf", r"^bridge_certfile /run/secrets/(.*)\.pem\nbridge_keyfile .*\n", login)
    lists = {name: re.findall(r"(?m)^user (.*)", text) for name, text in files.items() if name.endswith("/acl")}
    return files | {name[:-3] + "passwords": "".join(map(_mosquitto_password, lists[name])) for name in lists}


def rename_mosquitto(files):
    files = _edited(files, ".conf", r"^connection (.*)-to-(.*)", r"connection wan_\2_\1")
    return _edited(files, ".conf", r"^remote_clientid ", "remote_clientid prod.")


def rename_kafka(files):
    """Rename the jobs. The design names the topics, and the aliases of the clusters are part of those names."""
    files = _edited(files, "compose.yaml", r"\b(\w+)-topics:", r"init-\1:")
    return _edited(files, "compose.yaml", r"(?<= )mirror-\w+-to-\w+-(\d)", r"mm2-worker-\1")


def rename_rabbitmq(files):
    files = _edited(files, ".json", r'"name": "(\w+)", "durable"', r'"name": "billing.\1.v2", "durable"')
    return _edited(files, ".json", r'"destination": "(\w+)"', r'"destination": "billing.\1.v2"')


def nats_passwords(files):
    """Let clients and leaf nodes log in with a password in place of their certificates."""
    files = _edited(files, ".conf", r"^ *verify_and_map: true\n", "")
    files = _edited(files, ".conf", r'user: "CN=([^"]+)"', rf'user: "\1", password: "{PASSWORD}"')
    remote = re.compile(r'urls: \[.*\]\n *tls \{\n *cert_file: "/run/secrets/(.*)\.pem"')
    for name in [name for name in files if name.endswith(".conf")]:
        files[name] = remote.sub(lambda match: match[0].replace("://", f"://{match[1]}:{PASSWORD}@"), files[name])
    login = f"      NATS_USER: operator\n      NATS_PASSWORD: {PASSWORD}\n"
    return _edited(files, "compose.yaml", r"^      NATS_CA: .*\n", rf"\g<0>{login}")


def rename_nats(files):
    names = [json.loads(text)["name"] for name, text in files.items() if name.startswith("streams/")]
    for number, name in enumerate(sorted(names, key=len, reverse=True)):
        files = {
            file.replace(name, f"PROD{number}"): text.replace(name, f"PROD{number}") for file, text in files.items()
        }
    return files


#: The edits of each product, in the order in which they combine.
EDITS = {
    "mosquitto": (rename_mosquitto, mosquitto_passwords, moved),
    "kafka": (rename_kafka, moved),
    "rabbitmq": (rename_rabbitmq, moved),
    "nats": (rename_nats, nats_passwords, moved),
}
