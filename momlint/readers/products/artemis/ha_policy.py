"""Reads the ``ha-policy`` of an Artemis broker, from XML or from broker properties, in the old and new spellings."""

from __future__ import annotations

from typing import Final

from momlint.model.network.locations import At
from momlint.readers.products.artemis.model import HaPolicy
from momlint.readers.products.xml_syntax import XmlElement

#: Whether each role is that of a backup. Artemis 2.32 renamed them.
_ROLES: Final = {"primary": False, "master": False, "backup": True, "slave": True}
#: The values of the property ``HAPolicyConfiguration``, each with whether it replicates and whether it is a backup.
_TYPES: Final = {
    **dict.fromkeys(("SHARED_STORE_PRIMARY", "SHARED_STORE_MASTER"), (False, False)),
    **dict.fromkeys(("SHARED_STORE_BACKUP", "SHARED_STORE_SLAVE"), (False, True)),
    **dict.fromkeys(("REPLICATION_PRIMARY_QUORUM_VOTING", "REPLICATED"), (True, False)),
    **dict.fromkeys(("REPLICATION_BACKUP_QUORUM_VOTING", "REPLICA"), (True, True)),
    **dict.fromkeys(("REPLICATION_PRIMARY_LOCK_MANAGER", "PRIMARY"), (True, False)),
    **dict.fromkeys(("REPLICATION_BACKUP_LOCK_MANAGER", "BACKUP"), (True, True)),
}
_MANAGERS: Final = ("manager", "distributed-manager-configuration")


def read_ha_policy(core: XmlElement) -> HaPolicy | None:
    """Return the policy of a primary, a backup or a colocated broker, or None if the broker has no such role."""
    policy = next(core.all("ha-policy"), None)
    if policy is None:
        return None
    if policy.text is not None:
        if policy.text.text == "COLOCATED":
            return HaPolicy(policy.at, is_colocated=True)
        role = _TYPES.get(policy.text.text)
        return None if role is None else _policy(core, policy, policy.at, *role)
    for kind in policy.all("replication", "shared-store"):
        for mode in kind.children:
            if mode.name == "colocated":
                return HaPolicy(mode.at, is_colocated=True)
            if mode.name in _ROLES:
                return _policy(core, policy, mode.at, kind.name == "replication", _ROLES[mode.name])
    return None


def _policy(core: XmlElement, policy: XmlElement, at: At, replicates: bool, is_backup: bool) -> HaPolicy:
    """Return the policy of a primary or backup, with the settings below `policy` and the network check of `core`."""
    # A property is a direct child of the policy, and overrides the setting of the XML element.
    scale_down = next(policy.all("scale-down", "scale-down-configuration"), None)
    nested = {id(element) for element in scale_down.walk()} if scale_down else set()
    values = {element.name: element.text for element in policy.walk() if element.text and id(element) not in nested}
    enabled = scale_down and scale_down.value("enabled")
    pings = any(core.value(name) for name in ("network-check-list", "network-check-URL-list"))
    return HaPolicy(
        at,
        replicates=replicates,
        is_backup=is_backup,
        group=values["group-name"].text if "group-name" in values else "",
        has_lock_manager=any(policy.all(*_MANAGERS)),
        quorum_size=None if pings else values.get("quorum-size"),
        scales_down=scale_down is not None and not (enabled and enabled.text in ("false", "0")),
    )
