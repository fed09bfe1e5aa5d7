name: momlint
description: Check networks of message brokers for loops, duplicates and lost messages.
branding: {icon: share-2, color: blue}

inputs:
  paths:
    description: The files, folders or globs to check, one per line, relative to `working-directory`. Spaces are part of a path.
    default: .
  args:
    description: More options for `momlint check`, such as `--no-render`, separated by spaces. Quote values that contain spaces, as in a shell.
    default: ""
  working-directory:
    description: The folder to run in, relative to the workspace. Its momlint configuration applies.
    default: .
  base:
    description: A fetched Git revision that stands for the running system, or `auto` for the base of the event. Also checks what the change does to it.
    default: ""
  sarif-file:
    description: Write a SARIF report to this file too, relative to the workspace.
    default: ""
  upload-sarif:
    description: "`true` uploads the SARIF report to code scanning; the job needs `security-events: write`."
    default: "false"
  sarif-category:
    description: The code scanning category. Give each upload for one commit its own category.
    default: momlint
  diff-base:
    description: A fetched Git revision, or `auto`. Adds the changes in message flow since then to the summary of the job.
    default: ""
  diff-args:
    description: More options for `momlint diff`, such as `--var-file`, quoted as in a shell.
    default: ""
  summary:
    description: "`true` adds the verdict and tables of the requirements and findings to the summary of the job."
    default: "true"
  allow-empty:
    description: "`true` passes if a folder has no broker or topology. A path that does not exist still fails."
    default: "false"
  python:
    description: The Python (3.11 or later) for momlint's environment. The default is the first suitable one, starting with `python3`.
    default: ""
  extras:
    description: The extras to install, separated by commas, such as `parquet`.
    default: ""
  cache:
    description: "`true` keeps momlint's environment from one run to the next."
    default: "true"

outputs:
  exit-code:
    description: "0 nothing to report, 1 findings, 2 wrong usage or an unreadable file, 3 undecided."
    value: ${{ steps.check.outputs.exit-code }}
  verdict:
    description: "`proved`, `failed`, `not-proved`, `incomplete`, `undecided` or `nothing-to-prove`. Empty if no report was written."
    value: ${{ steps.check.outputs.verdict }}
  requirements:
    description: The number of requirements, which are the entries of `topics`.
    value: ${{ steps.check.outputs.requirements }}
  requirements-held:
    description: The number of requirements that hold.
    value: ${{ steps.check.outputs.requirements-held }}
  requirements-failed:
    description: The number of requirements that fail. A requirement that was not decided neither holds nor fails.
    value: ${{ steps.check.outputs.requirements-failed }}
  json-file:
    description: The absolute path of the JSON report, which has the whole verdict. Each use of the Action writes its own file.
    value: ${{ steps.check.outputs.json-file }}
  sarif-file:
    description: The SARIF report, relative to the workspace; empty if none was written.
    value: ${{ steps.check.outputs.sarif-file }}
  diff-exit-code:
    description: "The exit code of `momlint diff`; 1 means a breaking change. Empty without `diff-base`."
    value: ${{ steps.diff.outputs.exit-code }}

