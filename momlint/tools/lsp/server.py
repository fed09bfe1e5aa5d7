"""Handles Language Server Protocol requests with pygls.

pygls runs in a background thread. Checks and fixes run one at a time as jobs in the main thread, because timeouts and
cancellation use signals, which can interrupt only that thread. An interrupted job must leave no partial state.

Each edit marks its document as *dirty*, cancels the running jobs and schedules a check of the units that the dirty
documents belong to.

The server uses full document synchronisation. Documents are small, and this avoids disagreements about line endings.
"""

from __future__ import annotations

import _thread
import asyncio
import functools
import io
import os
import queue
import signal
import socket
import sys
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from types import FrameType
from typing import Any, BinaryIO, TypeVar

from lsprotocol import types as lsp
from pygls.lsp.server import LanguageServer

from momlint.base.access import CONFIGURATIONS
from momlint.base.clock import is_importing
from momlint.base.errors import UsageError
from momlint.checking import Options, Unit
from momlint.findings import Finding, Report
from momlint.findings.masking import mask
from momlint.readers.products.registry import SUFFIXES
from momlint.report.causes import by_cause
from momlint.tools.lsp.editor import Editor, path_of, range_of, uri_of
from momlint.tools.lsp.fixes import FixAction, fix_all, is_fixable, without_comment
from momlint.tools.lsp.folder import Folder
from momlint.tools.lsp.hovering import on_end, on_finding, on_key, on_topic
from momlint.tools.lsp.name_requests import NameRequests
from momlint.tools.lsp.texts import EditorRange, EditorText
from momlint.version import __version__

T = TypeVar("T")

#: The delay between the last keystroke and the check, in seconds.
PAUSE = 0.01
#: The files other than YAML that a Compose project reads.
_COMPOSE_INPUTS = (".env", ".env.*", "*.env", "Dockerfile*", "*.[Dd]ockerfile", "Containerfile*")
#: The other files that may hold deployment commands, image builds or NATS accounts.
_SETUP_INPUTS = ("*.{md,txt,rst,adoc,mk,jwt,creds}", "README", "{[Mm]ake,[Jj]ust,Jenkins}file")
_PACKAGING = ("yaml", "yml", "sh", "bash", "tf", "tofu", "tfvars", "j2", "tpl", "tmpl", "template", "ini", "env")
_FIX_ALL = f"{lsp.CodeActionKind.SourceFixAll.value}.momlint"

#: The interval for repeating a cancellation, in seconds. The signal is ignored during imports.
AGAIN = 0.02


# Helpers


def serve(options_of: Callable[[str], Options]) -> int:
    """Serve an editor on standard input and output, and return the exit code."""
    return MomlintServer(options_of).start()


