// The script of the form that brings files here. It sends them one after the other and tells how far each has come.
// Without it the same form sends one file, and the browser shows what it shows of any upload.
"use strict";

for (const form of document.querySelectorAll("form[data-upload]")) {
  const input = form.querySelector("input[type=file]");
  const status = form.querySelector("[role=status]");
  const list = form.querySelector("ul");
  const most = Number(form.dataset.upload); // bytes
  const zone = input.closest(".field");
  input.multiple = true;

  const say = (text) => { status.textContent = text; };
  const size = (n) => n < 1e6 ? Math.ceil(n / 1e3) + " kB" : (n / 1e6).toFixed(1) + " MB";
  const element = (name, text, kind) => {
    const e = document.createElement(name);
    if (text) e.textContent = text;
    if (kind) e.className = kind;
    return e;
  };

  // What is dropped beside the box would take the place of the page.
  for (const name of ["dragover", "drop"]) window.addEventListener(name, (event) => {
    if (event.target !== input) event.preventDefault();
  });
  for (const [name, over] of [["dragenter", true], ["dragover", true], ["dragleave", false], ["drop", false]]) {
    zone.addEventListener(name, () => zone.classList.toggle("over", over));
  }
  zone.addEventListener("drop", (event) => {
    if (event.target === input || !event.dataTransfer.files.length) return; // the box takes them by itself
    input.files = event.dataTransfer.files;
    input.focus();
    say(input.files.length === 1 ? input.files[0].name + " is selected." : input.files.length + " files are selected.");
  });

  // send resolves to what the node says of a file: {path, text} or {error}.
  const send = (file, progress, note, stop) => new Promise((resolve) => {
    const request = new XMLHttpRequest();
    const cut = { error: "The connection was interrupted. Nothing was saved. Upload the file again." };
    request.upload.onprogress = (event) => {
      if (!event.lengthComputable) return;
      const percent = Math.floor(100 * event.loaded / event.total);
      progress.max = 100;
      progress.value = percent;
      note.textContent = percent < 100 ? percent + " % of " + size(file.size) : "Checking";
    };
    request.onload = () => {
      if (request.response && typeof request.response === "object") resolve(request.response);
      else if (request.responseURL.includes("/login")) resolve({ error: "You are no longer logged in. Reload this page." });
      else resolve({ error: "The node answered with status " + request.status + ". Reload this page." });
    };
    request.onerror = request.ontimeout = () => resolve(cut);
    request.onabort = () => resolve({ error: "Stopped. Nothing was saved." });
    stop.addEventListener("click", () => request.abort());
    request.open("POST", form.action);
    request.setRequestHeader("Accept", "application/json");
    request.responseType = "json";
    const body = new FormData();
    body.append(input.name, file, file.name);
    request.send(body);
  });

  const upload = async (file) => {
    const line = element("li");
    const progress = element("progress");
    const note = element("small", "Waiting");
    const stop = element("button", "Stop", "btn sm");
    stop.type = "button";
    stop.setAttribute("aria-label", "Stop the upload of " + file.name);
    progress.setAttribute("aria-label", "Upload of " + file.name);
    line.append(element("b", file.name), progress, note, stop);
    list.append(line);
    let answer;
    if (file.size === 0) answer = { error: "The file is empty." };
    else if (file.size > most) answer = { error: "The file is larger than any package: " + size(file.size) + "." };
    else answer = await send(file, progress, note, stop);
    progress.remove();
    stop.remove();
    note.textContent = answer.error || answer.text;
    line.className = answer.error ? "bad" : "ok";
    if (answer.error) note.prepend(element("span", "Error: ", "vh"));
    else {
      const link = element("a", "Preview");
      link.href = answer.path;
      link.append(element("span", ": " + file.name, "vh"));
      line.append(link);
    }
    return answer;
  };

  form.addEventListener("submit", async (event) => {
    const files = [...input.files], button = event.submitter ?? form.querySelector("button");
    const relayed = button.hasAttribute("formaction"); // another node answers with a page, so the browser sends the form
    if (relayed && files.length === 1) return say("Uploading " + files[0].name + ".");
    event.preventDefault();
    if (relayed) return say("Choose one file: several can be uploaded only to the node on which you are logged in.");
    button.disabled = true;
    list.replaceChildren();
    let here = 0, last;
    for (const [i, file] of files.entries()) {
      say("Uploading " + file.name + (files.length > 1 ? ", " + (i + 1) + " of " + files.length : "") + ".");
      last = await upload(file);
      if (!last.error) here++;
    }
    if (files.length === 1 && here === 1) {
      location.assign(last.path);
      return;
    }
    say(files.length === 1 ? last.error : here + " of " + files.length + " files have been uploaded.");
    button.disabled = false;
    input.value = "";
    button.focus();
  });
}
