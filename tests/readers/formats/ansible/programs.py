"""Generates Ansible programs. Each one writes files through `copy` tasks, whose content shows its variables."""

import json
import random
import re

NAMES = ("a", "b", "c")
VARIABLES = {
    "s": "b.A.c",
    "e": "",
    "n": 3,
    "t": True,
    "z": None,
    "l": ["x", "y", "X", "x"],
    "ns": [3, 1, 2],
    "nested": [["p", "q"], [], ["r", None, ["s"]]],
    "d": {"k": "v", "o": {"i": 1}, "items": 2},
    "ds": [{"k": "b", "on": True, "l": [1, 2]}, {"k": "a", "on": False, "l": []}, {"k": "c", "l": [3]}],
    "ref": "{{ l }}",
    "text": "{{ n }}-{{ s }}",
}
#: Values whose type depends on the YAML parser.
UNQUOTED = "octal: 010\nhex: 0x1f\nreal: 1.50\nword: yEs\noff_: Off\nlong: 1_000\nraw: !unsafe '{{ n }}'\n"
_LEAVES = {
    "text": ["s", "e", "text", "'yes'", "'7'", "' a b '", "d.k", "raw", "word", "l[0]", "s[1:3]", "d['k']"],
    "number": ["n", "0", "2", "octal", "hex", "real", "long", "d.o.i"],
    "flag": ["t", "false", "off_", "absent is defined", "d.x is undefined", "z is none", "d is mapping"],
    "list": ["l", "ref", "[]", "ds | map(attribute='k') | list", "d.keys() | list", "nested | flatten"],
    "any": ["z", "d", "ns", "nested", "ds[0]", "nested | flatten(1)", "d | dict2items", "ds | subelements('l')"],
}
_FORMS = {
    "text": """text | upper; text | trim; text ~ any; text + text; list | join(','); list | first; any | string
        absent | default(text); any | default(text, true); z | default(text); text | replace('.', '/'); any | to_json
        text if flag else text; flag | ternary(text, text); text | regex_replace('[a-z]', 'q'); text | quote
        text | basename; '%s:%s' | format(text, number); '{}'.format(any); text.strip(); text | capitalize
        any | type_debug; text or text; text and text; d.get('x', text); text | regex_search('[A-Z]'); text | title
        any | to_nice_json; text | urlencode; (text if flag); list | last; text | indent(2, true)""",
    "number": """number + number; number * number; number // 2; number / 2; number % 2; list | length; text | int
        text | length; ns | max; ns | sum; flag | int; text | float; number | abs; text.find('A')""",
    "flag": """not flag; flag and flag; flag or flag; text == text; number > number; text in list; text not in text
        any | bool; any is string; any is number; any is iterable; any is sequence; text is match('b'); any is truthy
        text is search('c$'); number is even; any == any; text.startswith('b'); list is contains(text)
        '1.10' is version('1.9', '>'); '1.0' is version('1', 'eq'); any is boolean""",
    "list": """list + list; list | sort; list | unique; list | reverse | list; text.split('.'); text | split('.')
        list | map('upper') | list; list | select('equalto', text) | list; list | reject('match', 'x') | list
        list | union(list) | sort(case_sensitive=true); list | difference(list) | sort(case_sensitive=true)
        list | intersect(list) | sort(case_sensitive=true); list[1:]; [text, text]; range(number) | map('string') | list
        ds | selectattr('on', 'defined') | map(attribute='k') | list; ds | sort(attribute='k') | map(attribute='k')""",
    "any": """text; number; flag; list; {'k': any}; d | combine({'o': {'j': any}}, recursive=flag); d | dictsort
        list | zip(ns) | list; list | product(ns) | list; [any, any]; d | dict2items | items2dict; (text, number)
        any | to_json | from_json; text | splitext; d.items() | list""",
}
_STATEMENTS = [
    "{{ any }}",
    "<{{ any | tojson }}>",
    "{% if flag %}\nyes {{ text }}\n{% elif any %}\nsome\n{% else %}\nno\n{% endif %}\n",
    "{% for i in list %}{{ loop.index }}:{{ i }}{{ ',' if not loop.last }}{% else %}none{% endfor %}\n",
    "{% for i in list if flag %}\n  {{ loop.previtem | d('-') }}{{ loop.nextitem is defined }}{{ i }}\n{% endfor %}",
    "{% set v = any %}{% for i in ns %}{% set v = i %}{% endfor %} {{ v }}\n",
    "{% set space = namespace(v=0) %}{% for i in ns %}{% set space.v = space.v + i %}{% endfor %} {{ space.v }}",
    "{% set r = [] %}{% for i in list %}{{ r.append(i) }}{% endfor %}= {{ r }}\n",
    "{% macro m(p, q=text) %}\n({{ p }}{{ q }})\n{% endmacro %}\n{{ m(number) }}",
    "a  {%- if flag -%}\n b {# c #}\n  {% endif %}\n{{- text }}\n\n",
    "{% for k, v in d | dictsort %}\n{{ k }}={{ v }}\n{% endfor %}\n",
]


