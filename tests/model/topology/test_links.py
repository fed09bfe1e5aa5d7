"""Tests duplicate links, self-links and references to links from colours."""

from __future__ import annotations

import pytest

from momlint.checking import Options, lint_bytes
from tests.model.topology.marks import expect, load_one


@pytest.mark.parametrize(
    "links",
    [
        "[{between: ⟪[1, 2]⟫}, {between: ⟦[1, 2]⟧}]",
        "[{between: ⟪[1, 2]⟫}, {between: ⟦[2, 1]⟧}]",
        "[{between: ⟪[1, 2]⟫}, {id: x, between: ⟦[1, 2]⟧}]",
        "[{id: x, between: ⟪[1, 2]⟫}, {between: ⟦[2, 1]⟧}]",
        "[{id: ⟪x⟫, between: [1, 2]}, {id: ⟦x⟧, between: [1, 2]}]",
        "[{id: ⟪x⟫, between: [1, 2]}, {id: ⟦x⟧, between: [2, 3]}]",
        "[{from: 1, to: ⟪2⟫}, {from: 1, to: ⟦2⟧}]",
        "[{between: ⟪[1, 2]⟫}, {from: 1, to: ⟦2⟧}]",
        "[{from: 2, to: ⟪1⟫}, {between: ⟦[1, 2]⟧}]",
        "[{id: ⟪1--2⟫, between: [2, 3]}, {between: ⟦[1, 2]⟧}]",
        "[{between: ⟪[1, 2]⟫}, {id: ⟦1--2⟧, between: [2, 3]}]",
    ],
)
def test_duplicate_links(links: str) -> None:
    """Report the later link, with the earlier one as a related location."""
    (problem,) = expect(f"momlint: 1\nbrokers: {{1: , 2: , 3: }}\nlinks: {links}\n", "MOM105")
    assert [other.message for other in problem.related] == ["the other link is declared here"]


@pytest.mark.parametrize(
    "links",
    [
        "[{id: x, between: [1, 2]}, {id: y, between: [1, 2]}, {id: z, between: [2, 1]}]",
        "[{from: 1, to: 2}, {from: 2, to: 1}]",
        "[{between: [1, 2]}, {between: [1, 3]}, {between: [2, 3]}]",
        "[{id: x, from: 1, to: 2}, {id: y, between: [1, 2]}]",
    ],
)
def test_distinct_links_are_not_duplicates(links: str) -> None:
    """Parallel links with unique ids and opposite one-way links are valid."""
    loaded = load_one(f"momlint: 1\nbrokers: {{1: , 2: , 3: }}\nlinks: {links}\n")
    assert loaded.problems == []


@pytest.mark.parametrize(
    ("links", "advice"),
    [
        ("[{id: x, between: [1, 2]}, {id: ⟦x⟧, between: [2, 1]}]", "remove one link, or give each parallel link"),
        ("[{id: x, between: [1, 2]}, {id: ⟦x⟧, between: [2, 3]}]", "give each link a unique `id`"),
        ("[{id: 1--2, between: [2, 3]}, {between: ⟦[1, 2]⟧}]", "rename the id: avoid ids that look like `a--b`"),
    ],
)
def test_name_collisions_and_duplicates_get_different_help(links: str, advice: str) -> None:
    (problem,) = expect(f"momlint: 1\nbrokers: {{1: , 2: , 3: }}\nlinks: {links}\n", "MOM105")
    assert problem.help.startswith(advice)


def test_each_further_link_is_a_finding() -> None:
    """Three parallel links without ids produce two findings."""
    expect(
        "momlint: 1\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}, {between: ⟦[1, 2]⟧}, {between: ⟦[1, 2]⟧}]\n",
        "MOM105",
        "MOM105",
    )


@pytest.mark.parametrize("link", ["{between: ⟦[1, 1]⟧}", "{from: 1, to: ⟦1⟧}", "{id: x, between: ⟦[1, '1']⟧}"])
def test_self_links(link: str) -> None:
    """Report the endpoints, but not a colour that refers to the dropped link."""
    text = f"momlint: 1\nbrokers: {{1: , 2: }}\nlinks: [{link}]\nfailures: {{colours: {{1: [1--1]}}}}\n"
    (problem,) = expect(text, "MOM106")
    assert "joins broker `1` to itself" in problem.message


