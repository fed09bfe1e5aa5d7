"""Locate the path and query of webhook URLs, where paging and chat services put their keys."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.findings.masking.settings import Range

#: A URL such as `https://example.com/a/${KEY}?b=1`, whose slashes may be escaped as in JSON. `host` is `example.com`,
#: and `rest` is `a/${KEY}?b=1`.
_URL = re.compile(r"""https?:(?:\\?/){2}(?P<host>[^\s"'`/?\\]{1,300}+)\\?/?(?P<rest>(?:\$\{[^{}\n]*+\}|[^\s"'`<])*+)""")
#: The end of the text before a URL that is the value of a webhook's setting. CloudFormation may put a function between.
_SETTING = re.compile(r"""(?i)(?:endpoint|hook[\w.-]{0,30})\\?["']?\s*+[:= ]\s*+(?:!Sub\s++)?\\?["']?\Z""")
_WEBHOOK_HOST = re.compile(r"(?:^|[.@-])(?:web)?hooks?[.-]")
#: A path segment that shows a webhook, as in `api/webhooks/1`, `hooks/abc` or `v2/integration/abc`.
_WEBHOOK_PATH = re.compile(r"(?:^|/)(?:webhook\w*|hooks?|integrations?)\\?/")
#: A queue's URL holds only an account and a name, and findings refer to it.
_QUEUE_HOST = re.compile(r"sqs[.-].*amazonaws\.com")
#: The number of characters before a URL in which its setting must start.
_CONTEXT = 100


def webhook_paths(text: str) -> Iterator[Range]:
    """Yield what follows the host of each URL that its setting, host or path shows to be a webhook."""
    for url in _URL.finditer(text):
        rest = url["rest"].rstrip(",;)]\\")
        if not rest or _QUEUE_HOST.match(url["host"]):
            continue
        is_setting = _SETTING.search(text, max(0, url.start() - _CONTEXT), url.start())
        if is_setting or _WEBHOOK_HOST.search(url["host"]) or _WEBHOOK_PATH.search(rest):
            yield url.start("rest"), url.start("rest") + len(rest)