runs:
  using: composite
  steps:
    # Inputs are passed through the environment so that they cannot inject shell code.
    - name: Look for Python
      id: python
      shell: bash
      env:
        ACTION_PATH: ${{ github.action_path }}
        PYTHON: ${{ inputs.python }}
        EXTRAS: ${{ inputs.extras }}
      run: |
        set -euo pipefail
        found=
        recent='import sys; sys.exit(sys.version_info < (3, 11))'
        # Prefer the job's Python to the versions preinstalled on the runner.
        for candidate in ${PYTHON:+"$PYTHON"} python3 python python3.14 python3.13 python3.12 python3.11 \
          "${RUNNER_TOOL_CACHE:-/nowhere}"/Python/3.1[1-9].*/*/bin/python3 \
          "${RUNNER_TOOL_CACHE:-/nowhere}"/Python/3.1[1-9].*/*/python.exe; do
          if "$candidate" -c "$recent" 2>/dev/null; then
            found=$("$candidate" -c 'import sys; print(sys.executable)' | tr -d '\r')
            break
          fi
          if [ -n "$PYTHON" ]; then break; fi
        done
        if [ -z "$found" ]; then
          echo "::error title=momlint::there is no Python 3.11 or later: run actions/setup-python first, or set the input python"
          exit 2
        fi
        # The cache key covers everything that determines the environment's content.
        key=$("$found" -I - "$ACTION_PATH" "$EXTRAS" <<'EOF' | tr -d '\r'
        import hashlib, pathlib, sys
        root = pathlib.Path(sys.argv[1])
        digest = hashlib.sha256(repr((sys.version, sys.executable, sys.argv[2])).encode())
        for folder in ("momlint", "rules", "templates", "examples/designs"):
            for path in sorted((root / folder).rglob("*")):
                if path.is_file() and "__pycache__" not in path.parts:
                    digest.update(path.relative_to(root).as_posix().encode() + b"\0" + path.read_bytes())
        digest.update((root / "pyproject.toml").read_bytes())
        print(digest.hexdigest()[:32])
        EOF
        )
        {
          echo "python=$found"
          echo "venv=${RUNNER_TEMP:?}/momlint-$key"
          echo "key=momlint-${RUNNER_OS:-}-${RUNNER_ARCH:-}-$key"
        } >>"$GITHUB_OUTPUT"

    - name: Fetch momlint from the cache
      id: cache
      if: inputs.cache == 'true'
      uses: actions/cache/restore@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ${{ steps.python.outputs.venv }}
        key: ${{ steps.python.outputs.key }}

    - name: Install momlint
      id: install
      shell: bash
      env:
        ACTION_PATH: ${{ github.action_path }}
        PYTHON: ${{ steps.python.outputs.python }}
        VENV: ${{ steps.python.outputs.venv }}
        EXTRAS: ${{ inputs.extras }}
      run: |
        set -euo pipefail
        bin=$VENV/bin
        if [ "${RUNNER_OS:-}" = Windows ]; then bin=$VENV/Scripts; fi
        # A separate environment leaves the job's Python unchanged.
        if ! "$bin/momlint" --version >/dev/null 2>&1; then
          rm -rf "$VENV"
          "$PYTHON" -I -m venv "$VENV"
          "$bin/python" -I -m pip install --quiet --disable-pip-version-check --no-cache-dir \
            "$ACTION_PATH${EXTRAS:+[$EXTRAS]}"
        fi
        "$bin/momlint" --version
        echo "bin=$bin" >>"$GITHUB_OUTPUT"

    # Save before checking, because actions/cache saves only if the whole job succeeds.
    - name: Save momlint to the cache
      if: inputs.cache == 'true' && steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ${{ steps.python.outputs.venv }}
        key: ${{ steps.python.outputs.key }}

    - name: Find the base
      id: base
      if: inputs.base == 'auto' || inputs.diff-base == 'auto'
      shell: bash
      env:
        ACTION_PATH: ${{ github.action_path }}
        PYTHON: ${{ steps.python.outputs.python }}
        WORKING_DIRECTORY: ${{ inputs.working-directory }}
      run: |
        set -euo pipefail
        cd "${GITHUB_WORKSPACE:?}"
        cd "$WORKING_DIRECTORY"
        "$PYTHON" -I "$ACTION_PATH/scripts/find_ci_base.py"

    - name: Check
      id: check
      shell: bash
      env:
        BIN: ${{ steps.install.outputs.bin }}
        PATHS: ${{ inputs.paths }}
        ARGS: ${{ inputs.args }}
        BASE: ${{ inputs.base }}
        FOUND_BASE: ${{ steps.base.outputs.revision }}
        WORKING_DIRECTORY: ${{ inputs.working-directory }}
        SARIF_FILE: ${{ inputs.sarif-file }}
        UPLOAD_SARIF: ${{ inputs.upload-sarif }}
        SARIF_CATEGORY: ${{ inputs.sarif-category }}
        SUMMARY: ${{ inputs.summary }}
        ALLOW_EMPTY: ${{ inputs.allow-empty }}
      run: |
        set -euo pipefail
        # Split `args` like a shell, without executing anything.
        split='import shlex, sys
        sys.stdout.buffer.write(b"".join(word.encode() + b"\0" for word in shlex.split(sys.argv[1])))'
        words=(check --format github)
        if [ "$BASE" = auto ]; then BASE=$FOUND_BASE; fi
        if [ -n "$BASE" ]; then words+=("--base=$BASE"); fi
        if [ "$ALLOW_EMPTY" = true ]; then words+=(--allow-empty); fi
        if [ -z "$SARIF_FILE" ] && [ "$UPLOAD_SARIF" = true ]; then SARIF_FILE=momlint.sarif; fi
        cd "${GITHUB_WORKSPACE:?}"
        if [ -n "$SARIF_FILE" ]; then
          mkdir -p "$(dirname -- "$SARIF_FILE")"
          rm -f -- "$SARIF_FILE"
          # On Windows, $PWD has a form such as /d/a, which the upload cannot open.
          case $SARIF_FILE in /* | [A-Za-z]:*) ;; *) SARIF_FILE=$GITHUB_WORKSPACE/$SARIF_FILE ;; esac
          words+=(--also "sarif=$SARIF_FILE")
        fi
        summary=${RUNNER_TEMP:?}/momlint-summary.md
        text=$RUNNER_TEMP/momlint-report.txt
        json=$RUNNER_TEMP/momlint-report.json
        rm -f -- "$summary" "$text" "$json"
        words+=(--also "text=$text" --also "json=$json")
        if [ "$SUMMARY" = true ]; then words+=(--also "markdown=$summary"); fi
        "$BIN/python" -I -c "$split" "$ARGS" >"$RUNNER_TEMP/momlint-args"
        while IFS= read -r -d '' word; do words+=("$word"); done <"$RUNNER_TEMP/momlint-args"
        words+=(--)
        while IFS= read -r path || [ -n "$path" ]; do
          path=${path%$'\r'}
          if [ -n "$path" ]; then words+=("$path"); fi
        done <<<"$PATHS"

        cd "$WORKING_DIRECTORY"
        code=0
        "$BIN/momlint" "${words[@]}" || code=$?
        # The last paragraph of the text report is the verdict.
        if [ -f "$text" ]; then awk -v RS= '{ last = $0 } END { print last }' "$text"; fi
        echo "exit-code=$code" >>"$GITHUB_OUTPUT"
        if [ -f "$json" ]; then
          # A later use of the Action in this job must not overwrite the report.
          kept=$(mktemp "$RUNNER_TEMP/momlint-report.XXXXXX")
          mv -f -- "$json" "$kept"
          echo "json-file=$kept" >>"$GITHUB_OUTPUT"
          "$BIN/python" -I - "$kept" <<'EOF' | tr -d '\r' >>"$GITHUB_OUTPUT"
        import json, pathlib, sys
        verdict = json.loads(pathlib.Path(sys.argv[1]).read_bytes())["verdict"]
        counts = verdict["requirement_counts"]
        print(f"verdict={verdict['status']}")
        print(f"requirements={sum(counts.values())}")
        print(f"requirements-held={counts['holds']}")
        print(f"requirements-failed={counts['fails']}")
        EOF
        fi
        if [ -n "$SARIF_FILE" ] && [ -f "$SARIF_FILE" ]; then
          # upload-sarif applies its `category` only to a run without `automationDetails`, so set it in the report.
          "$BIN/python" -I - "$SARIF_FILE" "$SARIF_CATEGORY" "$UPLOAD_SARIF" <<'EOF'
        import json, pathlib, sys
        file, category, is_uploaded = pathlib.Path(sys.argv[1]), sys.argv[2], sys.argv[3] == "true"
        log = json.loads(file.read_bytes())
        for run in log["runs"]:
            if category:
                run["automationDetails"] = {"id": category.removesuffix("/") + "/"}
            else:
                del run["automationDetails"]
            # The upload below computes no fingerprints, so GitHub gets the hashes of the masked lines.
            for result in run["results"]:
                hashes = result["partialFingerprints"]
                if is_uploaded and "momlint/maskedLineHash/v1" in hashes:
                    hashes["primaryLocationLineHash"] = hashes.pop("momlint/maskedLineHash/v1")
        file.write_text(json.dumps(log, indent=2) + "\n")
        EOF
          echo "sarif-file=${SARIF_FILE#"$GITHUB_WORKSPACE"/}" >>"$GITHUB_OUTPUT"
          # upload-sarif hashes the files below its `checkout_path`, secrets included, and logs or uploads the hashes.
          # So it gets a folder without files, in which Git still finds the checked commit.
          empty=$(mktemp -d "$RUNNER_TEMP/momlint-upload.XXXXXX")
          if repository=$(git -C "$GITHUB_WORKSPACE" rev-parse --absolute-git-dir 2>/dev/null); then
            echo "gitdir: $repository" >"$empty/.git"
          fi
          echo "empty-checkout=$empty" >>"$GITHUB_OUTPUT"
        fi
        if [ -f "$summary" ] && [ -n "${GITHUB_STEP_SUMMARY:-}" ]; then cat "$summary" >>"$GITHUB_STEP_SUMMARY"; fi
        exit "$code"

    - name: Compare message flow
      id: diff
      if: always() && inputs.diff-base != '' && steps.install.outputs.bin != ''
      shell: bash
      env:
        BIN: ${{ steps.install.outputs.bin }}
        BASE: ${{ inputs.diff-base }}
        FOUND_BASE: ${{ steps.base.outputs.revision }}
        PATHS: ${{ inputs.paths }}
        ARGS: ${{ inputs.diff-args }}
        CHECK_ARGS: ${{ inputs.args }}
        ALLOW_EMPTY: ${{ inputs.allow-empty }}
        WORKING_DIRECTORY: ${{ inputs.working-directory }}
      run: |
        set -euo pipefail
        split='import shlex, sys
        shared = [word for word in shlex.split(sys.argv[3]) if word in ("--render", "--no-render", "--allow-empty")]
        words = [*shared, *shlex.split(sys.argv[1]), "--", *filter(None, sys.argv[2].splitlines())]
        sys.stdout.buffer.write(b"".join(word.encode() + b"\0" for word in words))'
        if [ "$BASE" = auto ]; then BASE=$FOUND_BASE; fi
        if [ -z "$BASE" ]; then exit 0; fi
        words=(diff "--base=$BASE" --format markdown)
        if [ "$ALLOW_EMPTY" = true ]; then words+=(--allow-empty); fi
        "$BIN/python" -I -c "$split" "$ARGS" "$PATHS" "$CHECK_ARGS" >"${RUNNER_TEMP:?}/momlint-args"
        while IFS= read -r -d '' word; do words+=("$word"); done <"$RUNNER_TEMP/momlint-args"
        cd "${GITHUB_WORKSPACE:?}"
        cd "$WORKING_DIRECTORY"
        code=0
        "$BIN/momlint" "${words[@]}" >>"${GITHUB_STEP_SUMMARY:?}" || code=$?
        echo "exit-code=$code" >>"$GITHUB_OUTPUT"
        # A breaking change may be intended, so it does not fail the job.
        case $code in
          0) ;;
          1) echo "::warning title=momlint::message flow has breaking changes; see the job summary" ;;
          3) echo "::warning title=momlint::message flow was not fully compared; see the job summary" ;;
          *) exit "$code" ;;
        esac

    - name: Upload the SARIF report
      # A push by Dependabot gets a read-only token. The run of its pull request may upload.
      if: >-
        always() && inputs.upload-sarif == 'true' && steps.check.outputs.sarif-file != ''
        && !(github.event_name == 'push' && github.actor == 'dependabot[bot]')
      uses: github/codeql-action/upload-sarif@5d4e8d1aca955e8d8589aabd499c5cae939e33c7 # v4.31.9
      env:
        # A CodeQL step of this job may have left the lines of its diff in the usual folder. They would match no result.
        CODEQL_ACTION_TEMP: ${{ steps.check.outputs.empty-checkout }}
      with:
        checkout_path: ${{ steps.check.outputs.empty-checkout }}
        sarif_file: ${{ steps.check.outputs.sarif-file }}
        category: ${{ inputs.sarif-category }}
