"""Usage: parent.py NAME[=VALUE],... COMMAND... Starts a command with only PATH and these variables."""

import os
import subprocess
import sys

env = {}
for entry in ["PATH", *sys.argv[1].split(",")]:
    name, has_value, value = entry.partition("=")
    env[name] = value if has_value else os.environ[name]


async def in_loop() -> int:
    from asyncio import create_subprocess_exec

    return await (await create_subprocess_exec(*sys.argv[2:], env=env)).wait()


loop = os.environ.get("LOOP")
sys.exit(__import__(loop).run(in_loop()) if loop else subprocess.call(sys.argv[2:], env=env))
