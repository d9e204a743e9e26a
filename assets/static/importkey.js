// The script of the form that imports a private key. It reads the file in the browser, and puts the key, encrypted for the HSM, and the
// certificates into the form. The fields for the file and its password have no name, so they are never sent.
"use strict";

const form = document.querySelector("form[data-max-certificates]");
const button = form.querySelector("button");
const status = form.querySelector("[role=status]");
const inputs = { file: document.getElementById("key-file"), password: document.getElementById("key-password") };

// blame shows a message at one of the inputs, and none at the other.
const blame = (field, message) => {
  for (const [name, input] of Object.entries(inputs)) {
    const line = document.getElementById(input.id + "-problem");
    line.querySelector("[data-text]").textContent = name === field ? message : "";
    line.hidden = name !== field;
    input.setAttribute("aria-invalid", name === field);
  }
  inputs[field]?.focus();
};

const ready = () => {
  status.textContent = "";
  button.disabled = false;
};

const start = ([{ readFile }, { carry }, { Refusal, fromBase64, toBase64 }]) => {
  const pem = (der) => `-----BEGIN CERTIFICATE-----\n${toBase64(der)}\n-----END CERTIFICATE-----\n`;

  const fill = async () => {
    const { key, certificates, others } = await readFile(inputs.file.files[0], inputs.password.value);
    const chain = [...new Set(certificates.map(pem))].join("");
    if (chain.length > Number(form.dataset.maxCertificates)) {
      throw new Refusal(`The file contains ${certificates.length} certificates, which is too many. Export the key with its own chain only.`);
    }
    for (const [name, value] of Object.entries(await carry(fromBase64(form.elements.slot.selectedOptions[0].dataset.transport), key))) form.elements[name].value = toBase64(value);
    form.elements.certificates.value = chain;
    form.elements.others.value = others;
  };

  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    button.disabled = true;
    blame();
    status.textContent = "Reading the file and encrypting the key for the HSM.";
    try {
      await fill();
      inputs.password.value = ""; // or the browser offers to save it
      form.submit();
    } catch (error) {
      ready();
      blame(error.field ?? "file", error instanceof Refusal ? error.message : `This browser cannot encrypt the key (${error.message}). Use “keyferry keys import” on the node instead.`);
    }
  });
  window.addEventListener("pageshow", ready); // after "Back", a browser may show the page as it was left
  ready();
};

if (window.crypto?.subtle) {
  Promise.all([import("./importkey-file.js"), import("./importkey-wrap.js"), import("./importkey-parts.js")]).then(start, () => {
    status.textContent = "The scripts of this page did not load. Reload it, or use “keyferry keys import” on the node.";
  });
} else {
  status.textContent = "This browser cannot encrypt the key. Use “keyferry keys import” on the node instead.";
}
