"""hexr_llm and OpenAI's client under `hexrd run --proxy=only`, which is a new project's mode."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from .laptop import Laptop, open_laptop
from .test_tutorial import KEY

PROGRAM = """
import os, dotenv, hexr, openai

print(os.environ.get("OPENAI_BASE_URL"))
dotenv.load_dotenv(".env.test")
dotenv.load_dotenv()
print(os.environ["DATABASE_URL"])
dotenv.load_dotenv(override=True)
hexr.hexr_llm(provider="openai", model="gpt-4o", prompt="?")
openai.OpenAI().chat.completions.create(model="gpt-4o", messages=[])
"""


@pytest.fixture(scope="module")
def laptop(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Laptop]:
    with open_laptop(tmp_path_factory.mktemp("home")) as opened:
        yield opened


@pytest.mark.long
@pytest.mark.parametrize(("url", "path"), [(None, "v1"), ("https://api.acme.test/gateway", "gateway")])
def test_a_program_loads_its_files_after_importing_hexr(laptop: Laptop, url: str | None, path: str) -> None:
    (project := laptop.home / path).mkdir()
    base = f"OPENAI_BASE_URL={url}\n" if url else ""
    (project / ".env").write_text(f"OPENAI_API_KEY={KEY}\n{base}DATABASE_URL=mysql://shop:k3j4h5g6@localhost/dev\n")
    (project / ".env.test").write_text("DATABASE_URL=sqlite://\n")
    (project / "agent.py").write_text(PROGRAM)
    laptop.sh(f"cd {path}; hexrd run --import .env --allow-host api.acme.test -- true")

    done = laptop.sh(f"cd {path}; hexrd run -- python agent.py")

    assert done.stdout == f"{url}\nsqlite://\n"
    assert len(done.stderr.splitlines()) == 1, done.stderr
    assert [key for key, _ in laptop.received[-2:]] == [KEY, KEY]
    assert laptop.paths[-2:] == [f"/{path}/chat/completions"] * 2
    assert f"hexr~OPENAI_API_KEY\n{base}" in (project / ".env").read_text()
