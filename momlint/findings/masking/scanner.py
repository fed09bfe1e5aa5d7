"""Locates the secrets in a text, in any configuration syntax and without parsing it.

It finds the values of secret settings and of Kubernetes Secrets, URL credentials, private keys and password hashes. It
also finds the path and query of webhook URLs, where paging and chat services put their keys.

`scan` finds candidate names with `SECRET_NAME`, and passes them to `SecretSettings.values`. That takes three steps for
each:

1. `_is_secret` rejects harmless names, such as ``bypass`` or ``password_file``.
2. `_assigns` checks that a separator joins the name to a value, as in ``password: x`` or ``--password x``.
3. `_extent` finds where the value ends: at a quote, at the end of the line or after an indented block.

Scanning takes linear time. Each pattern either consumes the text that it inspects, with possessive quantifiers (``*+``,
``++``), or has a bounded length.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import cached_property
from itertools import pairwise
from typing import TypeAlias

from momlint.findings.masking.commands import PASSWORD_COMMANDS, nats_tokens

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


#: The `data` or `stringData` field, with its values in `flow` (within braces) or `block` (the indented lines below).
_FIELD = re.compile(
    r"""(?m)\b(?:data|stringData)["']? *: *(?P<flow>\{(?:[^{}"]|"(?:[^"\\]|\\.)*+")*+)"""
    r"|^(?P<indent> *+)(?P<item>- )?(?:data|stringData) *:(?! *\{).*"
    r"(?P<block>(?:\n(?:(?P=indent)(?(item)  ) .*| *#.*| *$))*+)"
)
#: A value of `data`, or one line of such a value.
_BASE64 = re.compile(r"""(?m)(?::[ \t]*+["']?|^[ \t]++)((?:[A-Za-z0-9+/=]{4})++)(?=["']?[ \t]*(?:$|[,#}]))""")
#: A value of `stringData` that is one word. A URL keeps its host, which findings refer to.
_WORD = r"""[\w."'-]{1,255}+: ++["']?+(?![|>]|\S{0,20}://)((?:(?!, )[^\s"'])++)["']?(?= *(?:$|[,#]))"""
_LONG_BASE64 = re.compile(r"(?<![\w+/.-])[A-Za-z0-9+/]{60,}+=*")


#: A URL such as `https://example.com/a/${KEY}?b=1`, whose slashes may be escaped as in JSON. `host` is `example.com`,
#: and `rest` is `a/${KEY}?b=1`.
_WEBHOOK_URL = re.compile(
    r"""https?:(?:\\?/){2}(?P<host>[^\s"'`/?\\]{1,300}+)\\?/?(?P<rest>(?:\$\{[^{}\n]*+\}|[^\s"'`<])*+)"""
)
#: The end of the text before a URL that is the value of a webhook's setting. CloudFormation may put a function between.
_SETTING = re.compile(r"""(?i)(?:endpoint|hook[\w.-]{0,30})\\?["']?\s*+[:= ]\s*+(?:!Sub\s++)?\\?["']?\Z""")
_WEBHOOK_HOST = re.compile(r"(?:^|[.@-])(?:web)?hooks?[.-]")
#: A path segment that shows a webhook, as in `api/webhooks/1`, `hooks/abc` or `v2/integration/abc`.
_WEBHOOK_PATH = re.compile(r"(?:^|/)(?:webhook\w*|hooks?|integrations?)\\?/")
#: A queue's URL holds only an account and a name, and findings refer to it.
_QUEUE_HOST = re.compile(r"sqs[.-].*amazonaws\.com")
#: The number of characters before a URL in which its setting must start.
_WEBHOOK_CONTEXT = 100

#: The start and end offsets of a part of a text. The end is exclusive.
Range: TypeAlias = tuple[int, int]

