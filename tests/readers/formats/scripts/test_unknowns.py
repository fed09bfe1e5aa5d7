"""A shell script is proved only if momlint understands everything that can reach a broker."""

from __future__ import annotations

from random import Random

import pytest

from tests.readers.formats.unlisted import assert_decides, assert_irrelevant, unlisted_name, verdict_of
from tests.support.budget import seeds

HEAD = r"""#!/bin/bash
body() { printf '{"src-uri":"amqp://","src-exchange":"amq.topic","src-exchange-key":"%s","dest-uri":"amqp://%s",
"dest-exchange":"amq.topic"}' "$2" "$1"; }
link() { curl -fsS -X PUT "http://$1:15672/api/parameters/shovel/%2F/to-$2" -d "{\"value\": $(body "$2" "$3")}"; }
"""
OUT, BACK = "link east west 'orders.#'", "link west east 'orders.#'"
KEYED = 'link west east "$K"'


def script(*lines: str) -> dict[str, str]:
    return {"setup.sh": HEAD + "\n".join([OUT, *lines, ""])}


def shovel(peer: str, key: str = "orders.#") -> str:
    return f"""rabbitmqctl set_parameter shovel to-{peer} "$(body {peer} '{key}')\""""


#: Bash creates, or may create, the link back in each of these scripts.
LOOPS = [
    f"K=none; f() {{ local -n r=$1; r='orders.#'; }}; f K; {KEYED}",
    f"declare -l K; K='ORDERS.#'; {KEYED}",
    f"K=none; shopt -s lastpipe; echo 'orders.#' | read K; {KEYED}",
    f"K=none; echo | cat | cat && K='orders.#'; {KEYED}",
    f"shopt -s nocasematch; case A in a) {BACK};; esac",
    f"shopt -s nocasematch; [[ A != a ]] || {BACK}",
    f"set -o pipefail; false | cat || {BACK}",
    f"set -f; [ \"$(echo s*)\" = 's*' ] && {BACK}",
    f"X=$(false) || {BACK}",
    f"! echo a | grep -q b && {BACK}",
    f"[[ 010 -eq 8 ]] && {BACK}",
    f"for i in {{1..5..2}}; do [ $i = 3 ] && {BACK}; done",
    f"[ -f /etc/site/setup.done ] && {BACK}",
    f"ask || {BACK}",
    f"cd /opt/site || {BACK}",
    f"ask; if [ $? -ne 0 ]; then {BACK}; fi",
    f"if ! docker info; then {BACK}; fi",
    f"if ask; then {BACK}; exit 1; fi",
    f"K=none; ask || K='orders.#'; {KEYED}",
    f'[ -n "${{PAIR:+yes}}" ] && {BACK}',
    f'[ "${{MODE:-one-way}}" = pair ] && {BACK}',
    f"i=0; while ask; do [ $i = 1 ] && {BACK}; i=1; done",
    f"if ask; then f() {{ {BACK}; }}; else f() {{ :; }}; fi; f",
    f'trap "{BACK}" EXIT',
    f"f() {{ {BACK}; }}; trap f ERR; false",
    f"f() {{ {BACK}; }}; export -f f; echo 1 | xargs bash -c f",
    f"f() {{ {BACK}; }}; $(ask)",
    f"f() {{ {BACK}; }}; time f",
    f"f() {{ {BACK}; }}; coproc f",
    f"f() {{ {BACK}; }}; echo 1 | mapfile -C f -c 1",
    f"command_not_found_handle() {{ {BACK}; }}; missing",
    f'shopt -s expand_aliases; alias back="{BACK}"\nback',
    f'ssh west "$(declare -f body link); {BACK}"',
    f"K=none; . /etc/default/site; {KEYED}",
    '. ./missing.env; link west east "${K:-none}"',
    f'K=none; eval "$(ask)"; {KEYED}',
    f"K=none; source <(ask); {KEYED}",
    f"K=none; export $(ask); {KEYED}",
    f"K=none; printf -v \"$(ask)\" 'orders.#'; {KEYED}",
    f'K=none; read "$(ask)"; {KEYED}',
    'set -- $(ask); link west east "${2:-none}"',
    'echo "{\\"value\\": $(body east none)}" > b.json; edit b.json\n'
    "curl -X PUT http://west:15672/api/parameters/shovel/%2F/back -d @b.json",
]
#: Each pair of commands reaches two brokers through one name.
TARGETS = [
    "docker -H ssh://{} exec rabbitmq",
    "docker -H tcp://{}:2375 exec node",
    "DOCKER_HOST=ssh://{} docker exec rabbitmq",
    "docker --context {} exec rabbitmq",
    "docker context use {}; docker exec rabbitmq",
    'eval "$(docker-machine env {})"; docker exec rabbitmq',
    "ssh {} docker exec -i node",
    "ssh -J {} broker",
    "kubectl --kubeconfig {} exec mq-0 --",
    "kubectl --context {} exec mq-0 --",
    "KUBECONFIG={} kubectl exec mq-0 --",
    "kubectl config use-context {}; kubectl exec mq-0 --",
    "RABBITMQ_NODENAME=rabbit@{}",
]
#: These scripts create only the first link, and momlint can tell.
CLEAN = [
    "set -euxo pipefail; shopt -s extglob nullglob",
    f"{OUT} || {{ sleep 5; {OUT}; }}",
    f"for i in 1 2 3; do {OUT} && break; sleep 1; done",
    f"{OUT} || {{ echo failed >&2; exit 1; }}",
    f"{OUT}; if [ $? -ne 0 ]; then exit 1; fi",
    f"T=$(mktemp); trap 'rm -f $T' EXIT; {OUT}",
    f"K=none; . /etc/os-release; {KEYED}",
    ". ./missing.env; link west east none",
    f"unused() {{ {BACK}; }}",
    "if [ ! -f /var/marker ]; then link west east none; touch /var/marker; fi",
    'curl -X POST "$WEBHOOK" --data-urlencode text=done',
]


