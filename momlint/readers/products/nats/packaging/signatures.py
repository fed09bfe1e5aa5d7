"""Recognises NATS links in input that has no reader."""

from __future__ import annotations

from momlint.readers.formats.packaging import (
    DESCRIBE,
    FILLED,
    KEY,
    LAUNCHERS,
    MANIFESTS,
    PACKAGED,
    RENDER,
    LinkSignature,
)

SIGNATURES = (
    LinkSignature(
        what="the NATS routes",
        help=RENDER,
        kinds=LAUNCHERS,
        keywords=(b"-routes",),
        pattern=r"(?<![\w-])--?routes\b",
        context=r"nats(?:-route)?://|nats-(?:streaming-)?server|gnatsd|\bnats:",
        is_command=True,
    ),
    LinkSignature(
        "the NATS routes, gateways or leaf nodes",
        RENDER,
        PACKAGED,
        (b"remotes&leaf", b"gateways", b"routes&nats", b"routes&222"),
        rf"""\b(?i:leaf(?:_?nodes?)?)\\?["']?[ \t]*[:={{](?s:.{{0,2000}}?)\bremotes(?:{FILLED}| *\[)"""
        rf"|(?<![\w-])(?:remotes|gateways|routes)(?:{FILLED}| *\[)(?s:.{{0,200}}?)\bnats-(?:route|leaf)://"
        r"""|\b(?:gateway|cluster)\\?"?[ \t]*[:={](?s:.{0,2000}?)\b(?:gateways|routes)\\?"?[ \t:=]*"""
        r"""(?:\[[^\]]{0,200}?|\n *-.{0,200}?(?:\n[ -]+urls?:[\s-]*.{0,200}?)?)(?:nats://|:[67]222)""",
    ),
    LinkSignature(
        what="the NATS routes or gateways",
        help=RENDER,
        kinds=("template", "script", "suffixed"),
        keywords=(b"gateways", b"routes"),
        pattern=r"^[ \t]*(?:cluster|gateway)[ :=]*\{(?s:.{0,2000}?)^[ \t]*(?:routes|gateways)[ :=]*[\[${]",
        context=r"nats|[467]222|jetstream",
    ),
    LinkSignature(
        what="the JetStream mirror or source",
        help=DESCRIBE,
        kinds=MANIFESTS,
        keywords=(b'"retention"', b"jetstream", b"max_msgs", b"$js.", b'"storage"', b"filter_subject"),
        pattern=rf"""\b(?:mirror|sources?)(?:{FILLED}\s*[\[{{-]|: *\n +(?:name|external|filter)| *\{{)""",
        context=r"""jetstream\.nats\.io/|"jetstream_stream"|"retention" *: *"(?:limits|interest|workqueue)"|"""
        r'"max_msgs"|\$JS\.|"filter_subject"|"storage" *: *"(?:file|memory)"',
    ),
    LinkSignature(
        "the JetStream mirror or source",
        DESCRIBE,
        PACKAGED,
        (b"--mirror", b"--source"),
        r"\bnats\b.{0,200}?\b(?:stream|str|s|kv) +(?:add|create|edit|update)\b.{0,600}?--(?:mirror|source)\b",
        is_command=True,
    ),
    LinkSignature(
        what="the JetStream republishing",
        help=DESCRIBE,
        kinds=PACKAGED,
        keywords=(b"republish",),
        pattern=rf"""\brepublish[_-]destination\b(?! *=[ \r]*$)|\brepublish{KEY}[\s{{"]*(?:src|source|dest|headers)""",
        context=r'\bnats\b|jetstream|"subjects"',
    ),
    LinkSignature(
        "the NATS links of the `helm` command",
        "move these settings to a values file",
        ("script",),
        (b"--set&nats",),
        r"""--set[\w-]*[ =]+\S{0,300}?\b(?:leafnodes|gateway|cluster)\.(?:merge\.)?(?:remotes|gateways|routes)\b""",
        is_command=True,
    ),
)