class MomlintServer:
    """A language server for one editor, on standard input and output."""

    def __init__(self, options_of: Callable[[str], Options]) -> None:
        """Create the server. `options_of` returns the options for a file."""
        self._folder = Folder(options_of)
        self._worker = Worker()
        self._checked: dict[Unit, _Checked] = {}
        self._published: set[str] = set()
        # The diagnostics last sent per file. Cleared when a file may have changed without a new version.
        self._sent: dict[str, tuple[dict[str, int | None], list[Finding]]] = {}
        self._dirty: set[str] = set()
        self._checking: asyncio.Task[None] | None = None
        self._jobs: set[CancellableJob] = set()
        self._config_error: str | None = None
        self._shut_down = False
        self._server = LanguageServer("momlint", __version__, lsp.TextDocumentSyncKind.Full)
        self._editor = Editor(self._server, self._folder)
        self._names = NameRequests(self._editor)
        self._register()

    def start(self) -> int:
        """Serve requests, and return 0 after a shutdown request or 1 otherwise. Call this in the main thread."""
        with closable_input() as requests:
            threading.Thread(target=self._serve, args=(requests,), name="editor", daemon=True).start()
            self._worker.run()
        return 0 if self._shut_down else 1

    def _serve(self, requests: BinaryIO) -> None:
        try:
            self._server.start_io(requests)
        finally:
            self._worker.stop()

    def _register(self) -> None:
        def feature(name: str, options: Any = None) -> Callable[[Callable[..., Any]], None]:
            # pygls sets attributes on each handler, which bound methods do not allow.
            return lambda method: self._server.feature(name, options)(functools.partial(method))

        feature(lsp.INITIALIZED)(self._initialized)
        feature(lsp.SHUTDOWN)(self._shutting_down)
        feature(lsp.TEXT_DOCUMENT_DID_OPEN)(self._did_open)
        feature(lsp.TEXT_DOCUMENT_DID_CHANGE)(self._did_change)
        feature(lsp.TEXT_DOCUMENT_DID_SAVE)(self._reread)
        feature(lsp.TEXT_DOCUMENT_DID_CLOSE)(self._did_close)
        feature(lsp.WORKSPACE_DID_CHANGE_WATCHED_FILES)(self._reread)
        feature(lsp.TEXT_DOCUMENT_HOVER)(self._hover)
        feature(lsp.TEXT_DOCUMENT_DEFINITION)(self._names.definition)
        feature(lsp.TEXT_DOCUMENT_REFERENCES)(self._names.references)
        feature(lsp.TEXT_DOCUMENT_PREPARE_RENAME)(self._names.prepare_rename)
        feature(lsp.TEXT_DOCUMENT_RENAME, lsp.RenameOptions(prepare_provider=True))(self._names.rename)
        completion = lsp.CompletionOptions(trigger_characters=[" ", "[", "{", ",", "-", ">"])
        feature(lsp.TEXT_DOCUMENT_COMPLETION, completion)(self._names.complete)
        kinds = [lsp.CodeActionKind.QuickFix, _FIX_ALL]
        feature(lsp.TEXT_DOCUMENT_CODE_ACTION, lsp.CodeActionOptions(code_action_kinds=kinds))(self._actions)

    # Life cycle

    def _initialized(self, _: lsp.InitializedParams) -> None:
        """Record the workspace folders, and ask the editor to report changes to input files if it can."""
        folders = self._server.workspace.folders or {}
        self._folder.roots = [path for uri in folders if (path := path_of(uri)) is not None]
        capabilities = self._server.client_capabilities.workspace
        watching = capabilities.did_change_watched_files if capabilities is not None else None
        if watching is not None and watching.dynamic_registration:
            tables = ("csv", "tsv", "txt", "parquet")
            endings = ",".join(sorted({*_PACKAGING, *tables, *(suffix[1:] for suffix in SUFFIXES)}))
            patterns = [
                f"**/*.{{{endings}}}",
                *(f"**/{name}" for name in (*CONFIGURATIONS, *_COMPOSE_INPUTS, *_SETUP_INPUTS, ".gitignore")),
            ]
            options = lsp.DidChangeWatchedFilesRegistrationOptions(
                watchers=[lsp.FileSystemWatcher(glob_pattern=pattern) for pattern in patterns]
            )
            registration = lsp.Registration("watching", lsp.WORKSPACE_DID_CHANGE_WATCHED_FILES, options)
            self._server.client_register_capability(lsp.RegistrationParams([registration]))

    def _shutting_down(self, *_: Any) -> None:
        self._shut_down = True
        self._drop_all()

    # Documents

    def _did_open(self, params: lsp.DidOpenTextDocumentParams) -> None:
        self._folder.forget()
        self._sent = {}
        self._put(params.text_document.uri)

    def _did_change(self, params: lsp.DidChangeTextDocumentParams) -> None:
        self._put(params.text_document.uri)

    def _put(self, uri: str) -> None:
        file = path_of(uri)
        if file is None:
            return
        document = self._server.workspace.get_text_document(uri)
        self._folder.put(file, EditorText(document.source, self._editor.encoding))
        self._editor.versions[file] = document.version or 0
        self._dirty.add(file)
        self._check_soon(PAUSE)

    def _reread(self, _: object) -> None:
        self._folder.forget()
        self._sent = {}
        self._dirty.update(self._folder.texts)
        self._check_soon(PAUSE)

    def _did_close(self, params: lsp.DidCloseTextDocumentParams) -> None:
        file = path_of(params.text_document.uri)
        if file is not None:
            self._folder.close(file)
            self._sent = {}
            self._editor.versions.pop(file, None)
            # Other documents may depend on this file, whose content on disk now applies.
            self._dirty.discard(file)
            self._dirty.update(self._folder.texts)
            self._check_soon(0)

    # Checking

    def _check_soon(self, seconds: float) -> None:
        """Cancel running jobs and schedule a check of the changed documents."""
        self._drop_all()
        for checked in self._checked.values():
            checked.current = False
        if self._checking is not None:
            self._checking.cancel()
        self._checking = asyncio.get_running_loop().create_task(self._check_after(seconds))

    async def _check_after(self, seconds: float) -> None:
        """Wait, then check the units of the dirty documents and publish their diagnostics."""
        await asyncio.sleep(seconds)
        dirty = frozenset(self._dirty)
        folder = self._folder
        units_by_file = await self._work(lambda: {file: folder.units_to_check(file) for file in folder.texts})
        if units_by_file is None:
            return
        open_units = dict.fromkeys(unit for units in units_by_file.values() for unit in units)
        for gone in [unit for unit in self._checked if unit not in open_units]:
            del self._checked[gone]
        dirty_units = {unit for file in dirty for unit in units_by_file.get(file, ())}
        sent = False
        for unit in open_units:
            if unit in dirty_units or unit not in self._checked:
                report = await self._work(lambda unit=unit: self._report(unit))  # type: ignore[misc]
                if report is None:
                    return
                self._checked[unit] = _Checked(_by_file(report))
                self._publish()
                sent = True
            else:
                self._checked[unit].current = True
        if not sent:
            self._publish()
        self._dirty -= dirty
        for unit in open_units:
            if unit not in self._names.known or unit in dirty_units:
                self._names.learn_names(unit)
        self._show_config_error()

    def _report(self, unit: Unit) -> Report:
        try:
            return self._folder.report(unit)
        except UsageError:
            return Report()  # `_show_config_error` reports configuration errors

    def _publish(self) -> None:
        """Publish the changed diagnostics of each file, including empty lists for fixed files."""
        by_file: dict[str, dict[Finding, None]] = {file: {} for file in self._folder.texts}
        for checked in self._checked.values():
            for file, findings in checked.findings.items():
                by_file.setdefault(file, {}).update(dict.fromkeys(findings))
        for file in sorted(self._published - set(by_file)):
            by_file[file] = {}
        for file, unique in by_file.items():
            sent = self._diagnostic_key(file, unique)
            if self._sent.get(file) == sent:
                continue
            diagnostics = [self._editor.diagnostic(finding) for finding in unique]
            self._server.text_document_publish_diagnostics(
                lsp.PublishDiagnosticsParams(uri_of(file), diagnostics, version=self._editor.versions.get(file))
            )
            self._sent[file] = sent
        self._published = {file for file, unique in by_file.items() if unique}

    def _diagnostic_key(self, file: str, unique: Iterable[Finding]) -> tuple[dict[str, int | None], list[Finding]]:
        """Return the document versions and findings that determine a file's diagnostics."""
        findings = list(unique)
        files = {location.file for finding in findings for location in (*finding.related, *finding.steps)} | {file}
        return {name: self._editor.versions.get(name) for name in files}, findings

    def _show_config_error(self) -> None:
        """Show a configuration error once."""
        message = next((words for file in self._folder.texts if (words := self._folder.config_error(file))), None)
        if message is not None and message != self._config_error:
            params = lsp.ShowMessageParams(lsp.MessageType.Error, f"momlint: {message}")
            self._server.window_show_message(params)
        self._config_error = message

    async def _work(self, action: Callable[[], T]) -> T | None:
        """Queue `action` and return its result, or None if it is cancelled."""
        job = self._worker.submit(action)
        self._jobs.add(job)
        try:
            result: T = await asyncio.wrap_future(job.future)
            return result
        except asyncio.CancelledError:
            self._drop(job)
            if job.unwanted and (task := asyncio.current_task()) is not None and not task.cancelling():
                return None
            raise
        finally:
            self._jobs.discard(job)

    def _drop(self, job: CancellableJob) -> None:
        """Cancel a job, and repeat that until it has ended."""
        if not job.future.done() or not job.unwanted:
            self._worker.drop(job)
        if not job.future.done():
            asyncio.get_running_loop().call_later(AGAIN, self._drop, job)

    def _drop_all(self) -> None:
        for job in list(self._jobs):
            self._drop(job)

    async def _settled(self) -> None:
        """Wait until the pending check has finished."""
        while self._checking is not None and not self._checking.done():
            await asyncio.wait([self._checking])

    # Hover

    def _hover(self, params: lsp.HoverParams) -> lsp.Hover | None:
        """Describe the key, broker, topic and findings under the cursor. Return None if there are none."""
        location = self._editor.at(params.text_document.uri, params.position)
        if location is None:
            return None
        file, text, spot = location
        place = text.place(spot)
        parts: dict[str, None] = {}
        stretch: EditorRange | None = None
        occurrence = self._names.use_at(params.text_document.uri, params.position)
        if occurrence is not None:
            unit, use = occurrence
            stretch = text.stretch(use.span)
            topologies = [
                loaded.topology
                for loaded, names in self._names.named(unit)
                if loaded.topology is not None
                and any((other.file, other.span) == (use.file, use.span) for other in names)
            ]
            if use.kind == "broker":
                parts.update(dict.fromkeys(on_end(topologies, use.name)))
            else:
                parts.update(dict.fromkeys(on_topic(topology, use.name) for topology in topologies))
        elif (found := self._names.key_at(file, place)) is not None:
            key, span = found
            stretch = text.stretch(span)
            parts[on_key(key)] = None
        for checked in self._checked.values():
            if not checked.current:
                continue
            for finding in checked.findings.get(file, ()):
                if finding.span.start <= place <= finding.span.end:
                    stretch = stretch or text.stretch(finding.span)
                    parts[on_finding(finding, self._folder.options(file).rule(finding.code))] = None
        if not parts:
            return None
        markdown = lsp.MarkupContent(lsp.MarkupKind.Markdown, "\n\n---\n\n".join(map(mask, parts)))
        return lsp.Hover(markdown, None if stretch is None else range_of(stretch))

    # Code actions

    async def _actions(self, params: lsp.CodeActionParams) -> list[lsp.CodeAction]:
        """Return the quick fixes for the findings in a range, and the action that fixes a whole file."""
        file = path_of(params.text_document.uri)
        if file is None or file not in self._folder.texts:
            return []
        await self._settled()
        only = [getattr(kind, "value", kind) for kind in params.context.only or ()]
        fixing = _is_asked_for(only, lsp.CodeActionKind.QuickFix.value)
        whole_file = _is_asked_for(only, _FIX_ALL)
        actions: list[lsp.CodeAction] = []
        for unit, checked in list(self._checked.items()):
            if not checked.current:
                continue
            in_range = [
                finding for finding in checked.findings.get(file, ()) if self._touches(file, finding, params.range)
            ]
            if fixing:
                actions += self._removals(in_range)
            offers_fix = (fixing and any(is_fixable(finding) for finding in in_range)) or (only and whole_file)
            everything = [finding for findings in checked.findings.values() for finding in findings]
            if not offers_fix or not any(map(is_fixable, everything)):
                continue
            if checked.fix is None:
                options = self._folder.options(unit if isinstance(unit, str) else unit.files[0])
                contents = self._folder.given()
                fix = await self._work(partial(fix_all, unit, options, contents))
                if fix is None or not checked.current:
                    return actions
                checked.fix = fix
            actions += self._fix_actions(
                file, checked.fix, in_range, fixing=fixing, whole_file=bool(only and whole_file)
            )
        return actions

    def _removals(self, in_range: Iterable[Finding]) -> list[lsp.CodeAction]:
        """Return one code action for each unused suppression."""
        actions = []
        for finding in in_range:
            new = without_comment(finding, self._folder.read(finding.file), self._folder.options(finding.file))
            if new is not None:
                text = self._editor.text(finding.file)
                edits = text.edits(new.decode("utf-8"))
                actions.append(
                    lsp.CodeAction(
                        "Remove unused suppression",
                        lsp.CodeActionKind.QuickFix,
                        [self._editor.diagnostic(finding)],
                        is_preferred=True,
                        edit=self._editor.edit({finding.file: edits}),
                    )
                )
        return actions

    def _fix_actions(
        self, file: str, fix: FixAction, in_range: Sequence[Finding], *, fixing: bool, whole_file: bool
    ) -> list[lsp.CodeAction]:
        """Offer `fix` as code actions.

        With `fixing`, offer a quick fix if `fix` removes a finding of `in_range`. With `whole_file`, offer a fix-all
        action if `fix` changes `file`.
        """
        if not fix.contents:
            return []
        by_file = {name: self._editor.text(name).edits(data.decode("utf-8")) for name, data in fix.contents.items()}
        edit = self._editor.edit(by_file)
        actions = []
        gone = [finding for finding in in_range if any(own in fix.gone for own in (finding, *finding.repeats))]
        if fixing and gone:
            sent = [self._editor.diagnostic(finding) for finding in gone]
            actions.append(lsp.CodeAction(fix.title, lsp.CodeActionKind.QuickFix, sent, edit=edit))
        if whole_file and file in by_file:
            actions.append(lsp.CodeAction(fix.title, _FIX_ALL, edit=edit))
        return actions

    def _touches(self, file: str, finding: Finding, asked: lsp.Range) -> bool:
        extent = self._editor.range(file, finding.span)
        start, end = (asked.start.line, asked.start.character), (asked.end.line, asked.end.character)
        return (extent.start.line, extent.start.character) <= end and start <= (extent.end.line, extent.end.character)


