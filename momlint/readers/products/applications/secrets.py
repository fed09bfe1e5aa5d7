"""Marks the passwords and tokens of a client, so that excerpts hide those that no pattern recognises."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from momlint.readers.products.applications.endpoints import logins_in
from momlint.readers.products.applications.settings import ClientSetting, RefusedSetting
from momlint.source.credentials import MIN_VALUE, mark, mark_written
from momlint.source.decoding import Text
from momlint.source.origin import Origin, Sourced
from momlint.source.template_variables import PLACEHOLDER


def mark_secrets(
    settings: Sequence[ClientSetting], origins: Mapping[str, Origin], addresses: Sequence[Sourced] = ()
) -> None:
    """Mark each secret in its setting, and in any other setting that a reference may have taken it from."""
    secrets = set()
    for setting in settings:
        for secret in _secrets_in(setting):
            secrets.add(secret)
            _mark(secret, setting.value, origins)
    for setting in settings:
        if not setting.key.role and setting.text in secrets:
            _mark(setting.text, setting.value, origins)
    _mark_neighbours([setting for setting in settings if setting.document], addresses, origins)


def mark_refused(refused: Sequence[RefusedSetting], origins: Mapping[str, Origin]) -> None:
    """Mark all that precedes the host of a malformed address, and the whole value of a misspelt password key."""
    for refusal in refused:
        value = refusal.at.value
        if secret := value if refusal.is_secret else value.rpartition("@")[0]:
            _mark(secret, refusal.at, origins)


def _mark_neighbours(
    settings: Sequence[ClientSetting], addresses: Sequence[Sourced], origins: Mapping[str, Origin]
) -> None:
    """Mark the other values on a line that a finding may quote. In JSON on one line, any of them may be a secret."""
    needed = [*addresses, *(setting.value for setting in settings if setting.key.role not in ("", "password"))]
    lines = {(value.file, value.span.start.line) for value in needed}
    spans = {(value.file, value.span) for value in needed}
    for setting in settings:
        value = setting.value
        is_neighbour = (value.file, value.span.start.line) in lines and (value.file, value.span) not in spans
        if is_neighbour and setting.is_on is None and len(setting.text) >= MIN_VALUE:
            text, start, end = _written(value, origins)
            if not mark_written(setting.text, text, start, end):
                mark(text, start, end)


def _secrets_in(setting: ClientSetting) -> Iterator[str]:
    if setting.key.role == "password":
        texts = [setting.text]
    else:
        texts = [part for login in logins_in(setting.text) for part in (login, login.partition(":")[2])]
    return (text for text in texts if text and not PLACEHOLDER.fullmatch(text))


def _mark(secret: str, place: Sourced, origins: Mapping[str, Origin]) -> None:
    mark_written(secret, *_written(place, origins))


def _written(place: Sourced, origins: Mapping[str, Origin]) -> tuple[Text, int, int]:
    """Return the text that the user edits, and the offsets of a value in it."""
    file, text, span = place.file, place.text, place.span
    while origin := origins.get(file):
        file, span = origin.locate(span)
        text = origin.texts[file]
    start, end = (text.starts[min(line, len(text.starts)) - 1] + column - 1 for line, column in span)
    return text, start, end
