"""Makes MkDocs show the pages as GitHub does, for whose Markdown they are written."""

import re
from typing import Any

ITEM = r"(?:[-*]|\d+\.) "
FENCE = r"(?s:^(`{3,}).*?^\1$)"
# MkDocs needs an empty line between a paragraph and a list, and four spaces for each level of a list.
LINE_BEFORE_LIST = re.compile(rf"{FENCE}|^(?P<line>(?!{ITEM})\S.*\n)(?={ITEM})", re.MULTILINE)
SHORT_INDENT = re.compile(rf"{FENCE}|^(?P<indent> {{2,3}})(?=\S)", re.MULTILINE)

TABLE = re.compile(r"<table>.*?</table>", re.DOTALL)
SESSION = re.compile(r'(?<=<code class="language-console">).*?(?=</code>)', re.DOTALL)
COMMAND = re.compile(r"^\$ ((?:.*\\\n)*.*)", re.MULTILINE)


def anchor_of(heading: str, separator: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def on_config(config: Any) -> None:
    config.mdx_configs["toc"]["slugify"] = anchor_of


def on_page_markdown(markdown: str, **_: Any) -> str:
    markdown = LINE_BEFORE_LIST.sub(lambda found: found[0] + "\n" if found["line"] else found[0], markdown)
    return SHORT_INDENT.sub(lambda found: "    " if found["indent"] else found[0], markdown)


def on_page_content(html: str, **_: Any) -> str:
    """Unescapes the bars in tables, and sets the commands of a shell session apart from their output."""
    html = TABLE.sub(lambda table: table[0].replace(r"\|", "|"), html)
    return SESSION.sub(lambda session: COMMAND.sub(r"<kbd>\1</kbd>", session[0]), html)
