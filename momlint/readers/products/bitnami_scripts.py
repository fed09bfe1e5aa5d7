"""Describes the functions of Bitnami's images that the init containers of its charts call.

Each has the effect on files that the image's own function has. Any other function stays an unknown program.
"""

from __future__ import annotations

import re
from typing import Final

_LOGGING: Final = "".join(f"{name}() {{ :; }}\n" for name in ("debug", "info", "warn", "error"))
_FILES: Final = r"""
replace_in_file() {
    local mark=$'\037'
    case "${4:-true}" in
        true) sed -i -E "s$mark$2$mark$3${mark}g" "$1" ;;
        *) sed -i "s$mark$2$mark$3${mark}g" "$1" ;;
    esac
}
"""
_KAFKA: Final = r"""
is_boolean_yes() { case "${1,,}" in 1 | yes | true) true ;; *) false ;; esac; }
kafka_common_conf_set() { sed -i "/^$2 *=/d" "$1"; printf '\n%s=%s\n' "$2" "$3" >> "$1"; }
kafka_server_conf_set() { kafka_common_conf_set "$KAFKA_CONF_FILE" "$1" "$2"; }
"""
_LIBRARIES: Final = {"liblog": _LOGGING, "libfile": _LOGGING + _FILES, "libkafka": _LOGGING + _FILES + _KAFKA}


def stock_files(image: str) -> dict[str, str]:
    """Return the abridged shell libraries of an image by path. A private registry may mirror it under its last name."""
    if not re.search(r"(?:^|/)bitnami(?:legacy)?/|/(?:kafka|rabbitmq)(?:[:@]|$)", image):
        return {}
    return {f"/opt/bitnami/scripts/{name}.sh": code for name, code in _LIBRARIES.items()}
