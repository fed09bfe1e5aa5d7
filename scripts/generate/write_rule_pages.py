"""Write docs/rules/: an index and a page for each rule, from rules/*.yaml.

python scripts/generate/write_rule_pages.py            # write
python scripts/generate/write_rule_pages.py --check    # check that the pages are current
"""

from __future__ import annotations

import sys
from pathlib import Path

from momlint.cli.information.explain import effect, yields
from momlint.findings.catalogue import Rule, load_rules

FOLDER = Path(__file__).parents[2] / "docs" / "rules"
HEADER = "<!-- Written by scripts/generate/write_rule_pages.py from rules/; change it there. -->\n"


def index(rules: tuple[Rule, ...]) -> str:
    """Return the index page, which lists all rules."""
    lines = [
        HEADER,
        "# Rules\n",
        "`momlint explain CODE` shows these pages in a terminal.\n",
        "| code | rule | severity | what it finds | [fixable](../guides/fix-findings.md) |",
        "|---|---|---|---|---|",
        *(
            f"| [{r.code}]({r.code}.md) | {r.id} | {r.severity.value} | {r.title} | {'yes' if r.is_fixable else ''} |"
            for r in rules
        ),
    ]
    return "\n".join(lines) + "\n"


def page(rule: Rule) -> str:
    """Return the page for one rule."""
    parts = [
        HEADER,
        f"# {rule.code} {rule.id}\n",
        f"{rule.title}.\n",
        f"Severity: {rule.severity.value}. Since {rule.since}.\n",
        f"## Why\n\n{rule.why}\n",
        *kinds_table(rule),
        f"## What to do\n\n{rule.remedy}\n",
        f"## Effect on the verdict\n\n{effect(rule)}\n",
        f"## What `momlint fix` does\n\n{rule.mend}\n",
    ]
    if rule.yields_to:
        parts.append(f"## Superseded by\n\n{yields(rule)}\n")
    parts += examples(rule, "## {}")
    for kind in rule.kinds:
        # The remedy must not continue the last item of a list.
        separator = "\n\n" if "\n- " in kind.why else " "
        text = f"{kind.why}{separator}{kind.remedy}\n"
        parts += [f"## {kind.id}\n", f"{kind.title}. Severity: {kind.severity.value}.\n", text]
        parts += examples(kind, "**{}**")
    return "\n".join(parts)


def kinds_table(rule: Rule) -> list[str]:
    """Return the section that lists a rule's kinds, if it has any."""
    rows = "".join(f"| [{kind.id}](#{kind.id}) | {kind.severity.value} | {kind.title} |\n" for kind in rule.kinds)
    return [f"## Kinds\n\n| kind | severity | what it finds |\n|---|---|---|\n{rows}"] if rows else []


def examples(rule: Rule, heading: str) -> list[str]:
    """Return the paragraphs of the examples. `heading` is the format of their titles."""
    parts = []
    for title, example in (("Base", rule.base), ("Wrong", rule.bad), ("Corrected", rule.good)):
        if example.strip():
            parts.append(f"{heading.format(title)}\n")
            for name, text in rule.files(example).items():
                language = "yaml" if name.endswith(".yaml") else "text"
                parts.append(f"`{name}`:\n\n```{language}\n{text.rstrip()}\n```\n")
    return parts


def main(arguments: list[str]) -> int:
    rules = load_rules()
    pages = {"index.md": index(rules), **{f"{rule.code}.md": page(rule) for rule in rules}}
    if "--check" in arguments:
        found = {path.name: path.read_text(encoding="utf-8") for path in FOLDER.glob("*.md")}
        stale = sorted(name for name in {*pages, *found} if pages.get(name) != found.get(name))
        if stale:
            print(f"docs/rules: {', '.join(stale)}: run scripts/generate/write_rule_pages.py", file=sys.stderr)
        return 1 if stale else 0
    FOLDER.mkdir(exist_ok=True)
    for path in FOLDER.glob("*.md"):
        path.unlink()
    for name, text in pages.items():
        (FOLDER / name).write_text(text, encoding="utf-8", newline="\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main(sys.argv[1:]))
