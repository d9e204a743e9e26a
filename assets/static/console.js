// Adds copy buttons, "select all" and live updates to pages, which work without them. Pages that take a code or a password
// do not load this script.
"use strict";

{ // keeps these names from the page's other script
  // The node writes times in this zone, also on pages without a script.
  document.cookie = `__Host-keyferry-zone=${Intl.DateTimeFormat().resolvedOptions().timeZone}; Path=/; Secure; SameSite=Lax; Max-Age=31536000`;

  // The answer to a form is not stored, so "Back" to it would show the browser's error page. It leads to the page of the form instead.
  const { formPage } = document.body.dataset;
  if (formPage) history.replaceState(null, "", formPage);

  const element = (tag, properties) => Object.assign(document.createElement(tag), properties);

  // enhance adds the controls to a document. Their events are handled below, so that updates can replace them.
  function enhance(doc) {
    for (const source of doc.querySelectorAll("main :is(.copy, pre.cmd, code.code, code.block, textarea[readonly])")) {
      source.after(element("button", { type: "button", className: "btn sm copier", textContent: "Copy" }));
    }
    for (const head of doc.querySelectorAll("thead th.pick")) {
      const boxes = boxesOf(head), defaultChecked = boxes.every((box) => box.checked);
      if (boxes.length > 1) head.append(element("input", { type: "checkbox", className: "all", ariaLabel: "Select all rows on this page", defaultChecked }));
    }
  }

  function boxesOf(cell) {
    return [...cell.closest("table").querySelectorAll("tbody tr > :first-child input[type=checkbox]:enabled")];
  }

  document.addEventListener("click", async ({ target }) => {
    if (!target.matches(".copier")) return;
    const source = target.previousElementSibling;
    target.ariaLive = "polite";
    try {
      await navigator.clipboard.writeText(source.value ?? source.textContent);
      target.textContent = "Copied";
    } catch {
      if (source.select) source.select();
      else getSelection().selectAllChildren(source);
      target.textContent = "Selected: copy it with the keyboard";
    }
    setTimeout(() => { target.textContent = "Copy"; }, 3000);
  });

  document.addEventListener("change", ({ target }) => {
    const all = target.closest("table")?.querySelector("input.all");
    if (!all) return;
    const boxes = boxesOf(all);
    if (target === all) boxes.forEach((box) => { box.checked = all.checked; });
    all.checked = boxes.every((box) => box.checked);
    all.indeterminate = !all.checked && boxes.some((box) => box.checked);
  });

  enhance(document);

  // An open menu would cover what gets the focus next.
  document.addEventListener("focusin", ({ target }) => {
    const menu = document.querySelector(":popover-open");
    if (menu && !menu.contains(target) && target.popoverTargetElement !== menu) menu.hidePopover();
  });

  // Live updates: the page is fetched again, and its parts with data-live are changed to match.

  const edited = new WeakSet(); // forms
  document.addEventListener("input", ({ target }) => { if (target.form?.method === "post") edited.add(target.form); });

  // A button that has started a download keeps the focus, but is no longer in use.
  let spent;
  document.addEventListener("submit", ({ target, defaultPrevented }) => {
    if (defaultPrevented) return;
    spent = document.activeElement;
    edited.delete(target);
  });

  const selected = (node) => getSelection().type === "Range" && getSelection().containsNode(node, true);
  const sameKind = (a, b) => a.nodeName === b.nodeName && a.id === b.id;

  // A focused link is not in use, because update finds it again by its address.
  function isInUse(node) {
    if (node.nodeType !== Node.ELEMENT_NODE) return false;
    const focused = node.contains(document.activeElement) && !document.activeElement.matches("a[href]");
    return focused || [node, ...node.querySelectorAll("form")].some((form) => edited.has(form));
  }

  // Rows are compared by position. If one that is in use has moved, its neighbors must stay too, or it would be there twice.
  function hasMoved(row, fresh) {
    return row.matches?.("tr, li") && isInUse(row) && row.firstElementChild?.textContent !== fresh.firstElementChild?.textContent;
  }

  // patch changes a node to match another, and reports whether it is current then. It leaves alone what the person is using, so
  // that a ticked box or a focused button never comes to mean another row.
  function patch(node, fresh) {
    if (node.nodeName === "DETAILS") fresh.open = node.open;
    if (node.isEqualNode(fresh) || node.matches?.("[data-still], .copier")) return true;
    if (node.nodeName === "TIME" && sameKind(node, fresh) && node.dateTime === fresh.dateTime) {
      node.replaceWith(fresh);
      return true;
    }
    const inUse = isInUse(node);
    if (edited.has(node) || (inUse && node.matches("tr, li, form[method=post]"))) return sameExceptTimes(node, fresh);
    if (sameKind(node, fresh) && node.hasChildNodes() && node.childNodes.length === fresh.childNodes.length) {
      for (const name of new Set([...node.getAttributeNames(), ...fresh.getAttributeNames()])) {
        if (!fresh.hasAttribute(name)) node.removeAttribute(name);
        else if (node.getAttribute(name) !== fresh.getAttribute(name)) node.setAttribute(name, fresh.getAttribute(name));
      }
      const children = [...fresh.childNodes];
      if ([...node.childNodes].some((child, i) => hasMoved(child, children[i]))) return false;
      return [...node.childNodes].map((child, i) => patch(child, children[i])).every(Boolean);
    }
    if (inUse || selected(node) || node.querySelector?.("[data-still]")) return false;
    node.replaceWith(fresh);
    return true;
  }

  function sameExceptTimes(a, b) {
    const [x, y] = [a, b].map((node) => node.cloneNode(true));
    for (const copy of [x, y]) copy.querySelectorAll?.("time").forEach((time) => time.replaceChildren());
    return x.isEqualNode(y);
  }

  const focus = (target) => (target ?? document.getElementById("main")).focus({ preventScroll: true });
  const linksTo = (address) => [...document.querySelectorAll("a[href]")].filter((link) => link.getAttribute("href") === address);

  // keepingFocus makes a change, after which a link that had the focus has it again, even in another row.
  function keepingFocus(change) {
    const link = document.activeElement.closest("a[href]");
    if (!link) return change();

    const address = link.getAttribute("href");
    const index = linksTo(address).indexOf(link);
    const result = change();
    if (!link.isConnected || link.getAttribute("href") !== address) focus(linksTo(address)[index] ?? linksTo(address).at(-1));
    return result;
  }

  // update patches the live parts of the page, and reports whether all are current.
  function update(next) {
    const all = () => [...document.querySelectorAll("[data-live][id]")].map((part) => {
      const fresh = next.getElementById(part.id);
      return !fresh || patch(part, fresh.cloneNode(true));
    }).every(Boolean);
    if (keepingFocus(all)) return true;
    if (spent !== document.activeElement) return false;
    focus();
    return all();
  }

  async function follow() {
    const status = document.getElementById("live-status");
    // A page that is outdated turns gray. One whose node is lost also links to the other nodes.
    const say = (text, { outdated = false, lost = false } = {}) => {
      if (status.textContent !== text) status.textContent = text;
      document.body.classList.toggle("outdated", outdated);
      document.getElementById("live-others").hidden = !lost;
    };
    const sayLost = () => say(`This page is no longer up to date: ${status.dataset.node} does not respond.`, { outdated: true, lost: true });
    let pause = document.body.dataset.poll * 1000;
    for (;;) {
      await new Promise((wake) => setTimeout(wake, pause));
      if (document.hidden) await new Promise((wake) => document.addEventListener("visibilitychange", wake, { once: true }));
      const began = performance.now();
      const slow = setTimeout(sayLost, 8000); // a machine that is switched off refuses no connection
      let next;
      try {
        const response = await fetch(location.href, { headers: { "Keyferry-Live": "1" }, redirect: "manual", signal: AbortSignal.timeout(20000) });
        if (response.type === "opaqueredirect" || (response.status >= 400 && response.status < 500)) {
          return say("This page is no longer up to date. Reload it.", { outdated: true });
        }
        if (!response.ok) throw new Error(response.statusText);
        next = new DOMParser().parseFromString(await response.text(), "text/html");
      } catch {
        sayLost();
        continue;
      } finally {
        clearTimeout(slow);
      }
      if (!next.body.dataset.poll) return location.reload(); // it may take a code now, which this script must not see
      enhance(next);
      say(update(next) ? "" : "Part of this page has changed while you are using it. Reload the page to see it.");
      // A slow node gets most of its time for other work.
      pause = Math.max(next.body.dataset.poll * 1000, Math.min(10 * (performance.now() - began), 15000));
    }
  }

  if (document.body.dataset.poll) follow();
}
