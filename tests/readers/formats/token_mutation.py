"""Damages one of several files by changing whole tokens, so that many results still parse."""

import re

_TOKEN = re.compile(r'"[^"\n$]*"|[\w.:]+|\s+|.')
_VALUES = ["null", "[]", "{}", '""', "-1", "true", "[[1]]", "var.x", '"${x}"', "self", "é"]


def mutated(files, draw):
    name = draw.choice(sorted(files))
    tokens = _TOKEN.findall(files[name])
    words = [index for index, token in enumerate(tokens) if len(token.strip()) > 1]
    for _ in range(draw.randint(1, 2)):
        index = draw.choice(words) if draw.random() < 0.85 else draw.randrange(len(tokens))
        tokens[index] = draw.choice([draw.choice(_VALUES), tokens[draw.choice(words)], draw.choice(["", *tokens])])
    return {**files, name: "".join(tokens)}