def test_ids_of_links() -> None:
    """A link without an explicit id is named after its endpoints."""
    loaded = load_one(
        """
        momlint: 1
        brokers: {1: , 2: , 3: }
        links: [{between: [2, 1]}, {from: 3, to: 1}, {id: f, between: [2, 3], cost: 4}]
        """
    )
    assert loaded.problems == []
    assert loaded.topology is not None
    assert [(link.id, link.tail, link.head, link.one_way, link.cost) for link in loaded.topology.links] == [
        ("2--1", 1, 0, False, 1.0),
        ("3->1", 2, 0, True, 1.0),
        ("f", 1, 2, False, 4.0),
    ]


@pytest.mark.parametrize(
    ("item", "links", "brokers"),
    [
        ("1--2", (0,), ()),
        ("2--1", (0,), ()),
        ("f", (1,), ()),
        ("2--3", (1,), ()),
        ("1->3", (2,), ()),
        ("1--3", (2,), ()),
        ("3--1", (2,), ()),
        ("3--4", (3, 4), ()),
        ("4--3", (3, 4), ()),
        ("3->4", (3,), ()),
        ("4->3", (4,), ()),
        ("a--b--c", (5,), ()),
        ("a--b", (), (4,)),
        ("c--a--b", (5,), ()),
        ("2", (), (1,)),
    ],
)
def test_colour_members_resolve_to_links_and_brokers(
    item: str, links: tuple[int, ...], brokers: tuple[int, ...]
) -> None:
    """A member is a link id, a pair of endpoints in either order, a direction with ``->``, or a broker id."""
    loaded = load_one(
        f"""
        momlint: 1
        brokers: {{1: , 2: , 3: , 4: , a--b: , c: , west: }}
        links:
          - {{between: [1, 2]}}
          - {{id: f, between: [2, 3]}}
          - {{from: 1, to: 3}}
          - {{from: 3, to: 4}}
          - {{from: 4, to: 3}}
          - {{between: [a--b, c]}}
          - {{id: west, between: [west, 1]}}
        failures: {{colours: {{1: [{item}]}}}}
        """
    )
    assert loaded.problems == []
    assert loaded.topology is not None
    (colour,) = loaded.topology.colours
    assert (colour.failed_links, colour.failed_brokers) == (links, brokers)


def test_name_of_both_a_link_and_a_broker_is_ambiguous() -> None:
    loaded = load_one(
        """
        momlint: 1
        brokers: {1: , west: , north: }
        links:
          - {id: west, between: [west, 1]}
          - {between: [1, north]}
        groups: {g: [west]}
        failures: {colours: {n: [], a: [west, north], b: [g], c: [north, west]}}
        """
    )
    # Once for the group, once for the colours.
    assert [(problem.code, problem.span.start.line, problem.message) for problem in loaded.problems] == [
        ("MOM102", 6, "`west` is both a link and a broker, so it is unclear which of them fails"),
        ("MOM102", 7, "`west` is both a link and a broker, so it is unclear which of them fails"),
    ]
    assert [(related.span.start.line, related.message) for related in loaded.problems[0].related] == [
        (4, "the link `west`"),
        (2, "the broker `west`"),
    ]
    assert loaded.topology is not None
    assert [colour.incomplete for colour in loaded.topology.colours] == [False, True, True, True]


def test_unresolved_member_makes_a_colour_incomplete() -> None:
    loaded = load_one(
        """
        momlint: 1
        brokers: {1: , 2: }
        links: [{between: [1, 2]}]
        groups: {g: [nobody], h: 1--2}
        failures: {colours: {n: [], a: 1--2, b: [1--2, 7], c: [g], d: [h], e: [1--2], f: }}
        """
    )
    assert sorted(problem.code for problem in loaded.problems) == ["MOM102", "MOM102", "MOM104", "MOM104"]
    assert loaded.topology is not None
    found = {colour.name: colour.incomplete for colour in loaded.topology.colours}
    assert found == {"n": False, "a": True, "b": True, "c": True, "d": True, "e": False, "f": False}


