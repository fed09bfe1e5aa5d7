"""Generates random Terraform programs. Each has variables, a local, repeated resources and sometimes a module call."""

from __future__ import annotations

import re
from random import Random

#: The forms of each kind of expression. ``<s>`` is a string, ``<n>`` a number, ``<b>`` a boolean, ``<p>`` any of the
#: three, ``<l>`` a list, tuple or set, ``<m>`` a map or object, and ``<a>`` anything. The leaves come before ``--``.
_GRAMMAR = {
    "s": r"""
        "a" ; "b" ; "" ; "1" ; "10" ; "true" ; "a.b.#" ; " x y\n" ; "a/b/" ; "Straße" ; "1e1" ; "a,b,,c" ; "0" ; "-2"
        -- "${<p>}-${<p>}" ; "%{if <b>}y%{else}${<p>}%{endif}" ; "%{for k, v in <c>}${k}=${v} %{~endfor}"
        ; "a ${~<p>~} b" ; tostring(<p>) ; lower(<p>) ; upper(<p>) ; title(<s>) ; trimspace(<s>) ; chomp(<s>)
        ; trim(<s>, <s>) ; trimprefix(<s>, <s>) ; trimsuffix(<s>, <s>) ; substr(<s>, <n>, <n>) ; join(<s>, <l>)
        ; replace(<s>, <s>, <s>) ; replace(<s>, "/[a-z]*/", "x") ; replace(<s>, "/(a)[.,]/", "$1$1") ; basename(<s>)
        ; dirname(<s>) ; format("%s:%v", <p>, <p>) ; format("%03d", <p>) ; format("%-4s|%q", <p>, <s>)
        ; format("%t", <p>) ; format("%[2]s", <p>, <p>) ; format("%s", <p>, <p>) ; jsonencode(<a>) ; indent(2, <s>)
        ; base64encode(<p>) ; base64decode(base64encode(<p>)) ; urlencode(<s>) ; regex("[a-z]+$", <s>) ; md5(<s>)""",
    "n": """
        0 ; 1 ; 2 ; 3 ; -1 ; 10 ; 1.5 ; 0.1
        -- (<n> + <n>) ; (<n> - <p>) ; (<n> * <n>) ; (<n> / <n>) ; (<n> % <n>) ; length(<c>) ; length(<s>) ; abs(<n>)
        ; ceil(<n>) ; floor(<n>) ; min(<n>, <p>) ; max(<l>...) ; sum(<l>) ; tonumber(<p>) ; index(<l>, <p>)
        ; pow(<n>, <n>) ; parseint(<p>, 16)""",
    "b": """
        true ; false
        -- (<p> == <p>) ; (<p> != <s>) ; (<a> == <a>) ; (<l> == []) ; (<n> < <p>) ; (<n> >= <n>) ; (<b> && <b>)
        ; (<b> || <b>) ; (!<b>) ; contains(<l>, <p>) ; can(<a>) ; alltrue([<b>, <b>]) ; anytrue(<l>) ; tobool(<p>)
        ; startswith(<s>, <s>) ; endswith(<s>, <s>) ; strcontains(<s>, <s>) ; (<p> == null)""",
    "p": """
        <s> ; <s> ; <n> ; <b>
        -- <s> ; <s> ; <n> ; <b> ; (<b> ? <p> : <p>) ; (<b> ? <p> : null) ; <l>[0] ; element(<l>, <n>) ; <m>["a"]
        ; <m>.b ; lookup(<m>, <s>, <p>) ; coalesce(<p>, <p>) ; try(<p>, <p>) ; one(<l>) ; yamldecode(<s>)""",
    "l": """
        [] ; ["b", "a", "b"] ; [2, 10] ; [true, "x"] ; [1, "1"]
        -- [<p>, <p>] ; [<s>] ; tolist(<l>) ; toset(<l>) ; (<b> ? <l> : <l>) ; concat(<l>, <l>) ; distinct(<l>)
        ; compact(<l>) ; flatten([<l>, <a>]) ; reverse(<l>) ; sort(<l>) ; slice(<l>, 0, <n>) ; keys(<m>) ; values(<m>)
        ; split(<s>, <s>) ; range(<n>) ; range(<n>, <n>) ; setunion(<l>, <l>) ; setintersection(<l>, <l>)
        ; setsubtract(<l>, <l>) ; coalescelist(<l>, <l>) ; [for k, v in <c> : k] ; [for v in <c> : v if v != <p>]
        ; formatlist("%s.%s", <l>, <p>) ; regexall("[a-z]", <s>) ; [<m>, <m>][*].a ; <p>[*] ; try(<l>, <l>)""",
    "m": """
        {} ; { a = 1, b = "x" } ; { a = true, c = "2" } ; { a = 2, b = 3 }
        -- { a = <p>, b = <p> } ; { (<s>) = <p> } ; tomap(<m>) ; merge(<m>, <m>) ; (<b> ? <m> : <m>)
        ; { for k, v in <c> : k => v } ; zipmap(["a", "b"], <l>) ; jsondecode(jsonencode(<m>))""",
    "c": "<l> ; <m> -- <l> ; <m>",
    "a": """
        <p> ; <l> ; <m>
        -- <p> ; <p> ; <l> ; <m> ; setproduct(<l>, <l>) ; chunklist(<l>, <n>) ; tolist([<m>, <m>]) ; toset([<m>, <m>])
        ; tolist([<l>, <l>]) ; { for v in <l> : v => v... } ; transpose({ a = <l>, b = <l> })
        ; (<b> ? [<m>] : []) ; (<b> ? { a = <l> } : { a = <l> })""",
}
_FORMS = {
    kind: [[form.strip() for form in part.split(";")] for part in text.split(" -- ")] for kind, text in _GRAMMAR.items()
}
#: A kind, a type constraint and values that conform to it.
_VARIABLES = [
    ("s", "string", ["1", "true", '"a"', "null"]),
    ("n", "number", ['"2"', "1"]),
    ("b", "bool", ['"true"', "false"]),
    ("p", "any", ["1", '"1"', "true"]),
    ("l", "list(string)", ["[]", "[1, true]", '["b", "a"]']),
    ("l", "list(number)", ["[]", '["10", 2]']),
    ("l", "list(any)", ['[1, "a"]', "[1, 2]", '[true, "b"]']),
    ("l", "set(any)", ['[10, "9", 10]', "[10, 9]"]),
    ("l", "set(string)", ["[]", '["b", 1, "b"]']),
    ("l", "tuple([string, number])", ['[1, "2"]']),
    ("m", "map(string)", ["{}", "{ a = 1, b = false }"]),
    ("m", "map(number)", ["{}", '{ a = "1" }']),
    ("m", "map(any)", ['{ a = true, b = "x" }', "{ a = 1, b = 2 }"]),
    ("m", "object({ a = string, b = optional(number, 7) })", ["{ a = 1 }", '{ a = true, b = "3", c = 0 }']),
    ("a", "list(object({ a = any }))", ['[{ a = 1 }, { a = "x" }]']),
    ("a", "map(any)", ['{ x = { a = 1, b = 2 }, y = { a = "s", b = 3 } }', '{ x = { a = 1 }, y = { b = "s" } }']),
]
#: The value of an expression that OpenTofu rejects.
ERROR = "ERROR"
MODULE = """
variable "given" { type = map(any) }
variable "fallback" {
  type     = string
  default  = "default"
  nullable = false
}
output "result" { value = [var.given, var.fallback] }
"""


