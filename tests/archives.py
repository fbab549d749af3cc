"""Unpacks the project's own archives on every supported Python."""

import tarfile


def extract_all(archive, folder):
    options = {"filter": "data"} if hasattr(tarfile, "data_filter") else {}  # new in Python 3.11.4
    archive.extractall(folder, **options)
