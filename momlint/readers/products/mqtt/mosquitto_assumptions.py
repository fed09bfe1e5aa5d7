"""States the settings of a container's Mosquitto that momlint does not validate. Each may keep it from starting."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final

from momlint.model.network.hop_facts import Prerequisite
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine, is_known
from momlint.readers.products.mqtt.mosquitto_values import has_checked_value
from momlint.source.template_variables import unknown_names

#: Another module checks these settings or states their prerequisites, or they accept any text.
_SAFE: Final = re.compile(
    r"connection|address(?:es)?|topic|include_dir|(?:acl|password)_file|bind_address|mount_point|restart_timeout|"
    r"(?:local_|remote_)?(?:clientid|username|password)|notification_topic|bridge_(?:ca|cert|key)file|"
    r"auto_id_prefix|clientid_prefixes|log_timestamp_format|persistence_location|persistent_client_expiration|"
    r"retry_interval"
)
#: A file in a folder that the official image has, and to which the broker may write.
_WRITABLE: Final = r"/(?:mosquitto/(?:data|log)|tmp)/[\w.-]+"
#: The settings for which only some values are known to work.
_SAFE_VALUES: Final = {
    "log_dest": re.compile(rf"(?:stdout|stderr|syslog|topic|none)(?: .*)?|file (?:{_WRITABLE}|/dev/std(?:out|err))"),
    "persistence_file": re.compile(r".*\.db"),
    "pid_file": re.compile(_WRITABLE),
    "protocol": re.compile(r"(?:mqtt|websockets)(?: .*)?"),
    "socket_domain": re.compile(r"ipv4"),
    "user": re.compile(r"mosquitto|root"),
}


def setting_assumptions(lines: Iterable[MosquittoLine]) -> Iterator[Prerequisite]:
    """Yield an assumption for each setting that is neither validated nor harmless."""
    for line in lines:
        if not _is_safe(line):
            # An unknown name may contain a password.
            name = f"`{line.key}`" if is_known(line.key) and "_opt_" not in line.key else "this setting"
            yield Prerequisite(line.at, f"the broker accepts {name}", None)


def _is_safe(line: MosquittoLine) -> bool:
    if line.key in _SAFE_VALUES:
        return _SAFE_VALUES[line.key].fullmatch(line.value) is not None
    if has_checked_value(line.key):
        return not unknown_names(line.value)
    return _SAFE.fullmatch(line.key) is not None
