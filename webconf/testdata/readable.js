// Finds what people cannot read on the current page, and returns a sentence for each fault. The browser tests evaluate this expression.
//
// axe-core leaves text in the color of its background, text in SVG and text that is folded away unchecked, and it does not know that a
// table has lost its headings on a phone.
(() => {
  const faults = new Set();
  const quote = (text) => JSON.stringify(text.trim().replace(/\s+/g, " ").slice(0, 60));
  const tag = (e) => [e.localName, ...e.classList].join(".");

  // Colors are [red, green, blue, alpha], each from 0 to 1. Computed styles have rgb(), rgba(), or color(srgb) for a mix.
  function parse(color) {
    if (!/^(rgba?\(|color\(srgb )/.test(color)) throw new Error(`the color ${color} cannot be read`);
    const [r, g, b, a = 1] = color.match(/[\d.]+(e-?\d+)?/g).map(Number);
    return color.startsWith("rgb") ? [r / 255, g / 255, b / 255, a] : [r, g, b, a];
  }

  const over = (top, below, alpha = top[3]) => [...[0, 1, 2].map((i) => top[i] * alpha + below[i] * (1 - alpha)), 1];

  function luminance(color) {
    const [r, g, b] = color.map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r + 0.7152 * g + 0.0722 * b;
  }

  // ground returns the color behind the text of an element, and the opacity of that text.
  const grounds = new Map();
  function ground(e) {
    if (!e) return { color: [1, 1, 1, 1], opacity: 1 };
    if (!grounds.has(e)) {
      const style = getComputedStyle(e);
      const below = ground(e.parentElement);
      const opacity = below.opacity * style.opacity;
      const own = parse(style.backgroundColor);
      grounds.set(e, { color: over(own, below.color, own[3] * opacity), opacity });
    }
    return grounds.get(e);
  }

  const outermost = (e) => (e.ownerSVGElement ? outermost(e.ownerSVGElement) : e);

  // In SVG, the ground of a text is made by the rectangles that were drawn at its place before it.
  function drawnGround(text) {
    const box = text.getBoundingClientRect();
    const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
    let color = ground(text).color;
    for (const shape of outermost(text).querySelectorAll("rect, text")) {
      if (shape === text) break;
      const r = shape.getBoundingClientRect();
      const fill = getComputedStyle(shape).fill;
      if (shape.localName === "rect" && fill !== "none" && r.left <= x && x <= r.right && r.top <= y && y <= r.bottom) color = over(parse(fill), color);
    }
    return color;
  }

  // checkContrast applies level AA of WCAG.
  function checkContrast(e, text, style = getComputedStyle(e)) {
    const drawn = e instanceof SVGElement;
    if (drawn && !outermost(e).checkVisibility()) return;

    const back = drawn ? drawnGround(e.closest("text")) : ground(e).color;
    const ink = parse(drawn ? style.fill : style.color);
    const [light, dark] = [luminance(over(ink, back, ink[3] * ground(e).opacity)), luminance(back)].sort((a, b) => b - a);
    const ratio = (light + 0.05) / (dark + 0.05);
    const size = parseFloat(style.fontSize);
    const needed = size >= 24 || (size >= 18.66 && style.fontWeight >= 700) ? 3 : 4.5;
    if (ratio < needed) faults.add(`${quote(text)} in ${tag(e)} has a contrast of ${ratio.toFixed(2)}, and needs ${needed}`);
  }

  function* textsIn(root) {
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const node = walker.currentNode;
      if (node.data.trim() && !node.parentElement.closest(".vh, title, desc, noscript, script")) yield node;
    }
  }

  const prefix = (e) => getComputedStyle(e, "::before").content.match(/^"(.*)"$/)?.[1].replace(/[":\s]/g, "");

  for (const { parentElement: e, data } of textsIn(document.body)) {
    if (!e.closest(":disabled, option")) checkContrast(e, data);
  }
  for (const field of document.querySelectorAll("select:enabled, input:enabled:not([type=hidden], [type=submit][hidden], [type=checkbox], [type=radio])")) {
    checkContrast(field, field.value || field.name);
  }

  // A value needs the heading of its column above it, or a label before it. The first value names its row, and buttons name themselves.
  const shown = (e) => e?.checkVisibility() && e.getBoundingClientRect().width > 1;
  const hasValue = (cell) => [...textsIn(cell)].some(({ parentElement: e }) => shown(e) && !e.closest("button, .btn, label"));

  function headingOf(cell) {
    const before = [...cell.parentElement.cells].slice(0, cell.cellIndex);
    let column = before.reduce((sum, c) => sum + c.colSpan, 0);
    return [...(cell.closest("table").tHead?.rows[0]?.cells ?? [])].find((heading) => (column -= heading.colSpan) < 0);
  }

  function isBelow(cell, heading) {
    if (!shown(heading) || !hasValue(heading) || getComputedStyle(cell).display !== "table-cell") return false;
    return Math.abs(cell.getBoundingClientRect().left - heading.getBoundingClientRect().left) < 2;
  }

  for (const row of document.querySelectorAll("tbody tr")) {
    const values = [...row.cells].filter((cell) => shown(cell) && hasValue(cell)).slice(1);
    for (const cell of values) {
      const heading = headingOf(cell);
      const named = !heading?.textContent.trim() && values.length === 1; // a table of names and values
      if (prefix(cell)) checkContrast(cell, prefix(cell), getComputedStyle(cell, "::before"));
      else if (!named && !heading?.matches(".acts") && !isBelow(cell, heading)) {
        faults.add(`${quote(cell.innerText)} in the column ${quote(heading?.textContent ?? "")} has no label`);
      }
    }
  }
  for (const value of document.querySelectorAll("dd")) {
    const term = [...value.parentElement.children].findLast((e) => e.localName === "dt" && e.compareDocumentPosition(value) & Node.DOCUMENT_POSITION_FOLLOWING);
    if (shown(value) && hasValue(value) && !(shown(term) && term.textContent.trim())) faults.add(`${quote(value.innerText)} has no label`);
  }

  return [...faults];
})()
