"""Evaluates Terraform expressions. An operation on an unknown value gives an unknown value.

`ExpressionScope.evaluate` calls the method that is named after the expression's kind, such as ``_conditional``.

A *choice* is a value with one alternative for each guard (see `momlint.readers.formats.terraform.choices`). If an
operand is a choice, the evaluator tries each *case*: it evaluates the expression again under the guard of each
alternative. A scope's *premise* is the guard that it assumes.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from momlint.base.phrasing import phrase
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.conditions import Guard, both, either, implies, is_possible, opposite
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.strings import LocatedString, concatenate
from momlint.readers.formats.terraform.choices import (
    MAX_ALTERNATIVES,
    cases_in,
    choice,
    collection,
    guard_of,
    listed,
    name_in,
    narrowed,
    selected,
    truth,
)
from momlint.readers.formats.terraform.conversion import CONVERSION, unified
from momlint.readers.formats.terraform.credentials import EvaluatedStrings
from momlint.readers.formats.terraform.expressions import parse_template
from momlint.readers.formats.terraform.files import ModuleFiles
from momlint.readers.formats.terraform.functions import FUNCTIONS, OPERATORS
from momlint.readers.formats.terraform.loops import Loop, evaluate_loop, iterations
from momlint.readers.formats.terraform.partial_functions import PARTIAL_FUNCTIONS
from momlint.readers.formats.terraform.premises import Premise
from momlint.readers.formats.terraform.text_functions import TEXT_FUNCTIONS
from momlint.readers.formats.terraform.traversals import follow
from momlint.readers.formats.terraform.tree import Expression
from momlint.readers.formats.terraform.values import (
    EvaluationBudget,
    EvaluationFailure,
    GuardedEntry,
    Lazy,
    MissingInput,
    NotKnown,
    Object,
    TerraformSet,
    Tuple,
    Unknown,
    boolean,
    is_known,
    known,
    mapping,
    sequence,
    string,
    text,
)
from momlint.source.decoding import Text
from momlint.source.values import Invalid, PackagingFile, Scalar

#: What a function raises for arguments of the wrong number, type or range.
_ARGUMENT_ERRORS = (TypeError, ValueError, LookupError, ArithmeticError, StopIteration)
#: The limit of one root module for `EvaluationBudget.case_steps`.
_MAX_CASE_STEPS = 300_000


@dataclass
class RootEvaluation:
    """The evaluation of the root module in `folder`. `overrides` are the values of ``--var``.

    `opened` lists the files that were read, and `used` the declarations that were evaluated. `consumed` holds the
    text that went into a broker.
    """

    folder: str
    files: ModuleFiles
    overrides: Mapping[str, str]
    products: Products
    budget: EvaluationBudget = field(default_factory=EvaluationBudget)
    opened: set[str] = field(default_factory=set)
    used: set[Scalar] = field(default_factory=set)
    #: The folders of the modules whose outputs were read.
    called: set[str] = field(default_factory=set)
    consumed: set[Scalar] = field(default_factory=set)
    strings: EvaluatedStrings = field(default_factory=EvaluatedStrings)
    #: The number of operations in the current argument that may be errors.
    doubts: int = 0
    #: The guard without which an operation in the current argument is an error.
    required: Guard = True

    def reference(self, name: str) -> Any:
        """Return a value that only ``--var`` can supply."""
        name = reference_name(name)
        return self.overrides.get(name, Unknown(name, is_reference=True))


def reference_name(address: str) -> str:
    """Return the name under which a reference appears in placeholders and in ``--var``."""
    return re.sub(r"[^\w.-]+", "_", address)[:150]


_NO_PREMISE = Premise()


class _Varies(Exception):
    """Stops an operation whose result is the `summary` of several strings, one for each of the `cases`."""

    def __init__(self, summary: LocatedString, cases: list[Guard]) -> None:
        super().__init__()
        self.summary, self.cases = summary, cases


class ExpressionScope:
    """The names that an expression can use. `resolve` looks up those that are not `bound`."""

    def __init__(
        self,
        run: RootEvaluation,
        resolve: Callable[[str], Any],
        bound: Mapping[str, Any] | None = None,
        premise: Premise = _NO_PREMISE,
    ) -> None:
        self.run, self._resolve, self._bound, self.premise = run, resolve, bound or {}, premise

    def with_names(self, names: Mapping[str, Any]) -> ExpressionScope:
        """Return an inner scope."""
        return ExpressionScope(self.run, self._resolve, {**self._bound, **names}, self.premise)

    def for_entry(self, entry: GuardedEntry, name: str) -> ExpressionScope:
        """Return the scope in which an entry exists. `name` is the unknown value that decides this."""
        premise = self.premise
        if entry.guard is True:
            return self
        return self.assuming(entry.guard, name=premise.name or name, is_sample=premise.is_sample or entry.is_sample)

    def assuming(self, guard: Guard, **changes: Any) -> ExpressionScope:
        """Return the scope in which a guard holds too. `changes` replace other fields of the premise."""
        premise = self.premise._replace(guard=both(self.premise.guard, guard), **changes)
        return ExpressionScope(self.run, self._resolve, self._bound, premise)

    def reference(self, name: str) -> Any:
        """Return a value that only ``--var`` can supply."""
        return self.run.reference(name)

    def value(self, expression: Expression) -> Any:
        """Evaluate a whole argument. An error gives an unknown value, which is reported if routing depends on it."""
        doubts, required = self.run.doubts, self.run.required
        try:
            return self.evaluate(expression)
        except EvaluationFailure as failure:
            return _failed(expression, failure)
        finally:
            self.run.doubts, self.run.required = doubts, required

    def evaluate(self, expression: Expression) -> Any:
        """Evaluate an expression. Raise `EvaluationFailure` for an error, and `Invalid` beyond a limit."""
        budget = self.run.budget
        budget.depth += 1
        try:
            budget.spend(1, expression.at)
            value = getattr(self, f"_{expression.kind}")(expression.at, *expression.operands)
            if self.premise.guard is not True and expression.kind not in ("constant", "tuple", "object"):
                value = narrowed(value, self.premise.guard)
        except NotKnown as missing:
            return self._unknown(expression, missing)
        except _Varies as varying:
            value = self._by_cases(expression, varying.summary, varying.cases)
        finally:
            budget.depth -= 1
        if expression.kind in ("tuple", "object", "comprehension", "call", "template"):
            budget.spend_on(value, expression.at)
        if isinstance(value, str) and expression.kind in ("constant", "call", "template"):
            self.run.strings.add(value, expression.at, (self.run.files.open(file).text for file in self.run.opened))
        return value

    def _unknown(self, expression: Expression, missing: NotKnown) -> Any:
        """Return the result of an operation that has stopped. If it needs a choice, try each case."""
        at = expression.at
        summary = Unknown(missing.name, origin=missing.origin or ("value", at.value, self._bound))
        cases = cases_in(missing.origin if missing.operand is None else missing.operand)
        value = self._by_cases(expression, summary, cases)
        if value is summary and not missing.is_operand:
            self.run.doubts += 1
        return value

    def _by_cases(self, expression: Expression, summary: Unknown | LocatedString, guards: Sequence[Guard]) -> Any:
        """Evaluate an expression under each guard. Return `summary` if that is too much work."""
        budget = self.run.budget
        guards = [guard for guard in guards if is_possible(guard, self.premise.guard)]
        cases = self.premise.cases * len(guards)
        if len(guards) < 2 or cases > MAX_ALTERNATIVES or budget.case_steps > _MAX_CASE_STEPS:
            return summary
        steps, alternatives, failures = budget.steps, [], []
        for guard in guards:
            try:
                alternatives.append((guard, self.assuming(guard, cases=cases).evaluate(expression)))
            except MissingInput as failure:
                alternatives.append((guard, _failed(expression, failure)))
                self.run.doubts += 1
            except EvaluationFailure as failure:
                failures.append(failure)
        budget.case_steps += budget.steps - steps
        budget.steps = steps
        if not alternatives:
            raise failures[0]
        if failures:
            self.require(either(guard for guard, _ in alternatives))
        return choice(summary, alternatives)

    def require(self, guard: Guard) -> None:
        """Record that the current operation is an error unless a guard holds.

        Raise `EvaluationFailure` if it cannot hold.
        """
        if not is_possible(guard, self.premise.guard):
            raise EvaluationFailure(phrase("attribute-missing"))
        if not implies(self.premise.guard, guard):
            self.run.required = both(self.run.required, either((guard, opposite(self.premise.guard))))

    def render(self, at: Scalar, template: Any, names: Any) -> Any:
        """Render a string as a template."""
        pieces = template.pieces if isinstance(template, LocatedString) else ()
        scope = ExpressionScope(self.run, _undefined, mapping(names), self.premise)
        is_file = len(pieces) == 1 and pieces[0].value == pieces[0].source.text.text
        try:
            if is_file:
                expression = self.run.files.parsed(pieces[0].source.file, parse_template)
            else:
                self.run.budget.spend(len(string(template)), at)
                expression = parse_template(PackagingFile(at.source.file, Text(string(template)), ""))
        except Invalid as error:
            raise MissingInput(phrase("invalid-template-line", line=error.problem.span.start.line)) from error
        if is_file:
            return scope.evaluate(expression)
        try:
            result = text(scope.evaluate(expression), at)
        except Invalid as error:
            raise Invalid(at, str(error)) from error
        return LocatedString([at.with_value(str(result))], result.unknown).with_exact(result.exact)

    def read(self, at: Scalar, path: Any) -> LocatedString:
        """Read a file, relative to the root module."""
        file = self._path(at, path)
        if not exists(self.run.files.access, file):
            raise MissingInput(phrase("file-missing", file=os.path.basename(file)))
        try:
            source = self.run.files.open(file)
        except Invalid as error:
            raise NotKnown("file()") from error
        self.run.opened.add(file)
        return LocatedString([source.whole()])

    def _path(self, at: Scalar, path: Any) -> str:
        file = at.with_value(string(path)).path(self.run.folder)
        if file is None or not self.run.files.access.has(file):
            raise NotKnown("a file outside the checked folder")
        return file

    def _fileset(self, at: Scalar, path: Any, pattern: Any) -> TerraformSet:
        if re.search(r"\{|\.\.", string(pattern)):
            raise NotKnown("fileset()")
        folder = self._path(at, path)
        return TerraformSet(
            os.path.relpath(file, folder).replace(os.sep, "/") for file in self.run.files.find(folder, pattern)
        )

    def _constant(self, _at: Scalar, value: Any) -> Any:
        return value

    def _name(self, _at: Scalar, name: str) -> Any:
        return self._bound[name] if name in self._bound else self._resolve(name)

    def _tuple(self, _at: Scalar, *items: Expression) -> list[Any]:
        return Tuple(map(self.evaluate, items))

    def _object(self, _at: Scalar, *pairs: tuple[Expression, Expression]) -> dict[str, Any]:
        return Object({text(string(self.evaluate(key)), key.at): self.evaluate(value) for key, value in pairs})

    def _template(self, _at: Scalar, *parts: LocatedString | Expression) -> LocatedString:
        values, pieces = [], []
        for part in parts:
            value = part if isinstance(part, LocatedString) else self.evaluate(part)
            values.append(value)
            pieces.append(
                value if isinstance(value, LocatedString) or isinstance(part, LocatedString) else text(value, part.at)
            )
        return _composed(concatenate(pieces), values)

    def _interpolation(self, at: Scalar, operand: Expression) -> LocatedString:
        value = self.evaluate(operand)
        return _composed(text(value, at), value)

    def _repetition(self, _at: Scalar, names: Sequence[str], items: Expression, body: Expression) -> LocatedString:
        parts = [scope.evaluate(body) for scope in iterations(self, names, self.evaluate(items))]
        return _composed(concatenate(parts), parts)

    def _conditional(self, _at: Scalar, condition: Expression, chosen: Expression, otherwise: Expression) -> Any:
        """Evaluate ``a ? b : c``. Terraform converts both results to one type, so the other result matters too."""
        if not self._decided(self.evaluate(condition)):
            chosen, otherwise = otherwise, chosen
        value = self.evaluate(chosen)
        if value is None or isinstance(value, LocatedString | Unknown | Lazy) or otherwise.operands == (None,):
            return value
        try:
            other = self.evaluate(otherwise)
        except EvaluationFailure:
            # A failed reference has no type. Another expression may still have one.
            return value if otherwise.kind == "traversal" else unified([value, None])[0]
        if isinstance(other, Unknown) and isinstance(value, list) and value and all(map(_is_text, value)):
            # The other result may be a set, which has another order.
            return collection(other.name, None, (GuardedEntry(guard=True, key=None, value=item) for item in value))
        result = unified([value, other])[0]
        if isinstance(value, TerraformSet) and not isinstance(other, TerraformSet) and result != value:
            raise NotKnown(CONVERSION)
        return result

    def _decided(self, condition: Any) -> bool:
        """Return a boolean that is known, or that the premise decides."""
        if not isinstance(condition, Unknown | LocatedString) or is_known(condition):
            return boolean(condition)
        name = name_in(condition)
        return boolean(selected(truth(name, guard_of(condition)), self.premise.guard))

    def _operation(self, at: Scalar, sign: str, first: Expression, *others: Expression) -> Any:
        # The second operand of a logical operator can hide an error in the first.
        left = self.value(first) if sign in ("&&", "||") else self.evaluate(first)
        if (sign == "&&" and left is False) or (sign == "||" and left is True):
            return left
        operands = [left, *map(self.evaluate, others)]
        self.run.budget.spend_on(operands, at)
        return _apply(sign, OPERATORS[sign], operands)

    def _comprehension(self, _at: Scalar, *parts: Any) -> Any:
        return evaluate_loop(self, Loop(*parts))

    def _traversal(self, _at: Scalar, base: Expression, steps: Sequence[Expression | str]) -> Any:
        return follow(self, self.evaluate(base), steps)

    def _call(self, at: Scalar, name: str, operands: Sequence[Expression], expands: bool) -> Any:
        """Evaluate a function call. `expands` means that the last argument is a list followed by ``...``.

        Raise `NotKnown` for a function that momlint does not evaluate.
        """
        name = name.removeprefix("core::")
        if name in ("try", "can"):
            return self._attempt(operands, only_test=name == "can")
        arguments = [self.evaluate(operand) for operand in operands]
        if expands:
            arguments += sequence(arguments.pop())
        if name not in ("lookup", "element", "length"):
            self.run.budget.spend(
                sum(len(argument) for argument in arguments if isinstance(argument, list | dict)) // 4, at
            )
        if allow_lists("terraform")["function"].status(name) == "gap":
            raise NotKnown(f"{name.rpartition(':')[2][:100]}()")
        # The default must have the type of the map's elements, which an empty map does not show.
        if name == "lookup" and arguments[:1] == [{}] and not isinstance(arguments[0], Object):
            self.run.doubts += 1
        if name in FUNCTIONS:
            return _apply(name, FUNCTIONS[name], arguments)
        if name == "jsonencode" and len(arguments) == 1 and not is_known(arguments[0]):
            document = narrowed(listed(arguments[0]), self.premise.guard)
            encoded = _apply(name, partial(TEXT_FUNCTIONS[name], at), [document])
            encoded.decoded = arguments[0]
            return _composed(encoded, document)
        with_files: dict[str, Callable[..., Any]] = {
            "file": self.read,
            "fileexists": lambda at, path: exists(self.run.files.access, self._path(at, path)),
            "fileset": self._fileset,
            "templatefile": lambda at, path, names: self.render(at, self.read(at, path), names),
            "templatestring": self.render,
        }
        result = _apply(name, partial(TEXT_FUNCTIONS.get(name) or with_files[name], at), arguments)
        return _composed(result, arguments) if isinstance(result, LocatedString) else result

    def _attempt(self, operands: Sequence[Expression], *, only_test: bool) -> Any:
        """Evaluate ``try``, or ``can`` if `only_test`. The result is unknown if an operand may or may not fail."""
        for operand in operands:
            doubts, required = self.run.doubts, self.run.required
            self.run.required = True
            try:
                value = self.evaluate(operand)
            except EvaluationFailure:
                self.run.doubts = doubts
                continue
            finally:
                success, self.run.required = self.run.required, required
            name = value.name if isinstance(value, Unknown) else "a possible error"
            if self.run.doubts != doubts:
                raise NotKnown(name)
            if not implies(self.premise.guard, success):
                raise NotKnown(name, is_operand=True, operand=truth(name, success))
            return known(value) is value if only_test else value
        if only_test:
            return False
        raise EvaluationFailure(phrase("try-fails"))


def constant_scope(run: RootEvaluation) -> ExpressionScope:
    """Return a scope without any names."""
    return ExpressionScope(run, _undefined)


def _undefined(name: str) -> Any:
    raise EvaluationFailure(phrase("undefined", name=name))


def _failed(expression: Expression, failure: EvaluationFailure) -> Unknown:
    place = f"line {expression.at.span.start.line} of {os.path.basename(expression.at.source.file)}"
    return Unknown(re.sub(r"[^\w .()-]", "", f"{place} ({failure})")[:190])


def _is_text(value: Any) -> bool:
    return isinstance(value, str | Unknown)


def _composed(result: LocatedString, operands: Any) -> LocatedString:
    """Return a string that was made from `operands`. Raise `_Varies` if it has a placeholder for a choice."""
    if result.unknown and not result.alternatives and (cases := cases_in(operands)):
        raise _Varies(result, cases)
    return result


def _apply(name: str, function: Callable[..., Any], arguments: Sequence[Any]) -> Any:
    """Call the function or operator `name`. A Python error about its arguments becomes an `EvaluationFailure`."""
    try:
        return _partly(name, function, arguments)
    except NotKnown as missing:
        missing.origin = (name, *arguments)
        raise
    except _ARGUMENT_ERRORS as error:
        raise EvaluationFailure(phrase("invalid-arguments", name=name)) from error


def _partly(name: str, function: Callable[..., Any], arguments: Sequence[Any]) -> Any:
    """Call a function. If an unknown argument stops it, return what is still known about the result."""
    try:
        return function(*arguments)
    except NotKnown as missing:
        if name not in PARTIAL_FUNCTIONS or not missing.is_operand:
            raise
        return PARTIAL_FUNCTIONS[name](missing.name, *arguments)