def cases(values):
    return [
        pytest.param(value, marks=[pytest.mark.slow] * bool(index % 8), id=str(index))
        for index, value in enumerate(values)
    ]


@pytest.mark.parametrize("code", cases(LOOPS))
@pytest.mark.slow
def test_a_possible_loop_is_not_proved(code):
    assert verdict_of(script(code)) in ("Incomplete", "Failed")


def test_the_letters_of_a_long_option_are_not_flags():
    assert verdict_of(script("declare --prefix X", "link west east none")) == "Incomplete"


@pytest.mark.parametrize("prefix", cases(TARGETS))
def test_two_targets_are_not_one_broker(prefix):
    quote = "\\'" * prefix.startswith("ssh")
    lines = [f"{prefix.format(own)} {shovel(peer)}" for own, peer in (("east", "west"), ("west", "east"))]
    text = "\n".join(lines).replace('"$(', f'{quote}"$(').replace(')"', f')"{quote}')
    assert verdict_of({"setup.sh": HEAD + text}) in ("Incomplete", "Failed")


@pytest.mark.parametrize("code", cases(CLEAN))
def test_a_clean_script_is_proved(code):
    assert verdict_of(script(code)) == "Proved"


@pytest.mark.parametrize(
    "code",
    cases(
        ["set -e; [ a = b ]", "set -e; f() { false; :; }; f", "set -eo pipefail; false | cat", "X=; : ${X:?}", "set -n"]
    ),
)
def test_a_command_that_is_not_reached_is_no_error(code):
    assert verdict_of(script(code, BACK)) != "Failed"


@pytest.mark.parametrize("code", cases(["set -e; false && :", "set -e; ! true", "set -e; X=$(false; echo)"]))
def test_errexit_ignores_a_tested_command(code):
    assert verdict_of(script(code, BACK)) == "Failed"


