"""A project with hidden keys, in an empty home. Run by `make test-agents`, which provides the namespaces."""

import json
import socket
import threading
from collections.abc import Iterator

import pytest
from services import REAL, VARIABLES, Services
from shell import Shell

# These only turn off telemetry, updates and downloads. The programs are otherwise as installed.
QUIET_VARIABLES = {
    "AIDER_ANALYTICS": "false",
    "AIDER_CHECK_UPDATE": "false",
    "AWS_EC2_METADATA_DISABLED": "true",
    "DO_NOT_TRACK": "1",
    "LITELLM_LOCAL_MODEL_COST_MAP": "True",
    "METADATA_SERVER_DETECTION": "none",
    "OPENCODE_DISABLE_AUTOUPDATE": "1",
    "OPENCODE_DISABLE_DEFAULT_PLUGINS": "1",
    "OPENCODE_DISABLE_LSP_DOWNLOAD": "1",
    "OPENCODE_DISABLE_MODELS_FETCH": "1",
    "npm_config_offline": "true",
}
QUIET_FILES = {
    ".gemini/settings.json": json.dumps(
        {"privacy": {"usageStatisticsEnabled": False}, "general": {"enableAutoUpdate": False}}
    ),
    ".codex/config.toml": "check_for_update_on_startup = false\n"
    "analytics.enabled = false\nfeedback.enabled = false\nfeatures.plugins = false\n",
}


@pytest.fixture(scope="session")
def home(tmp_path_factory: pytest.TempPathFactory) -> Shell:
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "use `make test-agents`"
    home = Shell(tmp_path_factory.mktemp("home"))
    home.env |= QUIET_VARIABLES
    for name, text in QUIET_FILES.items():
        (home.directory / name).parent.mkdir()
        (home.directory / name).write_text(text)
    return home


@pytest.fixture(scope="session")
def internet(home: Shell) -> Iterator[Services]:
    """The stand-ins have the services' names, so they also see the requests that miss the broker."""
    names = ",".join(f"DNS:{host}" for host in VARIABLES)
    home(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=services "
        f"-addext subjectAltName={names} -keyout tls.key -out tls.pem"
    )
    home(f"echo 127.0.0.1 localhost {' '.join(VARIABLES)} >hosts && mount --bind hosts /etc/hosts")
    home.env |= {"SSL_CERT_FILE": str(home.directory / "tls.pem"), "HEXRD_PRIVATE": "127.0.0.1/32"}
    with Services(home.directory / "tls.pem", home.directory / "tls.key") as services:
        threading.Thread(target=services.serve_forever).start()
        yield services
        services.shutdown()
    home("umount /etc/hosts")


@pytest.fixture
def services(internet: Services) -> Services:
    internet.bodies.clear()
    internet.refused.clear()
    return internet


@pytest.fixture(scope="session")
def sh(home: Shell, internet: Services) -> Iterator[Shell]:
    """A shell in the project, which does not remember --proxy."""
    home("git init -q shop")
    (home.directory / "keys.env").write_text("".join(f"{name}={REAL}{name}\n" for name in set(VARIABLES.values())))
    sh = Shell(home.directory / "shop")
    sh.env = home.env
    try:
        sh("hexrd run --import ~/keys.env --proxy -- rm ~/keys.env")
        sh("hexrd run --import /dev/null --proxy=false -- true")
        yield sh
    finally:
        sh("hexrd dev stop")
