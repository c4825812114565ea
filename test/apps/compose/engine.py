"""A real Docker engine and PostgreSQL server, in the namespaces of confine.sh."""

import os
import sys
from pathlib import Path

from application import QUIET_VARIABLES, ROOTS
from shell import LIMIT, Shell

PROJECT = Path(__file__).parent / "project"
SOCKET = "unix:///run/test-engine.sock"
PASSWORD = "Zq7RealPostgres4Xw9Lm"  # noqa: S105
DATABASE_URL = f"postgresql://bot:{PASSWORD}@db.example.com/postgres"


def docker_shell(directory: Path, home: Path) -> Shell:
    assert os.environ.get("HEXRD_CONFINED"), "use `make test-compose`"
    sh = Shell(directory)
    sh.env = QUIET_VARIABLES | {name: os.environ[name] for name in ("PATH", "HEXRD_COMPOSE", "HEXRD_APPS")}
    sh.env |= {"HOME": str(home), "DOCKER_HOST": SOCKET}
    sh("mkdir -p ~/.docker/cli-plugins && ln -s $HEXRD_COMPOSE/conda/bin/docker-compose ~/.docker/cli-plugins")
    return sh


class Engine:
    def __init__(self, directory: Path) -> None:
        self.sh = sh = docker_shell(directory, directory)
        libraries = sh("dirname $HEXRD_COMPOSE/debian/usr/lib/*/xtables").strip()
        sh.env |= {"LD_LIBRARY_PATH": libraries, "XTABLES_LIBDIR": f"{libraries}/xtables"}
        sh.env["PATH"] = f"{directory}:{sh.env['PATH']}"
        sh("ln -s $HEXRD_COMPOSE/debian/usr/sbin/xtables-legacy-multi iptables")
        sh("ln -s /bin/true modprobe")  # kernel modules belong to the whole machine
        sh("""echo 'disabled_plugins = ["cri", "opt"]' > containerd.toml""")  # they would write to /opt
        sh.start("containerd", "containerd --config containerd.toml --root /run/containerd-root")
        sh.expect("containerd", "successfully booted")

    def start(self) -> None:
        flags = "--data-root /run/engine --oom-score-adjust 0 --containerd /run/containerd/containerd.sock"
        self.sh("rm -f dockerd.log")
        self.sh.start("dockerd", f"dockerd -H {SOCKET} {flags} --dns 127.0.0.1")
        self.sh.expect("dockerd", "API listen on")

    def stop(self) -> None:
        """Also removes the bridge, as a reboot does."""
        with self.sh.running.pop("dockerd") as process:
            process.terminate()
            process.wait(LIMIT)
        self.sh("ip link delete docker0")

    def import_image(self) -> None:
        """Makes the image `tides` from Debian's Python. It runs as nobody, and needs its own PYTHONPATH."""
        programs = "/usr/bin/python3 /usr/lib/python3.11/lib-dynload/*.so $HEXRD_COMPOSE/packages/*/*.so"
        programs += f" {sys.executable}"  # a test mounts it, since the SDK needs a newer Python
        libraries = f"$(env -i ldd {programs} | grep -oP '\\s\\K/lib\\S+' | sort -u)"
        self.sh(
            f"tar -ch --exclude 'config-3*' /usr/bin/python3 /usr/lib/python3.11 {libraries} {ROOTS} "
            f"-C {PROJECT} agent.py -C $HEXRD_COMPOSE packages | docker import -c 'USER 65534' "
            """-c 'ENV PYTHONPATH=/packages NO_PROXY=image.example' -c 'CMD ["python3", "/agent.py"]' - tides"""
        )

    def start_postgres(self) -> None:
        """Serves DATABASE_URL from outside of Docker, with the certificate /run/db/server.crt."""
        sh, programs = self.sh, "/run/conda/bin"  # nobody may not be able to enter the checkout
        nobody = "setpriv --reuid 65534 --regid 65534 --clear-groups env -i -C /"
        sh("mkdir /run/conda && mount --bind $HEXRD_COMPOSE/conda /run/conda")
        sh(f"echo {PASSWORD} > /run/password && echo 11.0.0.1 db.example.com >> /etc/hosts")
        sh(f"{nobody} {programs}/initdb --no-sync -U bot --pwfile /run/password /run/db")
        sh(
            f"{nobody} openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db "
            "-addext subjectAltName=DNS:db.example.com -keyout /run/db/server.key -out /run/db/server.crt"
        )
        sh(f"echo hostssl all all all scram-sha-256 > /run/db/pg_hba.conf && cat /run/db/server.crt >> {ROOTS}")
        sh.start("postgres", f"{nobody} {programs}/postgres -F -l -D /run/db -k /run/db -h 11.0.0.1")
        sh.expect("postgres", "ready to accept connections")
