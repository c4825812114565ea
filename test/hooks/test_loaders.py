"""Children whose main script needs a `require` loader. docs/networks.md says which of them start."""

import pytest
from shell import Shell

RUN = "PATH=$PWD/node_modules/.bin:$PATH hexrd run --proxy=only --"
SERVER = """#!/usr/bin/env ts-node
import { get } from 'https';
enum Scheme { Bearer = 'Bearer' } // Node alone cannot run this
const headers = { Authorization: `${Scheme.Bearer} ${process.env.GITHUB_TOKEN}` };
get('https://api.github.com/user', { headers }, (response) => response.pipe(process.stdout));
"""
TSCONFIG = '{"compilerOptions": {"module": "commonjs"}, "ts-node": {"transpileOnly": true}}'


@pytest.fixture(autouse=True)
def server(sh: Shell) -> None:
    (sh.directory / "server.ts").write_text(SERVER)
    (sh.directory / "tsconfig.json").write_text(TSCONFIG)
    sh("chmod +x server.ts && echo node -r ts-node/register server.ts >start.sh")


@pytest.mark.parametrize("command", ["ts-node server.ts", "node -r ts-node/register server.ts"])
def test_the_command_names_the_loader(sh: Shell, parent: str, command: str) -> None:
    assert sh(f"{RUN} {parent} GITHUB_TOKEN {command}") == "ann"


@pytest.mark.parametrize("command", ["./server.ts", "sh start.sh"])
def test_a_loader_in_a_script_needs_a_nested_run(sh: Shell, command: str) -> None:
    assert "server.ts" in sh(f"{RUN} python parent.py GITHUB_TOKEN {command}", code=1)
    assert sh(f"{RUN} hexrd run --proxy=only --only GITHUB_TOKEN -- {command}") == "ann"


def test_a_jail_with_a_loader_needs_the_hooks_directory(sh: Shell) -> None:
    jailed = "python parent.py GITHUB_TOKEN bwrap --dev-bind / / --tmpfs $HOME"
    assert "hexrd-hook.cjs" in sh(f"{RUN} {jailed} ts-node server.ts", code=1)
    assert sh(f"{RUN} sh -c '{jailed} --ro-bind $HEXR_HOOKS_DIR $HEXR_HOOKS_DIR ts-node server.ts'") == "ann"
