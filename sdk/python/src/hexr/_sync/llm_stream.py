# Generated from _async/llm_stream.py by scripts/unasync.py.
"""A model's answer as it arrives."""

from __future__ import annotations

import json
from collections.abc import Generator, Iterator
from functools import cached_property
from typing import Any

from .._llm import Answer, Question, warn_if_refused
from ..errors import HexrError, InvalidRequestError


class AnswerStream:
    """Iterates over the pieces of an answer's text. Afterwards, ``answer`` has the tool calls and token counts."""

    def __init__(self, asked: Question, pieces: Generator[str], chunks: list[str]) -> None:
        self._asked, self._pieces, self._chunks = asked, pieces, chunks

    def __iter__(self) -> AnswerStream:
        return self

    def __next__(self) -> str:
        return self._pieces.__next__()

    def close(self) -> None:
        """Stops reading the answer."""
        self._pieces.close()

    @cached_property
    def answer(self) -> Answer:
        """What the call returns without ``stream=True``. Raises InvalidRequestError until the whole stream is read."""
        if not self._chunks:
            raise InvalidRequestError("read the stream to its end before you use its answer")
        answer = self._asked.join(self._chunks)
        if isinstance(answer, HexrError):
            raise answer
        return answer


def stream_of(asked: Question, library: Any, response: Any) -> Iterator[str]:
    """Without tools this is a plain generator, since some frameworks accept no other iterator."""
    chunks: list[str] = []
    pieces = _pieces(asked, library, response, chunks)
    pieces.__next__()
    return AnswerStream(asked, pieces, chunks) if "tools" in asked.options else pieces


def _fields(model: Any) -> dict[str, Any]:
    """What the service sent. Pydantic's own serializer would reject half of a surrogate pair, and warn of odd types."""
    return {name: value for name, value in model if value is not None}


def _pieces(asked: Question, library: Any, response: Any, whole: list[str]) -> Generator[str]:
    """Yields the text, and adds the chunks to whole once all have arrived."""
    failed: HexrError | None = asked.incomplete()  # the libraries take any end of a stream for a good one
    chunks: list[str] = []  # as JSON, which is far smaller than the library's objects
    has_text, stop_reason = False, ""
    try:
        yield ""  # for stream_of: only a generator that has started closes its connection when it is dropped
        for part in response:
            if asked.provider.completes(part):
                failed = None
            chunks.append(json.dumps(part, default=_fields))
            stop_reason = stop_reason or asked.provider.stop_reason(part)
            text = asked.provider.piece(part)
            if text:
                has_text = has_text or not text.isspace()
                yield text
    except TypeError:  # the arguments were accepted by now
        failed = asked.unreadable()
    except Exception as err:
        failed = asked.failed(err, library)
    finally:
        response.close()
        del library, response
    asked.warn_if_cut(stop_reason)
    if not has_text:
        warn_if_refused(stop_reason)
    if failed is None and asked.has_default_limit and not has_text:
        failed = asked.exhausted(asked.join(chunks))
    if failed is not None:
        raise failed
    whole += chunks
