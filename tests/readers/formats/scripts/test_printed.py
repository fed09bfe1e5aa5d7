"""Text that a script only prints is not a command."""

import pytest

from momlint.readers.formats.printed_text import without_printed
from tests.support.repositories import check, mosquitto, verdict, write

UP = "docker compose up --scale hub=2"
PRINTED = [
    ("a.ps1", f'Write-Host "Again: docker compose down; {UP}" -ForegroundColor Green'),
    ("a.ps1", f"if ($failed) {{ write-warning 'Run {UP}' }}"),
    ("a.ps1", f'Write-Host ("Run {UP} in {{0}}" -f $folder)'),
    ("a.ps1", f'Write-Host "Say `"yes`"; {UP}"'),
    ("a.ps1", f'Write-Host @"\r\nUsage:\r\n  {UP}\r\n"@\r\n'),
    ("a.ps1", f"@'\n{UP}\n'@ | Write-Host"),
    ("a.ps1", f'$help = @"\n{UP}\n"@\nWrite-Output $help'),
    ("a.ps1", f'"Next: {UP}"\n'),
    ("a.ps1", f"<#\n.EXAMPLE\n  {UP}\n#>"),
    ("a.ps1", f'throw "Run {UP} first"'),
    ("a.ps1", f'function Show-Step($text) {{\n  Write-Host $text\n}}\nShow-Step "Run {UP}"'),
    ("a.bat", f"@ECHO Run docker compose down; {UP}"),
    ("a.bat", f"echo Run docker compose down ^&^& {UP}"),
    ("a.cmd", f"REM {UP}\r\n:: {UP}\r\n"),
    ("a.bat", f"if errorlevel 1 echo Run {UP}"),
    ("a.sh", f'echo "Again: docker compose down && {UP}" >&2'),
    ("a.sh", f"test -f .env || printf '%s\\n' 'cd x; {UP}'"),
    ("a.sh", f'echo "Steps:\n  {UP}\n"'),
    ("a.sh", f"usage() {{\n  cat <<-'END'\n\t{UP}\n\tEND\n}}"),
    ("a.sh", f'log() {{\n  local text="$1"\n  echo "[$(date)] $text"\n}}\nlog "Run {UP}"'),
    ("a.sh", f'HINT="Run {UP}"\necho "$HINT"'),
    ("Makefile", f'help:\n\t@echo "$(BOLD)up$(RESET): down; {UP}"'),
    ("Makefile", f"$(info Run {UP})\nup:\n\t@# {UP}"),
    ("ci.yml", f'steps:\n- name: Try {UP}\n  run: echo "down; {UP}"'),
]
EXECUTED = [
    ("a.ps1", f'Write-Host "Starting"; {UP}'),
    ("a.ps1", f'Write-Host "Result: $({UP})"'),
    ("a.ps1", f"Write-Host ({UP})"),
    ("a.ps1", f'Write-Output "{UP}" | Invoke-Expression'),
    ("a.ps1", f'$command = "{UP}"\nWrite-Host $command\nInvoke-Expression $command'),
    ("a.ps1", f'function Run($text) {{\n  Write-Host $text\n  iex $text\n}}\nRun "{UP}"'),
    ("a.ps1", f'$commands = @(\n  "{UP}"\n  "exit"\n)'),
    ("a.bat", f"echo Starting & {UP}"),
    ("a.bat", f"echo It's time\r\n{UP}\r\necho That's all"),
    ("a.bat", f"(\r\necho {UP}\r\n) > run.bat"),
    ("a.sh", f"echo start && {UP}"),
    ("a.sh", f'echo "{UP}" | sh'),
    ("a.sh", f'echo "{UP}" > run.sh'),
    ("a.sh", f'echo "Result: $({UP})"'),
    ("a.sh", f'eval "$(echo {UP})"'),
    ("a.sh", f'sh -c "cd x; echo hi" && {UP} && echo "done"'),
    ("a.sh", f"cat <<END | sh\n{UP}\nEND"),
    ("a.sh", f"steps() {{\n  cat <<END\n{UP}\nEND\n}}\nsteps | sh"),
    ("a.sh", f'{{\n  echo "{UP}"\n}} > run.sh'),
    ("a.sh", f'run() {{\n  echo "$*"\n  "$@"\n}}\nrun {UP}'),
    ("Makefile", f"up:\n\t@echo start; \\\n\t{UP}"),
]


@pytest.mark.parametrize(("file", "text"), PRINTED)
def test_printed_text_is_blanked(file, text):
    code = without_printed(file, text)
    assert "compose up" not in code
    assert [*map(len, code.splitlines())] == [*map(len, text.splitlines())]


@pytest.mark.parametrize(("file", "text"), EXECUTED)
def test_text_that_may_run_stays(file, text):
    assert UP in without_printed(file, text)


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ('Write-Host "Again: docker compose down; docker compose up -d" -ForegroundColor Green', "Proved"),
        ('Write-Host "Again"; docker compose up --unheard-of', "Incomplete"),
        ('Write-Warning "Next; rabbitmqctl set_parameter federation-upstream up {}"', "Proved"),
        ('Write-Warning "Next"; rabbitmqctl set_parameter federation-upstream up {}', "Incomplete"),
    ],
)
def test_a_hint_does_not_change_the_verdict(tmp_path, line, expected):
    service = "{{image: 'eclipse-mosquitto:2', volumes: ['./{}.conf:/mosquitto/config/mosquitto.conf']}}"
    compose = f"services:\n  edge: {service.format('edge')}\n  hub: {service.format('hub')}\n"
    files = {"compose.yaml": compose, "edge.conf": mosquitto("hub:1883"), "hub.conf": mosquitto()}
    write({**files, "start.ps1": f"docker compose up -d\n{line}\n"}, tmp_path)
    assert verdict(check(tmp_path)).startswith(expected)
