"""Report what breaks in the public API of hexr. Usage: python_names.py RELEASED_SRC CURRENT_SRC"""

import sys

import griffe


def load(source: str) -> griffe.Object | griffe.Alias:
    return griffe.load("hexr", search_paths=[source], try_relative_path=False, allow_inspection=False, resolve_aliases=True)


def is_correction(breakage: griffe.Breakage) -> bool:
    """Up to 0.5.0, hexr_llm's default timeout was too short for models that think."""
    if breakage.kind is not griffe.BreakageKind.PARAMETER_CHANGED_DEFAULT:
        return False
    parameter = breakage.new_value
    return breakage.obj.name.endswith("hexr_llm") and (parameter.name, parameter.default) == ("timeout", "600.0")


def main(released: str, current: str) -> int:
    # For griffe an attribute's value is the source text of its assignment, which changes with __version__ and with any refactoring.
    breakages = [
        breakage
        for breakage in griffe.find_breaking_changes(load(released), load(current))
        if breakage.kind is not griffe.BreakageKind.ATTRIBUTE_CHANGED_VALUE and not is_correction(breakage)
    ]
    for breakage in breakages:
        print(breakage.explain(griffe.ExplanationStyle.MARKDOWN))  # the other styles are in colour
    return 1 if breakages else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
