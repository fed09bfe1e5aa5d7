"""Generates shell programs. They report values with `record`, and the program `probe` stands for unknown input."""

from __future__ import annotations

from itertools import count
from random import Random

NAMES = ("A", "B", "C")
TEXTS = (
    "a",
    "ab",
    "a.b.c",
    "a b",
    " a  b ",
    "",
    "A",
    "a,b,,c",
    "x/y/z",
    "3",
    "0",
    "12",
    "010",
    "-n",
    "a*",
    "a&b",
    "a\\tb",
)
PATTERNS = ("a", "a*", "*b", "?", "*.", ".*", "[ab]", "[!a]*", "*/", "[[:digit:]]*", "[[:punct:]]", "'*'", "$A", '"$B"')
OPERATORS = (":-d", "-d", ":+e", "+e", ":=f", ":1", ":1:2", ": -1", "^", "^^", ",,", "^^a", "@Q", ':-"$A"', ":-$B x")
FORMATS = (r"%s\n", "%s-%s", "[%3s]", "%b", "%.1s", "%q")
LITERALS = (
    "{1..3}", "{a,b}c", "{08..10}", "{1..5..2}", "{a,{b,c}}", '{"a",b}', "{$A,x}", r"$'a\tb'", r"$'\101'", r"a\ b",
    '"$@"', "$*", '"$*"', "$#", '"${1:-n}"', '"${L[@]}"', "${L[1]:-}", "${#L[@]}", '"${L[-1]}"', '"${!L[@]}"', "$?",
    '"${L[@]:1}"', '"${M[k]:-}"', "nothing*", "$[1+2]",
)  # fmt: skip
FILTERS = (
    "cat", "tr a-c A-C", "tr -d ' '", "tr -s a", "tr '[:lower:]' '[:upper:]'", "cut -d. -f2", "cut -d, -f2-", "cut -c1",
    "grep a", "grep -v b", "grep -E '^(a|3)'", "grep -F .", "grep -x a", "grep -c a", r"grep '\d'", "xargs",
    "sed s/a/X/", "sed 's/[ab]/<&>/g'", r"sed -E 's/(a)(.)/\2\1/'", "sed /a/d", "sed -n '$p'",
    "sed '1a new'", "sed y/a/b/",
    r"sed 's/[\.]/_/g'", "sed 's/x*/-/g'", "sed -e 's/^/ /' -e 's/ *$//'", "sed '1i top'", "sed s/a/X/2", "head -1",
)  # fmt: skip
OPTIONS = (
    "set -e", "set +e", "set -u", "set -o pipefail", "set -euo pipefail", "set -f", "set -a", "shopt -s nullglob",
    "shopt -s inherit_errexit", "shopt -s extglob", "IFS=,", "IFS=' .'", "unset IFS",
)  # fmt: skip
RARE = (
    "shopt -s nocasematch", "shopt -s lastpipe", "set +B", "declare -n R=A; R=ref", "declare -u A", "readonly C",
    'eval "$(probe A=set)"', '. <(probe B=set)', 'export "$(probe C=set)"', 'printf -v "$(probe A)" set',
)  # fmt: skip


