"""Loads the hook of `hexrd run --proxy` where PYTHONPATH does not, as with `python -I` or `PYTHONPATH=.`.

hexr_hook.pth imports this module only inside such a run. It is outside the package hexr, which takes longer to import.
"""

import os
import sys


def _load(directory: str) -> None:
    # A privileged `python -I` must not run the code of whoever set its environment.
    if not os.path.isdir(directory) or os.stat(directory).st_uid != os.geteuid() or os.stat(directory).st_mode & 0o022:
        return
    sys.path.insert(0, directory)
    try:
        __import__("hexrd_hook")
    except Exception as error:
        sys.stderr.write(f"hexrd: cannot load the Python hook: {error!r}\n")
    finally:
        sys.path.remove(directory)


_load(os.environ.get("HEXR_HOOKS_DIR", ""))
