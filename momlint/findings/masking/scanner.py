"""Locate the secrets in a text: values of secret settings, URL credentials, private keys and password hashes.

Scanning takes linear time: each pattern either consumes the text that it inspects or has a bounded length.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.findings.masking.commands import PASSWORD_COMMANDS, nats_tokens
from momlint.findings.masking.manifests import manifest_secrets
from momlint.findings.masking.settings import SECRET_NAME, Range, SecretSettings
from momlint.findings.masking.webhooks import webhook_paths

#: A URL from its `://` on, which JSON may escape. Group 1 is the text after the slashes.
_URL = re.compile(r"""(?::(?:\\?/){2})((?:\{\{[^{}@\n]{0,200}+\}\}|(?!:\\?/\\?/)[^\s"`])*+)""")
#: The start of a URL without credentials: a host, an optional port and a delimiter. Both may be placeholders.
_HOST_THEN_PATH = re.compile(
    r"(?:[\w.-]*+|\[[^\]]*+\]|\$\{[^}]*+\}|\{\{[^}]*+\}\})(?::(?:\d{1,5}|\$\{[^}]*+\}))?(?:\\?/|[?<',)])"
)
#: The rest of a template field that ends just before a host, as in `{{ password | quote }}@host`.
_BEFORE_HOST = re.compile(r'\w*+"?(?: *+\| *+\w++)*+ *+-?\}\}@')
#: Everything before the last `@` that precedes the host.
_USER_INFO = re.compile(r"[^@]*+(?:@[^@/?<]*+(?=@))*+(?=@)")
#: Pairs of a literal that the text must contain and a pattern whose first group is a secret.
_PATTERNS = (
    # A URL whose password contains spaces or quotes, and credentials in an address without a scheme.
    ("@", r"://([\w.%-]++:(?!\d{1,5}\b|\$\{)(?:[^\n@/`]|`(?![\s,;:])){1,200}+)@"),
    ("@", r"""(?<![^\s"'`=,(\[])([\w.%-]++:(?!\\?/)[^\s"'`,]{1,200})@(?!sha256:)[\w\[$]"""),
    # A URL that was cut off inside its password: the text after the colon is not a port or a placeholder for one.
    ("://", r"""://[\w.%-]++:(?!\d{1,6}\b|[A-Z_]++\b|(?i:\w{0,30}port))([^\W_][^\s"'`,)@/<]*+)"""),
    ("PRIVATE KEY", r"-----BEGIN [A-Z ]{0,30}PRIVATE KEY[A-Z ]{0,10}-----((?:[^-`]|-(?!----))*+)"),
    ("-BEGIN ", r"---BEGIN [A-Z ]{0,30}(?:SEED|JWT)-++((?:[^-`]|-(?!--))*+)"),
    ("eyJ", r"(?<![\w-])(eyJ[\w-]{8,}+\.[\w-]{8,}+\.[\w-]*+)"),
    # Hashes in the crypt format, as in Mosquitto password files and NATS user lists.
    ("$", r"(\$(?:2[abxy]|[567]|argon2id?)\$[\w$./+=,]{16,}+)"),
    ("Bearer ", r"(?i:authorization)\W{1,6}Bearer ([\w.~+/=-]++)"),
    ("Basic ", r"(?i:authorization)\W{1,6}Basic ([\w+/=]++)"),
    *PASSWORD_COMMANDS,
)
#: A password's directive in the middle of a line that has lost its end. A reader may take its value for a host.
_JOINED_LINE = re.compile(
    r"(?m)^[ \t]*+(?:[a-z_]++ [^\n=]{0,300}?_|(?:topic|address(?:es)?|connection|username|clientid) [^\n=]{0,300}?)"
    r"password[ \t]++(?!(?:in|out|both)\b)([^\s=:]\S*+)[ \t\r]*+$"
)
#: A secret's key in YAML that has lost its colon, as in `{external: true, password sesame}`.
_WITHOUT_COLON = re.compile(
    r"(?im)(?:[{,]|^[ \t]*+-?)[ \t]*+[\w-]{0,40}?(?:password|passwd|secret|token)[ \t]++"
    r"""["']?([^\s,}:=#{$"'][^\s,}"']*+)["']?[ \t\r]*+(?:[,}#]|$)"""
)
#: A value such as `${PASSWORD}`, `${USER}:${PASSWORD}` or `{{ password | quote }}`, which reveals nothing.
_PLACEHOLDERS = re.compile(r"\$\{[\w.]++\}(?::\$\{[\w.]++\})?|\{\{-? *+\.?[A-Za-z_][\w.]*+(?: *+\| *+\w++)*+ *+-?\}\}")
_VARIABLE = re.compile(r"\$\{?([A-Za-z_][\w.]*+)")
_NAME = re.compile(r"[\w.-]++")


def scan(text: str, *, prose: bool) -> list[Range]:
    """Return the offsets of the secrets in `text`. They may overlap."""
    settings = SecretSettings(text, prose=prose)
    names = (name for name in SECRET_NAME.finditer(settings.lower) if not _is_url_field(text, name))
    secrets = [*settings.values(names), *_url_credentials(text), *manifest_secrets(text)]
    secrets += [*webhook_paths(text), *nats_tokens(text)]
    if not prose and "password" in text:
        secrets += [match.span(1) for match in _JOINED_LINE.finditer(text)]
    if not prose:
        secrets += [match.span(1) for match in _WITHOUT_COLON.finditer(text)]
    for literal, pattern in _PATTERNS:
        if literal in text:
            secrets += [match.span(1) for match in re.finditer(pattern, text)]
    # `password: $BRIDGE` makes the definition of BRIDGE in the same file a secret too.
    variables = {name for start, end in secrets for name in _VARIABLE.findall(text, start, end)}
    if variables:
        secrets += settings.values(match for match in _NAME.finditer(text) if match[0] in variables)
    return [secret for secret in secrets if not _PLACEHOLDERS.fullmatch(text, *secret)]


def _is_url_field(text: str, name: re.Match[str]) -> bool:
    """Return whether a name is a template's field just before the host of a URL. No value follows such a name."""
    return _BEFORE_HOST.match(text, name.end()) is not None


def _url_credentials(text: str) -> Iterator[Range]:
    """Yield the user information of each URL, even if the password has an unescaped ``/``, ``#`` or ``@``."""
    for url in _URL.finditer(text):
        if not _HOST_THEN_PATH.match(url[1]) and (user := _USER_INFO.match(text, *url.span(1))):
            yield user.span()
