"""What the programs beside this one share. In each, a researcher searches and hands off to a writer, who publishes."""

from hexr import hexr_agent, vault

as_researcher = hexr_agent(name="crew", tenant="dev", role="researcher")
as_writer = hexr_agent(name="crew", tenant="dev", role="writer")


def search(text: str) -> str:
    """Searches the web."""
    return f"searched as {vault.get('SEARCH_KEY')}"


@vault.secrets_batch("CMS_TOKEN")
def publish(text: str, CMS_TOKEN: str) -> str:
    """Publishes an article."""
    return f"published as {CMS_TOKEN}"


def cite(text: str) -> str:
    """Looks up a source. The writer calls it, but its tool has the researcher's role."""
    return f"cited as {vault.get('LIBRARY_KEY')}"
