"""Chooses the site's pages, and gives the links that leave docs/ a target.

The site has the layout of the repository, and all pages and images that links lead to. A source file or a folder gets a
page if docs/ links to it. Other links to source code become plain text, or the site would hold most of the repository.
"""

import logging
import posixpath
import re
import subprocess
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
DOCUMENTS = (".md", ".svg", ".png")
GENERATED = (".pb.go", "package-lock.json")
# Code is matched first, because what looks like a link there is none.
CODE_OR_LINK = re.compile(r"(?s:(`{3,}).*?\1)|`[^`\n]*`|\[(?P<text>[^\[\]\n]*)\]\((?P<path>[^():#\s]+)(?:#[^()\s]*)?\)")


def target_of(page: str, link: re.Match[str]) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), link["path"]))


def page_for(path: str) -> str:
    """Returns the name under which the site shows a file or a folder."""
    if path.endswith(DOCUMENTS):
        return path
    return f"{path}.md"


def is_source(page: str) -> bool:
    """Reports whether a page shows a source file or a folder."""
    return not (ROOT / page).exists()


def markdown_of(page: str) -> str:
    if not is_source(page):
        return (ROOT / page).read_text("utf-8")
    name = page.removesuffix(".md")
    path = ROOT / name
    if path.is_file():
        return f"# `{name}`\n\n``````\n{path.read_text('utf-8')}\n``````\n"
    tracked = subprocess.check_output(["git", "ls-files"], cwd=path, text=True).splitlines()
    items = [f"- [`{file}`]({path.name}/{file})\n" for file in tracked if not file.endswith(GENERATED)]
    return f"# `{name}`\n\n{''.join(items)}"


def linked_from(page: str) -> set[str]:
    """Returns the pages and images that the site needs for the links of a page."""
    if not page.endswith(".md"):
        return set()
    targets = {target_of(page, link) for link in CODE_OR_LINK.finditer(markdown_of(page)) if link["path"]}
    shows_sources = page.startswith("docs/") or is_source(page)
    return {page_for(path) for path in targets if (ROOT / path).exists() and (shows_sources or path.endswith(DOCUMENTS))}


def on_config(config: Any) -> None:
    # A sitemap needs a public address, and its dates would make two builds differ.
    config.theme.static_templates.discard("sitemap.xml")
    # MkDocs would list all pages that are outside the navigation on purpose.
    logging.getLogger("mkdocs.structure.nav").setLevel(logging.WARNING)


def on_files(files: Files, config: Any) -> Files:
    pages = {"README.md"} | {f"docs/{file.src_uri}" for file in files.documentation_pages()}
    unread = list(pages)
    while unread:
        found = linked_from(unread.pop()) - pages
        pages |= found
        unread += found
    chosen = Files([File(page, str(ROOT), config.site_dir, config.use_directory_urls) for page in sorted(pages)])
    chosen.add_files_from_theme(config.theme.get_env(), config)
    return chosen


def on_page_read_source(page: Page, **_: Any) -> str:
    return markdown_of(page.file.src_uri)


def on_page_markdown(markdown: str, page: Page, files: Files, **_: Any) -> str:
    def redirect(link: re.Match[str]) -> str:
        if not link["path"]:
            return link[0]
        target = target_of(page.file.src_uri, link)
        if target.endswith(DOCUMENTS) or not (ROOT / target).exists():
            return link[0]
        if not files.get_file_from_path(page_for(target)):
            return f'<abbr title="{target} in the source code">{link["text"]}</abbr>'
        return f"[{link['text']}]({posixpath.relpath(page_for(target), posixpath.dirname(page.file.src_uri) or '.')})"

    return CODE_OR_LINK.sub(redirect, markdown)