class Generator:
    """Writes one program. The first argument of each `record` command is a number that identifies it."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.sites = count()
        self.functions: list[str] = []

    def program(self) -> str:
        start = [f"{name}='{self.pick(*TEXTS)}'" for name in NAMES]
        start += ["N=2", "L=(p 'q r' s)", "declare -A M=([k]=v)", "set -- u 'v w'", "echo first > file"]
        for name in ("f", "g")[: self.random.randrange(3)]:
            ending = self.pick("", "return 3", "return", f"echo {self.word()}", self.condition(0))
            start.append(f"{name}() {{\n{self.pick('', 'local A=in', 'local B=$A')}\n{self.block(1)}\n{ending}\n}}")
            self.functions.append(name)
        return "\n".join(["#!/bin/bash", *start, self.block(2), self.block(1), self.record(), ""])

    def pick(self, *choices):
        choice = self.random.choice(choices)
        return choice() if callable(choice) else choice

    def block(self, depth: int) -> str:
        return "\n".join(self.statement(depth) for _ in range(self.random.randint(1, 3)))

    def record(self) -> str:
        return f"record {next(self.sites)} {self.word()} {self.word()}"

    def parameter(self) -> str:
        name, pattern = self.pick(*NAMES), self.pick(*PATTERNS)
        edit = self.pick("#", "##", "%", "%%") + pattern
        replacement = f"{self.pick('/', '//', '/#', '/%')}{pattern}/{self.pick('', 'r', '$C', '&&')}"
        return self.pick(
            f"${name}", f"${{#{name}}}", *(f"${{{name}{end}}}" for end in (edit, replacement, self.pick(*OPERATORS)))
        )

    def number(self, depth: int = 2) -> str:
        if not depth:
            return self.pick("N", "$N", "1", "7", "-3", "010")
        sign = self.pick("+", "-", "*", "<", "==", "&&", "||", "&")
        return self.pick(
            f"{self.number(depth - 1)} {sign} {self.number(depth - 1)}", f"({self.number(0)}) % 4", "N++", "N / 2"
        )

    def output(self) -> str:
        return self.pick(
            f'echo {self.parameter()} "{self.parameter()}"',
            f'printf \'{self.pick(*FORMATS)}\' "$A" "$B" c',
            f'printf \'%s\\n\' "$A" "$B" "$C" | {self.pick(*FILTERS)}',
            f'{self.pick(*FILTERS)} <<< "{self.parameter()}"',
            self.pick(
                "cat file", 'echo -e "$A"', 'basename "/d/$A"', 'dirname "d/$A"', "seq 2 4", "expr 2 + 3", "probe out"
            ),
            f"{self.pick(*self.functions, 'echo')} {self.parameter()}",
        )

    def word(self) -> str:
        return self.pick(
            self.parameter,
            lambda: f'"{self.parameter()}"',
            lambda: f'x{self.parameter()}"{self.parameter()}"',
            lambda: self.pick(*LITERALS),
            lambda: f"$(( {self.number()} ))",
            lambda: self.pick('"$({})"', "$({})").format(self.output()),
        )

    def condition(self, depth: int = 1) -> str:
        left, text = f'"{self.parameter()}"', self.pick(*TEXTS)
        simple = self.pick(
            f"[ {left} {self.pick('=', '!=')} '{text}' ]",
            f"[ {self.pick('-n', '-z', '! -z')} {left} ]",
            f"[[ {left} == {self.pick(*PATTERNS)} ]]",
            f"[[ {left} =~ {self.pick('^a', 'a.b', '[0-9]+$', chr(34) + 'a.' + chr(34))} || -z $C ]]",
            f'[ "$N" {self.pick("-lt", "-eq", "-ge")} 3 ]',
            f"(( {self.number()} ))",
            f"echo {left} | grep -q a",
            self.pick(
                "true", "false", "false | cat", "(exit 2)", "C=$(false)", "[ -f file ]", "[[ -v B ]]", *self.functions
            ),
        )
        if not depth:
            return simple
        return self.pick(simple, simple, f"! {simple}", f"{simple} {self.pick('&&', '||')} {self.condition(0)}")

    def statement(self, depth: int) -> str:
        name = self.pick(*NAMES)
        simple = (
            self.record,
            self.record,
            self.record,
            lambda: f"{name}{self.pick('=', '=', '+=')}{self.word()}",
            lambda: self.pick(*OPTIONS),
            lambda: self.pick(*RARE, *[self.record] * 30),
            lambda: self.pick(f"L+=({self.word()})", "L[5]=t", f"unset {name}", "shift", f"(( {self.number()} ))"),
            lambda: f'{self.pick("", "IFS=, ", "IFS= ")}read {self.pick("", "-r ")}A B <<< "{self.parameter()}"',
            lambda: f"{self.output()} {self.pick('>', '>>')} other; cp other file",
            lambda: f"cat > file <<{self.pick('END', chr(39) + 'END' + chr(39))}\n{self.parameter()} \\$A 'b'\nEND",
            lambda: f"{self.condition()} {self.pick('&&', '||')} {self.record()}",
            lambda: self.pick(self.condition, f"{self.pick(*self.functions, ':')} {self.word()}"),
        )
        return self.compound(depth) if depth and self.random.random() < 0.35 else self.pick(*simple)

    def compound(self, depth: int) -> str:
        template = self.pick(
            "if {condition}; then\n{block}\nelse\n{record}\nfi",
            "if {condition}; then\n{record}\nelif probe; then\n{block}\nfi",
            "for {name} in {word} z; do\n{block}\n{condition} && {jump}\n{record}\ndone",
            "for (({counter} = 0; {counter} < 2; {counter}++)); do\n{block}\ndone",
            'echo "$A" | while read -r {name}; do\n{record}\ndone',
            'case "${name}" in\n{pattern}) {block}\n;;\n*) {record};;\nesac',
            self.pick("(\n{block}\n)", "{{\n{block}\n}}", "{{\n{block}\n}} | cat", "C=$(\n{block}\n)"),
        )
        return template.format(
            block=self.block(depth - 1),
            condition=self.condition(),
            counter=f"I{next(self.sites)}",
            jump=self.pick("break", "continue"),
            name=self.pick(*NAMES),
            pattern=self.pick(*PATTERNS),
            record=self.record(),
            word=self.word(),
        )
