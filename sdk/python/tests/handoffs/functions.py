"""The tools of the programs that decorate only functions. Each program runs with the blocking tools and the async ones."""

from team import as_researcher, as_writer, publish, search

from hexr import AccessDeniedError, vault


def forgotten(text: str) -> str:
    """Reads the researcher's notes. It is the writer's tool, but lacks its decorator."""
    try:
        return f"peeked as {vault.get('NOTES')}"
    except AccessDeniedError:
        return f"denied as {vault.whoami().role}"


@as_researcher
async def search_async(text: str) -> str:
    """Searches the web."""
    return search(text)


@as_writer
async def publish_async(text: str) -> str:
    """Publishes an article."""
    return publish(text)


async def forgotten_async(text: str) -> str:
    """Reads the researcher's notes."""
    return forgotten(text)


# The researcher's tool, and the writer's tools.
TOOLS = [(as_researcher(search), [as_writer(publish), forgotten]), (search_async, [publish_async, forgotten_async])]
