"""Reports packaging that could define links between brokers and that momlint has no reader for.

`find` searches a file's text for *signatures*: patterns such as a ``rabbitmqctl`` command that creates a shovel. A
match becomes a gap, so that momlint claims no proof for an incomplete topology. Comments and prose are skipped.

The products declare most signatures. `all_signatures` adds those of no single product: edits of config files and the
packaging of brokers. `leftovers` searches the parts of a file that its reader did not use.

The search can miss unusual spellings.
"""

from __future__ import annotations

import binascii
import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache

from momlint.base.literals import may_match
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats import compose
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.packaging import KIND, MANIFESTS, RENDER, LinkSignature, Unread
from momlint.readers.formats.printed_text import blanked
from momlint.readers.formats.searched_folders import LOCK_FILES
from momlint.source.decoding import Text, decode
from momlint.source.gaps import gap

MAX_PROBLEMS = 3

_SECRET = b"kind: secret"
#: A file of more bytes than this is searched without its embedded archives and keys, which are slow to search.
_LARGE = 100_000
_LONG_BASE64 = re.compile(rb"(?<![A-Za-z0-9+/])[A-Za-z0-9+/]{4096,}+=*")
#: Maps each character of Base64 to 1, and any other to 0.
_IS_BASE64 = bytes(bytes([code]).isalnum() or code in b"+/" for code in range(256))

_SUFFIXES = {
    "script": "sh bash zsh ksh fish ps1 psm1 bat cmd py rb rake pp pl groovy mk dockerfile service http"
    " container image",
    "template": "j2 jinja jinja2 tpl template tmpl gotmpl ctmpl tftpl erb epp in mustache hbs envsubst jsonnet",
    "terraform": "tf tfvars tofu hcl nomad",
    "yaml": "yaml yml sls",
    "json": "json",
    "config": "conf cfg config properties xml",
}
_KINDS = {suffix: kind for kind, suffixes in _SUFFIXES.items() for suffix in suffixes.split()}
_BUILD_FILES = ("dockerfile", "containerfile", "makefile")
#: A config with an extra suffix, such as ``.conf.prod`` or ``.conf_prod``. Backups, samples and code are ignored.
_SUFFIXED = re.compile(
    r"\.(?:conf|config|properties|xml|json)[._-]"
    r"(?!ba?c?k|old|orig|save|rej$|sw.$|te?mp$|rpm|dpkg|ucf|pac(?:new|save)|[\d_-]{6}|disable|off$|unused"
    r"|example|sample|dist$|default$|patch|diff|snap|golden|(?:[cm]?[jt]sx?|go|java|cs|php|map)$)[\w-]+$"
)
#: Documents, templates of documents, Python and Ruby tests, and lock files.
_IGNORED = re.compile(
    r"(?:readme|licen[cs]e|copying|notice|change(?:s|log)|history|news|todo|authors|contributing|notes)(?:\.|$)"
    r"|.*\.(?:md|rst|adoc|html?)(?:\.|$)|test_.*\.py$|.*_(?:test|spec)\.(?:py|rb)$"
    rf"|(?:{'|'.join(map(re.escape, LOCK_FILES))})$"
)
#: Schemas describe settings without applying them.
_SCHEMA = r"""(?m)\A\s*\{\s*"\$schema"\s*:\s*"https?://json-schema|^ {0,4}"?(?:openapi|swagger|asyncapi)"? *:"""
#: A file without a suffix is a script if it has a shebang or a line that starts with a known command.
_SCRIPT = r"(?m)\A#!|^[ \t]*+(?:[\w./]*/)?(?:sudo|docker|kubectl|curl|exec|echo|cat|RUN|%s)\b"
#: A line that only prints text, such as a usage message.
_PRINTED = r"""(?im)^[ \t@]*(?:echo|printf|print|write-host)\b[^\n|>;&`]*$"""

