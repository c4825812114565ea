"""pytest: secrets for a test, without a cluster."""

from hexr import vault


def greet() -> str:
    return f"Hello with {vault.get('SEARCH_KEY')}"


def test_greet(hexr_secrets):
    hexr_secrets({"SEARCH_KEY": "x"})
    assert greet() == "Hello with x"