@dataclass(slots=True)
class _Checked:
    """The findings of a deployment or topology by file, and its cached fix."""

    findings: dict[str, list[Finding]] = field(default_factory=dict)
    fix: FixAction | None = None
    #: False if a document has changed since the check.
    current: bool = True


def _by_file(report: Report) -> dict[str, list[Finding]]:
    by_file: dict[str, list[Finding]] = {file: [] for file in report.sources}
    for finding in by_cause(report.findings):
        by_file.setdefault(finding.file, []).append(finding)
    return by_file


def _is_asked_for(only: Sequence[str], kind: str) -> bool:
    return not only or any(kind == prefix or kind.startswith(f"{prefix}.") for prefix in only)


@contextmanager
def closable_input() -> Iterator[BinaryIO]:
    """Yield a copy of standard input. Its reader gets the end of the file when the block ends.

    pygls reads in a pool thread, and Python waits for that thread when it exits. A read of standard input itself would
    keep an interrupted server alive until the editor closes it.
    """
    sender, receiver = socket.socketpair()

    def end() -> None:
        with suppress(OSError):  # The other thread has ended it already.
            sender.shutdown(socket.SHUT_WR)

    def copy() -> None:
        try:
            with suppress(BrokenPipeError):  # The server has stopped.
                while chunk := os.read(sys.stdin.fileno(), io.DEFAULT_BUFFER_SIZE):
                    sender.sendall(chunk)
        finally:
            end()

    threading.Thread(target=copy, name="standard input", daemon=True).start()
    try:
        yield receiver.makefile("rb")
    finally:
        end()