#: Matches the end of a secret setting's name in lower-case text. It accepts one typing error in `password` and in
#: `default_pass`, because a finding shows the line of a misspelt setting.
SECRET_NAME = re.compile(
    r"""(?:pas{1,3}w[ord]{1,4}s?|passphrase|passcode|pass|pwd?|secret|token|credentials?|psk|jwt|seed|cookie|salt
         |pass(?:[a-z]{0,2}ord|w[a-z]{2,4}|owrd)|p[a-z]{2,4}word|assword|pawsord
         |default(?:[a-z]?pass|_(?:pas[a-z]{0,2}|p[a-z]{0,2}ss|pa[a-z]s|psas|[a-z]?ass|apss))\b
         |key|jaas[._-]?config|user[._]info|user(?:name)?|auth|sig(?:nature)?|vernemq_user)
        (?P<suffix>[._-]?(?:hash|base64|b64|value|\d{1,3})|_\w{1,60}+)?(?![\w.-])""",
    re.VERBOSE,
)
#: The names with "key" that are secret, such as `api_key`. A `routing_key` is not.
_KEY_KIND = re.compile(
    r"(?:^n|[._]n|api|access|account|secret|private|shared|store|ssl|tls|license|encryption|signing|master|auth|prev)"
    r"[._-]*key"
)
#: A suffix that makes a name harmless, as in `password_file`.
_PUBLIC_SUFFIX = re.compile(r"_(?:file|path|dir|url|uri|host|port|topics?|name|enabled?|type|length|algorithm|in|ttl)$")
#: Names that are secret even in a sentence. A word such as "token" could also be a broker or a topic.
_UNAMBIGUOUS = re.compile(r"pas+w|p[a-z]{3,5}ord$|assword|passowrd|passphrase|jaas|[._-](?:pass|psk)$")
#: The number of characters before and after a name that count as its context.
_CONTEXT = 300

_NAME_START = re.compile(r"[\w.-]*")
#: What may precede a name that starts its line: indentation, comment marks, list markers, `export`, `ENV` or `ARG`.
_LINE_PREFIX = re.compile(r"""[\s#;!/%-]*+(?:(?:export|ENV|ARG) ++)?""")
#: The text between a name and its value. Group 1 is the name's closing quote. Group 2 is the sign, which may be empty.
#: The name may have an index, as in `passwords[0]=`.
_SEPARATOR = re.compile(r"""(?:\\?\[\d++\\?\])?(\\?["']|&quot;)?(?:>>)?[ \t]*+(=>|:=|[:=,]|)[ \t]*+""")
#: A value in triple, double, single, escaped or XML quotes. The closing quote may be missing.
_QUOTED = re.compile(
    r'''"""((?s:.*?))(?:"""|\Z)|(?:<<)?"((?:[^"\\\n]|\\(?s:.))*+)"?|'((?:[^'\n]|'')*+)'?'''
    r"""|\\"(.*?)(?:\\"|$)|&quot;(.*?)(?:&quot;|$)""",
    re.MULTILINE,
)
#: Text that directly follows a closing quote, and so still belongs to the value.
_AFTER_QUOTED = re.compile(r"""(?:[^\s,;)\]}/<>`"'\\][^\s,]*+)?""")
#: The rest of a line, including lines that a backslash continues.
_REST_OF_LINE = re.compile(r"(?:\\[ \t\r]*+\n|[^\n])*+")
#: The rest of a line inside a string, up to the next escaped line feed.
_ESCAPED_LINE = re.compile(r"(?:[^\n\\]|\\[^n])*+")
#: An unquoted value in the middle of a line. It ends before the next setting, option or closing bracket.
_INLINE = re.compile(
    r"""(?:(?![,; ] {0,8}["']?[\w.-]{1,60}+["']? ?[:=]| --?[a-z]| \\$| ?[}\]]{1,8}+(?:[\s,]|$))"""
    r"""(?:\$\{\w++\}|[^\n]))*+""",
    re.MULTILINE,
)
#: A shell word without quotes, escapes, substitutions or template tags, any of which may hold a space.
_PLAIN_WORD = re.compile(r"""[^\s"'`\\({<%]++(?!\S)""")
#: The start of a Compose command that is split into words, up to a place that no further quote encloses.
_IN_COMMAND = re.compile(r""" *+(?:command|entrypoint): ++(?:["']|\S++ -\w*c ++["'])?[^"'\[]*+""")
#: The value of a query parameter. It ends before the next parameter or with the URL.
_QUERY_VALUE = re.compile(
    r"""(?:(?![&;](?:amp;)?[\w.-]{1,60}+=|,\w{1,20}://|[)'"](?:[\s?"',)\]}/>]|$)|</)\S"""
    # A space belongs to the value if the closing quote of the URL follows.
    r"""|[ ](?=[^\n"=:`]{1,100}+"(?!\w)))*+"""
)
_CLOSING_BACKTICK = re.compile(r"`(?!\w)")
_LIST = re.compile(r"\[([^\]]*+)")
_PORT = re.compile(r"\d{1,5}(?![^\s,;/\"'`)\]}:])")
#: A value that is quoted, or is the only word left on its line.
_ONE_WORD = re.compile(r"""["']|\S++[ \t\r]*+(?:[\n}]|\Z)|\S+?\\n""")
#: The end of a line without a value. It may have a YAML block indicator, such as `|-`, and a comment.
_BLOCK_START = re.compile(r"(?:[|>][+\d-]{0,2})?[ \t\r]*+(?:(?<=\s)#[^\n]*+)?(?=\n)")
#: The next line that is not blank. Group 1 is its indentation, and group 2 is its content.
_NEXT_LINE = re.compile(r"(?:[ \t\r]*+\n)++([ \t]*+)([^\n]*+)")
#: The start of another setting, a list item, a comment or a bracket.
_ENTRY = re.compile(r"""["']?[\w.-]++["']?[ \t]*+(?::(?:\s|$)|= ?[^=\s]|\{)|[-#] |[\[\]{}]""")
#: An element without a closing tag ends with its line, because comments in config files write `<password>` too.
_ELEMENT_TEXT = re.compile(
    r"(?:\s[^<>]*+)?(?<!/)>(?:\s*+<value>)?"
    r"(?:\s*+<!\[CDATA\[((?s:.*?))(?:\]\]>|\Z)|((?:[^<]*+<(?!/))?[^<]*+)</|(.*?)(?:</|$))",
    re.MULTILINE,
)
#: The text before the name in a name and value pair, as in `name: DB_PASSWORD` followed by `value: x`.
_NAMED_BY = re.compile(r"""\b(?:[Nn]ame|[Kk]ey)["']?\s*[:=]\s*["']?$""")
#: The `value` key that follows the name of a pair, such as `", "value` before a colon. Group 1 is the key.
_VALUE_KEY = re.compile(r"""["']?[\s,]*+["']?([Vv]alue)(?=["']?\s*[:=])""")
#: A value that directly precedes its name in the same object.
_VALUE_BEFORE = re.compile(
    r"""\b([Vv]alue)["']? *+[:=] *+(?:"(?:[^"\\]|\\.)*+"|'(?:[^']|'')*+'|[^\n]*+(?=\n)|[^\n,{}]*+)"""
    r"""[\s,]*+["']?\w++["']?\s*+[:=]\s*+["']?\Z"""
)
_VALUE_ATTRIBUTE = re.compile(r"\svalue\s*=\s*")
_PROPERTY_TAG = re.compile(r"<(?:\w+:)?(?:property|prop|entry|param|constructor-arg|set)\s")
#: The version key of a momlint topology file.
_TOPOLOGY = re.compile(r"""^[{ ]*+"?momlint"?:""", re.MULTILINE)
#: A name that such a file declares: an item of a list, or the key of a mapping or a list.
_DECLARATION = re.compile(r"(?<![\w.-])([\w.-]++)(?=[,\]]|: *+[{\[]|:?$)", re.MULTILINE)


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


