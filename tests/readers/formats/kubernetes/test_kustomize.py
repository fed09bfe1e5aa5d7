"""Kustomizations, and the settings of Flux and Argo CD that change what they build."""

from random import Random

import pytest

from tests.readers.formats.kubernetes.manifests import GAP, LOOP, broker, config_map, dump, resource, workload
from tests.readers.formats.unlisted import assert_decides, assert_irrelevant, unlisted_name, verdict_of
from tests.support.budget import seeds
from tests.support.renderers import require_renderers
from tests.support.repositories import check, codes, verdict, write

EDGE = dump(*broker("edge", "hub"))
BASE = {"base/kustomization.yaml": "resources: [edge.yaml, hub.yaml]\n", "base/edge.yaml": EDGE}
ONE_WAY = BASE | {"base/hub.yaml": dump(*broker("hub"))}
DEFAULTED = BASE | {"base/hub.yaml": dump(*broker("hub", "${PEER:-cloud.example.org}"))}
WEB = workload("web", volume={"emptyDir": {}}, container={"image": "nginx", "volumeMounts": []})


def flux(path="./base", name="apps", **spec):
    spec = {"path": path, "sourceRef": {"kind": "GitRepository", "name": "r"}, **spec}
    return resource("Kustomization", name, spec=spec) | {"apiVersion": "kustomize.toolkit.fluxcd.io/v1"}


def argo(path="base", **source):
    spec = {"source": {"path": path, **source}, "destination": {}}
    return resource("Application", "apps", spec=spec) | {"apiVersion": "argoproj.io/v1alpha1"}


@pytest.mark.parametrize("has_kustomization", [True, False])
@pytest.mark.parametrize(
    ("post_build", "expected"),
    [
        ({"substitute": {"PEER": "edge"}}, "Failed"),
        ({"substitute": {"OTHER": "edge"}}, "Proved"),
        ({"substituteFrom": [{"kind": "ConfigMap", "name": "settings"}]}, "Failed"),
        ({"substituteFrom": [{"kind": "Secret", "name": "absent"}]}, "Incomplete"),
        ({"substitute": {"PEER": "a.example.org"}, "substituteFrom": [{"kind": "Secret", "name": "absent"}]}, "Proved"),
    ],
)
@pytest.mark.slow
def test_flux_substitutes_variables(post_build, expected, has_kustomization):
    files = {name: text for name, text in DEFAULTED.items() if has_kustomization or "kustomization" not in name}
    settings = resource("ConfigMap", "settings", data={"PEER": "edge"})
    assert verdict_of(files | {"cluster/apps.yaml": dump(flux(postBuild=post_build), settings)}) == expected


@pytest.mark.slow
def test_a_patch_of_a_flux_kustomization_may_set_variables():
    patch = "- {op: add, path: /spec/postBuild, value: {substitute: {PEER: edge}}}\n"
    parent = flux("./cluster", patches=[{"target": {"kind": "Kustomization"}, "patch": patch}])
    assert_decides(DEFAULTED | {"cluster/apps.yaml": dump(flux())}, {"top.yaml": dump(parent)})


def test_one_base_in_two_target_namespaces():
    syncs = [
        flux(name=name, targetNamespace=name, postBuild={"substitute": {"PEER": peer}}) for name, peer in ("ab", "ba")
    ]
    files = {"base/kustomization.yaml": "resources: [mq.yaml]\n", "base/mq.yaml": dump(*broker("mq", "mq.${PEER}.svc"))}
    write(files | {"cluster/apps.yaml": dump(*syncs)})
    assert codes(check()) == LOOP


@pytest.mark.slow
def test_a_base_that_a_sync_names_is_checked_beside_its_overlay():
    overlay = (
        "resources: [../base]\nconfigMapGenerator: [{name: hub-config, behavior: replace, files: [mosquitto.conf]}]\n"
    )
    files = BASE | {"base/hub.yaml": dump(*broker("hub", "edge")), "prod/kustomization.yaml": overlay}
    assert_decides(files | {"prod/mosquitto.conf": "listener 1883\nallow_anonymous true\n"}, {"app.yaml": dump(argo())})


@pytest.mark.slow
@pytest.mark.parametrize("tool", [flux, lambda patches: argo(kustomize={"patches": patches})])
def test_the_patches_of_a_sync_are_applied(tool):
    write(ONE_WAY | {"cluster/apps.yaml": dump(tool(patches=[{"patch": dump(config_map("hub", "edge"))}]))})
    assert codes(check()) == LOOP
    require_renderers()
    assert codes(check(render=True)) == LOOP


@pytest.mark.slow
def test_the_patches_of_a_sync_change_plain_manifests():
    selector = _json_patch(op="replace", path="/spec/template/spec/volumes/0/configMap/name", value="other-config")
    selector["target"]["name"] = "hub"
    files = {"base/edge.yaml": EDGE, "base/hub.yaml": dump(*broker("hub"), config_map("other", "edge"))}
    write(files | {"cluster/apps.yaml": dump(flux(patches=[selector]))})
    assert codes(check()) == LOOP


