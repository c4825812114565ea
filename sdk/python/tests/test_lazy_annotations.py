"""From Python 3.14, an annotation may name what is defined later, or only for type checkers.

This file must not import annotations from __future__.
"""

import inspect
import sys
import typing
from fractions import Fraction

import pytest

from hexr import hexr_agent, vault

if typing.TYPE_CHECKING:
    from decimal import Decimal

    from hexr import Secret, VaultClient

pytestmark = [
    pytest.mark.skipif(sys.version_info < (3, 14), reason="needs Python 3.14"),
    pytest.mark.usefixtures("two_secrets"),
]


def test_names_that_only_type_checkers_know() -> None:
    @vault.with_vault
    @vault.secrets_batch("OPENAI_API_KEY")
    def ask(client: VaultClient, budget: list[Decimal], OPENAI_API_KEY: Secret | None) -> Decimal | str:
        return OPENAI_API_KEY.reveal()

    def verify(secret: Secret) -> bool:
        return secret.reveal() == "new"

    assert ask([]) == "sk-open"
    assert list(inspect.signature(ask).parameters) == ["budget"]
    assert vault.rotate("OPENAI_API_KEY", lambda: "new", verify).version == 2


def test_a_later_class_resolves_for_schemas() -> None:
    @vault.secrets_batch("OPENAI_API_KEY")
    def ask(question: Question, OPENAI_API_KEY: Secret) -> list[Question]:  # noqa: F821
        return [question]

    class Question:
        pass

    assert typing.get_type_hints(ask) == {"question": Question, "return": list[Question]}


DECORATORS = {
    "agent": hexr_agent(name="crew", tenant="acme"),
    "secrets": vault.secrets_batch("OPENAI_API_KEY"),
    "vault": vault.with_vault,
}


@pytest.mark.parametrize("outer", DECORATORS)
@pytest.mark.parametrize("inner", DECORATORS)
def test_stacked_decorators_resolve_later_and_quoted_names(outer, inner):
    @DECORATORS[outer]
    @DECORATORS[inner]
    def ask(first, second, question: Question, share: "Fraction", **secrets) -> list[Question]:  # noqa: F821
        return [question]

    class Question:
        pass

    assert ask.__annotations__ == {"question": Question, "share": Fraction, "return": list[Question]}


@pytest.mark.parametrize("decorator", DECORATORS)
def test_an_unknown_name_is_readable_in_the_other_formats(decorator):
    from annotationlib import Format, get_annotations

    @DECORATORS[decorator]
    def ask(first, budget: Decimal, share: Fraction, **secrets):
        pass

    assert get_annotations(ask, format=Format.STRING) == {"budget": "Decimal", "share": "Fraction"}
    assert get_annotations(ask, format=Format.FORWARDREF)["share"] is Fraction
