"""Test the language server through the protocol with the pygls client."""

from __future__ import annotations

import asyncio
import shutil
from pathlib import Path

import pytest

pytest.importorskip("pygls", reason="the extra `lsp` is not installed")

from lsprotocol import types as lsp
from pygls.exceptions import JsonRpcException

from momlint import check
from momlint.cli.converting.folders import render_folder
from momlint.run.options import ReadingOptions
from tests.support.paths import CHECKOUT
from tests.tools.compose.designs import shops
from tests.tools.lsp.editor import Editor, run

#: Topic `weather` loops 𝕃ondon → berlin → 𝕃ondon. The names include characters that take two UTF-16 units.
LOOP = """\
momlint: 1
brokers: {"𝕃ondon": {site: "🇬🇧"}, paris: , berlin: }
links:
  - {between: ["𝕃ondon", paris]}   # 🚇 the tunnel
  - {between: [paris, berlin]}
  - {between: [berlin, "𝕃ondon"], cost: {"berlin->𝕃ondon": 2, "𝕃ondon->berlin": 2}}
topics:
  weather: {publishers: ["𝕃ondon"], subscribers: [paris]}
routing:
  protocol: tables
  tables:
    "𝕃ondon": {berlin: [paris, berlin]}
    berlin: {"𝕃ondon": [paris, "𝕃ondon"]}
    paris: {"𝕃ondon": ["𝕃ondon"], berlin: [berlin]}
"""
#: The fixed topology, in which both brokers send directly to paris.
RIGHT = LOOP.replace("{berlin: [paris, berlin]}", "{paris: [paris], berlin: [berlin]}").replace(
    '[paris, "𝕃ondon"]}', '["𝕃ondon"], paris: [paris]}'
)