_COMMENTS = (
    r"^[ \t]*(?:#(?!!)|//|%|::|@?(?i:rem) ).*",
    r"""[ \t]#[ \t](?!(?:in|out|both)\b)[^\n"'#]*$""",
    r"(?s:<!--.*?(?:-->|\Z))",
    r"(?s:(?:^[ \t]*|\{\{-? ?)/\*[\s*].*?(?:\*/|\Z))",
    r"(?s:(?<!\$)\{#[\s-].*?(?:#\}|\Z))",
    r"(?s:^<#.*?(?:#>|\Z))",
)
#: The look-ahead rejects most positions before any alternative is tried.
_ANY_COMMENT = rf"(?m)(?=^|[ \t]#|[<{{])(?:{'|'.join(_COMMENTS)})"
_DOCSTRING = r'''(?s)(?:\A(?:#![^\n]*)?|:(?=[ \r]*\n))\s*+r?("""|\'\'\').*?\1'''
#: The rest of a YAML line and the more deeply indented lines after it. Group 1 is the line's indentation.
_BLOCK = r".*(?:\n(?:\1 .*|[ \r]*$))*+"
_PROSE = rf"(?m)^( *)(?:description|summary|help|notes|openAPIV3Schema|alm-examples):{_BLOCK}"
_INLINE_CONFIG = rf"(?m)^( *)(?:content:|x-[\w-]+: *&\S+ +[|>])(?!.*\n *#!){_BLOCK}"
_INLINE_CONFIG += r"""|^ *"content": *"(?!#!).*"""
_COPIED_TEXT = r"""(?ms)^COPY [^\n<]*<<-?["']?(\w+)(?![^\n]*\n#!).*?(?:^\t*\1 *$|\Z)"""

#: The names of YAML and JSON formats, by a pattern in their content.
_FORMATS = (
    (r"AWSTemplateFormatVersion|AWS::\w+::", "CloudFormation template"),
    (r"\{\{[^{}\n]*\.(?:Values|Release)\b", "Helm template"),
    (r"""apiVersion"? *:""", "Kubernetes manifest"),
    (r"(?m)^- (?:name|hosts):", "Ansible file"),
)
_TITLES = {
    "script": "script",
    "template": "template",
    "terraform": "Terraform or HCL file",
    "compose": "Compose file",
    "yaml": "YAML file",
    "json": "JSON file",
    "config": "config file",
    "suffixed": "file with an unknown suffix",
}

_LETTERS = bytes(code if bytes([code]).islower() else ord(" ") for code in range(256))
#: Limits on memory: the bytes that are split at once, and the total length of the remembered words.
_CHUNK, _MAX_REMEMBERED = 1 << 20, 2 << 20


def find(
    name: str, data: bytes, products: Products, *, built: bool = False, only_commands: bool = False
) -> list[Problem]:
    """Return up to `MAX_PROBLEMS` places in a file that could define links. Messages never quote the file.

    `built` marks a Dockerfile that a Compose project builds. Its flags, variables and copied texts are already read.
    `only_commands` limits the search to command lines.
    """
    base = os.path.basename(name).lower()
    kind = _kind(base)
    if kind is None or (0 in data[:1024] and not data.startswith((b"\xff\xfe", b"\xfe\xff"))):
        return []
    if len(data) > _LARGE and b"\1" * 4096 in data.translate(_IS_BASE64):
        data = _LONG_BASE64.sub(_unless_binary, data)
    lowered = data.replace(b"\0", b"").lower() + os.fsencode(base)
    keywords = _keywords(None if built else kind, products).found_in(lowered)
    if not keywords:
        return []
    candidates = [
        signature
        for signature in all_signatures(products)
        if not keywords.isdisjoint(signature.keywords)
        and may_match(signature.context, lowered)
        and may_match(signature.pattern, lowered)
    ]
    has_secret = kind == "yaml" and _SECRET in keywords
    if not (candidates or has_secret):
        return []
    text = decode(data)[0]
    if _is_description(name, text.text, products):
        return []
    kind = "compose" if compose.detect(name, data, products) else kind
    code = without_comments(name, kind, text.text)
    whole, own_kind = code, kind
    if built:
        kind, code = "compose", _blank(_COPIED_TEXT, code)
    by_help: dict[str, tuple[int, LinkSignature]] = {}
    for signature in candidates:
        # Search for the signatures of this kind of file. Of those that share a help text, keep only the first match.
        if kind in signature.kinds and signature.help not in by_help and (signature.is_command or not only_commands):
            offset = _search(signature, name, kind, code if signature.has_reader else whole)
            if offset is not None:
                by_help[signature.help] = (offset, signature)
    places = sorted(by_help.values()) or (_encoded(name, code, products) if has_secret else [])
    title = _title(name, own_kind, whole) if places else ""
    return [problem_at(name, title, text, *place) for place in places[:MAX_PROBLEMS]]


