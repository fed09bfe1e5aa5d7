"""Parses a RabbitMQ definitions file, which may be a template, into located values."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonInput, JsonObject
from momlint.readers.products.templates import RENDER, mask_template
from momlint.readers.products.text import read_text
from momlint.source import read_source
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.json_values import parse_json
from momlint.source.placeholders import PLACEHOLDER
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, folder_of

#: An export has about ten values for each queue or binding.
_MAX_VALUES: Final = 2_000_000
#: A template's expression inside a string may have quotes of its own, as in ``"${users["app"]}"``.
_QUOTED_KEY = r'\$\{[\w.]{1,100}\["[\w.-]{1,100}"\][\w.]{0,100}\}'
#: Matches a whole JSON string, such as ``"amqp://${HOST}"``, or a placeholder outside strings, such as ``${TTL}``.
_STRING_OR_PLACEHOLDER: Final = re.compile(rf'"(?:{_QUOTED_KEY}|[^"\\\n$]++|\$|\\.)*"?|' + PLACEHOLDER.pattern)


def parse_file(file: File, document: JsonInput) -> JsonObject | None:
    """Add a file to the broker and return its root object. Report the reason and return None if there is none."""
    broker = document.broker
    text, problems, is_text = read_text(file.data, file.name)
    number = document.at(Scalar("", PackagingFile(file.name, text, ""))).text
    broker.problems += problems
    if not is_text:
        return None
    masked, has_statements = mask_template(broker, number)
    document.partial |= has_statements
    content = _hide_placeholders(masked, file.name, document)
    if not _is_json(content, broker, number, is_template=has_statements or content != masked):
        return None
    source = PackagingFile(file.name, text if content == text.text else Text(content), folder_of(file.name))
    try:
        root = parse_json(Scalar(content, source, 0, len(content), content), _MAX_VALUES)
    except Invalid as error:
        broker.problems.append(error.problem)
        return None
    if isinstance(root, Table):
        return JsonObject(root, document, Scalar("", source))
    help_ = "export the definitions with `rabbitmqctl export_definitions`"
    broker.incomplete(At(0, 0, 0, 1, number), phrase("no-definitions-object"), help_)
    return None


def _hide_placeholders(content: str, file: str, document: JsonInput) -> str:
    """Replace each placeholder outside a string with a padded zero, and record it in `document`."""

    def hide(match: re.Match[str]) -> str:
        if match[0].startswith('"'):
            return re.sub(_QUOTED_KEY, lambda key: key[0].replace('"', "'"), match[0])
        document.unquoted[file, match.start()] = match[0]
        return "0".ljust(len(match[0]))

    return _STRING_OR_PLACEHOLDER.sub(hide, content) if PLACEHOLDER.search(content) else content


def _is_json(content: str, broker: BrokerBuilder, number: int, *, is_template: bool) -> bool:
    """Check the syntax with Python's strict parser, and report errors and repeated keys."""
    file, text = broker.texts[number]
    # The hook records whether each object repeats a key. The values are discarded, so `len` stands in for `int`.
    repeats: set[bool] = set()
    try:
        json.loads(content, parse_int=len, object_pairs_hook=lambda pairs: repeats.add(len(dict(pairs)) < len(pairs)))
    except json.JSONDecodeError as error:
        line, column = text.place(error.pos)
        at = At(line, column, line, column + 1, number)
        if is_template:
            broker.incomplete(at, phrase("unrendered-json"), RENDER)
        else:
            message = phrase("invalid-json", initial=error.msg[:1].lower(), rest=error.msg[1:])
            broker.report("MOM101", at, message, "fix this error; the file is not checked until then")
        return False
    except RecursionError:
        help_ = "check that this is a RabbitMQ definitions file"
        broker.report("MOM101", At(0, 0, 0, 1, number), phrase("json-too-deep"), help_)
        return False
    if True in repeats:
        # JSON is a subset of YAML, whose reader locates both occurrences.
        problems = read_source(content.replace("\t", " ").encode(), file).problems
        broker.problems += [replace(problem, file=file) for problem in problems if problem.code == "MOM103"]
    return True