def manifest_secrets(text: str) -> Iterator[Range]:
    """Yield the values in each document that has a Secret. A config in plain text is masked like any other."""
    if "Secret" not in text and "binaryData" not in text:
        return
    document_starts = [0, *(match.start() for match in re.finditer(r"\n---", text))]
    for start, end in pairwise([*document_starts, len(text)]):
        if re.search(r"""kind["']? *: *["']?Secret\b|binaryData""", text[start:end]):
            yield from (match.span() for match in _LONG_BASE64.finditer(text, start, end))
            for field in _FIELD.finditer(text, start, end):
                values = _values(field).finditer(text, *field.span("flow" if field["flow"] else "block"))
                yield from (match.span(1) for match in values)


def _values(field: re.Match[str]) -> re.Pattern[str]:
    """Return the pattern for the values in a match of `_FIELD`. Its first group is the value."""
    if field[0].lstrip(" -").startswith("data"):
        return _BASE64
    first_key = re.search(r"\n( ++)[^\s#]", field["block"] or "")
    if first_key:
        # Lines that are indented further belong to an embedded file.
        return re.compile(rf"(?m)^{first_key[1]}{_WORD}")
    return re.compile(rf"(?m)(?<=[\s,{{]){_WORD}")


def webhook_paths(text: str) -> Iterator[Range]:
    """Yield what follows the host of each URL that its setting, host or path shows to be a webhook."""
    for url in _WEBHOOK_URL.finditer(text):
        rest = url["rest"].rstrip(",;)]\\")
        if not rest or _QUEUE_HOST.match(url["host"]):
            continue
        is_setting = _SETTING.search(text, max(0, url.start() - _WEBHOOK_CONTEXT), url.start())
        if is_setting or _WEBHOOK_HOST.search(url["host"]) or _WEBHOOK_PATH.search(rest):
            yield url.start("rest"), url.start("rest") + len(rest)


