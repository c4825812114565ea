"""logging: a formatter sees the whole line, with its arguments and traceback. Set it on every handler."""

import logging

from hexr import redact, vault


class Redacting(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return redact(super().format(record))


redact.enable()
handler = logging.StreamHandler()
handler.setFormatter(Redacting(logging.BASIC_FORMAT))
logging.basicConfig(handlers=[handler], force=True)
logging.raiseExceptions = False  # otherwise a wrong format string prints its arguments

logging.warning("searching with %s", vault.get("SEARCH_KEY"))
