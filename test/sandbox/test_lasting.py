"""A sandbox gets nothing from its project's lasting front."""

from user import RUN, User


def test_the_lasting_front_stays_outside(sh: User) -> None:
    sh("hexrd run --import /dev/null --proxy -- true")  # a base URL holds the front's password too
    assert "outside the project's sandbox" in sh("hexrd project env 2>&1")
    file = sh("hexrd project env").strip()
    direnv = f"set -a && . {file} &&"
    proxy, base, hooks = sh(f"{direnv} printenv HTTPS_PROXY OPENAI_BASE_URL HEXR_HOOKS").splitlines()
    fetch = f"curl -sS -x {proxy} https://docs.test/public"
    assert sh(f"{direnv} {fetch}") == "welcome"

    sh(f"{direnv} {RUN} -- {fetch}", code=7)
    sh(f"{direnv} {RUN} -- test ! -e $(dirname {file})")
    assert "the dev cluster's files" in sh(f"{RUN} --read {file} -- true", code=2)
    assert "run this command outside" in sh(f"{RUN} -- hexrd project env", code=2)
    inside = sh(f"{direnv} {RUN} -- sh -c 'env; cat /proc/*/environ /.hexrd-sandbox/*/*; true'")
    assert proxy not in inside and base not in inside and hooks not in inside

    sh(f"{RUN} -- sh -c 'printf planted | hexrd put BASH_ENV'")
    assert "planted" not in sh("cat $(hexrd project env)")
    sh("hexrd project forget")