def may_matter(name: str) -> bool:
    """Return whether `find` can report anything for a file with this name."""
    return _kind(os.path.basename(name).lower()) is not None


def is_ignored(name: str) -> bool:
    """Return whether a file is a document, a test or a lock file, whatever its suffix is."""
    return _IGNORED.match(os.path.basename(name).lower()) is not None


def leftovers(file: str, text: Text, used: Iterable[tuple[int, int]], products: Products) -> list[Problem]:
    """Return the unread link definitions outside the `used` ranges of offsets."""
    return find(file, blanked(text.text, used).encode(errors="replace"), products)


def _unless_binary(encoded: re.Match[bytes]) -> bytes:
    """Return Base64 data if it starts with text, and otherwise nothing."""
    start = binascii.a2b_base64(encoded[0][:4096])
    return b"" if re.search(rb"[\x00-\x08]", start) else encoded[0]


def has_link(text: str, products: Products) -> bool:
    """Return whether YAML or a template of it matches the signature of a link, as opposed to that of any config."""
    keywords = _keywords("yaml", products).found_in(text.lower().encode(errors="replace"))
    links = (signature for signature in products.unread.signatures if not signature.is_fallback)
    matching = (
        signature for signature in links if "yaml" in signature.kinds and not keywords.isdisjoint(signature.keywords)
    )
    if any(_search(signature, "values.yaml", "yaml", text) is not None for signature in matching):
        return True
    return _SECRET in keywords and bool(_encoded("values.yaml", text, products))


@cache
def _keywords(kind: str | None, products: Products) -> Keywords:
    """Return the keywords for one kind of file, or for all kinds. A YAML file may turn out to be a Compose file."""
    signatures = [signature for signature in all_signatures(products) if kind in (None, "yaml", *signature.kinds)]
    return Keywords([_SECRET, *(keyword for signature in signatures for keyword in signature.keywords)])


def _is_description(name: str, text: str, products: Products) -> bool:
    """Return whether a file is a schema, or is prose without a suffix."""
    name = os.path.basename(name).lower()
    if "." not in name and not name.endswith("file"):
        return re.search(_SCRIPT % products.unread.programs, text) is None
    if re.search(_SCHEMA, text[:2_000]):
        return True
    return set(re.findall(r"\nkind: (\w+)", text)) == {"CustomResourceDefinition"}


def _kind(name: str) -> str | None:
    """Return the kind of a file, given its lower-case base name."""
    kind = "script" if "." not in name or name.startswith(_BUILD_FILES) else _KINDS.get(name.rpartition(".")[2])
    if kind is None and _SUFFIXED.search(name):
        kind = "suffixed"
    return None if kind is None or _IGNORED.match(name) else kind


def _blank(pattern: str, text: str) -> str:
    """Replace each match with spaces, keeping all offsets and line breaks."""
    return re.sub(pattern, lambda match: "\n".join(" " * len(line) for line in match[0].split("\n")), text)


def without_comments(name: str, kind: str, text: str) -> str:
    """Replace the comments and descriptions in a file of this `kind` with spaces."""
    text = _blank(_ANY_COMMENT, text.replace("\r\n", " \n").replace("\r", "\n"))
    if name.endswith(".py"):
        return _blank(_DOCSTRING, text)
    return _blank(_PROSE, text) if kind == "yaml" else text


