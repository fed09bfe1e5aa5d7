"""States the settings of a container's server that momlint does not validate. Each may keep it from starting."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.model.network.hop_facts import Prerequisite
from momlint.readers.products.catalogues import catalogue_of
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value

_COUNT: Final = r"[0-9]{1,9}"
_DURATION: Final = r"(?:[0-9]{1,6}(?:ms|s|m|h))+"
_PORT: Final = r"(?:.*:)?(?:-1|[0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3})"
#: The values that are known to work, as they are written. Double quotes stand for any quotes.
_PATTERNS: Final = {
    "port listen http http_port https https_port monitor_port": rf'"?{_PORT}"?',
    "advertise client_advertise cluster_advertise leafnode_advertise": r'"?[\w.-]+(?::[0-9]{1,5})?"?',
    "timeout": rf'{_COUNT}(?:\.[0-9]+)?|"{_DURATION}"',
    "ping_interval write_deadline": rf'{_COUNT}|"{_DURATION}"',
    "lame_duck_duration lame_duck_grace_period": rf'"{_DURATION}"',
    "reconnect reconnect_delay reconnect_interval connect_retries connect_error_reports": _COUNT,
    "reconnect_error_reports max_traced_msg_len max_conn max_connections max_subs max_subscriptions": rf"-1|{_COUNT}",
    "max_leafnodes max_leafs": rf"-1|{_COUNT}",
    "max_payload max_pay max_control_line": r"(?i)[0-9]{1,9}|[0-9]{1,3}[km]i?b?",
    "max_mem max_mem_store max_memory_store max_file max_file_store": r"(?i)[0-9]{1,15}|[0-9]{1,6}[kmg]i?b?",
    "log_size_limit logfile_size_limit": r"(?i)[0-9]{1,15}|[0-9]{1,6}[kmg]i?b?",
    "trace_verbose logtime_utc disable_sublist_cache no_sublist_cache dont_randomize": r"true|false",
    "allow_responses publish_allow_responses share same_origin": r"true|false",
    "store_dir storedir store": r'"?/(?!(?:dev|proc|sys)\b)[\w/-]+"?',
    "domain": r'"?[A-Za-z][\w-]*"?',
}
_SAFE_VALUES: Final = {key: re.compile(pattern) for keys, pattern in _PATTERNS.items() for key in keys.split()}
#: The other settings for which a value of the right type is enough, or which another module checks.
_VALIDATED: Final = re.compile(
    r"\w+\.(?:host|net|name|user(?:name|s)?|pass(?:word)?|token|account|urls?|mappings|maps|no_advertise)"
    r"|\w+\.(?:(?:default_)?permissions?|stream|service|subject)|(?:permissions|subjects)\.\w+"
    r"|(?:server|cluster|gateway|leafnodes|user)\.authorization|(?:server|export)\.accounts"
    r"|server\.(?:server_name|no_auth_user|system(?:_account)?|(?:log|pid)_?file|max_pending|ping_max|debug|trace)"
    r"|server\.(?:logtime|cluster|gateway|leaf(?:nodes)?|websocket|ws|mqtt|jetstream)"
    r"|cluster\.(?:routes|pool_size)|gateway\.(?:gateways|reject_unknown(?:_cluster)?)|leafnodes\.remotes"
    r"|remote\.(?:local|creds|credentials|hub|disabled|no_randomize|deny_(?:im|ex)ports?)"
    r"|account\.(?:exports|imports|limits)|import\.(?:prefix|to)|jetstream\.enabled?|websocket\.no_tls"
)


def setting_assumptions(root: Map) -> Iterator[Prerequisite]:
    """Yield an assumption for each setting that is neither validated nor harmless."""
    for entry in _unchecked(root, "server", set()):
        yield Prerequisite(entry.key_at, f"the server accepts `{entry.key.lower()}`", None)


def _unchecked(value: Value, section: str, seen: set[tuple[int, str]]) -> Iterator[ConfigEntry]:
    """Yield the unchecked settings in a map or a list of maps. `seen` holds the values that variables may repeat."""
    if isinstance(value, ConfigScalar) or (id(value), section) in seen:
        return
    seen.add((id(value), section))
    if isinstance(value, Items):
        for item in value.values:
            yield from _unchecked(item, section, seen)
        return
    for entry in value.entries:
        key = entry.key.lower()
        definitions = [*catalogue_of("nats").history(f"{section}.{key}").values()]
        if section == "accounts":
            yield from _unchecked(entry.value, "account", seen)
        elif not definitions:
            continue  # It defines a variable, or `validation` has reported it.
        elif not _is_safe(entry, section):
            yield entry
        elif (section, key) == ("server", "accounts"):
            yield from _unchecked(entry.value, "accounts", seen)
        elif inner := re.search(r"\{(\w+)\}", " ".join(value_type.name for value_type in definitions[-1].types)):
            yield from _unchecked(entry.value, inner[1], seen)


def _is_safe(entry: ConfigEntry, section: str) -> bool:
    key, value = entry.key.lower(), entry.value
    if key in _SAFE_VALUES:
        if not isinstance(value, ConfigScalar):
            return False
        return _SAFE_VALUES[key].fullmatch(f'"{value.text}"' if value.quoted else value.text) is not None
    if (section, key) == ("account", "jetstream"):
        return isinstance(value, ConfigScalar)
    return _VALIDATED.fullmatch(f"{section}.{key}") is not None
