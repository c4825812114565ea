"""Sentry: errors include their locals and breadcrumbs. Logs and spans have hooks of their own. Set SENTRY_DSN."""

import sentry_sdk

from hexr import redact, vault

redact.enable()
sentry_sdk.init(before_send=redact, before_send_log=redact, before_send_span=redact)

sentry_sdk.capture_message(f"searching with {vault.get('SEARCH_KEY')}")
