"""Reports an ``include_dir`` that holds only an example of its bridge. The real file often has a password."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine
from momlint.readers.products.product import has_line
from momlint.source.files import Files


def report_examples(broker: BrokerBuilder, line: MosquittoLine, files: Files) -> None:
    """Report the example bridges in the folder that `line` includes. Raise `OSError` if one cannot be read."""
    for suffix in (".example", ".sample", ".dist"):
        for file in files.folder(broker.file, line.value, f".conf{suffix}"):
            if has_line(file.data, rb"connection[ \t]"):
                name = file.name.rpartition("/")[2]
                message = phrase("example-bridge", name=name)
                broker.incomplete(
                    line.at, message, f"if you use the bridge, create `{name.removesuffix(suffix)}` first"
                )
