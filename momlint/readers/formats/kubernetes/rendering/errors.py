"""Masks the values in a renderer's error message.

The message can quote any value, in any encoding. A word is therefore shown only if it belongs to the renderer's own
wording, to the wording of a template, or to the name of a setting.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings.masking.text import MASK, find_secrets

_MAX_REASON = 400
#: The words of the usual errors of Helm, Kustomize, Go templates and the YAML parser.
_VOCABULARY = frozenset(
    """
    a accumulating accumulation add after alias allowed already an anchor and any apiversion are arg args argument array
    assignment associated at bad be before beginning between big block bool boolean build but bytes call calling can
    can't cannot character characters chart charts checking closing colon command component concrete constraint context
    convert convertible converting could current decode default define defined delimiter dependencies dependency
    deprecated destination dict did digit directive directories directory document does duplicate either else empty end
    entries eof equal error errors escape evaluate evaluating exceeded executable executing execution exist expected
    extra fail failed few field file find first flag float64 following for format found from function give given got
    greater has have helm id identifier illegal improper in include incompatible indentation index indicator inside
    install installable instead int integer interface into invalid is it iterate json key kind kubernetes kubeversion
    kustomization label len length less level library limit line list load loading longer looking loop lower many map
    mapping match matches maximum may merging metadata method missing more multiple must name need needs nested new nil
    no node not null number object of on only opening operand operator option or out outside over overwrite paren parse
    parsing patch path permission pointer present provided quote quoted range read reading recursed reference referenced
    reflect regex registered release replacement required requires resource resources right root same scalar scanning
    schema security selected selector sequence set should slice source space specifications start stream string struct
    such supported symbol syntax tab table target template templates than that the this to token too tpl type types
    unable unclosed undefined unexpected unique unknown unmarshal unmarshaling unsupported unterminated untyped use used
    using valid validation value values variable version want was when where which while with within without wrong yaml
    zero subchart unpacking
    """.split()  # noqa: SIM905
)
_WORD = re.compile(r"""(?:line \d+\b|can't|[^\s"'`()<>,;])+""")
#: A location or a separator, such as ``line 3:``, ``templates/mq.yaml:12:5:``, ``.Values.mq.port`` or ``-``.
_HARMLESS = re.compile(
    r"line \d+:?|[\w./-]+\.(?:ya?ml|json|tpl|txt|conf|env)(?::\d+){0,2}:?"
    r"|\$?\.(?:Values|Release|Chart|Files)[\w.]*:?|[:|=-]+|\{\}"
)
#: A word, or the dotted name of a setting.
_NAME = re.compile(r"[A-Za-z][A-Za-z_-]*(?:\.[A-Za-z][\w-]*)*")
_KEY = re.compile(r"(?m)^[ -]*([\w.-]+):(?!\S)")
#: The whole message for a chart that refuses the Kubernetes version. It quotes only versions.
_KUBE_VERSION = re.compile(
    r"chart requires kubeVersion: [\dvx.*<>=!~^|, +-]+ which is incompatible with Kubernetes [\dv.]+"
)


def reason(errors: str, files: Mapping[str, bytes], arguments: Sequence[str] = ()) -> str:
    """Return the first error in `errors`. The program has read the `files`, and got the `arguments`."""
    if re.search("out of memory|cannot allocate memory", errors):
        return phrase("out-of-memory")
    message = " ".join(errors.split("Error: ", 1)[-1].partition("\n\n")[0][:10_000].split())
    if _KUBE_VERSION.fullmatch(message):
        return message[:_MAX_REASON]
    texts = {path: data.decode("utf-8", "replace") for path, data in files.items()}
    inputs = (*texts.values(), *arguments)
    secrets = {text[start:end].strip("\"'").lower() for text in inputs for start, end in find_secrets(text)}
    wording = _VOCABULARY | _own_words(texts)

    def shown(word: re.Match[str]) -> str:
        bare = word[0].strip(":.!?-").lower()
        is_known = all(part in wording for part in re.split(r"[./=]", bare)) or _HARMLESS.fullmatch(word[0])
        return word[0] if is_known and bare not in secrets else MASK

    # Go prints a whole mapping or list in brackets.
    message = _WORD.sub(shown, re.split(r"\{(?!\})|\[(?!no)", message.replace("interface {}.", "the field "))[0])
    return re.sub(r"\*{3}(?: \*{3})+", MASK, message)[:_MAX_REASON].strip() or phrase("no-reason-given")


def _own_words(texts: Mapping[str, str]) -> set[str]:
    """Return the words of the templates, the names of the files, and the keys of the values, in lower case."""
    names = []
    for path, text in texts.items():
        names += re.split(r"[/.]", path)
        if "/templates/" in path:
            # A word that touches a digit or a sign may be part of a password.
            words = (word.strip(":.!?-") for word in _WORD.findall(text.replace("\\n", " ")))
            names += (word for word in words if all(map(_NAME.fullmatch, re.split("[/=]", word))))
        else:
            names += _KEY.findall(text)
    return {part for name in names for part in re.split(r"[./=]", name.lower())}
