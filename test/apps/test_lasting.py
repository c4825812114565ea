"""A program that hexrd does not start, as with an IDE's run button, needs only the file of `hexrd project env`."""

from pathlib import Path

import pytest
from application import MODES
from services import Services
from test_apps import APPLICATIONS, real_keys


@pytest.mark.parametrize("mode", MODES)
def test_only_the_variables(services: Services, mode: str, tmp_path: Path, pytestconfig: pytest.Config) -> None:
    [app] = [app for app in APPLICATIONS if app.project == "telegram"]  # it uses the proxy, the hook and any base URL
    if app.project not in pytestconfig.getoption("project"):
        pytest.skip("not in APP")
    with app.checkout(tmp_path) as sh:
        try:
            sh(f"hexrd run --import .env {MODES[mode]} -- true")
            file = Path(sh("hexrd project env").strip())
            assert file.stat().st_mode & 0o077 == 0 and not file.is_relative_to(sh.directory)
            assert not real_keys(sh(f"cat .env {file}"))
            variables, load = file.read_text(), f"""sh -ac '. {file}; exec "$@"' sh"""

            # With direnv, hexrd's own commands get the variables too.
            sh(f"hexrd dev stop && {load} hexrd project env")
            assert file.read_text() == variables
            assert app.run(sh, load)[0] == app.expected
            sh("rm sent.txt")
            assert app.run(sh, f"{load} hexrd run --")[0] == app.expected

            assert "another proxy" not in sh("hexrd project env 2>&1")
            assert "another proxy" in sh("HTTPS_PROXY=http://proxy.example.com hexrd project env 2>&1")
            sh(f"echo '{{' > {file.parent}/front.json")
            assert "--rotate" in sh("hexrd project env", code=1)
            assert sh("cat $(hexrd project env --rotate)") != variables
            sh("hexrd project forget")
            assert not file.parent.exists()
        finally:
            sh("hexrd dev stop")
