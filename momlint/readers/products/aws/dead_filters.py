"""Finds the filters that no message can reach and match.

`Publishers` decides whether any link into a topic or bus can bring a message that passes a given filter. A query for
each pair of filters would be slow on a bus with many rules. The incoming links are therefore indexed by the prefixes
that their filters require of envelope fields such as ``source``. Only links with compatible prefixes are queried.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.products.aws.filters.fields import ENVELOPE
from momlint.readers.products.aws.filters.model import MessagePattern, Test, TextTest
from momlint.readers.products.aws.filters.solving import SERVICE_EVENT, find_example
from momlint.readers.products.aws.link_problems import link_gap
from momlint.readers.products.aws.model import AwsFilter, AwsLink
from momlint.readers.products.aws.paths import example_for
from momlint.readers.products.aws.wrappers import Wrapper, reading_of, wrapper_of

_CONTRADICTION = phrase("aws-contradiction"), "correct the filter; `momlint trace --message` tests it on a message"

#: Follows the text of an exact value, so that the value is no prefix of a longer one.
_END = "\0"
#: The result of `example_for` when it has proved that no message passes.
_NOTHING = ("", True)


def filter_problems(link: AwsLink, publishers: Publishers) -> Iterator[Problem]:
    """Check the filter of a link. `publishers` are the links into its source."""
    selector, source = link.selector, link.source
    if selector is None:
        return
    answer = find_example([selector.pattern], event=source.kind == "bus")
    if answer.message is None and not answer.impossible:
        yield link_gap(link, answer.why, (selector.at.related("the filter"),))
        return
    cause = _CONTRADICTION if answer.impossible else _why_nothing_arrives(link, selector, publishers)
    if cause:
        owner = link.sender if link.sender and source.kind == "bus" else link.target
        reason, help_ = cause
        message = phrase("aws-dead-filter", owner=owner.title, why=reason)
        yield Problem("MOM805", selector.at.span, message, help_, file=selector.at.source.file)


def _why_nothing_arrives(link: AwsLink, selector: AwsFilter, publishers: Publishers) -> tuple[str, str] | None:
    """Return why no message that a filter accepts reaches it, and the advice."""
    source = link.source
    is_open = source.is_external or source.opening or source.has_unknown_publishers
    if is_open or publishers.may_pass(link):
        return None
    # An application elsewhere may publish anything, except an event of an AWS service.
    if source.kind == "bus" and not source.policies and find_example([selector.pattern], [SERVICE_EVENT]).impossible:
        help_ = "move the rule to the default bus, or add a rule there that forwards these events"
        return phrase("aws-service-events", bus=source.title), help_
    if source.kind != "topic" or publishers.senders != {"rule"}:
        return None
    if selector.reads == "attributes":
        help_ = "filter on the event's fields, with the scope `MessageBody`"
        return phrase("aws-no-attributes", topic=source.title), help_
    return phrase("aws-rules-differ", topic=source.title), "widen the filter, or the pattern of a rule"


class Publishers:
    """The links into one resource."""

    def __init__(self, links: Sequence[AwsLink]) -> None:
        self._links = links

    def may_pass(self, link: AwsLink) -> bool:
        """Return whether a message that one of the links brings may pass the filter of `link`."""
        candidates = (publisher for group in self._groups for publisher in group.candidates(link))
        return any(example_for([publisher, link]) != _NOTHING for publisher in candidates)

    @cached_property
    def senders(self) -> set[str]:
        """Return the kinds of the senders. A link without one gives an empty string."""
        return {link.sender.kind if link.sender else "" for link in self._links}

    @cached_property
    def _groups(self) -> list[_Group]:
        alike: dict[tuple[str, Wrapper], list[AwsLink]] = defaultdict(list)
        for link in self._links:
            alike[link.source.kind, wrapper_of(link)].append(link)
        return [_Group(links) for links in alike.values()]


class _Group:
    """Links from one kind of source that wrap their messages alike. Bit n of a mask stands for link n."""

    def __init__(self, links: Sequence[AwsLink]) -> None:
        self._links = links
        self._source = links[0].source.kind
        # Any other field may be an array that holds a value for each of two filters.
        self._indexes = {field: _Index() for field in ENVELOPE} if self._source == "bus" else {}
        for number, link in enumerate(links):
            pattern = reading_of([link]).possible
            for field, index in self._indexes.items():
                for start in _starts(pattern, field):
                    index.add(start, 1 << number)

    def candidates(self, link: AwsLink) -> Iterator[AwsLink]:
        """Yield the links whose filters are not known to exclude that of `link`."""
        pattern = reading_of([self._links[0], link]).possible
        if find_example([pattern], event=self._source == "bus", attributes=self._source == "topic").impossible:
            return
        mask = (1 << len(self._links)) - 1
        for field, index in self._indexes.items():
            overlapping = 0
            for start in _starts(pattern, field):
                overlapping |= index.overlapping(start)
            mask &= overlapping
        # Yield the link of each set bit, from the lowest up.
        while mask:
            lowest = mask & -mask
            yield self._links[lowest.bit_length() - 1]
            mask ^= lowest


class _Index:
    """Bit masks of links, by the known prefix of a string.

    Two tests can accept the same string only if one prefix extends the other.
    """

    def __init__(self) -> None:
        #: The links whose prefix equals the key, and those whose prefix is longer and starts with the key.
        self._at: dict[str, int] = defaultdict(int)
        self._extending: dict[str, int] = defaultdict(int)

    def add(self, start: str, mask: int) -> None:
        self._at[start] |= mask
        for length in range(len(start)):
            self._extending[start[:length]] |= mask

    def overlapping(self, start: str) -> int:
        mask = self._extending.get(start, 0)
        for length in range(len(start) + 1):
            mask |= self._at.get(start[:length], 0)
        return mask


def _starts(pattern: MessagePattern, field: str) -> set[str]:
    """Return the possible prefixes of a field's value in the messages that match a pattern."""
    if not pattern.filters:
        return {""}
    starts = set()
    for conditions in pattern.filters[0]:
        tests = next((condition.tests for condition in conditions if condition.field == field), None)
        starts |= {""} if tests is None else {_start(test) for test in tests}
    return starts


def _start(test: Test) -> str:
    if not isinstance(test, TextTest) or test.ignore_case:
        return ""
    return test.head + _END if len(test.parts) == 1 and not test.is_symbolic else test.head