#: Commands with an unlisted name that change the shell, and calls with an unlisted option.
SETTINGS = ["set -o {}", "shopt -s {}", "declare --{} X", "read --{} X <<< a", "enable {}", "alias {}=true", "cd --{}"]
CALLS = [
    'curl --{} -X PUT http://west:15672/api/parameters/shovel/%2F/s -d "{{\\"value\\": $(body east none)}}"',
    *(
        f"{prefix} {shovel('east', 'none')}"
        for prefix in ("sudo --{}", "env --{}", "docker --{} exec mq", "docker exec --{} mq", "kubectl exec --{} mq --")
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(4))
def test_an_unlisted_construct_decides_only_on_the_path_to_a_link(seed):
    random = Random(seed)
    name, harmless = unlisted_name(random), "link west east none"
    setting, call = random.choice(SETTINGS).format(name), random.choice(CALLS)
    assert_decides(script(harmless), script(setting, harmless))
    assert_decides(script(call.replace(" --{}", "").format()), script(call.format(name)))
    unrelated = [
        script(harmless, setting),
        script(f"( {setting} )", harmless),
        script(f"{name} --{name}; curl --{name} http://example.com", harmless),
        {"other.sh": f"#!/bin/sh\n{setting}\n"},
    ]
    assert_irrelevant(script(harmless), random.choice(unrelated))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"Makefile": "up:\n\t@./setup.sh 'orders.#'\n"}, "Failed"),
        ({"Makefile": "up:\n\tKEY=orders.# bash setup.sh\n"}, "Failed"),
        ({".gitlab-ci.yml": "variables:\n  KEY: orders.#\nup:\n  script:\n    - sh setup.sh\n"}, "Failed"),
        ({".github/workflows/up.yml": "env:\n  KEY: ${{ vars.A }}\nsteps:\n  - run: ./setup.sh\n"}, "Incomplete"),
        ({"ops/site/up.sh": "KEY=orders.# ../../setup.sh\n"}, "Failed"),
        ({"up.yml": "- ansible.builtin.script: setup.sh orders.#\n"}, "Failed"),
        ({"Makefile": "KEY = orders.#\nup:\n\t./setup.sh\n\tcp setup.sh orders.#\n"}, "Proved"),
        ({"Makefile": "up:\n\tweb/setup.sh orders.#\n"}, "Proved"),
    ],
)
def test_the_values_that_another_file_passes_are_checked(files, expected):
    assert verdict_of(script("K=${KEY:-none}", 'link west east "${1:-$K}"') | files) == expected


@pytest.mark.parametrize(
    ("image", "start", "path"),
    [
        ("rabbitmq", "rabbitmq-server", "/etc/rabbitmq/rabbitmq.conf"),
        ("rabbitmq", "rabbitmq-server", "/etc/rabbitmq/advanced.config"),
        ("eclipse-mosquitto", "mosquitto -c /etc/mosquitto.conf", "/etc/mosquitto.conf"),
    ],
)
@pytest.mark.parametrize("content", ['echo "$(fetch)"', 'echo "$CONFIG"', "printf %b $CONFIG"])
@pytest.mark.slow
def test_a_start_script_overwrites_a_config_with_unknown_content(image, start, path, content):
    service = f"{{image: {image}, entrypoint: /start.sh, volumes: ['./start.sh:/start.sh']}}"
    proved = script() | {"compose.yaml": f"services: {{broker: {service}}}\n"}
    known, unknown = (f"#!/bin/sh\n{command} > {path}\nexec {start}\n" for command in ("echo", content))
    assert_decides(proved | {"start.sh": known}, {"start.sh": unknown})


@pytest.mark.parametrize(("pattern", "expected"), [(".env*", "Failed"), ("*env*", "Proved"), ("?env.site", "Proved")])
def test_only_a_pattern_with_a_leading_dot_matches_a_hidden_file(pattern, expected):
    """POSIX requires this in "Patterns Used for Filename Expansion"."""
    load = f'for file in {pattern}; do if [ "$file" = .env.site ]; then . "./$file"; fi; done'
    assert verdict_of(script("K=none", load, KEYED) | {".env.site": "K='orders.#'\n"}) == expected
