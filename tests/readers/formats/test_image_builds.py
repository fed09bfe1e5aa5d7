"""Images that the repository builds outside the service that runs them."""

from itertools import count

import pytest
import yaml

from tests.support.repositories import check, codes, mosquitto, run, verdict, write

CONFIG = "/mosquitto/config/mosquitto.conf"
DOCKERFILE = f"FROM eclipse-mosquitto\nCOPY baked.conf {CONFIG}\n"
LOOP, UNKNOWN = ["MOM801 error"], ["MOM816 note"]
WORKFLOW = ".github/workflows/ci.yml"


def checked(files, image="own/mosquitto:1"):
    hub = {"image": "eclipse-mosquitto", "volumes": [f"./hub.conf:{CONFIG}"]}
    write({"run/compose.yaml": yaml.safe_dump({"services": {"hub": hub, "edge": {"image": image}}})})
    write({"run/hub.conf": mosquitto("edge"), "img/Dockerfile": DOCKERFILE, "img/baked.conf": mosquitto("hub")})
    write(files)
    return check()


def step(text):
    return f"jobs:\n  one:\n    steps:\n    - {text}\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "text"),
    [
        ("Makefile", "NAME ?= $(REGISTRY)/mosquitto\nall:\n\tcd run\n\t@cd img && docker build -t $(NAME):$$(date) ."),
        ("tools/release.sh", 'NAME="own/mosquitto"\ndocker build -t "$NAME:${TAG:-1}" -f img/Dockerfile img'),
        (".deploy/build.sh", "docker build --ssh default -t own/mosquitto:1 img"),
        ("package.json", '{"scripts": {\n"image": "docker build -t own/mosquitto:1 img",\n"a": "b"}}'),
        (WORKFLOW, step("{run: 'docker build -t own/mosquitto:${{ github.sha }} .', working-directory: img}")),
        (WORKFLOW, step("{uses: docker/build-push-action@v6, with: {context: img, tags: 'own/mosquitto:1'}}")),
        ("skaffold.yaml", "apiVersion: skaffold/v4\nbuild: {artifacts: [{image: 'own/mosquitto:1', context: img}]}"),
        ("img/compose.yaml", "services:\n  one: {image: 'own/mosquitto:1', build: .}"),
    ],
)
def test_a_stated_build_supplies_the_config(file, text):
    assert LOOP[0] in codes(checked({file: text}))


@pytest.mark.parametrize(
    "script",
    [
        "",
        "docker build -t own/mosquitto:2 img",
        "docker build -t other/mosquitto:1 img",
        "cp prod.conf img/baked.conf\ndocker build -t own/mosquitto:1 img",
        'DIR=plain\n[ -n "$PROD" ] && DIR=img\ndocker build -t own/mosquitto:1 $DIR',
        "docker build -t own/mosquitto:1 plain\ndocker build -t own/mosquitto:1 --build-context a=b img",
        "cd $SOMEWHERE\ndocker build -t own/mosquitto:1 img",
        "docker build -t own/mosquitto:1 img\ndocker build -t own/mosquitto:1 plain",
    ],
)
def test_an_image_without_clear_evidence_stays_unknown(script):
    assert codes(checked({"build.sh": script, "plain/Dockerfile": "FROM eclipse-mosquitto"})) == UNKNOWN


def test_an_unset_registry_does_not_match_a_vendor():
    assert codes(checked({"build.sh": "docker build -t $REGISTRY/mosquitto:1 img"}, "bitnami/mosquitto:1")) == UNKNOWN


@pytest.mark.parametrize(("start", "file"), [("", "/mosquitto/config/*.conf"), (f"file={CONFIG}; ", "$file")])
def test_a_run_instruction_names_the_config_indirectly(start, file):
    files = {"img/Dockerfile": f"{DOCKERFILE}RUN {start}sed -i s/far/hub/ {file}\n", "img/baked.conf": mosquitto("far")}
    assert codes(checked({"build.sh": "docker build -t own/mosquitto:1 img", **files})) == LOOP


def test_a_harmless_image_is_proved_whatever_its_name():
    files = {"build.sh": "docker build -t gateway img", "img/baked.conf": mosquitto()}
    assert verdict(checked(files, "gateway")).startswith("Proved")


@pytest.mark.parametrize(
    ("base", "expected"), [(DOCKERFILE.replace("COPY", "ONBUILD COPY"), LOOP), ("FROM own/mosquitto:1", UNKNOWN)]
)
def test_a_local_base_image_is_followed(base, expected):
    script = "docker build -t base base\ndocker build -t own/mosquitto:1 img"
    assert codes(checked({"build.sh": script, "base/Dockerfile": base, "img/Dockerfile": "FROM base"})) == expected


@pytest.mark.parametrize(("name", "extra"), [("fig.yml", {}), ("sites.yml", {"links": ["a"]})])
def test_a_version_1_file_is_one_deployment(name, extra):
    write({name: yaml.safe_dump({"a": {"build": "x"}, "b": {"build": "y", "dockerfile": "Other", **extra}})})
    write({"x/Dockerfile": DOCKERFILE, "y/Other": DOCKERFILE})
    write({"x/baked.conf": mosquitto("b"), "y/baked.conf": mosquitto("a")})
    assert codes(check()) == LOOP


