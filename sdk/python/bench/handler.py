"""What the short forms cost in a request handler: their CPU time, against that of a client that the program keeps.

    make bench-python

The calls run in a process of their own, so the nodes, the broker and the stand-in for OpenAI do not count.
"""

from __future__ import annotations

import asyncio
import inspect
import os
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))

from hexr import AsyncVaultClient, VaultClient, async_hexr_llm, hexr_agent, hexr_llm
from tests.brokered import brokered

ROUNDS, CALLS = 15, 20
QUESTION: Any = {"provider": "openai", "model": "gpt-4o", "prompt": "Why?"}
CHAT: Any = {"model": "gpt-4o", "messages": [{"role": "user", "content": "Why?"}]}

Call = Callable[[], object]


async def cpu_ms(call: Call) -> float:
    began = time.process_time()
    for _ in range(CALLS):
        if inspect.isawaitable(result := call()):
            await result
    return (time.process_time() - began) / CALLS * 1000


async def compare(what: str, short: Call, shared: Call) -> None:
    _warm_up, *rounds = [(await cpu_ms(short), await cpu_ms(shared)) for _ in range(ROUNDS + 1)]
    ours, theirs = map(statistics.median, zip(*rounds, strict=True))
    print(f"{what:30} {ours:6.2f} ms of CPU   shared client {theirs:5.2f} ms   ratio {ours / theirs:.2f}")


async def compare_models(kind: str) -> None:
    from openai import AsyncOpenAI, OpenAI

    key = VaultClient().provider("OPENAI_API_KEY")()
    chat, async_chat = OpenAI(api_key=key).chat.completions, AsyncOpenAI(api_key=key).chat.completions
    await compare(f"hexr_llm, {kind} key", lambda: hexr_llm(**QUESTION), lambda: chat.create(**CHAT))
    await compare(f"async_hexr_llm, {kind} key", lambda: async_hexr_llm(**QUESTION), lambda: async_chat.create(**CHAT))


async def compare_gets() -> None:
    vault, async_vault = VaultClient(), AsyncVaultClient()
    await compare("VaultClient().get", lambda: VaultClient().get("K"), lambda: vault.get("K"))
    await compare("AsyncVaultClient().get", lambda: AsyncVaultClient().get("K"), lambda: async_vault.get("K"))


async def measure(kind: str) -> None:
    await compare_models(kind)
    if kind == "readable":
        await compare_gets()


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, brokered(Path(directory)) as site:
        site.put("acme/hidden", "OPENAI_API_KEY", "sk-hidden", "--broker openai")
        site.put("acme/readable", "OPENAI_API_KEY", "sk-readable")
        site.put("acme/readable", "K", "value")
        bundle = Path(directory, "bundle.pem")  # as large as a real one
        files = filter(None, [ssl.get_default_verify_paths().cafile, site.authority])
        bundle.write_bytes(b"".join(Path(file).read_bytes() for file in files))
        direct = {"OPENAI_BASE_URL": site.openai.url, "SSL_CERT_FILE": str(bundle)}
        for kind, settings in (("hidden", {}), ("readable", direct)):
            command = site.command(f"acme/{kind}/researcher", sys.executable, __file__, kind)
            subprocess.run(command, cwd=directory, env={**os.environ, **settings}, check=True)


if __name__ == "__main__":
    match sys.argv[1:]:
        case [kind]:
            asyncio.run(hexr_agent(kind, "acme", "researcher")(measure)(kind))
        case _:
            main()