@pytest.mark.parametrize(
    ("item", "code", "hint"),
    [
        ("1--3", "MOM108", "there is no link `1--3`"),
        ("1--9", "MOM108", "there is no link `1--9`"),
        ("2->1", "MOM108", "the link between `2` and `1` goes both ways: write `1--2`"),
        ("fibre-b--x", "MOM108", "there is no link `fibre-b--x`"),
        ("fibre-b", "MOM108", "there is no link `fibre-b`; did you mean `fibre-a`?"),
        ("7", "MOM104", "broker `7` is not declared"),
    ],
)
def test_unknown_colour_members(item: str, code: str, hint: str) -> None:
    """An unknown name is reported as a link if it resembles one, and otherwise as a broker."""
    (problem,) = expect(
        f"""
        momlint: 1
        brokers: {{1: , 2: , 3: }}
        links: [{{between: [1, 2]}}, {{id: fibre-a, between: [2, 3]}}]
        failures: {{colours: {{1: [], 2: [1--2, ⟦{item}⟧]}}}}
        """,
        code,
    )
    assert hint in problem.message


def test_one_finding_for_each_unknown_link() -> None:
    """Several colours that use the same unknown link share one finding."""
    (problem,) = expect(
        """
        momlint: 1
        brokers: {1: , 2: }
        links: [{between: [1, 2]}]
        failures: {colours: {1: [⟦1--3⟧], 2: [⟪1--3⟫], 3: [1--2, ⟪1--3⟫]}}
        """,
        "MOM108",
    )
    assert "(used in 3 places)" in problem.message


def test_ends_of_parallel_links_are_ambiguous() -> None:
    """The ambiguity is reported once, and all matching links fail."""
    loaded = load_one(
        """
        momlint: 1
        brokers: {1: , 2: }
        links: [{id: x, between: [1, 2]}, {id: y, between: [1, 2]}]
        failures: {colours: {1: [1--2], 2: [2--1], 3: [1--2], 4: [y]}}
        """
    )
    assert loaded.topology is not None
    assert [colour.failed_links for colour in loaded.topology.colours] == [(0, 1), (0, 1), (0, 1), (1,)]
    (problem,) = expect(
        """
        momlint: 1
        brokers: {1: , 2: }
        links: [⟪{id: x, between: [1, 2]}⟫, ⟪{id: y, between: [1, 2]}⟫]
        failures: {colours: {1: [⟦1--2⟧], 3: [1--2], 4: [y]}}
        """,
        "MOM108",
    )
    assert problem.message == "`1--2` can mean 2 links (`x`, `y`); all of them are taken to fail"


def test_a_duplicate_link_is_not_also_ambiguous() -> None:
    """Only the missing id is reported."""
    expect(
        """
        momlint: 1
        brokers: {1: , 2: }
        links: [{between: [1, 2]}, {between: ⟦[1, 2]⟧}]
        failures: {colours: {1: [1--2]}}
        """,
        "MOM105",
    )


def test_dropped_link_still_counts_as_declared() -> None:
    """A reference to a link with an unknown endpoint produces no second finding."""
    expect(
        """
        momlint: 1
        brokers: {1: , 2: }
        links: [{between: [1, ⟦9⟧]}, {id: x, between: [2, ⟪9⟫]}]
        failures: {colours: {1: [1--9], 2: [x], 3: [9--1]}}
        """,
        "MOM104",
    )


@pytest.mark.parametrize(
    ("links", "line", "how"),
    [
        (["{id: b--c, between: [a, b]}", "{between: [b, c]}"], 5, "this one by its brokers, another by its id"),
        (["{between: [b, c]}", "{id: b--c, between: [a, b]}"], 5, "this one by its id, another by its brokers"),
    ],
)
def test_id_collides_with_a_generated_link_name(links: list[str], line: int, how: str) -> None:
    """The links are distinct, so the help must not suggest removing one."""
    text = "momlint: 1\nbrokers: {a: , b: , c: }\nlinks:\n" + "".join(f"  - {link}\n" for link in links)
    (found,) = [
        finding for finding in lint_bytes(text.encode(), "e.yaml", Options()).findings if finding.code == "MOM105"
    ]
    assert found.span.start.line == line
    assert found.message == f"`b--c` can mean two links: {how}"
    assert "rename" in found.help
