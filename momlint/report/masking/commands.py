"""The commands that take a password as a positional argument or after a one-letter flag."""

from __future__ import annotations

_ARGUMENT = r"""((?:"[^"\n]*+"|'[^'\n]*+'|[^\s"'`;]++)(?:"[^"\s,]++"|'[^'\s,]++'|(?<=["'])[:\w][^\s"'`;]*+)*+)"""
_NEXT = r"""(?:["']?,[ \t]*+|[ \t]++)"""
#: The value of a one-letter flag may follow it directly.
_VALUE = rf"{_NEXT}?{_ARGUMENT}"
_COMMAND = r"(?:[^\n|;&]|(?<=\\)\n){0,400}?"
#: Pairs of a literal that the text must contain and a pattern whose first group is the password.
PASSWORD_COMMANDS = (
    ("rabbitmqctl", rf"\b(?:add_user|change_password|authenticate_user)[ \t]++\S{{1,200}}+[ \t]++{_ARGUMENT}"),
    ("mosquitto_passwd", rf"mosquitto_passwd(?: ++-\w++){{1,4}}+(?: ++[^\s;&|]{{1,200}}+){{2}} ++{_ARGUMENT}"),
    ("mosquitto_", rf"""mosquitto_(?:pub|sub|rr|ctrl){_COMMAND}[\s"']-P{_VALUE}"""),
    ("rabbitmqadmin", rf"""rabbitmqadmin{_COMMAND}[\s"']-p{_VALUE}"""),
    ("curl", rf"""curl{_COMMAND}[\s"']-[fsSkLvigGnNq#0-6]{{0,8}}[uU]{_VALUE}"""),
    ("curl", rf"curl{_COMMAND}--(?:user|proxy-user|oauth2-bearer)(?:=|{_NEXT}){_ARGUMENT}"),
    ("sshpass", rf"sshpass ++-p *+{_ARGUMENT}"),
)
