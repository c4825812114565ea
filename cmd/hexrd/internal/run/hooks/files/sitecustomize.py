"""Loads hexrd's hook, and then the sitecustomize that this one shadows.

Every Python that a program starts imports this file, so it must also run in Python 2.
"""

import os
import sys

if sys.version_info >= (3, 7) and os.environ.get("HEXR_HOOKS", "off") != "off":
    try:
        __import__("hexrd_hook")
    except Exception as error:
        sys.stderr.write("hexrd: cannot load the Python hook: %r\n" % error)

sys.path[:] = [entry for entry in sys.path if entry != os.path.dirname(__file__)]
_this = sys.modules.pop("sitecustomize")  # Python 2 clears a module that nothing refers to
__import__("sitecustomize")  # if there is none, the importer gets the same ImportError as without hexrd
