"""MkDocs hooks that build a site from Markdown that was written for GitHub.

The site consists of docs/README.md and every file that its links lead to, directly or indirectly. markdown-it renders the pages,
because it follows CommonMark as GitHub does. MkDocs's own parser has other rules for lists, and for the fences in them.
"""
import functools
import html
import json
import logging
import pathlib
import re
import urllib.parse

from markdown.extensions.toc import nest_toc_tokens
from markdown_it import MarkdownIt
from mkdocs.structure.files import File, Files
from mkdocs.structure.toc import get_toc

TOP = pathlib.Path(__file__).resolve().parents[2]
DOCS = TOP / "docs"
INDEX = DOCS / "README.md"
IMAGES = (".svg", ".png")
RELATIVE_LINK = re.compile(r'(?P<attribute>href|src)="(?![a-z]+:)(?P<path>[^"#]+)(?P<anchor>[^"]*)"')
PROMPT = re.compile(r"\w+[#$] ")
ALLOWED_HTML = re.compile(r"\s*(<!--|</?(a|br|img|details|summary)[\s/>])")

log = logging.getLogger("mkdocs.hooks")  # in strict mode, a warning fails the build
parser = MarkdownIt("commonmark").enable(["table", "strikethrough"])


def add_anchors(tokens):
    """Gives each heading the anchor that it has on GitHub, and returns the headings."""
    headings = {}
    for token, inline in zip(tokens, tokens[1:]):
        if token.type == "heading_open":
            name = "".join(child.content for child in inline.children)
            anchor = slug = re.sub(r"[^\w\- ]", "", name.lower()).replace(" ", "-")
            repeats = 0
            while anchor in headings:
                repeats += 1
                anchor = f"{slug}-{repeats}"
            token.attrSet("id", anchor)
            headings[anchor] = {"level": int(token.tag[1]), "id": anchor, "name": html.escape(name, quote=False)}
    return list(headings.values())


@functools.cache
def render(path):
    """Returns the HTML and the headings of a page. Any other text file becomes a page with one block of code."""
    text = path.read_text()
    if path.suffix != ".md":
        text = f"# `{path.relative_to(TOP)}`\n\n``````\n{text.rstrip()}\n``````\n"
    tokens = parser.parse(text)
    for token in tokens + [child for block in tokens for child in block.children or []]:
        if token.type.startswith("html_") and not ALLOWED_HTML.match(token.content):
            log.warning("%s: %s would be invisible, also on GitHub. Put it in backticks", path, token.content.strip())
    headings = add_anchors(tokens)
    return parser.renderer.render(tokens, parser.options, {}), headings


def quotations(path):
    """Returns the code and the quoted text of each section by its anchor. The search recognizes a pasted message by them."""
    tokens = parser.parse(path.read_text())
    add_anchors(tokens)
    found, section = {}, []
    for token in tokens:
        if token.type == "heading_open":
            section = found[token.attrGet("id")] = []
        elif token.type == "fence" and token.info in ("console", "text"):
            section += [line for line in token.content.splitlines() if not PROMPT.match(line)]
        elif token.type == "inline":
            section += [child.content for child in token.children if child.type == "code_inline"]
            section += re.findall(r'"([^"`]+)"', token.content)
    return found


def resolve(page, link):
    target = (page.parent / urllib.parse.unquote(link)).resolve()
    return target / "README.md" if (target / "README.md").exists() else target


def site_name(path):
    """Returns the name by which MkDocs knows a file. Files from outside docs/ go below repository/."""
    name = str(path.relative_to(DOCS)) if DOCS in path.parents else f"repository/{path.relative_to(TOP)}"
    return name if path.suffix in (".md", *IMAGES) else name + ".md"


def linked_files():
    found = [INDEX]
    for page in found:  # the list grows during the loop
        if page.suffix != ".md":
            continue
        for link in RELATIVE_LINK.finditer(render(page)[0]):
            target = resolve(page, link["path"])
            if not target.exists() or not target.is_relative_to(TOP):
                log.warning("%s: the link %s leads to no file in the repository", page, link["path"])
            elif target.is_file() and target not in found:
                found.append(target)
    return found


def read_menu():
    """Returns the headings of docs/README.md with the pages in their lists. A page appears only where it is first listed."""
    menu, listed = [{"Contents": site_name(INDEX)}], {INDEX}
    levels = [menu]
    for marks, heading, body in re.findall(r"^(##+) (.*)\n((?:(?!#).*\n)*)", INDEX.read_text(), re.M):
        entries = []
        levels[len(marks) - 1:] = [entries]
        levels[-2].append({heading: entries})
        for title, link in re.findall(r"^- \[(.*?)\]\(([^)#]+)\)", body, re.M):
            if (page := resolve(INDEX, link)) not in listed:
                listed.add(page)
                entries.append({title.replace("`", ""): site_name(page)})
    for page in sorted(set(DOCS.rglob("*.md")) - listed):
        log.warning("%s is not in the menu. Add it to a list in docs/README.md", page)
    return [section for section in menu if any(section.values())]


def on_config(config):
    """Puts the version into the header and the title of each page."""
    version = re.search(r"^project\(triarch .*?VERSION ([\d.]+)", (TOP / "CMakeLists.txt").read_text(), re.M)[1]
    config.site_name = config.site_name.replace("VERSION", version)


def on_files(files, config):
    config.nav = read_menu()
    site = Files([file for file in files if DOCS not in pathlib.Path(file.abs_src_path).parents])  # the theme's files
    for path in linked_files():
        file = File(site_name(path), config.docs_dir, config.site_dir, config.use_directory_urls)
        file.abs_src_path = str(path)
        site.append(file)
    return site


def on_page_read_source(page, config):
    """Gives MkDocs's own parser only the title."""
    _, headings = render(pathlib.Path(page.file.abs_src_path))
    return "# " + headings[0]["name"]


def on_page_content(_, page, config, files):
    path = pathlib.Path(page.file.abs_src_path)
    by_path = {file.abs_src_path: file for file in files}

    def rewrite(link):
        file = by_path.get(str(resolve(path, link["path"])))
        if not file:
            return f'title="A folder in the source: {link["path"].replace("../", "")}"'
        return f'{link["attribute"]}="{file.url_relative_to(page.file)}{link["anchor"]}"'

    content, headings = render(path)
    page.toc = get_toc(nest_toc_tokens(list(headings)))
    return RELATIVE_LINK.sub(rewrite, content)


def on_post_build(config):
    """Turns the search index into a script, because a page from file:// may not fetch JSON. Keeps only the entries for sections."""
    path = pathlib.Path(config.site_dir, "search/search_index.json")
    index = json.loads(path.read_text())
    index["docs"] = [entry for entry in index["docs"] if "#" in entry["location"]]
    # A page's keywords are its file name and its line in docs/README.md.
    keywords = {name: f"{pathlib.Path(name).name} {title} {rest}"
                for title, name, rest in re.findall(r"^- \[(.*?)\]\(([^)]+)\.md\)([^[\n]*)", INDEX.read_text(), re.M)}
    quoted = {site_name(page).removesuffix(".md"): quotations(page) for page in linked_files() if page.suffix == ".md"}
    for entry in index["docs"]:
        page, _, anchor = entry["location"].partition(".html#")
        entry["keywords"] = keywords.get(page, "")
        entry["quotations"] = quoted.get(page, {}).get(anchor, [])
    path.with_suffix(".js").write_text(f"const searchIndex = {json.dumps(index)};\n")
    path.unlink()