@pytest.mark.slow
def test_diagnostics_follow_edits(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", LOOP)
        (loop,) = await editor.findings("a.yaml")
        assert loop.code == "MOM302"
        assert loop.source == "momlint"
        assert loop.severity == lsp.DiagnosticSeverity.Error
        assert loop.code_description is not None
        assert "MOM302" in loop.code_description.href
        # The range starts at the looping route, in UTF-16 units.
        assert loop.range.start == editor.at("a.yaml", "berlin: [paris, berlin]")
        assert loop.related_information
        editor.change("a.yaml", RIGHT)
        assert await editor.codes("a.yaml") == []
        editor.change("a.yaml", LOOP)
        assert await editor.codes("a.yaml") == ["MOM302"]

    run(tmp_path, scenario)


@pytest.mark.slow
def test_broken_text_gives_its_finding(tmp_path: Path) -> None:
    codes = {
        "momlint: 1\nbrokers: {a: , b\nlinks: [": "MOM101",
        "momlint: 1\n\tbrokers: {}\n": "MOM101",
        "momlint: 1\nbrokers: {a: , a: }\n": "MOM103",
        "momlint: 1\nbrokers: {{ x }}\n": "MOM107",
        "momlint: 1\nbrokers: 3\n": "MOM102",
    }

    async def scenario(editor: Editor) -> None:
        for number, (text, code) in enumerate(codes.items()):
            name = f"{number}.yaml"
            editor.open(name, text)
            found = await editor.codes(name)
            assert code in found, text
            assert "MOM902" not in found, text
            # Other requests also handle the invalid text.
            for where in (lsp.Position(0, 0), lsp.Position(1, 12), lsp.Position(99, 99)):
                await editor.hover(name, where)
                assert await editor.definition(name, where) == []
                await editor.complete(name, where)

    run(tmp_path, scenario)


@pytest.mark.slow
def test_hover_tells_keys_of_one_name_apart(tmp_path: Path) -> None:
    (tmp_path / "deploy").mkdir()
    (tmp_path / "deploy" / "hub.conf").write_text("listener 1883\nallow_anonymous true\n")
    design = "momlint: 1\nbrokers: [a, b]\nlinks: [{from: a, to: b, topics: [x]}]\ncolours: {site: [a]}\n"
    requirements = "momlint: 1\ndeployment: deploy\ntopics: {x: {subscribers: [{broker: hub, queue: q}]}}\n"

    async def scenario(editor: Editor) -> None:
        for name, text in (("a.yaml", design), ("topology.yaml", requirements)):
            editor.open(name, text)
            await editor.codes(name)
        assert "the topics that the link forwards" in await editor.hover("a.yaml", editor.at("a.yaml", "topics"))
        assert "**key" not in await editor.hover("a.yaml", editor.at("a.yaml", "site"))
        for key, meaning in (("topics", "The messages that must arrive"), ("queue", "The name of the queue")):
            assert meaning in await editor.hover("topology.yaml", editor.at("topology.yaml", key))

    run(tmp_path, scenario)


@pytest.mark.slow
def test_hover_shows_rules_and_routes(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", LOOP)
        await editor.codes("a.yaml")
        reported = await editor.hover("a.yaml", editor.at("a.yaml", "paris, berlin]", 1))
        assert "MOM302" in reported
        assert "Help" in reported
        editor.change("a.yaml", RIGHT)
        assert "delivers `weather` to:\n\n- `paris` directly" in await editor.hover(
            "a.yaml", editor.at("a.yaml", '"𝕃ondon"')
        )
        assert "publishers: `𝕃ondon`; subscribers: `paris`" in await editor.hover(
            "a.yaml", editor.at("a.yaml", "weather")
        )
        on_key = await editor.hover("a.yaml", editor.at("a.yaml", "protocol"))
        assert on_key.startswith("**key `protocol`**: `shortest-path`, `tables`, `relay`\n")
        assert on_key.endswith("```yaml\nrouting:\n  protocol: relay\n```")

    run(tmp_path, scenario)


@pytest.mark.slow
def test_go_to_definition(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", RIGHT)
        for number in range(8):
            where = editor.at("a.yaml", "𝕃ondon", number)
            assert await editor.definition("a.yaml", where) == ['a.yaml:2:"𝕃ondon"']
        assert await editor.definition("a.yaml", editor.at("a.yaml", "berlin->")) == ["a.yaml:2:berlin"]
        assert await editor.definition("a.yaml", editor.at("a.yaml", "weather")) == ["a.yaml:8:weather"]
        assert await editor.definition("a.yaml", editor.at("a.yaml", "tables")) == []

    run(tmp_path, scenario)


@pytest.mark.slow
@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
@pytest.mark.sample(1)
def test_rename_changes_only_the_name(tmp_path: Path, line_end: str) -> None:
    async def scenario(editor: Editor) -> None:
        text = RIGHT.replace("\n", line_end)
        editor.open("a.yaml", text)
        where = editor.at("a.yaml", "𝕃ondon", 2)
        assert await editor.rename("a.yaml", where, "köln") == {"a.yaml": text.replace("𝕃ondon", "köln")}
        where = editor.at("a.yaml", "weather")
        assert await editor.rename("a.yaml", where, "a b") == {"a.yaml": text.replace("weather", '"a b"')}
        # The new name needs quotes.
        made = await editor.rename("a.yaml", editor.at("a.yaml", "paris"), "x: y")
        assert made == {"a.yaml": text.replace("paris", '"x: y"')}

    run(tmp_path, scenario)


@pytest.mark.slow
def test_an_invalid_name_is_refused(tmp_path: Path) -> None:
    refusals = {"paris": "broker `paris` already exists", "": "must not be empty", "a\nb": "printable"}

    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", RIGHT)
        for new, why in refusals.items():
            with pytest.raises(JsonRpcException, match=why):
                await editor.rename("a.yaml", editor.at("a.yaml", "berlin"), new)

    run(tmp_path, scenario)


@pytest.mark.slow
def test_code_actions_apply_verified_fixes(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", LOOP)
        (loop,) = await editor.findings("a.yaml")
        (fix,) = await editor.actions("a.yaml", loop.range)
        assert fix.title == "Fix 1 finding by changing 2 routes"
        assert fix.kind == lsp.CodeActionKind.QuickFix
        assert fix.edit is not None
        text = editor.applied(fix.edit)["a.yaml"]
        assert "# 🚇 the tunnel" in text
        (all_of_it,) = await editor.actions("a.yaml", loop.range, [lsp.CodeActionKind.SourceFixAll])
        assert all_of_it.kind == "source.fixAll.momlint"
        editor.change("a.yaml", text)
        assert await editor.codes("a.yaml") == []
        assert await editor.actions("a.yaml", loop.range) == []

    run(tmp_path, scenario)


@pytest.mark.slow
def test_a_code_action_removes_an_unused_suppression(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        text = RIGHT.replace("  weather:", "  # momlint: ignore[MOM302]\n  weather:")
        editor.open("a.yaml", text)
        (unused,) = await editor.findings("a.yaml")
        assert unused.code == "MOM109"
        assert list(unused.tags or ()) == [lsp.DiagnosticTag.Unnecessary]
        removal = (await editor.actions("a.yaml", unused.range))[0]
        assert removal.edit is not None
        assert editor.applied(removal.edit) == {"a.yaml": RIGHT}

    run(tmp_path, scenario)


@pytest.mark.slow
def test_files_of_one_topology_are_checked_together(tmp_path: Path) -> None:
    main = "momlint: 1\nbrokers: {a: , b: }\nlinks: [{between: [a, b]}]\ninclude: [topics.yaml]\n"
    topics = "momlint: 1\ntopics:\n  weather: {publishers: [a], subscribers: [b]}\n"
    (tmp_path / "main.yaml").write_text(main)
    (tmp_path / "topics.yaml").write_text(topics)

    async def scenario(editor: Editor) -> None:
        # This file alone declares no brokers.
        editor.open("topics.yaml", topics)
        assert await editor.codes("topics.yaml") == []
        editor.change("topics.yaml", topics.replace("[b]", "[c]"))
        assert await editor.codes("topics.yaml") == ["MOM104"]
        editor.change("topics.yaml", topics)
        await editor.codes("topics.yaml")
        where = editor.at("topics.yaml", "[b]")
        where.character += 1
        assert await editor.definition("topics.yaml", where) == ["main.yaml:2:b"]
        made = await editor.rename("topics.yaml", where, "c")
        assert made == {
            "main.yaml": main.replace("b: }", "c: }").replace("[a, b]", "[a, c]"),
            "topics.yaml": topics.replace("[b]", "[c]"),
        }
        # Unsaved text in one file affects the other.
        editor.open("main.yaml", main.replace(", b: }", ", c: }").replace("[a, b]", "[a, c]"))
        assert await editor.until(lambda: editor.diagnostics.get("topics.yaml") or None)
        assert [diagnostic.code for diagnostic in editor.diagnostics["topics.yaml"]] == ["MOM104"]
        editor.close("main.yaml")
        await editor.until(lambda: True if editor.diagnostics["topics.yaml"] == [] else None)

    run(tmp_path, scenario)


@pytest.mark.slow
def test_the_configuration_is_applied_and_reloaded(tmp_path: Path) -> None:
    (tmp_path / "momlint.toml").write_text('ignore = ["MOM3"]\n')

    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", LOOP)
        assert await editor.codes("a.yaml") == []
        (tmp_path / "momlint.toml").write_text('ignore = ["MOM3"]\nengines = "graph"\n')
        changes = [lsp.FileEvent(editor.uri("momlint.toml"), lsp.FileChangeType.Changed)]
        editor.client.workspace_did_change_watched_files(lsp.DidChangeWatchedFilesParams(changes))
        assert "momlint.toml" in await editor.until(lambda: editor.messages[0] if editor.messages else None)
        assert {registration.method for registration in editor.registered} == {"workspace/didChangeWatchedFiles"}

    run(tmp_path, scenario)


@pytest.mark.slow
def test_completion(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", RIGHT)
        await editor.codes("a.yaml")
        for typed, offered in (
            ("failures:\n  ", "tolerate"),
            ("failures:\n  tol", "tolerate"),
            ("failures:\n  tolerate: ", "single-link"),
            ("failures:\n  takeover: {pa", "paris"),
            ("failures:\n  takeover: {paris: [", "𝕃ondon"),
            ("failures:\n  colours:\n    x: [", "berlin--𝕃ondon"),
            ("failures:\n  colours: {x: []}\n  recovery:\n    paris:\n      - {to: ", "berlin"),
            ("failures:\n  colours: {x: []}\n  recovery:\n    paris:\n      - {to: berlin, col", "colours"),
            ("failures:\n  colours: {x: []}\n  recovery:\n    paris:\n      - to: berlin\n        colours: [", "x"),
            ("simulation: {traffic: [{topic: ", "weather"),
        ):
            editor.change("a.yaml", RIGHT + typed)
            end = lsp.Position((RIGHT + typed).count("\n"), len(typed.rpartition("\n")[2]))
            found = await editor.complete("a.yaml", end)
            assert offered in found, (typed, list(found))
        # A completion replaces the partial word.
        assert found["weather"] == RIGHT + typed + "weather"
        editor.change("a.yaml", RIGHT + "failures:\n  takeover: {pa")
        found = await editor.complete("a.yaml", lsp.Position(RIGHT.count("\n") + 1, 15))
        assert found["paris"] == RIGHT + "failures:\n  takeover: {paris: "
        # Comments have no completions.
        editor.change("a.yaml", RIGHT + "  # ")
        assert await editor.complete("a.yaml", lsp.Position(RIGHT.count("\n"), 4)) == {}

    run(tmp_path, scenario)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("encoding", "units"),
    [
        (lsp.PositionEncodingKind.Utf8, "utf-8"),
        (lsp.PositionEncodingKind.Utf32, "utf-32-le"),
        (lsp.PositionEncodingKind.Utf16, "utf-16-le"),
    ],
)
@pytest.mark.sample(1)
def test_position_encoding_is_negotiated(tmp_path: Path, encoding: lsp.PositionEncodingKind, units: str) -> None:
    async def all_of_it() -> None:
        editor = Editor(tmp_path.resolve())
        result = await editor.start(encoding)
        assert result.capabilities.position_encoding == encoding
        text = LOOP.replace("{berlin: [paris, berlin]}", '{berlin: [berlin], "𝕃𝕃": [paris]}')
        editor.open("a.yaml", text)
        found = await editor.findings("a.yaml")
        unknown = next(diagnostic for diagnostic in found if diagnostic.code == "MOM104")
        assert unknown.range.start == editor.at("a.yaml", '"𝕃𝕃"', units=units)
        assert unknown.range.end == editor.at("a.yaml", ": [paris]}\n    berlin", units=units)
        assert await editor.stop() == 0

    asyncio.run(all_of_it())


@pytest.mark.slow
def test_bridged_config_files_are_checked_together(tmp_path: Path) -> None:
    bridges = CHECKOUT / "examples" / "products" / "bridges"
    for path in bridges.iterdir():
        (tmp_path / path.name).write_bytes(path.read_bytes())
    expected = sorted((Path(finding.file).name, finding.code) for finding in check([tmp_path]).findings)
    assert expected

    async def scenario(editor: Editor) -> None:
        editor.open("north.conf", (bridges / "north.conf").read_text())

        def found() -> list[tuple[str, str]]:
            return sorted(
                (name, str(diagnostic.code)) for name, reported in editor.diagnostics.items() for diagnostic in reported
            )

        await editor.until(lambda: True if found() == expected else None)

    run(tmp_path, scenario)


@pytest.mark.slow
def test_code_actions_fix_broker_config_files(tmp_path: Path) -> None:
    """The unsaved text has two connections that loop. The fix merges them into one with two addresses."""
    edge = "connection up1\naddress hub1.example\ntopic # both\n"
    second = "\nconnection up2\naddress hub2.example\ntopic # both\n"
    (tmp_path / "hub1.conf").write_text("connection peer\naddress hub2.example\ntopic # both\n")
    (tmp_path / "hub2.conf").write_text("listener 1883\nallow_anonymous true\n")
    (tmp_path / "edge.conf").write_text(edge)

    async def scenario(editor: Editor) -> None:
        editor.open("edge.conf", edge)
        assert await editor.codes("edge.conf") == []
        editor.change("edge.conf", edge + second)
        await editor.codes("edge.conf")
        loops = await editor.until(
            lambda: [diagnostic for reported in editor.diagnostics.values() for diagnostic in reported] or None
        )
        assert [diagnostic.code for diagnostic in loops] == ["MOM801"]
        name = next(name for name, reported in editor.diagnostics.items() if reported)
        if name != "edge.conf":
            editor.open(name, (tmp_path / name).read_text())
            await editor.codes(name)
        (fix,) = await editor.actions(name, loops[0].range)
        assert fix.edit is not None
        made = editor.applied(fix.edit)
        assert list(made) == ["edge.conf"]
        assert "address hub1.example hub2.example\n" in made["edge.conf"]

    run(tmp_path, scenario)


@pytest.mark.slow
def test_an_edit_cancels_the_running_check(tmp_path: Path) -> None:
    """A slow z3 query must not delay the diagnostics of the next version."""
    (tmp_path / "momlint.toml").write_text('engine = "smt"\ntimeout = 3600\n')
    ring = range(1000)
    slow = "momlint: 1\nbrokers: {" + ", ".join(f"{broker}: " for broker in ring) + "}\nlinks:\n"
    for broker in ring:
        for step in (1, 2, 5):
            slow += f"  - {{between: [{broker}, {(broker + step) % 1000}]}}\n"
    slow += "failures: {tolerate: {links: 2}}\n"

    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", RIGHT)
        assert await editor.codes("a.yaml") == []
        editor.change("a.yaml", slow)
        await asyncio.sleep(1)
        editor.change("a.yaml", LOOP)
        assert await editor.codes("a.yaml") == ["MOM302"]
        versions = [params.version for params in editor.published if params.uri == editor.uri("a.yaml")]
        assert 2 not in versions

    run(tmp_path, scenario)


@pytest.mark.slow
def test_unrelated_files_have_no_diagnostics(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        editor.open("compose.yaml", "services: {web: {image: x}}\nbroken: [\n")
        assert await editor.codes("compose.yaml") == []

    run(tmp_path, scenario)


@pytest.mark.slow
def test_unchanged_diagnostics_are_not_republished(tmp_path: Path) -> None:
    async def scenario(editor: Editor) -> None:
        editor.open("a.yaml", LOOP)
        assert await editor.codes("a.yaml") == ["MOM302"]
        editor.open("b.yaml", LOOP)
        assert await editor.codes("b.yaml") == ["MOM302"]
        before = [publication for publication in editor.published if publication.uri == editor.uri("a.yaml")]
        for text in (RIGHT, LOOP, RIGHT):
            editor.change("b.yaml", text)
            await editor.codes("b.yaml")
        assert [publication for publication in editor.published if publication.uri == editor.uri("a.yaml")] == before
        # Fixing a file clears its diagnostics.
        editor.change("a.yaml", RIGHT)
        assert await editor.codes("a.yaml") == []

    run(tmp_path, scenario)


@pytest.mark.slow
def test_a_changed_env_file_rechecks_the_compose_project(tmp_path: Path) -> None:
    shutil.copytree(CHECKOUT / "examples" / "formats" / "compose", tmp_path, dirs_exist_ok=True)

    async def scenario(editor: Editor) -> None:
        def loops() -> bool:
            return any(diagnostic.code == "MOM801" for found in editor.diagnostics.values() for diagnostic in found)

        editor.open("compose.yaml", (tmp_path / "compose.yaml").read_text())
        await editor.until(lambda: loops() or None)
        (registration,) = editor.registered
        assert {"**/.env", "**/Dockerfile*", "**/README"} <= {
            watcher["globPattern"] for watcher in registration.register_options["watchers"]
        }
        (tmp_path / ".env").write_text("HUB_HOST=cloud.example\n")
        changes = [lsp.FileEvent(editor.uri(".env"), lsp.FileChangeType.Created)]
        editor.client.workspace_did_change_watched_files(lsp.DidChangeWatchedFilesParams(changes))
        await editor.until(lambda: not loops() or None)

    run(tmp_path, scenario)


@pytest.mark.slow
def test_requirements_follow_edits_of_the_deployment(tmp_path: Path) -> None:
    shutil.copytree(CHECKOUT / "examples" / "formats" / "requirements", tmp_path, dirs_exist_ok=True)
    bridge, topology = ((tmp_path / name).read_text() for name in ("line1.conf", "topology.yaml"))

    async def scenario(editor: Editor) -> None:
        def codes() -> set[str]:
            return {str(diagnostic.code) for found in editor.diagnostics.values() for diagnostic in found}

        editor.open("line1.conf", bridge.replace("telemetry/#", "telemtry/#"))
        await editor.until(lambda: "MOM803" in codes() or None)
        editor.change("line1.conf", bridge)
        await editor.until(lambda: not codes() or None)
        editor.open("topology.yaml", topology.replace("[hub,", "[hib,"))
        await editor.until(lambda: "MOM104" in codes() or None)

    run(tmp_path, scenario)


@pytest.mark.slow
def test_unsaved_config_map_is_checked(tmp_path: Path) -> None:
    shutil.copytree(CHECKOUT / "examples" / "formats" / "kubernetes", tmp_path, dirs_exist_ok=True)
    text = (tmp_path / "edge.yaml").read_text()

    async def scenario(editor: Editor) -> None:
        editor.open("edge.yaml", text)
        assert await editor.codes("edge.yaml") == ["MOM801"]
        assert editor.diagnostics["edge.yaml"][0].range.start == lsp.Position(12, 4)
        editor.change("edge.yaml", text.replace("sensors", "commands"))
        assert await editor.codes("edge.yaml") == []

    run(tmp_path, scenario)


@pytest.mark.slow
def test_a_written_folder_is_compared_with_its_design(tmp_path: Path) -> None:
    (tmp_path / "topology.yaml").write_text(shops())
    design, folder = str(tmp_path / "topology.yaml"), str(tmp_path / "deploy")
    assert render_folder("compose", design, None, folder, ReadingOptions(), allows_loss=False) == 0
    bridge = "deploy/shop-1/mosquitto.conf"

    async def scenario(editor: Editor) -> None:
        editor.open("topology.yaml", shops())
        assert await editor.codes("topology.yaml") == []
        editor.change("topology.yaml", shops(3))
        assert await editor.codes("topology.yaml") == ["MOM855"]

    async def edit_bridge(editor: Editor) -> None:
        editor.open(bridge, (tmp_path / bridge).read_text().replace("topic sales/#", "topic stock/#"))
        assert await editor.codes(bridge) == ["MOM855"]

    run(tmp_path, scenario)
    run(tmp_path, edit_bridge)
