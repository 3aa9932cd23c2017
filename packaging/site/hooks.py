"""MkDocs hooks that build a site from Markdown that was written for GitHub.

The site consists of docs/README.md and every file that its links lead to, directly or indirectly. markdown-it renders the pages,
because it follows CommonMark as GitHub does. MkDocs's own parser has other rules for lists, and for the fences in them.
"""
import functools
import html
import itertools
import json
import logging
import pathlib
import re
import sys
import urllib.parse

from markdown.extensions.toc import nest_toc_tokens
from markdown_it import MarkdownIt
from markdown_it.renderer import RendererHTML
from mkdocs.structure.files import File, Files
from mkdocs.structure.toc import get_toc

sys.path.append(str(pathlib.Path(__file__).parent))
import status_messages  # noqa: E402

TOP = pathlib.Path(__file__).resolve().parents[2]
DOCS = TOP / "docs"
INDEX = DOCS / "README.md"
IMAGES = (".svg", ".png")
RELATIVE_LINK = re.compile(r'(?P<attribute>href|src)="(?![a-z]+:)(?P<path>[^"#]+)(?P<anchor>[^"]*)"')
PROMPT = re.compile(r"\w+[#$] ")
HERE_DOCUMENT = re.compile(r"""(?<!<)<<-? *['"\\]?(\w+)""")
ALLOWED_HTML = re.compile(r"\s*(<!--|</?(a|br|img|details|summary)[\s/>])")

log = logging.getLogger("mkdocs.hooks")  # in strict mode, a warning fails the build
parser = MarkdownIt("commonmark").enable(["table", "strikethrough"])


def read_session(text):
    """Yields the prompt, the lines of the command and the lines of the output for each command of a terminal session."""
    lines = text.splitlines(keepends=True)
    while lines:
        prompt, command, output = PROMPT.match(lines[0]), [], []
        if prompt:
            command.append(lines.pop(0)[prompt.end():])
            while lines and re.search(r"(\\|\||&&)$", command[-1]):
                command.append(lines.pop(0))
            for end in HERE_DOCUMENT.findall("".join(command)):
                while lines and command[-1].strip() != end:
                    command.append(lines.pop(0))
        while lines and not PROMPT.match(lines[0]):
            output.append(lines.pop(0))
        yield prompt[0] if prompt else "", "".join(command), "".join(output)


def render_commands(steps, title, language):
    """Returns a block of (prompt, command, output) with a button that copies the commands."""
    code = "".join(f'<span class="prompt">{html.escape(prompt)}</span>{html.escape(command)}<span class="output">{html.escape(output)}</span>'
                   for prompt, command, output in steps)
    copied = "".join(command for _, command, _ in steps).rstrip()  # a last newline would run the command at once
    button = f'<button class="md-clipboard md-icon commands" title="{title}" data-clipboard-text="{html.escape(copied)}"></button>'
    return f'<pre>{button if copied else ""}<code class="language-{language}">{code}</code></pre>'


def render_code(renderer, tokens, i, options, env):
    """Gives a button of its own to the commands of each machine, and to each example. They must not be pasted together."""
    text, language = tokens[i].content, tokens[i].info
    if any(map(PROMPT.match, text.splitlines())):
        blocks = [render_commands(list(steps), f"Copy the commands for {prompt[:-2]}", "console")
                  for prompt, steps in itertools.groupby(read_session(text), key=lambda step: step[0])]
    elif language == "sh" and text.startswith("# "):
        blocks = [render_commands([(comment, command, "")], "Copy the example", language)
                  for comment, command in re.findall(r"((?:#.*\n)+)((?:(?!#).*\n)*)", text)]
    elif language in ("sh", ""):
        blocks = [render_commands([("", text, "")], "Copy", language)]
    else:
        return RendererHTML.fence(renderer, tokens, i, options, env)
    return f'<div class="session">{"".join(blocks)}</div>\n'


parser.add_render_rule("fence", render_code)
parser.add_render_rule("code_block", render_code)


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


def on_post_page(output, page, config):
    """Declares the language of a translation, such as first-cluster.zh-CN.md."""
    language = re.search(r"\.([a-z]{2}(-[A-Z]{2})?)\.md$", page.file.src_path)
    return output.replace('<html lang="en"', f'<html lang="{language[1]}"', 1) if language else output


def add_messages(index):
    """Adds the phrases that lead to a section, and the messages that have them. The search needs those for a partly pasted message."""
    locations = {}
    for entry in index["docs"]:
        locations[entry["location"].replace(".html#", ".md#")] = entry["location"]
        locations.setdefault(entry["location"].partition(".html#")[0] + ".md", entry["location"])
    phrases = status_messages.phrases()
    for phrase in phrases:
        if phrase.section not in locations:
            log.warning("%s: the manual has no section %s", phrase.place, phrase.section)
    config = index["config"]  # Material passes only this and the documents to the search
    config["phrases"] = [[status_messages.pattern(phrase.text), locations.get(phrase.section), phrase.mark == "~"] for phrase in phrases]
    config["messages"] = [[message.text.replace(status_messages.VALUE, " "), locations[section]] for message in status_messages.messages()
                          if (section := status_messages.section_of(message, phrases)) in locations]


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
    add_messages(index)
    path.with_suffix(".js").write_text(f"const searchIndex = {json.dumps(index)};\n")
    path.unlink()
