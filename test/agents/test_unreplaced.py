from services import REAL, Services
from shell import Shell


def test_an_unreplaced_placeholder_is_reported_once(sh: Shell, services: Services) -> None:
    call = "curl -sS https://api.search.brave.com/res/search -d key=$BRAVE_API_KEY -d other=hexr~unknown"

    said = sh.attempt(f"hexrd run --proxy -- sh -c '{call}; {call}'").stderr

    assert services.refused == ["api.search.brave.com"] * 2
    assert "api.search.brave.com got the placeholder for BRAVE_API_KEY" in said
    assert said.count("got the placeholder") == 1

    try:
        sh(f"printf {REAL}BRAVE_API_KEY | {said.split('`')[-2]}")
        sh(f"hexrd run --proxy -- sh -c '{call}'")
        assert REAL in services.bodies[-1]
    finally:
        sh(f"printf {REAL}BRAVE_API_KEY | hexrd put BRAVE_API_KEY --broker brave")


def test_a_field_that_hexrd_removes_is_not_reported(sh: Shell, services: Services) -> None:
    call = "curl -sS https://slack.com/api/auth.test --oauth2-bearer $SLACK_BOT_TOKEN -d token=$SLACK_BOT_TOKEN -d a=b"

    assert "placeholder" not in sh(f"hexrd run --proxy -- sh -c '{call}' 2>&1")
    assert (services.bodies, services.refused) == (["a=b"], [])
