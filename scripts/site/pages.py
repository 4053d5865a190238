"""MkDocs hooks that build the site from the repository's Markdown files, which are written for GitHub.

The pages keep their paths, so their relative links work in both places. The navigation is read from docs/README.md.
The pages for contributors are left out, and links to them lead to the repository.
"""

import posixpath
import re
from pathlib import Path

from mkdocs.structure.files import File, InclusionLevel
from pygments.lexers.shell import BashSessionLexer

ROOT = Path(__file__).resolve().parents[2]
INDEX = "docs/README.md"
MECHANISMS = "docs/internals/mechanisms.md"  # the guides link to its sections
PATTERNS = ["README*.md", "CHANGELOG.md", "deploy/README*.md", "examples/README*.md", "examples/java/README.md", "docs/*.md", MECHANISMS, "docs/pictures/*"]
# Old releases, and the addresses that they print, are neither in the navigation nor in the search.
OLD_RELEASES = {"docs/older-upgrades.md", "docs/monitoring.md", "docs/standby.md", "docs/threats.md"}

LINK = re.compile(r"\]\(([^)#\s]+)(#[^)\s]*)?\)")
INLINE_CODE = re.compile(r"`[^`\n]+`")
CODE_OR_LINK = re.compile(f"(?s:```.*?```)|{INLINE_CODE.pattern}|{LINK.pattern}")
TABLE_ROW = re.compile(r"(?m)^\|.*$")
NUMBERED_ITEM = re.compile(r"\d\. ")
PLAIN_CODE = re.compile(r"(?<=<code>)[^<]+(?=</code>)")
FLAG = re.compile(r"(?<!\S)--?\w[\w-]*")

# In a transcript, only "$ " starts a command. Pygments would also take output such as "%RETRY%billing" or "#Cluster Name"
# for one, and the copy button would copy it.
BashSessionLexer._ps1rgx = re.compile(r"^(\$ )(.*\n?)")


def sources():
    """Returns the paths of the site's pages and pictures."""
    return sorted({path.relative_to(ROOT).as_posix() for pattern in PATTERNS for path in ROOT.glob(pattern)})


def resolve(page, target):
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), target))


def on_config(config):
    """Makes a tab of each second-level heading of the index, and a section of each third-level heading."""
    entries = tab = [{"Overview": "README.md"}, {"All pages": INDEX}]
    config.nav = [{"Home": tab}]
    for line in (ROOT / INDEX).read_text(encoding="utf-8").splitlines():
        marker, _, title = line.partition(" ")
        if marker == "##":
            entries = tab = []
            config.nav.append({title: tab})
        elif marker == "###":
            entries = []
            tab.append({title: entries})
        elif marker == "-":
            for target, _ in LINK.findall(line):
                entries += navigation_entries(resolve(INDEX, target))


def navigation_entries(path):
    if is_translation(path):
        return []  # the first line of the English page links to it
    return [{title_of(path): path}]


def is_translation(path):
    return path.endswith(".zh-CN.md")


def title_of(page):
    return re.search(r"(?m)^# (.+)$", (ROOT / page).read_text(encoding="utf-8"))[1]


def on_files(files, config):
    for path in sources():
        # Every other page must be in the index, or the build fails.
        may_be_unlisted = is_translation(path) or path.endswith("/README.md") or path in OLD_RELEASES or path == MECHANISMS
        inclusion = InclusionLevel.NOT_IN_NAV if may_be_unlisted else InclusionLevel.INCLUDED
        files.append(File(path, str(ROOT), config.site_dir, config.use_directory_urls, inclusion=inclusion))


def on_page_markdown(markdown, page, config, files):
    def link_to_source(match):
        """Points a link to a source file or directory at the repository. MkDocs reports a missing target."""
        if match[1] is None or "://" in match[1]:
            return match[0]
        path = resolve(page.file.src_uri, match[1])
        if path in files.src_uris or not (ROOT / path).exists():
            return match[0]
        return f"]({config.extra['source_url']}/{path}{match[2] or ''})"

    title = page.meta["title"] = title_of(page.file.src_uri)
    page.meta["tags"] = [word.replace("-", "") for word in title.lower().split() if "-" in word]  # "failover" finds "Fail-over"
    page.meta["search"] = {"exclude": page.file.src_uri in OLD_RELEASES}
    return indent_list_items(unescape_pipes(CODE_OR_LINK.sub(link_to_source, markdown)))


def on_page_content(html, page, config, files):
    """Marks the flags in inline code, so that no line breaks within one."""
    return PLAIN_CODE.sub(lambda code: FLAG.sub(r'<span class="flag">\g<0></span>', code[0]), html)


def unescape_pipes(markdown):
    """Removes the backslash that GitHub needs before a pipe in a table's code; Python-Markdown would show it."""
    return TABLE_ROW.sub(lambda row: INLINE_CODE.sub(lambda code: code[0].replace("\\|", "|"), row[0]), markdown)


def indent_list_items(markdown):
    """Indents the content of numbered items by the four spaces that Python-Markdown needs; GitHub needs three."""
    lines, in_item, previous_indented = [], False, False
    for line in markdown.splitlines():
        indented = in_item and line.startswith("   ")
        if indented:
            line = " " + line
        elif line:
            in_item = bool(NUMBERED_ITEM.match(line))
            if in_item and previous_indented:
                lines.append("")
        lines.append(line)
        previous_indented = indented
    return "\n".join(lines) + "\n"
