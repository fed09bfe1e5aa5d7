"""Runs the statements of a Jinja template. `RenderedFile` does that for a file that no Ansible task installs.

Jinja's compiler cannot track locations or continue after an unknown condition, so this module walks the syntax tree.
Output that depends on an unknown condition or loop stays inside an ``{% if %}`` block. The product reader then decides
whether that block can affect routing.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate
from typing import Any, NamedTuple

from jinja2 import nodes

from momlint.base.phrasing import phrase
from momlint.source.jinja.expressions import JinjaEvaluator, JinjaScope, Lookup, Macro, VariableDefinitions
from momlint.source.jinja.limits import MAX_DEPTH, RenderingLimitExceeded, check_size
from momlint.source.jinja.parsing import JinjaTemplate, Options, parse, part_of, whole_file
from momlint.source.jinja.sandbox import Sandbox
from momlint.source.jinja.unknown import UndefinedVariable, UnknownTemplateValue, truth, unknown_name
from momlint.source.values import Invalid, PackagingFile, Scalar

UNKNOWN_START, UNKNOWN_END, UNKNOWN_TEXT = "{% if unknown: ", "{% endif %}", "{% include unknown %}\n"


class OutputPiece(NamedTuple):
    """Output that comes from the range `start` to `end` of a template. A `literal` piece is a copy of that range."""

    text: str
    template: Scalar
    start: int
    end: int
    literal: bool = False
    #: The value of the variable that the piece prints, where it is written.
    definition: Scalar | None = None


class Renderer(JinjaEvaluator):
    """Renders templates. `load` returns an included template, or None. Methods raise `Invalid` at a limit."""

    def __init__(
        self,
        sandbox: Sandbox,
        load: Callable[[str], Scalar | None] = lambda _: None,
        options: Options = (),
        definitions: VariableDefinitions | None = None,
    ) -> None:
        super().__init__(sandbox, definitions)
        self._load = load
        self._options = options
        self._depth = 0

    def render(self, text: Scalar, lookup: Lookup) -> list[OutputPiece]:
        """Return the output of a template."""
        pieces, size = [], 0
        try:
            template = parse(text, self._options)
            for piece in self._block(template.body, template, JinjaScope(lookup)):
                size += len(piece.text)
                check_size(size)
                pieces.append(piece)
        except (RenderingLimitExceeded, RecursionError) as error:
            raise _refusal(text, error) from error
        if text.value.endswith("\n") and not _joined(pieces).endswith("\n"):  # Ansible keeps the last line break.
            pieces.append(OutputPiece("\n", text, len(text.value) - 1, len(text.value), literal=True))
        return pieces

    def value(self, text: Scalar, lookup: Lookup) -> Any:
        """Return the value of a template. A single expression keeps its type."""
        try:
            match parse(text._replace(value=text.value.rstrip("\n"))).body:
                case [nodes.Output(nodes=[only])] if not isinstance(only, nodes.TemplateData):
                    value = self.evaluate(only, lookup)
                    self.sandbox.budget.measure(value)
                    if definition := self.definition(only, lookup):
                        self.definitions.add_reference(text, definition)
                    copy = str(value) if isinstance(value, str) else _with_lists(value)
                    self.definitions.add_copy(value, copy)
                    return copy
        except (RenderingLimitExceeded, RecursionError) as error:
            raise _refusal(text, error) from error
        output = _joined(self.render(text, lookup))
        return UnknownTemplateValue("an unknown condition") if UNKNOWN_START in output else output

    def _block(self, body: Sequence[nodes.Node], template: JinjaTemplate, scope: JinjaScope) -> Iterator[OutputPiece]:
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise RenderingLimitExceeded(phrase("too-deep", limit=MAX_DEPTH))
        self.sandbox.budget.spend(1 + len(body))
        for node in body:
            yield from self._statement(node, template, scope)
        self._depth -= 1

    def _statement(self, node: nodes.Node, template: JinjaTemplate, scope: JinjaScope) -> Iterator[OutputPiece]:
        match node:
            case nodes.Output():
                yield from (self._output(child, template, scope) for child in node.nodes)
            case nodes.If():
                yield from self._branches([node, *node.elif_], node.else_, template, scope)
            case nodes.For():
                yield from self._loop(node, template, scope)
            case nodes.Assign():
                self._assign(
                    node.target,
                    UnknownTemplateValue(self.doubt) if self.doubt else self.evaluate(node.node, scope),
                    scope,
                    self.definition(node.node, scope),
                )
            case nodes.AssignBlock() | nodes.FilterBlock():
                text = _joined(self._block(node.body, template, JinjaScope(scope)))
                value = self.evaluate(node.filter, JinjaScope(scope, {"": text})) if node.filter else text
                if isinstance(node, nodes.AssignBlock):
                    self._assign(node.target, UnknownTemplateValue(self.doubt) if self.doubt else value, scope)
                else:
                    yield OutputPiece(self.text(value), template.text, *template.tag(node))
            case nodes.ExprStmt():
                self.evaluate(node.node, scope)
            case nodes.Macro():
                scope.names[node.name] = (
                    UnknownTemplateValue(self.doubt) if self.doubt else self._macro(node, template, scope)
                )
            case nodes.With():
                inner = JinjaScope(scope)
                for target, expression in zip(node.targets, node.values, strict=True):
                    self._assign(target, self.evaluate(expression, scope), inner)
                yield from self._block(node.body, template, inner)
            case nodes.Block():
                yield from self._block(node.body, template, JinjaScope(scope))
            case nodes.Include() | nodes.Import() | nodes.FromImport():
                yield from self._include(node, template, scope)
            case _:
                yield OutputPiece(UNKNOWN_TEXT, template.text, *template.tag(node))

    def _output(self, node: nodes.Node, template: JinjaTemplate, scope: JinjaScope) -> OutputPiece:
        if isinstance(node, nodes.TemplateData):
            return OutputPiece(
                self.text(node.data), template.text, node.lineno, node.lineno + len(node.data), literal=True
            )
        self.sandbox.budget.measure(value := self.evaluate(node, scope))
        text = self.text(_with_lists(value))
        return OutputPiece(text, template.text, *template.tag(node), definition=self.definition(node, scope))

    def _branches(
        self, branches: list[nodes.If], otherwise: list[nodes.Node], template: JinjaTemplate, scope: JinjaScope
    ) -> Iterator[OutputPiece]:
        for index, branch in enumerate(branches):
            condition = self.evaluate(branch.test, scope)
            if truth(condition) is None:
                bodies = [*(later.body for later in branches[index:]), otherwise]
                yield from self._uncertain(condition, branch, bodies, template, scope)
                return
            if condition:
                otherwise = branch.body
                break
        yield from self._block(otherwise, template, scope)

    def _uncertain(
        self,
        cause: object,
        node: nodes.Node,
        bodies: list[list[nodes.Node]],
        template: JinjaTemplate,
        scope: JinjaScope,
    ) -> Iterator[OutputPiece]:
        """Render all `bodies` of a statement that the unknown value `cause` decides, inside one ``{% if %}`` block."""
        before, self.doubt = self.doubt, unknown_name(cause) or "an invalid loop"
        texts = [_joined(self._block(body, template, scope)) for body in bodies if body]
        name, self.doubt = self.doubt, before
        if "".join(texts).strip():
            text = "{% else %}".join(texts)
            line_end = "\n" if text.rstrip(" \t").endswith("\n") else ""
            yield OutputPiece(
                f"{UNKNOWN_START}{name} %}}{text}{UNKNOWN_END}{line_end}", template.text, *template.tag(node)
            )

    def _loop(self, node: nodes.For, template: JinjaTemplate, scope: JinjaScope) -> Iterator[OutputPiece]:
        """Render a ``for`` loop. A loop over an unknown value has one uncertain iteration, with an unknown item."""
        items = self.evaluate(node.iter, scope)
        if isinstance(node.iter, nodes.Name) and isinstance(items, str) and items and not unknown_name(items):
            # The template expects a list, and the characters of a string would give false errors.
            items = UnknownTemplateValue(node.iter.name)
        is_known = not unknown_name(items) and isinstance(items, list | tuple | str | Mapping)
        rounds = []  # The scope, the condition and the item of each iteration that may run.
        listed = list(items) if is_known else [UnknownTemplateValue(unknown_name(items) or "an invalid loop")]
        for position, item in enumerate(listed):
            self.sandbox.budget.spend()
            inner = JinjaScope(scope)
            self._assign(node.target, item, inner, self.definitions.of_item(items, position))
            condition: Any = True
            if not is_known:
                condition = item
            elif node.test:
                condition = self.evaluate(node.test, inner)
            if truth(condition) is not False:
                rounds.append((inner, condition, item))
        # The position of an item is unknown if another item may be skipped.
        doubt = next((condition for _, condition, _ in rounds if truth(condition) is None), None)
        items = [item for *_, item in rounds]
        for index, (inner, condition, _) in enumerate(rounds):
            body_scope = JinjaScope(inner, {"loop": _loop_variable(index, items) if doubt is None else doubt})
            if truth(condition):
                yield from self._block(node.body, template, body_scope)
            else:
                yield from self._uncertain(condition, node, [node.body, node.else_], template, body_scope)
        if not rounds:
            yield from self._block(node.else_, template, JinjaScope(scope))

    def _assign(self, target: nodes.Node, value: Any, scope: JinjaScope, definition: Scalar | None = None) -> None:
        if isinstance(target, nodes.Name):
            scope.names[target.name] = value
            scope.definitions[target.name] = definition
        elif isinstance(target, nodes.NSRef) and isinstance(namespace := scope(target.name), dict):
            namespace[target.attr] = value
        elif isinstance(target, nodes.Tuple):
            for index, item in enumerate(target.items):
                name = unknown_name(value)
                self._assign(item, UnknownTemplateValue(name) if name else self.sandbox.getitem(value, index), scope)

    def _macro(self, node: nodes.Macro, template: JinjaTemplate, scope: JinjaScope) -> Macro:
        names = [argument.name for argument in node.args]

        def call(arguments: list[Any], named: dict[str, Any]) -> str:
            inner = JinjaScope(scope, dict(zip(names, arguments, strict=False)) | named)
            for name, default in zip(names[len(names) - len(node.defaults) :], node.defaults, strict=True):
                inner.names.setdefault(name, self.evaluate(default, inner))
            return _joined(self._block(node.body, template, inner))

        return Macro(call)

    def _include(
        self, node: nodes.Include | nodes.Import | nodes.FromImport, template: JinjaTemplate, scope: JinjaScope
    ) -> Iterator[OutputPiece]:
        """Run an ``include``, ``import`` or ``from … import`` statement. An import only adds names to `scope`.

        A template that cannot be loaded yields unknown text, unless its name is known and ``ignore missing`` applies.
        """
        name = self.evaluate(node.template, scope)
        is_known = isinstance(name, str) and not unknown_name(name)
        text = self._load(name) if is_known else None
        if text is None:
            if not (is_known and isinstance(node, nodes.Include) and node.ignore_missing):
                yield OutputPiece(UNKNOWN_TEXT, template.text, *template.tag(node))
            return
        text = text._replace(value=text.value.removesuffix("\n"))
        included, inner = parse(text, self._options), JinjaScope(scope)
        pieces = list(self._block(included.body, included, inner))
        if isinstance(node, nodes.Include):
            yield from pieces
        elif isinstance(node, nodes.Import):
            scope.names[node.target] = inner.names
        else:
            pairs = ((imported, imported) if isinstance(imported, str) else imported for imported in node.names)
            scope.names.update({alias: inner(original) for original, alias in pairs})


def _loop_variable(index: int, items: list[Any]) -> dict[str, object]:
    length = len(items)
    left = length - index
    counters = {"index": index + 1, "index0": index, "revindex": left, "revindex0": left - 1, "length": length}
    before = {"previtem": items[index - 1]} if index else {}
    after = {"nextitem": items[index + 1]} if left > 1 else {}
    return {
        **counters,
        **before,
        **after,
        "first": index == 0,
        "last": left == 1,
        "depth": UnknownTemplateValue("loop.depth"),
    }


def _with_lists(value: Any) -> Any:
    """Turn the tuples in a result into lists, as Ansible does."""
    if isinstance(value, dict):
        return {key: _with_lists(item) for key, item in value.items()}
    return list(map(_with_lists, value)) if isinstance(value, list | tuple) else value


def _joined(pieces: Iterable[OutputPiece]) -> str:
    return "".join(piece.text for piece in pieces)


def _refusal(text: Scalar, error: Exception) -> Invalid:
    why = str(error) if isinstance(error, RenderingLimitExceeded) else phrase("nested-too-deeply")
    return Invalid(text._replace(end=text.start), why)


class RenderedFile:
    """The rendered `text` of a file. The constructor raises `Invalid` for a malformed or oversized template."""

    def __init__(self, source: PackagingFile, variables: Mapping[str, str]) -> None:
        # Command-line renderers expose the environment directly, or under one of these names.
        values = {"ansible_managed": "", **variables}

        def lookup(name: str) -> object:
            if name in ("env", "environ") and name not in values:
                return dict(variables)
            return values.get(name, UndefinedVariable(name, optional=True))

        # Without `trim_blocks`, a tag at the end of a line cannot join two settings.
        renderer = Renderer(Sandbox(), options=(("trim_blocks", False),))
        self._pieces = [piece for piece in renderer.render(whole_file(source), lookup) if piece.text]
        self._starts = [0, *accumulate(len(piece.text) for piece in self._pieces[:-1])]
        self.text = "".join(piece.text for piece in self._pieces)

    def parts(self) -> list[tuple[str, int, int]]:
        """Return each piece of `text`, split at line breaks, with its offsets in the file."""
        parts = []
        for piece, start in zip(self._pieces, self._starts, strict=False):
            for line in re.finditer(r"[^\n]+|\n+", piece.text):
                parts.append((line[0], *self.source_range(start + line.start(), start + line.end())))
        return parts

    def source_range(self, start: int, end: int) -> tuple[int, int]:
        """Return the offsets in the file for a range of `text`."""
        if not self._pieces:
            return 0, 0
        first, last = self._character(start), self._character(max(start, end - 1))
        return first.start, max(first.end, last.end)

    def _character(self, offset: int) -> Scalar:
        index = bisect_right(self._starts, offset) - 1
        piece = self._pieces[index]
        start = min(piece.start + offset - self._starts[index], piece.end - 1)
        if piece.literal:
            return part_of(piece.template, start, start + 1)
        return part_of(piece.template, piece.start, piece.end)
