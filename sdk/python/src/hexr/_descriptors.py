"""Running out of file descriptors, which would otherwise look like a wrong address or a damaged file."""

from __future__ import annotations

import errno

EXHAUSTED = "this process is out of file descriptors: raise its limit with `ulimit -n`, or make fewer concurrent calls"


def exhausted(err: BaseException | None, depth: int = 10) -> bool:
    """Whether that is the cause of an error, which libraries may have wrapped in their own."""
    if err is None or depth == 0:
        return False
    if isinstance(err, OSError) and err.errno in (errno.EMFILE, errno.ENFILE):
        return True
    causes = getattr(err, "exceptions", [err.__cause__ or err.__context__])  # a group has one for each address
    return any(exhausted(cause, depth - 1) for cause in causes)
