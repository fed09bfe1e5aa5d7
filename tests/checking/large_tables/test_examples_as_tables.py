"""Forces classes and several slices on the bridged files of the rules' examples and of the table of claims."""

import re

import pytest
import yaml

from momlint.model.facts.forwarding import FORWARDING
from tests.checking.large_tables.as_tables import write_as_tables
from tests.checking.large_tables.comparing import check_file, differences_in_one_process
from tests.claims.table import Gap, Limit, explained, witnesses
from tests.support.paths import CHECKOUT

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]

#: The reasons of "What prevents classes" in the manual. Any other fallback would hide a fault of the classes.
STATED_REASONS = re.compile(
    r"it has (the key `\w+`|specifications|publications or subscriptions|JetStream streams)|a broker has a prefix"
    r"|the link .* replaces whole names|a prefix of the link .* ends inside a level|a topic starts with `\$`"
    r"|a row gives names that differ in|in `arrives_as` ends inside a level|may match the topics of a written entry"
)


def is_bridged(document):
    routing = document.get("routing") or {}
    product = FORWARDING.get(routing.get("product"))
    return "brokers" in document and (product.protocol if product else routing.get("protocol")) == "relay"


def example_texts():
    for path in sorted((CHECKOUT / "tests/rules").glob("MOM*/*.yaml")):
        yield f"{path.parent.name}-{path.stem}", path.read_text(encoding="utf-8")
    for cell, content in explained().items():
        if isinstance(content, Gap | Limit):
            yield f"{cell.key} and {cell.claim}", content.file


def bridged_files():
    """Return each distinct file with its name."""
    documents = {f"{cell.key} and {cell.claim}": document for cell, document in witnesses().items()}
    for name, text in example_texts():
        if re.search(r"^routing:", text, re.MULTILINE):
            documents[name] = yaml.safe_load(text)
    distinct = {repr(document): (name, document) for name, document in documents.items() if is_bridged(document)}
    return [pytest.param(document, id=name) for name, document in distinct.values()]


@pytest.mark.parametrize("document", bridged_files())
@pytest.mark.sample(10)
def test_classes_agree_with_the_ordinary_check_or_say_why_not(document):
    write_as_tables(document)
    report = check_file(units_per_slice=1, engine="graph")
    if report.proof.without_classes:
        assert STATED_REASONS.search(report.proof.without_classes[0])
    else:
        assert differences_in_one_process(report, engine="graph") == {}
