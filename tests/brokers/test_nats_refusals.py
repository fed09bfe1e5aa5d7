"""Compares momlint's errors with ``nats-server -t`` on generated configurations.

The mistakes are random edits of the text, so the server alone decides which configurations are valid.
"""

from __future__ import annotations

import random
import re
import subprocess

import pytest

from momlint.readers.products.context import ReaderContext
from momlint.readers.products.reading import read_config
from momlint.source.files import File
from tests.brokers.nats_accounts import installed_version
from tests.brokers.processes import program
from tests.readers.products.memory_files import MemoryFiles

#: ``<<a|b>>`` is a random choice.
BLOCKS = [
    'server_name: <<n1|"edge-1">>\nhttp_port: 8222\ndebug: false\nmax_payload: <<1MB|65536>>',
    '<<jetstream: enabled|jetstream: true|jetstream {\ndomain: hub\nstore_dir: "data"\n}>>',
    """cluster {
        name: east
        <<port: 6222|listen: "127.0.0.1:6222">>
        routes: [<<"nats://a:6222"|nats-route://a:6222, nats-route://b:6222>>]
        <<|no_advertise: true|pool_size: 3|authorization {\nuser: r\npassword: p\n}>>
        <<|permissions {\nimport: "a.>"\nexport: {\ndeny: ["b.*"]\n}\n}>>
    }""",
    """gateway {
        name: east
        port: 7222
        gateways: [{
            name: west
            <<url: "nats://w:7222"|urls: ["nats://w:7222"]>>
        }]
    }""",
    """leafnodes {
        remotes: [{
            <<url: "nats-leaf://u:p@hub:7422"|urls: ["nats://h1:7422", "nats://h2:7422"]>>
            <<|deny_imports: ["a.>"]|deny_exports: "b.*"|hub: true|disabled: false>>
        }]
    }""",
    """accounts {
        A: {
            users: [{
                user: alice
                password: "secret"
                <<|permissions: {\npublish: ["a.>"]\n}>>
            }]
            exports: [{
                stream: "a.>"
                <<|accounts: [B]>>
            }]
        }
        B: {
            users: [{user: <<bob|carol|dave|erin|alice>>, password: p}]
            imports: [{
                stream: {account: A, subject: "a.*"}
                <<|prefix: "x"|to: "x.*"|to: "x.>">>
            }]
        }
    }""",
    """mappings {
        <<"a.>": "b.>"|"a.*": "b.$1"|"a.b": "c.d">>
        "w": [{
            destination: "w.1"
            weight: <<50%|100|80%|20|120%>>
        }]
    }""",
    "websocket {\nport: 8080\nno_tls: true\n}",
]
MISTAKES = [
    (r"\b([a-z])[a-z]([a-z_]+)(?=: | \{)", r"\1\2"),
    (r"\b([a-z_]+)(?=: | \{)", r"\1s"),
    (r"\b[a-z_]+(?=: | \{)", lambda match: match[0].title()),
    (r": (\w+)$", r': "\1"'),
    (r'"([^"\n]+)"$', r"\1"),
    (r"\[(\S+)\]", r"\1"),
    (r': ("\S+"|\w+)$', r": [\1]"),
    (r"(password|name|user): \S+$", r"\1: 1234"),
    (r"^ *\w+: [^{\n]+$", ""),
    (r"(?<=\w) \{", "{"),
    (r"\.>", ".>.x"),
    (r"\.[*>]", "."),
    (r"\$1", "$2"),
    (r':\d+"', '"'),
    (r"nats://\w+", "10.0.0.1"),
    (r"^ *\}$", ""),
    (r"^( *\w+: \S+)\n( *\}\]?)$", r"\2\n\1"),
    (r"\A", "TIMEOUT: 2\n"),
    (r"server_name: .*", 'server_name: "my server"'),
]


def configuration(seed):
    draw = random.Random(seed)
    text = "\n".join(['<<port: 4222|listen: "127.0.0.1:4222">>', *draw.sample(BLOCKS, draw.randint(1, 4)), ""])
    text = re.sub(r"(?s)<<(.*?)>>", lambda match: draw.choice(match[1].split("|")), text)
    if draw.random() < 0.3:
        return text
    pattern, change = draw.choice([mistake for mistake in MISTAKES if re.search(mistake[0], text, re.MULTILINE)])
    match = draw.choice(list(re.finditer(pattern, text, re.MULTILINE)))
    return text[: match.start()] + (change(match) if callable(change) else match.expand(change)) + text[match.end() :]


def compare(text, path):
    """Return the server's result, and the codes of momlint's syntax errors, unknown accounts and refused settings."""
    path.write_text(text)
    result = subprocess.run([program("nats-server"), "-t", "-c", path], capture_output=True, text=True, check=False)
    context = ReaderContext("n", MemoryFiles({}), {}, version=installed_version())
    problems = read_config("nats", File("nats.conf", text.encode()), context).problems
    return result, {problem.code for problem in problems} & {"MOM101", "MOM808", "MOM813"}


@pytest.mark.slow
def test_errors_agree_with_the_server(tmp_path):
    refused = 0
    for text in map(configuration, range(500)):
        result, errors = compare(text, tmp_path / "nats.conf")
        assert bool(errors) == bool(result.returncode), (text, result.stderr)
        refused += bool(errors)
    assert 150 < refused < 350
