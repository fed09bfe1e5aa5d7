"""The commands that take a password as a positional argument or after a one-letter flag."""

from __future__ import annotations

_ARGUMENT = r"""("[^"\n]*+"|'[^'\n]*+'|[^\s"'`;]++)"""
_NEXT = r"""(?:["']?,[ \t]*+|[ \t]++)"""
_COMMAND = r"(?:[^\n|;&]|(?<=\\)\n){0,400}?"
#: Pairs of a literal that the text must contain and a pattern whose first group is the password.
PASSWORD_COMMANDS = (
    ("rabbitmqctl", rf"\b(?:add_user|change_password|authenticate_user)[ \t]++\S{{1,200}}+[ \t]++{_ARGUMENT}"),
    ("mosquitto_passwd", rf"mosquitto_passwd(?: ++-\w++){{1,4}}+(?: ++[^\s;&|]{{1,200}}+){{2}} ++{_ARGUMENT}"),
    ("mosquitto_", rf"""mosquitto_(?:pub|sub|rr|ctrl){_COMMAND}[\s"']-P{_NEXT}{_ARGUMENT}"""),
    ("rabbitmqadmin", rf"""rabbitmqadmin{_COMMAND}[\s"']-p{_NEXT}{_ARGUMENT}"""),
    ("curl", rf"""curl{_COMMAND}[\s"'](?:-[a-zA-Z]{{0,4}}u|--user){_NEXT}{_ARGUMENT}"""),
    ("--user=", rf"curl{_COMMAND}--user={_ARGUMENT}"),
    ("sshpass", rf"sshpass ++-p *+{_ARGUMENT}"),
)
