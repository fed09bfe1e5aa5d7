"""Converts the expression nodes of the HCL syntax tree."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from tree_sitter import Node

from momlint.base.phrasing import phrase
from momlint.readers.formats.terraform.templates import TemplateConverter
from momlint.readers.formats.terraform.tree import Expression, HclTree, children
from momlint.source.values import Invalid, PackagingFile, Scalar

_WRAPPERS = ("literal_value", "collection_value", "template_expr", "operation", "for_expr")
_TEMPLATES = ("string_lit", "quoted_template", "heredoc_template")
_CONSTANTS = {"true": True, "false": False, "null": None}
_MARKER = "END_OF_MOMLINT_TEMPLATE"


def convert(tree: HclTree, node: Node, depth: int = 0) -> Expression:
    """Convert a node. Raise `Invalid` if it is nested too deeply."""
    tree.check_depth(node, depth)
    parts = children(node)
    while node.type in _WRAPPERS or (node.type == "expression" and len(parts) == 1):
        node = parts[0]
        parts = children(node)
    if node.type == "expression":
        return _term(tree, parts, depth)
    inner = partial(convert, tree, depth=depth + 1)
    if node.type in _TEMPLATES:
        return TemplateConverter(tree, node, inner).expression()
    at = tree.at(node)
    match node.type:
        case "numeric_lit" | "bool_lit" | "null_lit":
            return Expression("constant", at, (_constant(at),))
        case "variable_expr":
            return Expression("name", at, (at.value.strip(),))
        case "tuple":
            return Expression("tuple", at, tuple(map(inner, children(node, "expression"))))
        case "object":
            pairs = (children(entry, "expression") for entry in children(node, "object_elem"))
            return Expression("object", at, tuple((_key(inner(key)), inner(value)) for key, value in pairs))
        case "function_call":
            members = [child for group in children(node, "function_arguments") for child in group.children]
            arguments = [inner(child) for child in members if child.type == "expression"]
            expands = any(child.type == "ellipsis" for child in members)
            return Expression("call", at, (tree.at(parts[0]).value, arguments, expands))
        case "unary_operation":
            return Expression("operation", at, (f"unary {parts[0].type}", _term(tree, parts[1:], depth)))
        case "binary_operation":
            sign = next(index for index, part in enumerate(parts) if not part.is_named and part.type not in "()")
            left, right = _term(tree, parts[:sign], depth), _term(tree, parts[sign + 1 :], depth)
            return Expression("operation", at, (parts[sign].type, left, right))
        case "conditional":
            return _conditional(at, *map(inner, children(node, "expression")))
        case "for_tuple_expr" | "for_object_expr":
            return _comprehension(tree, node, depth + 1)
    raise Invalid(at, phrase("invalid-hcl"))


def parse_template(source: PackagingFile) -> Expression:
    """Parse a template file. Raise `Invalid` for a syntax error."""
    tree = HclTree(source, f"template = <<{_MARKER}\n", f"\n{_MARKER}")
    node = tree.root
    for kind in ("body", "attribute", "expression", "template_expr", "heredoc_template"):
        if len(found := children(node, kind)) != 1:
            raise Invalid(Scalar("", source), phrase("invalid-template"))
        node = found[0]
    return TemplateConverter(tree, node, partial(convert, tree)).expression(whole_file=True)


def _constant(at: Scalar) -> float | None:
    text = at.value.strip()
    if text in _CONSTANTS:
        return _CONSTANTS[text]
    try:
        return int(text) if text.isdigit() else float(text)
    except ValueError as error:
        raise Invalid(at, phrase("invalid-number")) from error


def _key(key: Expression) -> Expression:
    return key._replace(kind="constant") if key.kind == "name" else key


def _conditional(at: Scalar, condition: Expression, chosen: Expression, otherwise: Expression) -> Expression:
    """Build a conditional. The grammar groups ``a ? b : c ? d : e`` to the left, and HCL groups it to the right."""
    if condition.kind != "conditional":
        return Expression("conditional", at, (condition, chosen, otherwise))
    *first, last = condition.operands
    return Expression("conditional", at, (*first, _conditional(at, last, chosen, otherwise)))


def _comprehension(tree: HclTree, node: Node, depth: int) -> Expression:
    def operands(*parents: Node) -> list[Expression]:
        return [convert(tree, expression, depth) for parent in parents for expression in children(parent, "expression")]

    intro = children(node, "for_intro")[0]
    names = [tree.at(identifier).value for identifier in children(intro, "identifier")]
    conditions, groups = operands(*children(node, "for_cond")), bool(children(node, "ellipsis"))
    return Expression("comprehension", tree.at(node), (names, *operands(intro), operands(node), conditions, groups))


def _term(tree: HclTree, nodes: Sequence[Node], depth: int) -> Expression:
    """Convert an operand with its parentheses, attributes, indices and splats."""
    first, *rest = (part for part in nodes if part.is_named)
    base = convert(tree, first, depth + 1)
    if len(nodes) == 1:
        return base
    at = tree.between(tree.offset(nodes[0].start_byte), tree.offset(nodes[-1].end_byte))
    steps = list(_steps(tree, rest, depth + 1))
    tree.check_depth(first, len(steps))
    while "end" in steps:
        index = steps.index("end")
        base, steps = Expression("traversal", at, (base, steps[:index])), steps[index + 1 :]
    return Expression("traversal", at, (base, steps))


def _steps(tree: HclTree, nodes: Sequence[Node], depth: int, *, legacy: bool = False) -> Iterator[Expression | str]:
    """Yield keys, ``*`` for a splat, and ``end`` where brackets end the legacy splat ``.*``."""
    for node in nodes:
        inner = children(node)[-1]
        if node.type == "splat":
            yield "*"
            yield from _steps(tree, children(inner)[1:], depth, legacy=inner.type == "attr_splat")
        elif inner.type == "new_index":
            if legacy:
                yield "end"
            yield convert(tree, children(inner, "expression")[0], depth)
        else:
            at = tree.at(inner)
            yield Expression("constant", at, (at.value.strip(". \t\r\n"),))
