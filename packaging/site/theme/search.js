// The search behind Material's search box. Material's own worker does not load from file://. It also reads "--flag" and "error: text" as
// query operators, and has no phrases, so it cannot find a message that a reader pastes.
function searchWorker() {
  const SETUP = 0, READY = 1, RESULT = 3; // Material's message types
  const WORD = /\p{Script=Han}|[a-z0-9]+/giu;
  const ADDRESS = /\b\d+(\.\d+){3}(\/\d+)?|\b[\da-f]{1,4}(:[\da-f]{0,4}){2,}(\/\d+)?/gi; // IPv4 or IPv6, without the port
  const FILLER = /^(a|an|the|is|are|has|do|how|i|my)$/i;
  const WEIGHTS = { reference: 0.7, examples: 0.7, repository: 0.5, contributing: 0.4, "index.html": 0.4 };
  // The punctuation and the words of a program's message. A reader's own question rarely has them.
  const MESSAGE = /: |["[\]=]|\b(error|fail(ed|ure)|cannot|could not|unable|refused|denied|invalid|forbidden|not found)\b/i;
  const QUESTION = /^\s*(how|what|why|where|when|which|can|i|my)\b/i;
  const NAME = /^([A-Z][a-z]+){2,}$/, COMMAND = /^(triarch|kubectl) /;
  const DISTINCTIVE = 9; // the rarity of two rare words, or of about four common ones
  const TROUBLESHOOTING = "troubleshooting.html";
  const stem = word => word.toLowerCase().replace(/(?<=...)(ing|ed|es|e|(?<!s)s)$/, "");
  const stems = text => (text.match(WORD) ?? []).filter(word => !FILLER.test(word)).map(stem);
  const normalize = text => ` ${stems(text).join(" ")} `;
  const count = (text, term) => text.split(" " + term).length - 1;
  const escape = text => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  const withoutNumbers = words => words.filter(word => !/^\d+$/.test(word));
  const sum = numbers => numbers.reduce((a, b) => a + b, 0);
  const frequency = term => sections.filter(section => section.body.includes(" " + term)).length;
  const rarity = term => Math.log(1 + sections.length / (1 + frequency(term)));
  // status_messages.py has the same function.
  const plainWords = text => text.toLowerCase().match(/[a-z]+|\d+|\]:/g) ?? [];
  let sections, phrases, messages;

  // Returns the locations of the phrases in the query. messages.txt explains their order.
  function byPhrase(query) {
    const text = ` ${plainWords(query).join(" ")} `;
    return phrases.map(phrase => ({ ...phrase, at: text.search(phrase.pattern) })).filter(({ at }) => at >= 0)
      .sort((a, b) => a.isGeneral - b.isGeneral || (a.isGeneral ? b.at - a.at : a.at - b.at)).map(({ location }) => location);
  }

  // Returns the location of the message that has most of the query, apart from its values.
  function byMessage(query) {
    const words = plainWords(query.replace(/\S*[\d/]\S*/g, " "));
    let best, most = Math.max(4, 0.75 * words.length) - 0.5;
    for (const { text, location } of messages) {
      const startsPair = i => text.includes(` ${words[i]} ${words[i + 1]} `);
      const shared = words.filter((_, i) => startsPair(i) || startsPair(i - 1)).length - text.length / 1e4; // prefers a short one
      if (shared > most) [best, most] = [location, shared];
    }
    return best ? [best] : [];
  }

  // Ignores the addresses in a pasted message, whose digits would match the manual's figures. An address alone is searched for.
  function wordsOf(query) {
    const words = stems(query.replace(ADDRESS, " "));
    return words.length ? words : stems(query);
  }

  // Returns the query's words, its pairs of adjacent words, and the whole phrase. A rare term has more weight.
  // A term ends with a space, unless it occurs only as the beginning of a longer word.
  function termsOf(words) {
    const pairs = words.slice(1).map((word, i) => `${words[i]} ${word}`);
    return [...new Set([...words, ...pairs, words.join(" ")])]
      .map(term => frequency(term + " ") ? term + " " : term)
      .map(term => ({ term, weight: rarity(term) }));
  }

  // Returns the words that a quotation shares with the query, in runs of two or more. A name such as ImagePullBackOff suffices alone.
  function sharedWords({ words, isName }, phrase) {
    const startsPair = i => phrase.includes(` ${words[i]} ${words[i + 1]} `);
    return words.filter((word, i) => isName ? phrase.includes(` ${word} `) : startsPair(i) || startsPair(i - 1));
  }

  // A section has a message if it quotes a distinctive part of it. "connection refused" alone occurs in too many messages.
  function quotes(section, words) {
    const phrase = ` ${withoutNumbers(words).join(" ")} `;
    const weight = list => sum(list.map(word => rarity(word + " ")));
    return section.quotations.some(quotation => {
      const shared = sharedWords(quotation, phrase);
      if (!shared.length) return false;
      if (shared.length == quotation.words.length && section.page == TROUBLESHOOTING) return true;
      return weight(shared) >= Math.max(DISTINCTIVE, 0.6 * weight(quotation.words));
    });
  }

  // A few words are keywords, and a longer text without the form of a message may still be a task in the reader's own words.
  function isMessage(query, words) {
    return words.length > 3 && !QUESTION.test(query) && (MESSAGE.test(query) || words.length > 6);
  }

  // Finds a message that the manual does not mark as one: a short one by all of its words, and a longer one as a phrase.
  function mentions(section, words) {
    const terms = words.length > 5 ? [words.join(" ")] : words;
    return terms.every(term => count(section.body, term + " "));
  }

  // Scores as BM25 does, with a bonus for headings. The pages for operators come before the others.
  function score(section, terms) {
    let total = 0;
    for (const { term, weight } of terms) {
      const hits = count(section.body, term);
      total += weight * hits / (hits + 0.6 + section.body.length / 10000);
      if (count(section.heading, term)) total += weight * (section.isTop ? 1 : 0.5);
    }
    if (section.page.includes(".zh-CN")) total /= 2; // its commands would otherwise match an English query first
    return total * (WEIGHTS[section.page.split("/")[0]] ?? 1);
  }

  // Returns the text around the rarest term that it contains, as HTML.
  function excerpt(text, terms) {
    const patterns = [...terms].sort((a, b) => b.weight - a.weight).map(({ term }) => `(?<![a-z])${term.trim().replaceAll(" ", "\\w*\\W*?")}\\w*`);
    const match = patterns.map(pattern => RegExp(pattern, "i").exec(text)).find(Boolean);
    if (!match) return escape(text);
    const before = text.slice(text.lastIndexOf(" ", match.index - 60) + 1, match.index);
    return `${escape(before)}<mark>${escape(match[0])}</mark>${escape(text.slice(match.index + match[0].length))}`;
  }

  // Returns the relevant sections, best first. Returns nothing for a message that no page has, because pages that share a few of its
  // words would mislead the reader.
  function byWords(query, words) {
    const quoting = new Set(sections.filter(section => quotes(section, words)));
    const isUnknown = isMessage(query, words) && !quoting.size && !sections.some(section => mentions(section, words));
    if (!words.length || isUnknown) return [];
    const terms = termsOf(words);
    const bonus = section => quoting.has(section) && words.length > 4 ? 3 : 1;
    const ranked = sections.map(section => ({ ...section, score: score(section, terms) * bonus(section) })).sort((a, b) => b.score - a.score);
    return ranked.filter(section => section.score > ranked[0].score / 5);
  }

  // The sections of one of triarch's own messages come first. A few others follow if the query may just as well be keywords.
  function rank(query, words) {
    const exact = byPhrase(query);
    const own = [...new Set(exact.length ? exact : byMessage(query))].map(location => sections.find(section => section.location == location));
    if (!own.length) return byWords(query, words);
    const others = words.length > 5 ? [] : byWords(query, words).filter(other => !own.some(section => section.location == other.location));
    return [...own.map((section, i) => ({ ...section, score: 1e6 - i, isOwn: true })), ...others.slice(0, 5)];
  }

  // Returns a list of sections for each page, best first. Material needs the top of the page in each list.
  function search(query) {
    const words = wordsOf(query), ranked = rank(query, words), isOwn = ranked[0]?.isOwn;
    const terms = isOwn ? words.slice(1).map((word, i) => `${words[i]} ${word}`).map(term => ({ term, weight: term.length })) : termsOf(words);
    const result = ({ isTop, page, location, title, text, score = 0 }) =>
      ({ location: isTop ? page : location, title, text: excerpt(text, terms), score, terms: {} });
    return [...new Set(ranked.map(section => section.page))].map(page => {
      const found = ranked.filter(section => section.page == page);
      return (found.some(section => section.isTop) ? found : [...found, sections.find(section => section.page == page)]).map(result);
    });
  }

  // A single word in code, such as a path, an option or a module, occurs in many messages. It counts only if it is a name in camel case.
  function prepareQuotations(texts) {
    const prepared = text => ({ words: withoutNumbers(stems(text.replace(/<\w+>/g, " ").replace(ADDRESS, " "))), isName: NAME.test(text) });
    return texts.filter(text => NAME.test(text) || text.includes(" ") && !COMMAND.test(text)).map(prepared);
  }

  function prepare(entry, i, entries) {
    const page = entry.location.split("#")[0];
    const isTop = !entries[i - 1]?.location.startsWith(page);
    const heading = normalize(isTop ? `${entry.title} ${entry.keywords}` : entry.title);
    return { ...entry, page, isTop, heading, body: heading + normalize(entry.text), quotations: prepareQuotations(entry.quotations) };
  }

  onmessage = ({ data: message }) => {
    if (message.type == SETUP) {
      sections = message.data.docs.map(prepare);
      phrases = message.data.config.phrases.map(([pattern, location, isGeneral]) => ({ pattern: RegExp(pattern), location, isGeneral }));
      messages = message.data.config.messages.map(([text, location]) => ({ text: ` ${plainWords(text).join(" ")} `, location }));
      postMessage({ type: READY });
    } else {
      postMessage({ type: RESULT, data: { items: sections ? search(message.data) : [] } });
    }
  };
}

// Material reads this variable. A worker from a Blob also loads from file://.
var __search = { index: Promise.resolve(searchIndex), worker: URL.createObjectURL(new Blob([`(${searchWorker})()`], { type: "text/javascript" })) };

// Material only says that there is no result. Its text for that is in its configuration.
{
  const link = Object.assign(document.createElement("a"), { href: new URL("troubleshooting.html", document.currentScript.src), text: "troubleshooting" });
  const none = JSON.parse(document.getElementById("__config").textContent).translations["search.result.none"];
  const line = document.querySelector(".md-search-result__meta");
  new MutationObserver(() => {
    if (line.textContent == none) line.replaceChildren("No page has this message or these words. Try fewer words, or begin with ", link, ".");
  }).observe(line, { childList: true });
}

// Material searches only after a key, so it would miss text that is pasted with the mouse.
document.forms.search.addEventListener("input", event => event.target.dispatchEvent(new Event("keyup")));