def _search(signature: LinkSignature, name: str, kind: str, code: str) -> int | None:
    """Return the offset at which a signature matches `code`, or None."""
    from momlint.readers.formats.printed_text import without_printed

    if signature.is_command:
        code = without_printed(name, code) if kind == "script" and _has_shell_syntax(name) else code
        code = re.sub(r"[\\`^] ?\n", lambda match: " " * len(match[0]), _blank(_PRINTED, code))
    elif kind == "compose" and signature.has_reader:
        code = _blank(_INLINE_CONFIG, code)
    if not re.search(signature.context, f"{os.path.basename(name)}\n{code}", re.MULTILINE):
        return None
    match = re.search(signature.pattern, code, re.MULTILINE)
    return None if match is None else match.end() - len(match[0].lstrip())


def _has_shell_syntax(name: str) -> bool:
    return not name.lower().endswith((".py", ".rb", ".rake", ".pp", ".pl", ".groovy"))


def _encoded(name: str, code: str, products: Products) -> list[tuple[int, LinkSignature]]:
    """Search the Base64 values of Kubernetes Secrets."""
    for match in re.finditer(r"""(?m)^ +([\w.-]+): *["']?([A-Za-z0-9+/]{24,}={0,2})["' ]*$""", code):
        if len(match[2]) % 4 == 0:
            content = without_comments(name, "template", binascii.a2b_base64(match[2]).decode("latin-1"))
            for signature in all_signatures(products):
                if "template" in signature.kinds and _search(signature, match[1], "template", content) is not None:
                    return [(match.start(1), signature)]
    return []


def _title(name: str, kind: str, code: str) -> str:
    name = os.path.basename(name).lower()
    if kind in ("yaml", "json", "template"):
        if name == "chart.yaml" or (kind == "yaml" and "values" in name):
            return "Helm file"
        return next((title for pattern, title in _FORMATS if re.search(pattern, code)), _TITLES[kind])
    return next((file.title() for file in _BUILD_FILES if file in name), _TITLES[kind])


def problem_at(name: str, title: str, text: Text, offset: int, signature: LinkSignature) -> Problem:
    """Return the gap for a signature that matches at an offset."""
    word = re.match(r"[^\s:=]*", text.text[offset : offset + 60])
    span = text.span(offset, offset + max(word.end() if word else 0, 1))
    return gap(span, phrase("links-not-read", what=signature.what, title=title), signature.help, file=name)


class Keywords:
    """A set of lower-case keywords. ``a&b`` requires both parts. Each keyword must contain a letter.

    One substring search for each keyword takes far longer than reading the file. The files of a repository share most
    of their words, so this class splits a file into words and searches only those that it has not seen before.
    """

    def __init__(self, keywords: Iterable[bytes]) -> None:
        # A keyword can occur only where its longest run of letters is inside a word.
        self._by_anchor: dict[bytes, set[bytes]] = defaultdict(set)
        # The shortest part is tested first, because the anchor is usually in another one.
        self._parts = {keyword: sorted(keyword.split(b"&"), key=len) for keyword in keywords}
        for keyword in self._parts:
            self._by_anchor[max(keyword.translate(_LETTERS).split(), key=len)].add(keyword)
        self._overlap = max(map(len, self._by_anchor))
        self._anchors = re.compile(_any_of(self._by_anchor))
        self._unrelated: set[bytes] = set()
        self._related: dict[bytes, list[bytes]] = {}
        self._remembered = 0

    def found_in(self, lowered: bytes) -> set[bytes]:
        """Return the keywords that occur in lower-case text."""
        possible: set[bytes] = set()
        for start in range(0, len(lowered), _CHUNK):
            words = lowered[start : start + _CHUNK + self._overlap].translate(_LETTERS).split()
            for word in set(words) - self._unrelated:
                possible.update(self._related.get(word) or self._learn(word))
        return {keyword for keyword in possible if -1 not in map(lowered.find, self._parts[keyword])}

    def _learn(self, word: bytes) -> list[bytes]:
        """Return and remember the keywords whose anchor is inside a word."""
        self._remembered += len(word)
        if self._remembered > _MAX_REMEMBERED:
            self._unrelated, self._related, self._remembered = set(), {}, 0
        if not self._anchors.search(word):
            self._unrelated.add(word)
            return []
        keywords = [keyword for anchor, several in self._by_anchor.items() if anchor in word for keyword in several]
        self._related[word] = keywords
        return keywords


