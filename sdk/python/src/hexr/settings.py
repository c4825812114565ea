"""A source for pydantic-settings (extra ``settings``): fields that name a secret.

class Settings(BaseSettings, hide_input_in_errors=True):
    api_key: SecretStr = Field(json_schema_extra={"hexr": "api-keys/openai"})
    region: str = "eu"

    @classmethod
    def settings_customise_sources(cls, settings_cls, init_settings, env_settings, dotenv_settings, file_secret_settings):
        return init_settings, HexrSettingsSource(settings_cls), env_settings
"""

from __future__ import annotations

from typing import Any, cast

from pydantic import AliasChoices, SecretStr
from pydantic.fields import FieldInfo
from pydantic_settings import BaseSettings, PydanticBaseSettingsSource

from ._default import client
from ._roles.placeholders import placeholder
from ._secret import REDACTED, Secret
from ._sync.client import VaultClient


class _Unquoted(str):
    """A value on its way to a field. pydantic's errors quote their input by its repr, also that of the other fields."""

    def __repr__(self) -> str:
        return REDACTED


class HexrSettingsSource(PydanticBaseSettingsSource):
    """Fills the fields whose ``json_schema_extra`` has ``hexr``: a secret's path. They come in
    one round trip. A required one that can't be had is a BatchError that names all of them; one
    with a default may be missing. It fills only fields of the class itself, with text. For a key that only brokers use, the field gets its placeholder."""

    def __init__(self, settings_cls: type[BaseSettings], vault: VaultClient | None = None) -> None:
        super().__init__(settings_cls)
        self._vault = vault

    def get_field_value(self, field: FieldInfo, field_name: str) -> tuple[Any, str, bool]:
        extra = field.json_schema_extra
        path = cast(dict[str, Any], extra).get("hexr") if isinstance(extra, dict) else None
        return path, field_name, False

    def __call__(self) -> dict[str, Any]:
        found: dict[str, Any] = {}
        paths: dict[str, str] = {}
        keys: dict[str, str] = {}
        declared = self._vault._declared if self._vault else None  # pyright: ignore[reportPrivateUsage]
        for name, field in self.settings_cls.model_fields.items():
            path, _, _ = self.get_field_value(field, name)
            if not path or (key := self._key(name, field)) in self.current_state:  # an earlier source wins anyway
                continue
            if text := placeholder(str(path), declared):
                found[key] = text
            else:
                paths[name], keys[name] = str(path), key
        if paths:
            required = [path for name, path in paths.items() if self.settings_cls.model_fields[name].is_required()]
            secrets = (self._vault or client()).get_secrets(required, optional=set(paths.values()) - set(required))
            found |= {keys[name]: self._value(name, secrets[path]) for name, path in paths.items() if path in secrets}
        return found

    def _value(self, name: str, secret: Secret) -> SecretStr | str:
        """Only a SecretStr is hidden in an error's json(), too, but fields of other types refuse one."""
        kind = cast("object", self.settings_cls.model_fields[name].annotation)
        return SecretStr(secret.reveal()) if kind in (SecretStr, SecretStr | None) else _Unquoted(secret.reveal())

    def _key(self, name: str, field: FieldInfo) -> str:
        """Where pydantic looks for a field's value. Elsewhere it would refuse it, with an error that
        quotes the value."""
        alias = field.validation_alias
        if alias is None or self.config.get("validate_by_alias") is False:
            return name
        for choice in alias.choices if isinstance(alias, AliasChoices) else [alias]:
            if isinstance(choice, str):
                return choice
        raise TypeError(f"{name}: a secret field's alias must be a str, not an AliasPath")
