"""loguru: only a sink sees the locals that loguru adds to a traceback."""

import sys

from loguru import logger

from hexr import redact, vault

redact.enable()
logger.remove()
logger.add(lambda line: sys.stderr.write(redact(line)))

logger.warning("searching with {}", vault.get("SEARCH_KEY"))
