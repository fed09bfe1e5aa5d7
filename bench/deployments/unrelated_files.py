"""Writes a monorepo of source files and packaging that has nothing to do with brokers."""

from __future__ import annotations

import random
from pathlib import Path

_WORDS = [
    "account",
    "billing",
    "cart",
    "catalogue",
    "invoice",
    "order",
    "payment",
    "profile",
    "report",
    "search",
    "session",
    "stock",
    "tenant",
]
_FILES_PER_FOLDER = 20

#: For each kind of file: its share in per cent, its suffix, its start, a repeated block and its end. @ is a name.
_KINDS = (
    (20, "js", "", "export async function @(req, res) {\n  res.json(await db.find('@', req.params.id));\n}\n", ""),
    (10, "ts", "", "export interface @ {\n  id: number;\n  address: string;\n  routes: string[];\n}\n", ""),
    (10, "java", "class @ {\n", "  public String @(Connection connection) {\n    return this.@;\n  }\n", "}\n"),
    (5, "go", "package @\n", "func @(ctx context.Context) error {\n\treturn store.Save(ctx)\n}\n", ""),
    (10, "md", "# @\n", "\n## @\n\nRun `make @` to build the service. Its settings are in `@.yaml`.\n", ""),
    (15, "py", "import os\n", '\n\ndef @(session, key):\n    """Load one @."""\n    return session.get(key)\n', ""),
    (10, "json", '{"items": [\n', '  {"name": "@", "enabled": true, "tags": ["@"], "limit": 100},\n', "  {}]}\n"),
    (4, "xml", "<project>\n", "  <dependency>\n    <artifactId>@</artifactId>\n  </dependency>\n", "</project>\n"),
    (4, "yml", "", "@:\n  enabled: true\n  url: https://@.example/api\n  timeout: 30\n", ""),
    (
        4,
        "yaml",
        "apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: @\nspec:\n  template:\n    spec:\n"
        "      containers:\n        - name: @\n          image: registry.example/@:1.2\n          env:\n",
        "            - name: @\n              value: http://@:8080\n",
        "---\napiVersion: v1\nkind: Service\nmetadata:\n  name: @\nspec:\n  ports:\n    - port: 80\n",
    ),
    (4, "sh", "#!/bin/sh\nset -eu\n", 'docker build -t @ .\ncurl -fsS "https://$HOST/api/@/health"\n', ""),
    (2, "tf", "", 'resource "aws_s3_bucket" "@" {\n  bucket = "${var.prefix}-@"\n}\n', ""),
    (1, "properties", "", "app.@.url=jdbc:postgresql://db/@\n", ""),
    (1, "conf", "server {\n  listen 80;\n", "  location /@ {\n    proxy_pass http://@:8080;\n  }\n", "}\n"),
)


def write_unrelated(folder: Path, count: int) -> None:
    """Write `count` different files of about 2 kB each, and a ``.gitignore`` that matches none of them."""
    rng = random.Random(0)

    def named(text: str) -> str:
        return text.replace("@", f"{rng.choice(_WORDS)}{rng.randrange(10_000)}")

    kinds = rng.choices(_KINDS, [kind[0] for kind in _KINDS], k=count)
    for number, (_, suffix, start, block, end) in enumerate(kinds):
        module = number // _FILES_PER_FOLDER
        parent = folder / f"service{module // 50}" / f"module{module}"
        if number % _FILES_PER_FOLDER == 0:
            parent.mkdir(parents=True)
        blocks = [block] * rng.randint(2, 40)
        (parent / f"{rng.choice(_WORDS)}{number}.{suffix}").write_text("".join(map(named, [start, *blocks, end])))
    (folder / ".git").mkdir()
    (folder / ".gitignore").write_text("*.log\n*.py[cod]\n*.class\n.env\n/dist\nbuild/\ntarget/\n*.tfstate\n")
