"""Locate the passwords and tokens in command lines, where no setting name marks them as secrets."""

from __future__ import annotations

import re
from collections.abc import Iterator

#: One shell argument, which may consist of several quoted parts.
_ARGUMENT = r"""((?:"[^"\n]*+"|'[^'\n]*+'|[^\s"'`;]++)(?:"[^"\s,]++"|'[^'\s,]++'|(?<=["'])[:\w][^\s"'`;]*+)*+)"""
#: The gap between two arguments: spaces in a shell, or a comma in a JSON or YAML list.
_NEXT = r"""(?:["']?,[ \t]*+|[ \t]++)"""
#: The value of a one-letter flag may follow it directly.
_VALUE = rf"{_NEXT}?{_ARGUMENT}"


def _command(program: str) -> str:
    """Return the pattern of a program's name and its arguments up to a flag. A backslash continues the line.

    The pattern gives up where the name occurs again, because the next match covers the rest.
    """
    return rf"{program}(?:(?!{program})[^\n|;&]|(?<=\\)\n){{0,400}}?"


#: Pairs of a literal that the text must contain and a pattern whose first group is the password.
PASSWORD_COMMANDS = (
    ("rabbitmqctl", rf"\b(?:add_user|change_password|authenticate_user)[ \t]++\S{{1,200}}+[ \t]++{_ARGUMENT}"),
    ("mosquitto_passwd", rf"mosquitto_passwd(?: ++-\w++){{1,4}}+(?: ++[^\s;&|]{{1,200}}+){{2}} ++{_ARGUMENT}"),
    ("mosquitto_", rf"""{_command("mosquitto_(?:pub|sub|rr|ctrl)")}[\s"']-P{_VALUE}"""),
    ("rabbitmqadmin", rf"""{_command("rabbitmqadmin")}[\s"']-p{_VALUE}"""),
    ("curl", rf"""{_command("curl")}[\s"']-[fsSkLvigGnNq#0-6]{{0,8}}[uU]{_VALUE}"""),
    ("curl", rf"{_command('curl')}--(?:user|proxy-user|oauth2-bearer)(?:=|{_NEXT}){_ARGUMENT}"),
    ("sshpass", rf"sshpass ++-p *+{_ARGUMENT}"),
)
#: The `nats` command and its options, also as the items of a YAML list.
_NATS_COMMAND = r"""(?<![\w.-])nats(?=["',\s])(?:[^\n|;&]|(?<=\\)\n|\n(?=[ \t]*+(?:- |["']|--|args:))){0,1000}+"""
_NATS_USER = rf"""--user(?:=|["']?\n[ \t]*+- |["']?,?[ \t]*+\\?\n[ \t]*+|{_NEXT}){_ARGUMENT}"""
_NATS_USER_VARIABLE = r"""\bNATS_USER["']?(?:\s++value:|[ \t]*+[:=])[ \t]*+["']?([^\s"',}]++\}?)"""
#: A server without a scheme may start with a token.
_NATS_SERVER_TOKEN = r"""(?:(?<=[\s"'=,])|(?<=\s-s))(?!-s)([^\s"'`=,@/]{1,300}+)@(?!sha256:)"""
_NATS_URL_VARIABLE = r"""\bNATS_URL["']?(?:\s++value:|[ \t]*+[:=])[ \t]*+\S++"""


def nats_tokens(text: str) -> Iterator[tuple[int, int]]:
    """Yield the tokens that the `nats` command receives: before a server's host, or as a user without a password."""
    if "NATS_USER" in text and "NATS_PASS" not in text and "--password" not in text:
        yield from (user.span(1) for user in re.finditer(_NATS_USER_VARIABLE, text))
    if "nats" not in text and "NATS_URL" not in text:
        return
    users, servers = re.compile(_NATS_USER), re.compile(_NATS_SERVER_TOKEN)
    for command in re.finditer(f"{_NATS_COMMAND}|{_NATS_URL_VARIABLE}", text):
        yield from (token.span(1) for token in servers.finditer(text, *command.span()))
        if "--password" not in command[0]:
            yield from (user.span(1) for user in users.finditer(text, *command.span()))
