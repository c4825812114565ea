"""FastAPI: the parameters that secrets_batch fills are not the request's. Run: hexrd run -- fastapi dev fastapi_app.py"""

from fastapi import FastAPI

from hexr.vault import secrets_batch

app = FastAPI()


@app.get("/search")
@secrets_batch("SEARCH_KEY")
async def search(query: str, SEARCH_KEY: str) -> dict[str, str]:
    return {"found": f"results for {query}, found with a key of {len(SEARCH_KEY)} characters"}