def _any_of(words: Iterable[bytes]) -> bytes:
    """Return a pattern for any of the words. Grouping them by their first letter makes it several times faster."""
    rests: dict[bytes, list[bytes]] = defaultdict(list)
    for word in words:
        rests[word[:1]].append(word[1:])
    return b"|".join(b"%s(?:%s)" % (first, b"|".join(rest)) for first, rest in rests.items())


@cache
def all_signatures(products: Products) -> tuple[LinkSignature, ...]:
    """Return the signatures of the products and the shared ones, in the order in which they are tried."""
    signatures = *products.unread.signatures, *_configs(products.unread), *_charts(products)
    return tuple(sorted(signatures, key=lambda signature: signature.is_fallback))


def _configs(unread: Unread) -> Iterator[LinkSignature]:
    # After such a command, the broker runs something other than the checked text.
    yield LinkSignature(
        "the edit of a broker config",
        RENDER,
        ("script", "compose", "yaml"),
        (*unread.keywords, *unread.edited_keywords),
        rf"\b(?:sed +(?:-\w+ +)?-(?:\w*i|-in-place)|cat +[^\s<>]+ *>>).{{0,400}}?"
        rf"(?:{unread.configs}|{unread.edited_files})",
        is_command=True,
    )
    yield LinkSignature(
        what="the Terraform broker resource",
        help="write this file in HCL",
        kinds=("json",),
        keywords=(b'"resource"',),
        pattern=rf'"(?:{unread.terraform_types})"\s*:',
        context=r"\A.*\.(?:tf|tofu)\.json$",
    )
    yield LinkSignature(
        what="the broker or router resource",
        help=RENDER,
        kinds=MANIFESTS,
        keywords=unread.group_keywords,
        pattern=rf"{KIND}(?:{unread.kinds})\b",
        context=rf"""apiVersion"? *: *["']?(?:{unread.groups})/""",
    )
    yield LinkSignature(
        what="the broker config",
        help=RENDER,
        kinds=("yaml", "json", "template"),
        keywords=unread.keywords,
        pattern=rf"""(?<![\w/.-])(?:{unread.configs})["']? *:\s""",
        context=rf"{KIND}(?:ConfigMap|Secret|SealedSecret)\b|\A.*values",
    )
    context = rf"\A(?:{unread.configs})\."
    yield LinkSignature(
        what="the broker config",
        help=RENDER,
        kinds=("template",),
        keywords=unread.keywords,
        pattern=r"\S",
        context=context,
        is_fallback=True,
    )


def _charts(products: Products) -> Iterator[LinkSignature]:
    def signature(key: str, charts: str, context: str) -> LinkSignature:
        pattern = rf"""{key}: *["']?(?:[\w-]+/)?(?:{charts})["' ]*$"""
        return LinkSignature(
            what="the broker chart",
            help=RENDER,
            kinds=("yaml",),
            keywords=keywords,
            pattern=pattern,
            context=context,
            is_fallback=True,
        )

    keywords = tuple(chart.encode() for distribution in products.distributions for chart in distribution.charts)
    rendered = products.kubernetes.charts
    with_values = "|".join(chart.name for chart in products.kubernetes.values_charts) or "(?!)"
    yield signature(r"\b(?:name|chart)", rendered, r"\AChart\.yaml$|^helmCharts:")
    yield signature(r"\b(?:name|chart)", with_values, r"^helmCharts:")
    yield signature(r"\bchart", f"{rendered}|{with_values}", r"\Ahelmfile")
    # A client's release also names the broker, in `dependsOn` and in references to Secrets.
    # The release's own name counts only if its document names no chart.
    release_name = r"(?:(?<=^  )|(?<=^    ))(?!(?:.*\n(?!---)){1,40}? +chart: *[\w\"'.])"
    key = rf"(?:(?:{release_name}|\bchartRef:\s+(?:kind: \w+\s+)?)name|\bchart)"
    yield signature(key, f"{rendered}|{with_values}", r"^kind: HelmRelease")