def template(generator: random.Random) -> str:
    """Return a template over `VARIABLES` and `UNQUOTED`."""
    return "x" + "".join(_expand(generator, generator.choice(_STATEMENTS), 2) for _ in range(generator.randint(1, 2)))


def _expand(generator, form, depth):

    def replace(match):
        if depth == 0 or generator.random() < 0.25:
            return f"({generator.choice(_LEAVES[match[0]])})"
        inner = generator.choice(re.split(r"[;\n]\s*", _FORMS[match[0]]))
        return f"({_expand(generator, inner, depth - 1)})"

    return re.sub(r"(?<!\| )(?<!is )\b(?:text|number|flag|list|any)\b", replace, form)


class Playbook:
    """A playbook with its own hosts, groups and roles. `files` holds its files, and `inventory` its INI lines."""

    def __init__(self, generator: random.Random, name: str) -> None:
        self._generator, self._name, self._count = generator, name, 0
        self.files: dict[str, str] = {}
        self._roles: list[str] = []
        self._hosts = [f"{name}h{index}" for index in range(generator.choice([1, 1, 1, 2]))]
        self.inventory = self._inventory()
        for index in range(generator.randint(1, 3)):
            self._role(f"{name}r{index}")
        play = {"hosts": f"{name}g0", "gather_facts": False, "vars": self._values(), "tasks": self._tasks(2)}
        play["tasks"].append(self._output())
        play["roles"] = [self._role_entry() for _ in range(generator.randint(0, 2))]
        if self._chance(0.2):
            play["vars_files"] = [self._file("vars", self._values())]
        if self._chance(0.15):
            play["pre_tasks"] = self._tasks(1)
        entry = play
        if self._chance(0.15):
            self.files[f"{name}-inner.yml"] = json.dumps([play])
            entry = {"import_playbook": f"{name}-inner.yml", **self._keywords()}
        self.files[f"{name}.yml"] = json.dumps([entry])

    def _chance(self, probability):
        return self._generator.random() < probability

    def _label(self):
        self._count += 1
        return f"v{self._count}"

    def _values(self, probability=0.25):
        values = {name: self._label() for name in NAMES if self._chance(probability)}
        return values | ({"a": "{{ c | default('-') }}+{{ inventory_hostname }}"} if self._chance(0.05) else {})

    def _file(self, folder, content):
        path = f"{folder}/{self._name}{self._label()}.yml"
        self.files[path] = json.dumps(content)
        if folder == "tasks" and self._chance(0.3):
            return f"{{{{ playbook_dir }}}}/{path}"
        return path.partition("/")[2] if folder == "vars" else path

    def _inventory(self):
        def pairs():
            return [f"{name}={self._label()}" for name in NAMES if self._chance(0.2)]

        groups, lines = [f"{self._name}g{index}" for index in range(3)], []
        for index, group in enumerate(groups):
            members = [host for host in self._hosts if index == 0 or self._chance(0.6)]
            lines += [f"[{group}]", *(" ".join([host, *pairs()]) for host in members), f"[{group}:vars]", *pairs()]
            lines += [f"ansible_group_priority={self._generator.randint(0, 3)}"] if self._chance(0.3) else []
            lines += [f"[{group}:children]", groups[index - 1]] if index and self._chance(0.3) else []
        for stem in [*(f"group_vars/{group}" for group in groups), *(f"host_vars/{host}" for host in self._hosts)]:
            for folder in ("", "inventory/"):
                if self._chance(0.2):
                    self.files[f"{folder}{stem}.yml"] = json.dumps(self._values(0.5))
        return "\n".join(lines) + "\n"

    def _condition(self):
        name, host = self._generator.choice(NAMES), self._generator.choice(self._hosts)
        forms = [f"{name} is defined", f"{name} is undefined", f"{name} | default('') < 'v3'", False, True]
        return self._generator.choice([*forms, f"inventory_hostname == '{host}'", f"'{self._name}g1' in group_names"])

    def _keywords(self):
        return ({"vars": self._values(0.5)} if self._chance(0.4) else {}) | (
            {"when": self._condition()} if self._chance(0.25) else {}
        )

    def _role(self, role):
        for part in ("defaults/main", "vars/main", "vars/other"):
            self.files[f"roles/{role}/{part}.yml"] = json.dumps(self._values(0.35))
        dependencies = [self._role_entry() for _ in range(self._generator.randint(0, 1)) if self._roles]
        self.files[f"roles/{role}/meta/main.yml"] = json.dumps(
            {"dependencies": dependencies, "allow_duplicates": self._chance(0.15)}
        )
        self.files[f"roles/{role}/tasks/main.yml"] = json.dumps([*self._tasks(1, 0), self._output() | self._keywords()])
        self._roles.append(role)

    def _role_entry(self):
        role = self._generator.choice(self._roles)
        return role if self._chance(0.5) else {"role": role, **self._values(0.2), **self._keywords()}

    def _output(self):
        shown = [f"{{{{ {name} | default('-') }}}}" for name in (*NAMES, "item")]
        shown += ["{{ hostvars[ansible_play_hosts_all[-1]].b | default('-') }}"] if self._chance(0.1) else []
        path = f"/etc/mosquitto/conf.d/{self._name}-{self._generator.randrange(4)}.conf"
        return {"copy": {"dest": path, "content": " ".join([self._label(), *shown])}}

    def _tasks(self, depth, least=1):
        return [self._task(depth) | self._keywords() for _ in range(self._generator.randint(least, least + 1))]

    def _task(self, depth):
        kinds = ["output", "set_fact", "include_vars", "loop", "meta"]
        kinds += ["block", "include_tasks", "import_tasks"] if depth else []
        kinds += ["include_role", "import_role"] if self._roles else []
        once = {"run_once": True} if self._chance(0.15) else {}
        match kind := self._generator.choice(kinds):
            case "set_fact":
                return {
                    kind: self._values(0.4) | {"b": self._generator.choice([self._label(), "{{ a | default(0) }}!"])}
                } | once
            case "include_vars":
                return {kind: self._file("vars", self._values(0.5) | {"c": self._label()})}
            case "loop":
                loops = [("loop", ["p", ["q"]]), ("with_items", ["p", ["q"]]), ("with_dict", {"k": 1}), ("loop", [])]
                loops += [("with_nested", [["p"], [1, [2]]]), ("with_indexed_items", ["p"]), ("with_list", ["p"])]
                return self._output() | dict([self._generator.choice(loops)])
            case "meta" if self._chance(0.3):
                return {kind: self._generator.choice(["end_host", "noop"]), "when": self._condition()}
            case "block":
                return {kind: self._tasks(depth - 1)}
            case "include_tasks" | "import_tasks":
                task = {kind: {"file": self._file("tasks", self._tasks(depth - 1))}}
                return task | ({"loop": ["i"]} if kind == "include_tasks" and self._chance(0.2) else {})
            case "include_role" | "import_role":
                options = [{}, {}, {"vars_from": "other"}, {"public": True}, {"allow_duplicates": False}]
                options += [{"apply": self._keywords()}] if kind == "include_role" else []
                return {kind: {"name": self._generator.choice(self._roles), **self._generator.choice(options)}}
        return self._output() | once
