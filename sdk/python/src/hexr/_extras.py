"""How to install what an optional feature needs."""

from __future__ import annotations

import shlex

# The extras of pyproject.toml that errors recommend. A test compares the two.
REQUIREMENTS = {
    "openai": ["openai>=2,<4"],
    "anthropic": ["anthropic>=0.100,<3"],
    "otel": ["opentelemetry-instrumentation-genai-openai>=1.3b0,<2", "genai-prices>=0.2,<1"],
    "aws": ["boto3>=1.35,<2"],
    "gcp": [
        "google-auth>=2.30,<3",
        "google-cloud-bigquery>=3.25,<4",
        "google-cloud-pubsub>=2.25,<3",
        "google-cloud-storage>=2.18,<4",
        "google-genai>=1,<4",
    ],
    "azure": ["azure-cosmos>=4.7,<5", "azure-identity>=1.17,<2", "azure-storage-blob>=12.20,<13", "openai>=2,<4"],
}

# The modules that the SDK imports from each extra.
_MODULES = {
    "openai": ["openai"],
    "anthropic": ["anthropic"],
    "otel": ["opentelemetry.instrumentation.genai.openai", "opentelemetry.util.genai", "genai_prices"],
    "aws": ["boto3"],
    "gcp": ["google.auth", "google.cloud.bigquery", "google.cloud.pubsub", "google.cloud.storage", "google.genai"],
    "azure": ["azure.cosmos", "azure.identity", "azure.storage.blob", "openai"],
}


def install_command(extra: str) -> str:
    """Names the extra's packages, because this SDK is not on PyPI: `hexr[extra]` could install somebody else's."""
    return shlex.join(["pip", "install", *REQUIREMENTS[extra]])


def explain_import(err: ImportError, extra: str, missing: str = "the client library is missing") -> str:
    """Recommends installing the extra, unless its library is installed and one of that library's own imports failed."""
    if isinstance(err, ModuleNotFoundError) and any(f"{module}.".startswith(f"{err.name}.") for module in _MODULES[extra]):
        return f"{missing}: {install_command(extra)}"
    return f"an installed library cannot be imported: {err}"