def expression(random: Random, kind: str, depth: int, names: dict[str, list[str]]) -> str:
    """Return an expression of a kind. `names` holds the references of each kind."""
    if kind in names and random.random() < (0.2 if depth > 0 else 0.5):
        return random.choice(names[kind])
    form = random.choice(_FORMS[kind][depth > 0 and random.random() < 0.85])
    inner = depth - (not re.fullmatch("<.>", form))
    return re.sub("<([a-z])>", lambda match: expression(random, match[1], inner, names), form)


def program(seed: int) -> str:
    """Return declarations whose names end with `seed`. The output ``pSEED`` is the result."""
    random, lines = Random(seed), []
    names: dict[str, list[str]] = {}

    def attempt(kind: str, fallback: str, depth: int = 1, **more: list[str]) -> str:
        return f"try({expression(random, kind, depth, names | more)}, {fallback})"

    for index, (kind, constraint, values) in enumerate(random.sample(_VARIABLES, 3)):
        lines.append(f'variable "v{index}_{seed}" {{\ntype = {constraint}\ndefault = {random.choice(values)}\n}}')
        names.setdefault(kind, []).append(f"var.v{index}_{seed}")
    lines.append(f"locals {{\nl{seed} = {attempt('p', '0')}\n}}")
    names.setdefault("p", []).append(f"local.l{seed}")
    if (extra := random.randrange(8)) < 2:
        # Both are always generated, so that each seed keeps its sequence of random numbers.
        counted = f"count = try(length({expression(random, 'l', 1, names)}), 1)"
        keyed = f'for_each = try(toset([for v in {expression(random, "l", 1, names)} : "k${{v}}"]), {{}})'
        repeat, name = (keyed, "each.key") if extra else (counted, "count.index")
        lines.append(f'resource "terraform_data" "r{seed}" {{\n{repeat}\ninput = {attempt("p", "0", p=[name])}\n}}')
        names["l"] = [f"[for r in terraform_data.r{seed} : r.input]"]
    elif extra == 2:
        given = f'given = {{ a = {attempt("n", "0")}, b = "x" }}\nfallback = {attempt("p", "null")}'
        lines.append(f'module "m{seed}" {{\nsource = "./child"\n{given}\n}}')
        names |= {"m": [f"module.m{seed}.result[0]"], "s": [f"module.m{seed}.result[1]"]}
    result = expression(random, random.choice("aplmsb"), random.randint(1, 3), names)
    if extra < 3:
        result = f"[{result}, {names['l' if extra < 2 else 's'][0]}]"
    lines.append(f'output "p{seed}" {{\nvalue = try(jsonencode({result}), "{ERROR}")\n}}')
    return "\n".join(lines) + "\n"
