"""Writes the text of docs/ for theme/search.js.

MkDocs' own search fetches its index in a web worker. Browsers allow neither on a local disk, but they do load scripts.
"""

import html
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page

SECTION = re.compile(r'<h\d id="(.*?)">(.*?)<a class="headerlink".*?</h\d>(.*?)(?=<h\d |\Z)', re.DOTALL)


def plain(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())


def sections_of(page: Page) -> Iterator[dict[str, str]]:
    for anchor, heading, text in SECTION.findall(page.content or ""):
        yield {"url": f"{page.url}#{anchor}", "page": page.title or "", "heading": plain(heading), "text": plain(text)}


def on_env(_: Any, config: Any, files: Files) -> None:
    pages = [file.page for file in files if file.page and file.src_uri.startswith("docs/")]
    sections = [section for page in pages for section in sections_of(page)]
    site = Path(config.site_dir)
    site.mkdir(parents=True, exist_ok=True)
    (site / "sections.js").write_text(f"const SECTIONS = {json.dumps(sections)};\n")
