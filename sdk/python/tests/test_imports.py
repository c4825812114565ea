"""The package's modules import each other without cycles. Imports in functions and for type checkers count too."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from graphlib import TopologicalSorter
from importlib.util import resolve_name
from pathlib import Path

import hexr

ROOT = Path(hexr.__file__).parent

# Python imports a package before any of its modules, so the __init__ files are left out.
MODULES = {
    ".".join(file.relative_to(ROOT.parent).with_suffix("").parts): file
    for file in ROOT.rglob("*.py")
    if file.name != "__init__.py"
}


def imported(module: str) -> Iterator[str]:
    """Every name in the module's import statements that could be a module."""
    for node in ast.walk(ast.parse(MODULES[module].read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            source = resolve_name("." * node.level + (node.module or ""), module.rpartition(".")[0])
            yield source
            yield from (f"{source}.{alias.name}" for alias in node.names)


def test_there_is_no_import_cycle() -> None:
    graph = {module: MODULES.keys() & imported(module) for module in MODULES}
    assert {"hexr._identity", "hexr._net.wire"} <= graph["hexr._sync.transport"]  # both forms of `from` are seen
    TopologicalSorter(graph).prepare()  # its CycleError names the modules