def test_a_sync_with_patches_does_not_hide_other_links_in_its_file():
    patches = [{"patch": dump(config_map("hub", "edge"))}]
    write(ONE_WAY | {"cluster/apps.yaml": dump(flux(patches=patches), flux("./absent", "other", patches=patches))})
    assert codes(check()) == LOOP + GAP


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        ({"kind": "Deployment", "name": "web"}, "Proved"),
        ({"kind": "NetworkPolicy"}, "Proved"),
        ({"kind": "Deployment", "name": "hub"}, "Incomplete"),
        ({"kind": "Deployment", "name": "h.*"}, "Incomplete"),
        ({"kind": "Service"}, "Incomplete"),
        ({"name": "web"}, "Incomplete"),
    ],
)
def test_a_patch_that_fails_is_a_gap_only_if_it_can_reach_a_broker(target, expected):
    patches = [{"target": target, "patch": "- {op: remove, path: /spec/x}\n"}]
    overlay = dump({"resources": ["../base", "web.yaml"], "patches": patches})
    assert verdict_of(ONE_WAY | {"prod/kustomization.yaml": overlay, "prod/web.yaml": dump(WEB)}) == expected


def test_a_component_adds_its_resources():
    files = {"kustomization.yaml": "resources: [edge.yaml]\ncomponents: [hub]\n", "edge.yaml": EDGE}
    component = "kind: Component\nresources: [all.yaml]\n"
    write(files | {"hub/kustomization.yaml": component, "hub/all.yaml": dump(*broker("hub", "edge"))})
    assert codes(check()) == LOOP


@pytest.mark.parametrize(("file", "expected"), [("hub.yaml", "Proved"), ("off/hub.yaml", "Incomplete")])
@pytest.mark.slow
def test_an_omitted_manifest_joins_no_deployment(file, expected):
    write({"kustomization.yaml": "resources: [edge.yaml]\n", "edge.yaml": EDGE, file: dump(*broker("hub", "edge"))})
    assert verdict(check()).startswith(expected)
    write({"up.sh": f"kubectl apply -k .\nkubectl apply -f {file}\n"})
    assert codes(check()) == LOOP


def _with_key(random, folder):
    """Return the files that deploy a folder, without and with an unlisted key."""
    generator, image = {"name": "x", "literals": ["a=b"]}, {"name": "x", "newTag": "1"}
    top = {"resources": [f"../{folder}"], "configMapGenerator": [generator], "images": [image]}
    sync = flux(f"./{folder}-top", postBuild={"substitute": {"A": "b"}})
    application = argo(f"{folder}-top", kustomize={"version": "v5"})
    source = application["spec"]["source"]

    def files():
        return {f"{folder}-top/kustomization.yaml": dump(top), f"{folder}-sync.yaml": dump(sync, application)}

    before = files()
    places = [
        top,
        generator,
        image,
        sync["spec"],
        sync["spec"]["postBuild"],
        application["spec"],
        source,
        source["kustomize"],
    ]
    random.choice(places)[unlisted_name(random)] = "x"
    return before, files()


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6))
def test_an_unlisted_key_matters_only_on_the_way_to_a_broker(seed):
    own, changed = _with_key(Random(seed), "base")
    assert_decides(ONE_WAY | own, changed)
    other, changed = _with_key(Random(seed), "web")
    web = {"web/kustomization.yaml": "resources: [web.yaml]\n", "web/web.yaml": dump(WEB)}
    assert_irrelevant(ONE_WAY | own | web | other, changed)


def _merge_patch(**pod):
    return {"patch": dump(resource("Deployment", "hub", spec={"template": {"spec": pod}}))}


def _json_patch(**operation):
    return {"target": {"kind": "Deployment"}, "patch": dump([{"op": "add", "value": {}, **operation}])}


@pytest.mark.parametrize(
    ("patch", "expected"),
    [
        (_merge_patch(containers=[{"name": "main", "resources": {"limits": {"cpu": 1}}}]), "Proved"),
        (_merge_patch(nodeSelector={"role": "mosquitto"}, tolerations=None), "Proved"),
        (_json_patch(path="/spec/template/spec/containers/0/resources"), "Proved"),
        (_json_patch(path="/spec/strategy"), "Proved"),
        (_json_patch(path="/spec/strategy/absent/type"), "Proved"),
        (_merge_patch(containers=[{"name": "main", "$patch": "replace"}]), "Incomplete"),
        (_merge_patch(volumes=[{"name": "config", "$retainKeys": ["name"]}]), "Incomplete"),
        (_merge_patch() | {"target": {"name": "edge"}, "options": {"allowNameChange": True}}, "Incomplete"),
        (_json_patch(path="/metadata/name"), "Incomplete"),
        (_json_patch(path="/spec/strategy", op="move", **{"from": "/spec/replicas"}), "Incomplete"),
    ],
)
def test_only_an_unapplied_patch_of_other_than_harmless_fields_is_a_gap(patch, expected):
    overlay = dump({"resources": ["../base"], "patches": [patch]})
    assert verdict_of(ONE_WAY | {"prod/kustomization.yaml": overlay}) == expected
