// The key derivation of PKCS #12 (RFC 7292, appendix B). PKI.js has it too, but cannot express the absent password of Windows and GnuTLS.
import { bytes } from "./importkey-parts.js";

// What is derived.
export const [forKey, forIV, forMAC] = [1, 2, 3];

// encodingsOf lists the forms in which a password may have been used. An empty one can also be absent.
export const encodingsOf = (text) => {
  const utf16 = (text + "\0").split("").flatMap((c) => [c.charCodeAt(0) >> 8, c.charCodeAt(0) & 0xff]);
  return text ? [utf16] : [utf16, []];
};

// addWithOne adds addend and 1 to a big-endian number of the same length, in place.
const addWithOne = (number, addend) => {
  let carry = 1;
  for (let i = number.length - 1; i >= 0; i--) {
    const sum = number[i] + addend[i] + carry;
    number[i] = sum & 0xff;
    carry = sum >> 8;
  }
};

// derive returns size bytes for a purpose. password is one of encodingsOf.
export const derive = ({ hash, salt, password, iterations }, purpose, size) => {
  const repeated = (b) => Uint8Array.from({ length: hash.blockLen * Math.ceil(b.length / hash.blockLen) }, (_, i) => b[i % b.length]);
  const input = bytes(repeated(salt), repeated(password));

  let derived = bytes();
  while (derived.length < size) {
    let digest = bytes(repeated([purpose]), input);
    for (let i = 0; i < iterations; i++) digest = hash(digest);
    derived = bytes(derived, digest);

    for (let at = 0; at < input.length; at += hash.blockLen) addWithOne(input.subarray(at, at + hash.blockLen), repeated(digest));
  }
  return derived.slice(0, size);
};
