"""Evaluates Jinja expressions. An expression that cannot be evaluated has an `UnknownTemplateValue` result.

`VariableDefinitions` remembers where a variable's value is written, so that a finding can point there instead of at
its use.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from jinja2 import TemplateError, nodes

from momlint.source.jinja.limits import check_size
from momlint.source.jinja.sandbox import Sandbox, check_growth
from momlint.source.jinja.unknown import (
    DependsOnUnknown,
    OmittedValue,
    UnknownTemplateValue,
    require,
    truth,
    unknown_name,
)
from momlint.source.values import Scalar, Table, Value

Lookup = Callable[[str], Any]
#: What an operation raises for arguments of the wrong type or value.
OPERATION_ERRORS = (TypeError, ValueError, LookupError, ArithmeticError, AttributeError, TemplateError, re.error)
_COMPARISONS = {"gteq": "ge", "lteq": "le", "notin": "in"}


@dataclass
class JinjaScope:
    """Local variables. `outer` looks up the others."""

    outer: Lookup
    names: dict[str, Any] = field(default_factory=dict)
    #: The scalars that define some of the `names`.
    definitions: dict[str, Scalar | None] = field(default_factory=dict)

    def __call__(self, name: str) -> Any:
        """Return the value of a variable."""
        return self.names[name] if name in self.names else self.outer(name)


@dataclass(repr=False)
class Macro:
    """A macro that a template defines."""

    call: Callable[[list[Any], dict[str, Any]], str]


class JinjaEvaluator:
    """Evaluates expressions. `doubt` names the unknown value that decides whether the current code runs."""

    def __init__(self, sandbox: Sandbox, definitions: VariableDefinitions | None = None) -> None:
        self.sandbox = sandbox
        self.definitions = definitions or VariableDefinitions()
        #: The scalar that defined each item when it was last read, by the identity of its expression.
        self._items: dict[int, Scalar | None] = {}
        self.doubt = ""
        #: The collections that were changed under an unknown condition, by identity, with that condition.
        self._changed: dict[int, tuple[object, str]] = {}

    def evaluate(self, node: nodes.Node | None, scope: Lookup) -> Any:
        """Return the value of an expression. Raise `RenderingLimitExceeded` at a limit."""
        try:
            value = None if node is None else self._evaluate(node, scope)
        except DependsOnUnknown as error:
            value = UnknownTemplateValue(error.name)
        except OPERATION_ERRORS:
            value = UnknownTemplateValue("an invalid expression")
        self.sandbox.budget.measure(None if isinstance(node, nodes.Name | nodes.Getattr) else value)
        return UnknownTemplateValue(self._changed[id(value)][1]) if id(value) in self._changed else value

    def definition(self, node: nodes.Node | None, scope: Lookup) -> Scalar | None:
        """Return the only scalar that decided the value of an expression that was just evaluated, if there is one."""
        match node:
            case nodes.Name():
                while isinstance(scope, JinjaScope):
                    if node.name in scope.names:
                        return scope.definitions.get(node.name)
                    scope = scope.outer
                return self.definitions.of_variable(node.name)
            case nodes.Getattr() | nodes.Getitem():
                return self._items.get(id(node))
            case nodes.Filter() if node.name in ("d", "default") and len(node.args) == 1:
                return self.definition(node.node, scope) or self.definition(node.args[0], scope)
            case nodes.Filter() if all(isinstance(argument, nodes.Const) for argument in node.args):
                return self.definition(node.node, scope)
            case nodes.CondExpr(expr1=nodes.Const(), expr2=nodes.Const()):
                return self.definition(node.test, scope)
        return None

    def text(self, value: object) -> str:
        """Return a value as output."""
        self.sandbox.budget.measure(value)
        return "" if value is None else str(value)

    def _evaluate(self, node: nodes.Node, scope: Lookup) -> Any:
        """Evaluate one node. Raise `DependsOnUnknown` if the node is unsupported or needs an unknown value."""

        def value(child: nodes.Node | None) -> Any:
            return self.evaluate(child, scope)

        match node:
            case nodes.Const():
                return node.value
            case nodes.Name():
                return scope(node.name)
            case nodes.List() | nodes.Tuple():
                items = [*map(value, node.items)]
                return items if isinstance(node, nodes.List) else tuple(items)
            case nodes.Dict():
                return {value(pair.key): value(pair.value) for pair in node.items}
            case nodes.Getattr():
                return self._item(node, value(node.node), node.attr)
            case nodes.Getitem():
                return self._item(node, value(node.node), value(node.arg))
            case nodes.Slice():
                bounds = [value(bound) for bound in (node.start, node.stop, node.step)]
                require(*bounds)
                return slice(*bounds)
            case nodes.Concat():
                return "".join("None" if part is None else self.text(part) for part in map(value, node.nodes))
            case nodes.CondExpr():
                chosen = node.expr1 if _decided(value(node.test)) else node.expr2
                return OmittedValue() if chosen is None else value(chosen)
            case nodes.UnaryExpr():
                operand = value(node.node)
                is_true = _decided(operand)
                return not is_true if node.operator == "not" else self.sandbox.unop_table[node.operator](operand)
            case nodes.And() | nodes.Or():
                return self._logical(node, scope)
            case nodes.BinExpr():
                return self._arithmetic(node.operator, value(node.left), value(node.right))
            case nodes.Compare():
                return self._compare(node, scope)
            case nodes.Filter() | nodes.Test() | nodes.Call() if not node.dyn_args and not node.dyn_kwargs:
                return self._call(node, scope)
        raise DependsOnUnknown("an unsupported expression")

    def _item(self, node: nodes.Node, collection: Any, key: Any) -> Any:
        self._items[id(node)] = self.definitions.of_item(collection, key)
        return self.sandbox.getitem(collection, key)

    def _logical(self, node: nodes.BinExpr, scope: Lookup) -> Any:
        """Evaluate ``and`` or ``or``. The right operand can decide the result even if the left one is unknown."""
        decisive = isinstance(node, nodes.Or)
        left = self.evaluate(node.left, scope)
        if truth(left) is decisive:
            return left
        right = self.evaluate(node.right, scope)
        if truth(left) is not None or right is decisive:
            return right
        return UnknownTemplateValue(unknown_name(left) or "")

    def _arithmetic(self, operator: str, left: Any, right: Any) -> Any:
        """Apply a binary operator. For ``*``, ``**`` and ``%``, first check that the result cannot grow too large."""
        # A string can be joined to an unknown value, which prints as a placeholder.
        known_types = {type(operand) for operand in (left, right) if not isinstance(operand, UnknownTemplateValue)}
        if operator == "+" and known_types == {str}:
            return f"{left}{right}"
        require(left, right)
        sizes = [
            abs(operand) if isinstance(operand, int) else self.sandbox.budget.measure(operand)
            for operand in (left, right)
        ]
        if operator == "*" and not (isinstance(left, int) and isinstance(right, int)):
            check_size(sizes[0] * sizes[1])
        elif operator == "**":
            check_size(sizes[1] * 1_000)
        elif operator == "%":
            check_growth("format", [left, right])
        return self.sandbox.binop_table[operator](left, right)

    def _compare(self, node: nodes.Compare, scope: Lookup) -> bool:
        left = self.evaluate(node.expr, scope)
        for operand in node.ops:
            right = self.evaluate(operand.expr, scope)
            holds = self.sandbox.call_test(_COMPARISONS.get(operand.op, operand.op), left, [right])
            if holds == (operand.op == "notin"):
                return False
            left = right
        return True

    def _call(self, node: nodes.Filter | nodes.Test | nodes.Call, scope: Lookup) -> Any:
        """Evaluate a filter, a test, or a call of ``range``, ``dict``, ``namespace``, a method or a macro."""
        arguments = [self.evaluate(argument, scope) for argument in node.args]
        named = {str(keyword.key): self.evaluate(keyword.value, scope) for keyword in node.kwargs}
        if not isinstance(node, nodes.Call):
            name, is_test = node.name.removeprefix("ansible.builtin."), isinstance(node, nodes.Test)
            if name not in (self.sandbox.tests if is_test else self.sandbox.filters):
                raise DependsOnUnknown(f"{'test' if is_test else 'filter'} {name}")
            call = self.sandbox.call_test if is_test else self.sandbox.call_filter
            # The input of a filter block has no node. It is the variable with an empty name.
            subject = scope("") if node.node is None else self.evaluate(node.node, scope)
            return call(name, subject, arguments, named, self.sandbox.context)
        match node.node:
            case nodes.Name(name="range"):
                require(*arguments)
                check_size(len(range(*arguments)) * 10)
                return list(range(*arguments))
            case nodes.Name(name="dict" | "namespace"):
                return dict(*arguments, **named)
            case nodes.Getattr(node=owner, attr=name):
                return self._method(self.evaluate(owner, scope), name, arguments, named)
            case nodes.Name(name=name):
                macro = scope(name)
                return (
                    macro.call(arguments, named)
                    if isinstance(macro, Macro)
                    else UnknownTemplateValue(f"a call of {name}")
                )
        raise DependsOnUnknown("an unsupported call")

    def _method(self, owner: Any, name: str, arguments: list[Any], named: dict[str, Any]) -> Any:
        """Call a method of `owner`, or a macro that `owner` holds.

        A collection becomes unknown if it grows under an unknown condition or by an unknown value. It also becomes
        unknown after a method such as ``pop`` or ``sort``.
        """
        if isinstance(owner, dict) and isinstance(macro := owner.get(name), Macro):
            return macro.call(arguments, named)
        doubt = self.doubt or next(
            (argument.name for argument in arguments if isinstance(argument, UnknownTemplateValue)), ""
        )
        if name in ("pop", "remove", "insert", "clear", "setdefault", "sort", "reverse"):
            self._changed[id(owner)] = owner, f"method {name}"
        elif doubt and name in ("append", "extend", "update"):
            self._changed[id(owner)] = owner, doubt
            return None
        return self.sandbox.method(owner, name)(*arguments, **named)


def _decided(value: object) -> bool:
    """Return whether a value is true. Raise `DependsOnUnknown` if that is unknown."""
    if truth(value) is None:
        require(value)
    return bool(value)


class VariableDefinitions:
    """The written values behind the variables of one host. Lists and mappings are recognised by their identity."""

    def __init__(self) -> None:
        self._variables: dict[str, Value] = {}
        #: Each entry holds its first item to keep that object's id in use.
        self._collections: dict[int, tuple[object, Table | list[Value]]] = {}
        self._references: dict[int, tuple[Scalar, Scalar]] = {}

    def add_variable(self, name: str, written: Value) -> None:
        """Record the value that defines a variable."""
        self._variables[name] = written

    def add_collection(self, collection: object, written: Table | list[Value]) -> None:
        """Record the list or mapping from which `collection` was evaluated."""
        self._collections[id(collection)] = collection, written

    def add_reference(self, reference: Scalar, target: Scalar) -> None:
        """Record that a value such as ``{{ other }}`` only passes on the value `target`."""
        self._references[id(reference)] = reference, target

    def add_copy(self, original: Any, copy: Any) -> None:
        """Give a deep copy the definitions of its original."""
        if id(original) in self._collections:
            self.add_collection(copy, self._collections[id(original)][1])
        if isinstance(original, dict):
            for key, item in original.items():
                self.add_copy(item, copy[key])
        elif isinstance(original, list | tuple):
            for item, copied in zip(original, copy, strict=True):
                self.add_copy(item, copied)

    def of_variable(self, name: str) -> Scalar | None:
        """Return the scalar that defines a variable, if it is known."""
        return self._scalar(self._variables.get(name))

    def of_item(self, collection: object, key: object) -> Scalar | None:
        """Return the scalar that defines an item of a list or mapping, if it is known."""
        _, written = self._collections.get(id(collection), (None, None))
        if isinstance(written, Table) and isinstance(key, str):
            return self._scalar(written.get(key))
        if isinstance(written, list) and isinstance(key, int) and 0 <= key < len(written):
            return self._scalar(written[key])
        return None

    def _scalar(self, written: Value) -> Scalar | None:
        if not isinstance(written, Scalar):
            return None
        return self._references.get(id(written), (written, written))[1]
