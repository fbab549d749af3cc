"""The files of the package vega_datasets. Importing it would need pandas, which the quick tests do not have."""

import importlib.metadata
from pathlib import Path


def dataset(name: str) -> Path:
    return Path(importlib.metadata.distribution("vega_datasets").locate_file(f"vega_datasets/_data/{name}"))
