"""The commented settings in the configuration of the official Mosquitto image, which scripts enable with sed.

They are in the order of ``mosquitto.conf`` in Mosquitto 1.6.15 and 2.0.18. The 2.1 image has no commented settings.
"""

from __future__ import annotations

from momlint.base.versions import image_version

_PATH = "/mosquitto/config/mosquitto.conf"
_LISTENERS: dict[tuple[int, ...], str] = {
    (1, 6): "allow_duplicate_messages false;bind_address;port 1883;protocol mqtt;use_username_as_clientid;listener;"
    "mount_point;protocol mqtt;use_username_as_clientid;clientid_prefixes;allow_anonymous true;password_file;acl_file;"
    "auth_plugin",
    (2, 0): "listener;mount_point;protocol mqtt;use_username_as_clientid;clientid_prefixes;allow_anonymous false;"
    "password_file;acl_file;plugin",
}
_BRIDGE = (
    "connection <name>;address <host>[:<port>] [<host>[:<port>]];"
    "topic <topic> [[[out | in | both] qos-level] local-prefix remote-prefix];bridge_attempt_unsubscribe true;"
    "bridge_protocol_version mqttv311;cleansession false;local_clientid;notifications true;notification_topic;"
    "remote_clientid;remote_password;remote_username;round_robin false;start_type automatic;try_private true;"
    "bridge_cafile;bridge_capath;bridge_insecure false;bridge_certfile;bridge_keyfile;include_dir"
)


def stock_files(image: str) -> dict[str, str]:
    """Return the abridged configuration files of an image by path."""
    listeners = _LISTENERS.get(image_version(image, "eclipse-mosquitto").numbers[:2])
    if listeners is None:
        return {}
    settings = f"per_listener_settings false;{listeners};{_BRIDGE}".split(";")
    return {_PATH: "".join(f"#{setting}\n" for setting in settings)}