# Cancellation has a signal of its own. A shared handler could not tell overlapping cancellations from Ctrl-C.
if sys.platform == "win32":
    _CANCEL = signal.SIGBREAK
else:
    _CANCEL = signal.SIGUSR1


class Superseded(BaseException):
    """Cancels the running job. It is not an `Exception`, so that only `Worker` catches it."""


class CancellableJob:
    """A queued action. Its `future` gets None if the job is interrupted, and is cancelled if it never starts."""

    def __init__(self, action: Callable[[], Any]) -> None:
        self.action = action
        self.future: Future[Any] = Future()
        self.unwanted = False


class Worker:
    """A job queue. Call `run` in the main thread and the other methods in another thread."""

    def __init__(self) -> None:
        self._jobs: queue.SimpleQueue[CancellableJob | None] = queue.SimpleQueue()
        self._current: CancellableJob | None = None

    def submit(self, action: Callable[[], T]) -> CancellableJob:
        """Queue an action and return its job."""
        job = CancellableJob(action)
        self._jobs.put(job)
        return job

    def drop(self, job: CancellableJob) -> None:
        """Cancel a queued or running job. The call may be repeated until the job ends."""
        job.unwanted = True
        if self._current is job:
            _thread.interrupt_main(_CANCEL)

    def stop(self) -> None:
        """Cancel the running job and make `run` return."""
        self._jobs.put(None)
        job = self._current
        if job is not None:
            self.drop(job)

    def run(self) -> None:
        """Run jobs until `stop` is called."""
        before = signal.signal(_CANCEL, self._interrupted)
        try:
            while (job := self._next()) is not None:
                self._do(job)
        finally:
            signal.signal(_CANCEL, before)

    def _next(self) -> CancellableJob | None:
        while True:
            try:
                # Use a timeout, because some systems delay signals while a thread waits for a lock.
                return self._jobs.get(timeout=1)
            except queue.Empty:
                continue

    def _do(self, job: CancellableJob) -> None:
        if job.unwanted or not job.future.set_running_or_notify_cancel():
            job.future.cancel()
            return
        try:
            try:
                self._current = job
                result = job.action()
            finally:
                self._current = None
        except Superseded:
            self._current = None
            job.future.set_result(None)
        except Exception as error:  # noqa: BLE001  the future passes the error to the caller
            job.future.set_exception(error)
        else:
            job.future.set_result(result)

    def _interrupted(self, _number: int, frame: FrameType | None) -> None:
        job = self._current
        if job is not None and job.unwanted and not is_importing(frame):
            raise Superseded
