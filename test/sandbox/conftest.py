"""A project with hidden keys, and stand-ins for its services. Run by `make test-sandbox`, which provides the namespaces."""

import socket
import subprocess
import sys
import sysconfig
import threading
from collections.abc import Iterator

import pytest
from services import REAL, VARIABLES, Handler, Services
from user import BECOME, HOME, INDEX, RUN, TOOLS, User, root

HOSTS = [*VARIABLES, "docs.test", "denied.test", "db.acme.test", INDEX]
PYTHON = f"""#!/bin/sh
export LD_LIBRARY_PATH=~/.pyenv/lib PYTHONPATH=~/.local/lib/packages
exec ~/.pyenv/bin/python3.{sys.version_info.minor} "$@"
"""


class WithGit(Handler):
    """Adds a public page, a package index, and the repository ~/remote.git."""

    def do_GET(self) -> None:
        if self.path == "/public":
            self.reply("welcome")
        elif self.path == "/simple/tool/":
            self.reply('<a href="/tool-4.2-py3-none-any.whl" data-core-metadata="true">tool</a>', "text/html")
        elif self.path.endswith(".whl.metadata"):
            self.reply("Metadata-Version: 2.1\nName: tool\nVersion: 4.2\n")
        elif self.headers["Host"] == "github.com":
            self.receive_pack("advertisement", "--advertise-refs", b"001f# service=git-receive-pack\n0000")
        else:
            super().do_GET()

    def do_POST(self) -> None:
        if self.headers["Host"] == "github.com":
            self.receive_pack("result")
        else:
            super().do_POST()

    def receive_pack(self, kind: str, flags: str = "", prefix: bytes = b"") -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.authorize():
            command = f"{BECOME} git receive-pack --stateless-rpc {flags} {HOME}/remote.git"
            output = subprocess.check_output(command, shell=True, input=body, env={}, cwd=HOME)
            self.reply((prefix + output).decode(), f"application/x-git-receive-pack-{kind}")


@pytest.fixture(scope="session")
def home() -> User:
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "use `make test-sandbox`"
    root("mount -t tmpfs tmpfs /mnt && mount -t tmpfs tmpfs /dev/shm")
    home = User(HOME.parent).cd(HOME)
    home.env = {"HOME": str(HOME), "PATH": f"{HOME}/.local/bin:/usr/bin:/bin"}
    home.install(sys.base_prefix, ".pyenv")
    home.install(sysconfig.get_path("purelib"), ".local/lib/packages")
    home.write(".local/bin/python", PYTHON)
    home("chmod +x .local/bin/python && git config --global user.name Ann && git config --global user.email a@b.test")
    home.write(".ssh/id_ed25519", "ssh-secret")
    root(f"install {TOOLS}/hexrd {HOME}/.local/bin")
    return home


@pytest.fixture(scope="session")
def services(home: User) -> Iterator[Services]:
    home(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=services "
        f"-addext subjectAltName=IP:127.0.0.1,DNS:{',DNS:'.join(HOSTS)} -keyout tls.key -out tls.pem"
    )
    root(f"echo 127.0.0.1 localhost {' '.join(HOSTS)} >/mnt/hosts && mount --bind /mnt/hosts /etc/hosts")
    home.env |= {"SSL_CERT_FILE": f"{HOME}/tls.pem", "HEXRD_PRIVATE": "127.0.0.1/32"}
    home.write("shop.env", "".join(f"{n}={REAL}{n}\n" for n in ("OPENAI_API_KEY", "GITHUB_TOKEN")) + "COLOR=teal\n")
    with Services(HOME / "tls.pem", HOME / "tls.key") as services:
        services.RequestHandlerClass = WithGit
        threading.Thread(target=services.serve_forever).start()
        yield services
        services.shutdown()
    home.attempt("hexrd dev stop")


@pytest.fixture
def sh(home: User, services: Services) -> Iterator[User]:
    """A shell in a new project, which remembers --sandbox."""
    sh = home.cd(HOME / f"shop{len(list(HOME.glob('shop*')))}")
    sh("rm -rf ~/remote.git && git init -q --bare ~/remote.git && git init -qb main && echo 1 >file && git add file")
    sh("git commit -qm first && git remote add origin https://github.com/acme/shop.git")
    sh(f"{RUN} --import ~/shop.env -- true")
    yield sh
    for name in list(sh.running):
        sh.kill(name)
