"""Fails the build if the navigation lacks a page, or if a link in the finished HTML leads nowhere."""

import html
import logging
import os
import re
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from mkdocs.structure.files import Files

# The build is strict, so a warning fails it.
log = logging.getLogger("mkdocs.check")


def attributes(markup: str, name: str) -> set[str]:
    return {html.unescape(value) for value in re.findall(rf'<[^<>]* (?:{name})="([^"]*)"', markup)}


def on_nav(_: Any, files: Files, **__: Any) -> None:
    for file in files:
        if file.src_uri.startswith("docs/") and file.page and not file.page.parent:
            log.warning("%s is missing from nav in mkdocs.yml", file.src_uri)


def on_post_build(config: Any) -> None:
    pages = {path: path.read_text("utf-8") for path in Path(config.site_dir).rglob("*.html")}
    anchors = {path: attributes(markup, "id") for path, markup in pages.items()}
    for page, markup in pages.items():
        for link in attributes(markup, "href|src|action"):
            url = urlsplit(link)
            if url.scheme:
                continue
            target = Path(os.path.normpath(page.parent / unquote(url.path or page.name)))
            has_anchor = not url.fragment or unquote(url.fragment) in anchors.get(target, ())
            if not target.is_file() or not has_anchor:
                log.warning("%s: %s leads nowhere", page.relative_to(config.site_dir), link)
