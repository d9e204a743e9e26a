// What the readers of key files share: bytes, ASN.1 and refusals.
import { fromBER } from "./pkijs.js";

export const bytes = (...parts) => {
  const all = new Uint8Array(parts.reduce((n, p) => n + p.length, 0));
  let at = 0;
  for (const p of parts) { all.set(p, at); at += p.length; }
  return all;
};
export const toBase64 = (b) => btoa(Array.from(b, (c) => String.fromCharCode(c)).join(""));
export const fromBase64 = (s) => Uint8Array.from(atob(s), (c) => c.charCodeAt(0));

// decode reads the ASN.1 element, in BER or DER, with which data begins.
export const decode = (data) => {
  const { offset, result } = fromBER(data);
  if (offset < 0) throw new Error(result.error);
  return result;
};
export const children = (element) => element.valueBlock.value;
export const octets = (element) => new Uint8Array(element.getValue());

const tags = { 2: "integer", 3: "bits", 4: "octets", 16: "sequence" };

// shape lists the types of what a sequence contains, such as "integer sequence octets".
export const shape = (element) =>
  element.idBlock.isConstructed ? children(element).map(({ idBlock }) => (idBlock.tagClass === 1 && tags[idBlock.tagNumber]) || "other").join(" ") : "";

// A Refusal has a message for the person, and names the field that it is about. Any other error comes from a malformed file.
export class Refusal extends Error {
  constructor(message, field = "file") {
    super(message);
    this.field = field;
  }
}

// unsupported refuses a file that is in order, but that this page cannot read.
export const unsupported = (cause) => new Refusal(`${cause}, which this page does not support. Use “keyferry keys import” on the node instead.`);
