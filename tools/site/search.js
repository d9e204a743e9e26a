// Searches the index that Go has built, with its stems, scores and settings. The functions follow those of the same
// names in webconf/guides/fulltext, which explains them. TestSite requires the same results from both.
const noTerm = -1;
const token = /([\p{L}\p{N}_#-]+)/gu;
const termOfWord = new Map(Object.entries(index.Words));

const tokens = text => text.match(token) ?? [];
const passages = section => section.Passages ?? [];

function words(text) {
  const list = [];
  for (const whole of tokens(text.toLowerCase())) {
    const parts = whole.split(/[-_#]/).filter(Boolean);
    const previous = list.at(-1);
    list.push(...parts);
    if (parts.length > 0 && /^--|_/.test(whole)) list.push(whole);
    else if (parts.length > 1) list.push(parts.join(""));
    else if (parts.length === 1 && index.Compounds.includes(previous + parts[0])) list.push(previous + parts[0]);
  }
  return list;
}

function term(word) {
  if (termOfWord.has(word)) return termOfWord.get(word);
  const stems = index.Endings.filter(ending => word.endsWith(ending)).map(ending => word.slice(0, -ending.length));
  return termOfWord.get(stems.find(stem => stem.length >= index.MinStem && termOfWord.has(stem)));
}

const terms = text => words(text).map(word => term(word) ?? noTerm).filter(t => t !== noTerm);
const unknown = text => [...new Set(tokens(text))].filter(t => words(t).length > 0 && term(words(t).at(-1)) === undefined);

function sort(matches) {
  const weighted = match => match.score * match.section.Weight;
  return matches.sort((a, b) => weighted(b) - weighted(a) || a.number - b.number);
}

function candidates(query) {
  const matches = index.Sections.map((section, number) => ({ section, number, score: 0 }));
  for (const t of new Set(query)) {
    const { Sections, Scores } = index.Terms[t];
    Sections.forEach((number, i) => matches[number].score += Scores[i]);
  }
  return sort(matches.filter(match => match.score > 0)).slice(0, index.Candidates);
}

function closeness(text, query) {
  const counts = new Map();
  terms(text).forEach((t, i, all) => {
    const at = query.indexOf(t);
    if (at > 0 && query[at - 1] === all[i - 1]) counts.set(t, 2);
    else if (at >= 0 && !counts.has(t)) counts.set(t, 1);
  });
  return [...counts].reduce((sum, [t, n]) => sum + n * index.Terms[t].Rarity, 0);
}

function fit(text, query) {
  const rarity = list => list.reduce((sum, t) => sum + index.Terms[t].Rarity, 0);
  const all = rarity(terms(text));
  const asked = rarity(terms(text).filter(t => query.includes(t)));
  return Math.floor(closeness(text, query) * (all + asked) / Math.max(all, 1));
}

function read(match, query) {
  const all = passages(match.section).map(passage => fit(passage, query));
  const best = Math.max(0, ...all);
  const headings = [match.section.Heading || match.section.Page, ...match.section.Phrases ?? []];
  const heading = Math.max(...headings.map(text => fit(text, query)));
  const named = headings.map(terms).filter(own => own.every((t, i) => t === query[i]));
  const score = (match.score + 2 * (best + heading)) * Math.max(1, ...named.map(own => own.length));
  return { ...match, score, passage: Math.max(0, all.indexOf(best)) };
}

function search(query) {
  const matches = sort(candidates(query).map(match => read(match, query)));
  const ofPage = Map.groupBy(matches, match => match.section.Page);
  return matches.filter(match => ofPage.get(match.section.Page).indexOf(match) < index.HitsOfPage).slice(0, index.MaxHits);
}

function element(name, ...children) {
  const e = document.createElement(name);
  e.append(...children);
  return e;
}

function excerpt({ section, passage }, query) {
  const text = passages(section).slice(passage, passage + 2).join(" ");
  return text.split(token).map(piece => terms(piece).some(t => query.includes(t)) ? element("b", piece) : piece);
}

function item(match, query) {
  const { Page, Heading, Path } = match.section;
  const link = element("a", Heading ? `${Page}: ${Heading}` : Page);
  link.href = Path.replace(/^\/guides\/([^#]*)/, "$1.html");
  return element("li", link, element("br"), ...excerpt(match, query));
}

// show lists the hits, and returns what the reader should know about them.
function show(text) {
  const length = [...text].length;
  if (length === 0) return "Enter a question, a command or an error message.";
  if (length > index.MaxQuery) return `The search text has ${length} characters, and at most ${index.MaxQuery} are allowed.`;

  const query = terms(text);
  const matches = search(query);
  document.getElementById("site-search").value = text;
  document.getElementById("hits").append(...matches.map(match => item(match, query)));
  if (matches.length === 0) return "Nothing found. Try other words.";

  const lacking = unknown(text);
  return lacking.length > 0 ? `Not in the guides: ${lacking.join(", ")}` : "";
}

document.getElementById("found").textContent = show((new URLSearchParams(location.search).get("q") ?? "").trim());
