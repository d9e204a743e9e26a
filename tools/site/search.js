// Lists the sections that contain all words of the query. Words in titles count most, and then how often they occur.
const query = new URLSearchParams(location.search).get("q") ?? "";
const words = query.toLowerCase().split(/\s+/).filter(Boolean);
const shown = 50;

function score(section) {
  const [page, heading, text] = [section.page, section.heading, section.text].map(s => s.toLowerCase());
  let sum = 0;
  for (const word of words) {
    const points = 6 * page.includes(word) + 5 * heading.includes(word) + Math.min(text.split(word).length - 1, 3);
    if (points === 0) return 0;
    sum += points;
  }
  // Generated pages repeat each term, and people mostly look for the explanation.
  return /^(api\/|commands\.html)/.test(section.address) ? sum / 3 : sum + 5 * (section.heading === "" && words.every(w => page.includes(w)));
}

function excerpt(text) {
  const at = Math.max(0, ...words.map(word => text.toLowerCase().indexOf(word)));
  const from = at < 80 ? 0 : text.indexOf(" ", at - 80) + 1;
  return (from > 0 ? "… " : "") + text.slice(from, from + 220) + (from + 220 < text.length ? " …" : "");
}

const hits = words.length ? sections.map(s => ({ ...s, score: score(s) })).filter(s => s.score > 0).sort((a, b) => b.score - a.score) : [];
for (const hit of hits.slice(0, shown)) {
  const [item, link, text] = ["li", "a", "span"].map(name => document.createElement(name));
  link.href = hit.address;
  link.textContent = hit.heading ? `${hit.page}: ${hit.heading}` : hit.page;
  text.textContent = excerpt(hit.text);
  item.append(link, document.createElement("br"), text);
  document.getElementById("hits").append(item);
}
document.getElementById("site-search").value = query;
document.getElementById("found").textContent =
  !words.length ? "Enter the words to search for." :
  !hits.length ? `No section contains “${query}”. Try fewer words.` :
  `Sections with “${query}”: ${hits.length}.` + (hits.length > shown ? ` These are the first ${shown}.` : "");
