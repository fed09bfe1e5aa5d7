"""Recognises the calls of the Kafka Connect API that affect replication."""

from __future__ import annotations

import re

from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.setups import Api, keys_in
from momlint.source.values import Scalar, Table

#: Matches ``/connectors``, ``/connectors/NAME`` or ``/connectors/NAME/config``. The group omits the first slash.
#: ``/api/v5/connectors`` belongs to the API of EMQX.
_PATH = re.compile(r"(?<!/api/v5)/(connectors(?:/[^/]+(?:/(?:config|pause|stop|resume))?)?)$")


class _ConnectApi(Api):
    product = "mm2"

    def find_path(self, path: str, *, has_unknown_base: bool) -> re.Match[str] | None:
        return _PATH.search(path)

    def accepts(self, path: str, context: str, *, has_body: bool) -> bool:
        return not has_body or re.search("mirror|mm2|replicator", context) is not None

    def name_of(self, request: ApiRequest) -> str:
        if len(request.path) > 1:
            return request.path[1].value
        name = request.body.get("name") if isinstance(request.body, Table) else None
        return name.value if isinstance(name, Scalar) else ""

    def may_link(self, request: ApiRequest) -> bool:
        return any(key.startswith("source.cluster.") for key in keys_in(request.body))


API = _ConnectApi()
