"""Signatures of functions whose annotations may name what does not exist yet, as they can from Python 3.14."""

from __future__ import annotations

import contextlib
import functools
import inspect
import sys
from collections.abc import Callable, Collection
from typing import Any

if sys.version_info >= (3, 14):
    from annotationlib import Format, ForwardRef, get_annotations

    def signature(function: Callable[..., Any], *, follow_wrapped: bool = True) -> inspect.Signature:
        """As inspect.signature. An undefined name becomes a string, as if it had been quoted."""
        found = inspect.signature(function, follow_wrapped=follow_wrapped, annotation_format=Format.FORWARDREF)
        parameters = [p.replace(annotation=_quoted(p.annotation)) for p in found.parameters.values()]
        return found.replace(parameters=parameters, return_annotation=_quoted(found.return_annotation))

    def _quoted(annotation: object) -> object:
        return annotation.evaluate(format=Format.STRING) if isinstance(annotation, ForwardRef) else annotation

    def copy(function: Callable[..., Any], wrapper: Any, without: Collection[str]) -> None:
        """Gives a wrapper its function's annotations. They stay lazy, and the omitted ones never have to resolve."""

        def annotate(format: int, /) -> dict[str, Any]:
            found = get_annotations(function, format=Format.STRING if format == Format.STRING else Format.FORWARDREF)
            return {name: _quoted(kind) for name, kind in found.items() if name not in without}

        wrapper.__annotate__ = annotate

    def resolved(wrapper: Callable[..., Any]) -> Callable[..., Any]:
        """As for older versions, but only when somebody reads the annotations, because Python caches the first result."""
        unresolved = functools.update_wrapper(lambda: None, wrapper)

        def annotate(format: int, /) -> dict[str, Any]:
            if format != Format.STRING:
                with contextlib.suppress(Exception):
                    return get_annotations(unresolved, eval_str=True)
            return get_annotations(unresolved, format=Format(format))

        wrapper.__annotate__ = annotate
        return wrapper

else:
    signature = inspect.signature

    def copy(function: Callable[..., Any], wrapper: Any, without: Collection[str]) -> None:
        """Gives a wrapper its function's annotations."""
        found = getattr(function, "__annotations__", {})
        wrapper.__annotations__ = {name: kind for name, kind in found.items() if name not in without}

    def resolved(wrapper: Callable[..., Any]) -> Callable[..., Any]:
        """Evaluates a wrapper's quoted annotations in its function's module. AutoGen would look for their names in ours."""
        with contextlib.suppress(Exception):  # a name that is defined later, or only for a type checker
            if any(isinstance(kind, str) for kind in wrapper.__annotations__.values()):
                wrapper.__annotations__ = inspect.get_annotations(wrapper, eval_str=True)
        return wrapper
