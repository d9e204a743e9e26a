// Decrypts Triple DES and RC2 in CBC mode, which older key files use and WebCrypto lacks.
import { forge } from "./pkijs.js";

export const blockSize = 8;

// Forge takes bytes as strings with one character for each.
const binary = (data) => Array.from(data, (value) => String.fromCharCode(value)).join("");

const decryptWith = (cipher, data) => {
  cipher.update(forge.util.createBuffer(binary(data)));
  if (!cipher.finish()) throw new Error("wrong padding");
  return Uint8Array.from(cipher.output.getBytes(), (c) => c.charCodeAt(0));
};

// tripleDES takes two or three keys. With two, the first is also the third.
export const tripleDES = (key, iv, data) => {
  const cipher = forge.cipher.createDecipher("3DES-CBC", binary(key).repeat(2).slice(0, 24));
  cipher.start({ iv: binary(iv) });
  return decryptWith(cipher, data);
};

// rc2 treats all bits of the key as effective, as PKCS #12 does.
export const rc2 = (key, iv, data) => {
  const cipher = forge.rc2.createDecryptionCipher(binary(key), 8 * key.length);
  cipher.start(binary(iv));
  return decryptWith(cipher, data);
};
