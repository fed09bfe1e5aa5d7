"""Tests variables in the paths of values files, and the lines that findings cite in such files."""

import random
from itertools import product

import pytest

from momlint.readers.formats.helm.releases import covering_combinations
from momlint.readers.formats.helm.rendering import ChartRenderer
from tests.deployments.changes.regressions.deployments import check_edit
from tests.readers.formats.helm.charts import ERROR, METADATA, RIGHT, WRONG, chart, checked, faults, with_helm
from tests.support.repositories import verdict


def test_each_file_of_a_complete_combination_is_used_without_multiplying():
    for seed in range(50):
        chance, paths = random.Random(seed), []
        for name in chance.choices("xyz", k=5):
            paths.append([{name: value} for value in chance.sample("abcd", chance.randint(2, 4))])

        def files_in(combinations, paths=paths):
            files = set()
            for combination in combinations:
                found = [[match for match in matches if match.items() <= combination.items()] for matches in paths]
                if all(found):
                    files.update(enumerate(map(str, found)))
            return files

        chosen = covering_combinations(paths)
        assert files_in(chosen) == files_in(dict(zip("xyz", row, strict=True)) for row in product("abcd", repeat=3))
        assert len(chosen) <= sum(map(len, paths))


def test_a_nested_path_follows_its_parent():
    sites = [{"env": "dev", "site": "a"}, {"env": "prod", "site": "b"}, {"env": "prod", "site": "c"}]
    paths = [[{"env": "dev"}, {"env": "prod"}], [*sites, {"env": "docs", "site": "d"}]]
    assert covering_combinations(paths) == sites


@with_helm
def test_a_proof_names_the_omitted_combinations_and_every_file_is_checked():
    files = chart(RIGHT) | {f"{folder}/{name}.yaml": f"{folder}: {name}\n" for folder, name in product("ab", "cd")}
    files["deploy.sh"] = 'helm install post ./post -f "a/$A.yaml" -f "b/$B.yaml"\n'
    assert "values-combinations" in checked(files).proof.assumed
    assert faults(checked({"b/d.yaml": WRONG})) == ERROR


@with_helm
def test_a_variable_matches_only_values():
    files = chart(RIGHT) | {"post/README.md.gotmpl": "Prose\n", "post/LICENSE": "Prose\n"}
    assert verdict(checked(files | {"deploy.sh": 'helm install post ./post -f "post/$FILE"\n'})).startswith("Proved")


@with_helm
@pytest.mark.parametrize("key", ["replicas", "count"])
def test_an_equal_line_of_another_workload_is_not_cited(key):
    files = chart(f"{RIGHT}web:\n  replicas: 2\nmq:\n  {key}: 2\n")
    scaled = "  replicas: {{ .Values.mq." + key + " }}\n  template:"
    files["post/templates/mq.yaml"] = files["post/templates/mq.yaml"].replace("  template:", scaled)
    (finding,) = checked(files).findings
    assert (finding.code, finding.file, finding.span.start.line) == ("MOM849", "post/values.yaml", 5)


@with_helm
@pytest.mark.parametrize("file", ["post/values.yaml", "prod.yaml", "post/charts/db/values.yaml"])
def test_malformed_values_are_cited_at_their_line(file):
    files = chart(RIGHT) | {"prod.yaml": RIGHT, file: RIGHT, "deploy.sh": "helm install post ./post -f prod.yaml\n"}
    files["post/charts/db/Chart.yaml"] = METADATA.replace("post", "db")
    report = check_edit(files, {file: f"{RIGHT}a:\n\tb: 1\n"}, render=True)
    assert [(found.file, found.span.start.line) for found in report.findings if found.code == "MOM813"] == [(file, 3)]


@with_helm
def test_the_environments_of_a_helmfile_do_not_multiply_its_profiles(monkeypatch):
    rendered, render = set(), ChartRenderer.render

    def recorded(renderer, release):
        rendered.add(frozenset(release.texts))
        return render(renderer, release)

    monkeypatch.setattr(ChartRenderer, "render", recorded)
    values = {f"{folder}/{name}.yaml": RIGHT for folder, name in product(("envs", "sizes"), "abc")}
    helmfile = """environments: {a: {}, b: {}, c: {}}
---
releases:
  - name: post
    chart: ./post
    values:
      - envs/{{ .Environment.Name }}.yaml
      - sizes/{{ .Values.size }}.yaml
"""
    report = checked(chart(RIGHT) | values | {"helmfile.yaml": helmfile})
    assert len(rendered) < len(values)
    assert set().union(*rendered) >= values.keys()
    assert "values-combinations" in report.proof.assumed