class SecretSettings:
    """A text in which the values of secret settings can be located. `prose` is true for a message."""

    def __init__(self, text: str, *, prose: bool) -> None:
        self.text = text
        # Unlike `str.lower`, this keeps every offset.
        self.lower = text.encode("ascii", "replace").lower().decode()
        self.prose = prose

    def values(self, names: Iterable[re.Match[str]]) -> Iterator[Range]:
        """Yield the value of each secret setting. Each match in `names` ends where a setting's name ends."""
        scanned_to = 0
        for match in names:
            if match.start() < scanned_to:
                continue  # The match is inside the previous value.
            # The match may be only the end of a name. Read backwards to find its start.
            before = self.text[max(0, match.start() - _CONTEXT) : match.start()]
            start = match.start() - _end(_NAME_START, before[::-1], 0)
            if start < match.start() and self.text.endswith(("\\n", "\\t"), 0, start + 1):
                start += 1  # The letter belongs to an escape sequence.
            if match.re is SECRET_NAME and not self._is_secret(start, match):
                continue
            if value := self._value(start, match.end()):
                scanned_to = value[1]
                # In a message, the closing backtick ends a quoted setting.
                if self.prose and (tick := _CLOSING_BACKTICK.search(self.text, *value)):
                    yield from self._quoted_parts(value[0], tick.start(), scanned_to)
                else:
                    yield value

    def _quoted_parts(self, start: int, tick: int, end: int) -> Iterator[Range]:
        """Yield the value from `start` to the backtick at `tick`, and the secrets in later quotations up to `end`."""
        yield start, tick
        for part in self.text[tick + 1 : end].split("`"):
            rest = SecretSettings(f"`{part}", prose=True)
            yield from ((tick + first, tick + last) for first, last in rest.values(SECRET_NAME.finditer(rest.lower)))
            tick += len(part) + 1

    def _is_secret(self, start: int, match: re.Match[str]) -> bool:
        """Decide whether the name from `start` to the end of `match` is that of a secret setting."""
        name, suffix = self.text[start : match.end()], match["suffix"] or ""
        word = match[0].removesuffix(suffix)
        if word == "vernemq_user":  # DOCKER_VERNEMQ_USER_ALICE holds Alice's password
            return bool(suffix)
        if suffix.startswith("_") and suffix[1:] not in ("hash", "base64", "b64", "value"):
            inner = SECRET_NAME.search(self.lower, match.start("suffix"), match.end())
            # The suffix may hold a secret name itself. In a JAAS login module, `user_alice` holds Alice's password.
            if (inner and self._is_secret(start, inner)) or (name.startswith("user_") and self._is_jaas):
                return True
            if _PUBLIC_SUFFIX.search(suffix) or not (name.isupper() or word == "password"):
                return False
        if word in ("user", "username", "sig", "signature", "auth"):
            return name in ("--auth", "-auth") or self._in_query(start)
        if word == "key":
            return _KEY_KIND.search(name.lower()) is not None
        if word == "seed":  # an NKey seed, but not a seed node or a random seed
            return "nkey" in name.lower() or "SU" in self.text[match.end() : match.end() + 8]
        # "bypass" and "compass" are not passwords, but "keyPass" and "storepass" are.
        stem = self.text[start : match.start()]
        if word in ("pass", "pw", "salt") and stem[-1:].islower() and self.text[match.start()].islower():
            return stem.endswith(("store", "key", "require"))
        return name not in ("PWD", "mosquitto_passwd", "proxy_pass", "TLS-PSK") and name not in self._topology_names

    @cached_property
    def _is_jaas(self) -> bool:
        """Check for a JAAS login module, whose `user_alice` option holds a password."""
        return "loginmodule" in self.lower

    @cached_property
    def _topology_names(self) -> frozenset[str]:
        """Return the names that a momlint topology file declares. Routing tables use them as keys."""
        names = _DECLARATION.findall(self.text) if _TOPOLOGY.search(self.text) else ()
        return frozenset(name for name in names if not _UNAMBIGUOUS.search(name.lower()))

    def _in_query(self, start: int) -> bool:
        """Return whether the name at `start` is a query parameter of a URL."""
        return start > 1 and self.text[start - 1] in "?&;" and not self.text[start - 2].isspace()

    def _value(self, start: int, end: int) -> Range | None:
        """Locate the value of the setting named from `start` to `end`. Return None if the word is not a setting."""
        text = self.text
        before = text[max(0, start - _CONTEXT) : start].rpartition("\n")[2]
        if re.search(r"<(?:\w+:)?$", before[-20:]):  # an XML element
            if self.prose and text.startswith(("> ", ">@"), end):
                return None  # a placeholder in a message, such as <password>
            return _group(_ELEMENT_TEXT.match(text, end))
        if _NAMED_BY.search(before[-20:]):
            return self._paired_value(start, end)
        if before.endswith("${"):  # a variable, whose default is the secret, as in ${PASSWORD:-default}
            default = re.compile(r":[-=]?(?!\?)([^}\n]*+)").match(text, end)
            return _group(default)
        if before.endswith(("/", "@", "$")) and not _LINE_PREFIX.fullmatch(before):
            return None  # a topic level, a path, a host or a variable reference
        separator = _SEPARATOR.match(text, end)
        assert separator is not None
        if not self._assigns(self.lower[start:end], before, separator):
            return None
        offset = separator.end()
        if self._in_query(start) and not _QUOTED.match(text, offset):
            return offset, _end(_QUERY_VALUE, text, offset)
        if separator[1]:
            before = before.removesuffix(separator[1])
        return self._extent(self.lower[start:end], before, separator)

    def _assigns(self, name: str, before: str, separator: re.Match[str]) -> bool:
        """Decide whether `separator` joins the setting `name` to a value. `before` is the line up to the name."""
        text, offset = self.text, separator.end()
        closing_quote, sign = separator[1], separator[2]
        unambiguous = _UNAMBIGUOUS.search(name) is not None
        if "=" in sign:
            return True
        if name.startswith("-"):  # a command-line flag
            return (bool(separator[0]) or text.startswith("\n", offset)) and not text.startswith("--", offset)
        if sign == ",":  # an Erlang tuple
            return before.rstrip('<" ').endswith("{") and text.startswith(('"', "<<"), offset)
        if sign == ":":
            if unambiguous or closing_quote:
                return True
            is_address = separator[0] == ":" and _PORT.match(text, offset)
            return not is_address and (not self.prose or before.endswith(("`", "{")))
        if closing_quote:  # JSON without its colon
            return unambiguous and text.startswith('"', offset)
        if not separator[0]:
            return False
        # Only spaces follow the name, as in Mosquitto's `remote_password x`.
        openers = ("`", '"', "'", "{", ",", ";", "\\n", "\\t", "echo")
        if _LINE_PREFIX.fullmatch(before) or before.rstrip().endswith(openers):
            starts_config_line = not self.prose and not before.strip()
            # A plain word such as "password" may start a sentence, so it must follow a backtick or start a
            # configuration line. A name such as `remote_password` needs neither.
            if unambiguous and (not name.isalpha() or before.endswith("`") or starts_config_line):
                return True
            return not self.prose and _ONE_WORD.match(text, offset, offset + 10 * _CONTEXT) is not None
        return unambiguous and text.startswith(('"', "'"), offset) and not text.startswith('""', offset)

    def _quoted_value(self, quoted: re.Match[str], indent: int) -> Range:
        """Locate the value in a match of `_QUOTED`. `indent` is the column of the setting's name."""
        text = self.text
        first, last = quoted.span(quoted.lastindex or 0)
        if last == quoted.end():  # The quote is not closed on this line.
            quote = re.escape(text[quoted.start()])
            closing = re.compile(rf"""[^"'`]*+(?={quote}[,;]?\r?$)""", re.MULTILINE).match(text, last)
            return first, closing.end() if closing else self._block_end(last, indent)
        stray_end = _end(_AFTER_QUOTED, text, quoted.end())
        return first, stray_end if stray_end > quoted.end() else last

    def _extent(self, name: str, before: str, separator: re.Match[str]) -> Range | None:
        """Locate the value after `separator`, including its continuation lines."""
        text, offset = self.text, separator.end()
        starts_line = _LINE_PREFIX.fullmatch(before) is not None
        if quoted := _QUOTED.match(text, offset):
            return self._quoted_value(quoted, len(before))
        if block := _BLOCK_START.match(text, offset):
            return self._next_line_value(name, len(before), block)
        if text.startswith(("{", "["), offset) and not name.isupper():
            if not _UNAMBIGUOUS.search(name) or re.compile(r"""\{\s*+["']?[\w-]++["']? ?[:=]""").match(text, offset):
                return None  # a nested section, whose own settings are scanned
            if name.endswith("s") and text[offset] == "[":
                return _group(_LIST.match(text, offset))
        if _IN_COMMAND.fullmatch(before) and "jaas" not in name and (word := _PLAIN_WORD.match(text, offset)):
            return word.span()
        if before.endswith(('"', "'")):  # the whole assignment is quoted, as in "PASSWORD=two words"
            return offset, _end(re.compile(rf"(?:[^\n\\{before[-1]}]|\\.)*+"), text, offset)
        if before.rstrip().endswith(("\\n", "\\t")):  # a line of a config inside a string
            return offset, _end(_ESCAPED_LINE, text, offset)
        # The value fills the rest of the line in a JAAS setting, after a backtick, or if a setting starts the line.
        if "jaas" in name or before.endswith("`") or (starts_line and not name.startswith("-")):
            last = _end(_REST_OF_LINE, text, offset)
            return offset, self._block_end(last, len(before)) if separator[2] == ":" else last
        # In a command, an option's value is one word. A YAML list item or a message may hold several.
        is_option = name.startswith("--") and not self.prose and re.search(r"[\w\"'] +$", before)
        word = _PLAIN_WORD.match(text, offset) if is_option else None
        return offset, word.end() if word else _end(_INLINE, text, offset)

    def _next_line_value(self, name: str, indent: int, header: re.Match[str]) -> Range | None:
        """Locate a YAML block scalar, or a value that starts on the line after its name."""
        text, offset = self.text, header.end()
        if header[0].startswith(("|", ">")):
            return offset, self._block_end(offset, indent, literal=True)
        line = _NEXT_LINE.match(text, offset)
        if line is None:
            return header.span()
        indentation, content = line[1], line[2]
        if content.startswith("- "):
            if name.startswith("-"):  # a flag in a list of arguments, whose value is the next item
                return line.start(2) + len("- "), line.end()
            if _UNAMBIGUOUS.search(name) and len(indentation) > indent:  # a list of passwords
                return offset, self._block_end(offset, indent, literal=True)
        if _ENTRY.match(content):
            return header.span()
        return _group(_QUOTED.match(text, line.start(2))) or (header.start(), self._block_end(offset, indent))

    def _block_end(self, offset: int, indent: int, *, literal: bool = False) -> int:
        """Skip the lines after `offset` that are indented by more than `indent`. Stop at a setting unless `literal`."""
        while (line := _NEXT_LINE.match(self.text, offset)) and len(line[1]) > indent:
            if not literal and _ENTRY.match(line[2]):
                break
            offset = line.end()
        return offset

    def _paired_value(self, start: int, end: int) -> Range | None:
        """Locate the value of a name and value pair, such as a Spring property or a Kubernetes variable."""
        text = self.text
        tag = text.rfind("<", max(0, start - _CONTEXT), start)
        if tag >= 0 and _PROPERTY_TAG.match(self.lower, tag):
            close = text.find(">", end, end + _CONTEXT)
            if attribute := _VALUE_ATTRIBUTE.search(text, tag, close if close >= 0 else end + _CONTEXT):
                return self._value(attribute.start() + 1, attribute.start() + len(" value"))
            return _group(_ELEMENT_TEXT.match(text, end + 1))
        key = _VALUE_KEY.match(text, end) or _VALUE_BEFORE.search(text, max(0, start - 10 * _CONTEXT), start)
        return self._value(*key.span(1)) if key else None


def _end(pattern: re.Pattern[str], text: str, offset: int) -> int:
    """Return the offset at which a match of `pattern` at `offset` ends, or `offset` if there is no match."""
    match = pattern.match(text, offset)
    return match.end() if match else offset


def _group(match: re.Match[str] | None) -> Range | None:
    """Return the offsets of the last group that took part in `match`."""
    return match.span(match.lastindex or 0) if match else None
