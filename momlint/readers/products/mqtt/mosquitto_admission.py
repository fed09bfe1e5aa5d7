"""States whom a Mosquitto listener admits: its TLS, its users and its limits on the CONNECT packet."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from momlint.base.versions import Version
from momlint.model.network.hop_facts import Feature
from momlint.model.network.users import UserList
from momlint.readers.products.catalogues import leading_number
from momlint.readers.products.mqtt.connections import (
    ANY_KEEPALIVE,
    DEFAULT_KEEPALIVE,
    RETAINED_WILL,
    UNRESTRICTED,
    WILL_WITH_QOS,
)
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine, flag_of
from momlint.readers.products.mqtt.password_file import read_users
from momlint.source.template_variables import unknown_names

CERTIFICATE_LOGINS: Final = ("use_identity_as_username", "use_subject_as_username")
#: With one of these, a listener may refuse a connection for a reason that momlint does not evaluate.
_OTHER_CONDITIONS: Final = ("clientid_prefixes", "accept_protocol_versions", "enable_proxy_protocol")
_LIMITS: Final = frozenset(("retain_available", "max_qos", "maximum_qos", "max_keepalive"))


class Admission(NamedTuple):
    """The `settings` that apply to one listener. `is_local_mode` is true if version 2 runs without a `listener`."""

    settings: Mapping[str, MosquittoLine]
    version: Version
    is_local_mode: bool

    @property
    def has_certificate(self) -> bool:
        """Return whether the listener loads its certificate. Version 1 does that only if it also has a CA."""
        if "certfile" not in self.settings or "keyfile" not in self.settings:
            return False
        return "cafile" in self.settings or "capath" in self.settings or self.version.at_least(2)

    @property
    def uses_tls(self) -> bool:
        """Return whether a client must start TLS."""
        return self.has_certificate or "psk_hint" in self.settings

    @property
    def requires_certificate(self) -> bool | None:
        """Return whether a client must show a certificate."""
        if not self.has_certificate:
            return False
        flags = [flag_of(self.settings, key, default=False) for key in ("require_certificate", *CERTIFICATE_LOGINS)]
        if True in flags:
            return True
        return None if None in flags else False

    @property
    def uses_common_name(self) -> bool:
        """Return whether the user of each client is certainly the common name in its certificate."""
        keys = ("require_certificate", "use_identity_as_username")
        is_on = all(flag_of(self.settings, key, default=False) for key in keys)
        return is_on and self.has_certificate and "psk_hint" not in self.settings

    def users(self, read: Callable[[MosquittoLine], bytes | None]) -> UserList | None:
        """Return the users of a listener without plugins. `read` returns a file if it is known to be final."""
        settings = self.settings
        by_certificate = any(flag_of(settings, key, default=False) is not False for key in CERTIFICATE_LOGINS)
        if (self.uses_tls and by_certificate) or flag_of(settings, "per_listener_settings", default=False) is None:
            return None
        switch = settings.get("listener_allow_anonymous") or settings.get("allow_anonymous")
        passwords = settings.get("password_file")
        is_open = self._is_open(switch)
        # Without a user name, such a listener has no client id for the connection.
        needs_name = flag_of(settings, "use_username_as_clientid", default=False)
        admits_anonymous = is_open
        if needs_name:
            admits_anonymous = False
        elif needs_name is None and is_open:
            admits_anonymous = None
        decisive = passwords or switch or settings.get("listener")
        at = decisive.at if decisive else None
        if not settings.keys().isdisjoint(_OTHER_CONDITIONS):
            return UserList(at, {}, False if admits_anonymous is False else None, has_unread_users=True)
        if passwords is not None:
            data = read(passwords)
            users = None if data is None else read_users(data, has_pbkdf2=self.version.at_least(2))
            return UserList(at, users or {}, admits_anonymous, has_unread_users=users is None)
        if is_open or not self.version.at_least(2):
            return UserList(at, {}, admits_anonymous, admits_any_user=True)
        # Version 2 then refuses every user, and version 1 none.
        is_unknown = is_open is None or not self.version.numbers
        admits_nobody = is_open is False and "psk_file" not in settings
        return UserList(at, {}, admits_anonymous, has_unread_users=is_unknown, admits_nobody=admits_nobody)

    def features(self) -> Mapping[str, Feature]:
        """Return what the listener accepts in a CONNECT packet."""
        settings = self.settings
        if _LIMITS.isdisjoint(settings):
            return UNRESTRICTED
        features = dict(UNRESTRICTED)
        if retain := settings.get("retain_available"):
            features[RETAINED_WILL] = Feature(flag_of(settings, retain.key, default=True), retain.at)
        if level := settings.get("max_qos") or settings.get("maximum_qos"):
            is_offered = True if level.arguments[0] in ("1", "2") else None
            if level.arguments[0] == "0" and self.version.numbers and self.version.at_least(2):
                is_offered = False
            features[WILL_WITH_QOS] = Feature(is_offered, level.at)
        # Earlier releases apply the limit only to MQTT 5 clients, which adopt it.
        if (limit := settings.get("max_keepalive")) and limit.arguments[0] != "0" and self.version.at_least(2, 0, 12):
            features[ANY_KEEPALIVE] = Feature(None, limit.at)
            is_long_enough = leading_number(limit.value) >= 60
            is_known = not unknown_names(limit.value) and (is_long_enough or bool(self.version.numbers))
            features[DEFAULT_KEEPALIVE] = Feature(is_long_enough if is_known else None, limit.at)
        return features

    def _is_open(self, switch: MosquittoLine | None) -> bool | None:
        """Return the value of ``allow_anonymous``, or its default in the broker's version."""
        if self.is_local_mode and not self.version.at_least(2, 1):
            return True
        if switch is not None:
            return flag_of(self.settings, switch.key, default=False)
        if self.is_local_mode:
            return True
        has_users = "password_file" in self.settings or "psk_file" in self.settings
        if self.version.numbers:
            return not (has_users or self.version.at_least(2))
        return False if has_users and "listener" in self.settings else None