@pytest.mark.parametrize(("peer", "expected"), [("a", LOOP), ("cloud.example", [])])
@pytest.mark.parametrize("runner", ["kubernetes", "docker"])
def test_other_formats_run_a_built_image(runner, peer, expected):
    script = ""
    for name, address in (("a", "b"), ("b", peer)):
        write({f"{name}-image/Dockerfile": DOCKERFILE, f"{name}-image/baked.conf": mosquitto(address)})
        script += f"docker build -t {name}-mosquitto {name}-image\n"
        head = {"apiVersion": "v1", "metadata": {"name": name, "labels": {"app": name}}}
        pod = {**head, "kind": "Pod", "spec": {"containers": [{"name": "m", "image": f"{name}-mosquitto"}]}}
        service = {**head, "kind": "Service", "spec": {"selector": {"app": name}, "ports": [{"port": 1883}]}}
        if runner == "kubernetes":
            write({f"k8s/{name}.yaml": yaml.safe_dump_all([pod, service])})
        else:
            script += f"docker run -d --network n --name {name} {name}-mosquitto\n"
    write({"up.sh": script})
    report = check()
    assert (codes(report), report.summary.deployments) == (expected, 1)


BRIDGE = "listener 1883\\nallow_anonymous true\\n"
BRIDGE += "connection up\\naddress hub\\nremote_password Sup3rSecret\\ntopic t/# out\\n"
ENABLE = (
    "RUN sed -i -e 's/^#listener/listener 1883/; s/^#allow_anonymous .*/allow_anonymous true/; "
    "s/#connection <name>/connection up/' "
    f"-e 's/^#address .*/address hub/; s,^#topic .*,topic t/# out,' {CONFIG}"
)
COPY = f"COPY baked.conf {CONFIG}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tag", "steps", "expected"),
    [
        ("2", f"RUN printf '{BRIDGE}' >> {CONFIG}", LOOP),
        ("2", f"RUN sed -i '$a {BRIDGE}' {CONFIG}", LOOP),
        ("2", f"RUN cat <<END > {CONFIG}\n{mosquitto('hub')}END", LOOP),
        ("2", f"{COPY}\nARG TOPIC=other\nRUN sed -i s,t/,$TOPIC/, {CONFIG}", []),
        ("2", f'{COPY}\nRUN <<END\nsed -i s,t/,other/, {CONFIG}\nEND\nCMD ["-c", "{CONFIG}"]', []),
        ("2", f"RUN echo 'listener 1883' > {CONFIG}\n{COPY}", LOOP),
        ("2", f"{COPY}\nRUN perl -pi -e y/a/b/ {CONFIG}", UNKNOWN),
        ("2", f"ENV FILE={CONFIG}\nCOPY baked.conf /part\nRUN cat /part >> $FILE", LOOP),
        ("2", f"COPY baked.conf /part\nCOPY <<END /s.sh\ncat /part >> {CONFIG}\nEND\nRUN sh /s.sh", LOOP),
        ("2", f"{COPY}\nRUN tool > /etc/resolv.conf", LOOP),
        ("2", f"{COPY}\nRUN python3 edit.py {CONFIG}", UNKNOWN),
        ("2", f"RUN curl -o {CONFIG} https://files.example/a", UNKNOWN),
        ("2.0", ENABLE, LOOP),
        ("1.6.15", ENABLE.replace("t/#", "other/#"), []),
        ("latest", ENABLE, UNKNOWN),
        ("latest", f"RUN echo 'log_type all' >> {CONFIG}\n{ENABLE}", UNKNOWN),
        ("2.0", f"RUN sed -i '/^# Bridges/a {BRIDGE}' {CONFIG}", UNKNOWN),
        ("2", f"RUN echo >> {CONFIG}\n" * 51, UNKNOWN * 2),
    ],
    ids=count(),
)
def test_a_run_instruction_edits_the_config(tag, steps, expected):
    files = {
        "build.sh": "docker build -t own/mosquitto:1 img",
        "img/Dockerfile": f"FROM eclipse-mosquitto:{tag}\n{steps}",
    }
    assert codes(checked(files)) == expected
    if "Secret" in steps:
        assert "Sup3rSecret" not in run("check", ".", "--engine", "graph")[1]


@pytest.mark.slow
@pytest.mark.parametrize("edit", ["", " && echo 'allow_anonymous true' >> /etc/mosquitto/mosquitto.conf"])
@pytest.mark.parametrize(("copy", "expected"), [("COPY baked.conf /etc/mosquitto/conf.d/", LOOP), ("", [])])
def test_the_debian_package_includes_its_fragments(edit, copy, expected):
    text = (
        f"FROM debian\nRUN apt-get install -y mosquitto{edit}\n{copy}\nCMD mosquitto -c /etc/mosquitto/mosquitto.conf"
    )
    assert codes(checked({"build.sh": "docker build -t own/mosquitto:1 img", "img/Dockerfile": text})) == expected


def test_an_append_to_a_custom_base_image_is_incomplete():
    text = f"FROM other/mosquitto\nRUN echo 'log_type all' >> {CONFIG}"
    assert codes(checked({"build.sh": "docker build -t own/mosquitto:1 img", "img/Dockerfile": text})) == UNKNOWN
