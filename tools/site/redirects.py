"""Leads from the address of each moved page to its new place."""

import tomllib
from pathlib import Path
from typing import Any

from mkdocs.utils import get_relative_url

MOVED = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
# The script keeps the reader's anchor, which a refresh would drop.
_PAGE = """<!doctype html>
<meta charset="utf-8">
<title>This page has moved</title>
<script>location.replace("{url}" + (location.hash || "{anchor}"))</script>
<noscript><meta http-equiv="refresh" content="0; url={url}{anchor}"></noscript>
<a href="{url}{anchor}">This page has moved.</a>
"""


def on_post_build(config: Any) -> None:
    for old, new in MOVED.items():
        folder = old.removesuffix(".md")
        page, _, anchor = new.partition(".md")
        file = Path(config.site_dir, folder, "index.html")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(
            _PAGE.format(url=get_relative_url(f"{page}/", f"{folder}/"), anchor=anchor), encoding="utf-8"
        )
