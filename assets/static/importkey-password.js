// Decrypts the parts of a file with its password: by PBES2 with PBKDF2 (RFC 8018), or by the older schemes of PKCS #12 (RFC 7292).
import { EncryptedContentInfo, EncryptedData, PBES2Params, PBKDF2Params, sha1 } from "./pkijs.js";
import { blockSize, rc2, tripleDES } from "./importkey-ciphers.js";
import { derive, encodingsOf, forIV, forKey } from "./importkey-kdf.js";
import { Refusal, children, decode, octets, unsupported } from "./importkey-parts.js";

// maxIterations bounds all key derivations of a file together. Firefox writes three of 600,000 each.
const maxIterations = 5_000_000;

const [pbes2, pbkdf2] = ["1.2.840.113549.1.5.13", "1.2.840.113549.1.5.12"];
const aes = ["2.16.840.1.101.3.4.1.2", "2.16.840.1.101.3.4.1.42"]; // AES-128 and AES-256; Chromium has no AES-192
const des3 = "1.2.840.113549.3.7";
const hashes = { "1.2.840.113549.2.7": "SHA-1", "1.2.840.113549.2.9": "SHA-256", "1.2.840.113549.2.10": "SHA-384", "1.2.840.113549.2.11": "SHA-512" };

const pkcs12Ciphers = {
  "1.2.840.113549.1.12.1.3": { cipher: tripleDES, keySize: 24 },
  "1.2.840.113549.1.12.1.4": { cipher: tripleDES, keySize: 16 },
  "1.2.840.113549.1.12.1.5": { cipher: rc2, keySize: 16 },
  "1.2.840.113549.1.12.1.6": { cipher: rc2, keySize: 5 },
};

// Names of what is refused.
const names = {
  "1.2.840.113549.1.12.1.1": "128-bit RC4", "1.2.840.113549.1.12.1.2": "40-bit RC4",
  "1.2.840.113549.1.5.1": "DES and MD2", "1.2.840.113549.1.5.3": "DES and MD5", "1.2.840.113549.1.5.10": "DES and SHA-1",
  "1.2.840.113549.1.5.4": "RC2 and MD2", "1.2.840.113549.1.5.6": "RC2 and MD5", "1.2.840.113549.1.5.11": "RC2 and SHA-1",
  "1.3.14.3.2.7": "DES", "1.2.840.113549.3.2": "RC2 and PBKDF2", "2.16.840.1.101.3.4.1.22": "AES-192",
  "2.16.840.1.101.3.4.1.6": "AES-128-GCM", "2.16.840.1.101.3.4.1.26": "AES-192-GCM", "2.16.840.1.101.3.4.1.46": "AES-256-GCM",
  "1.2.392.200011.61.1.1.1.2": "Camellia-128", "1.2.392.200011.61.1.1.1.3": "Camellia-192", "1.2.392.200011.61.1.1.1.4": "Camellia-256",
  "1.3.6.1.4.1.11591.4.11": "scrypt", "1.2.840.113549.2.6": "PBKDF2 and MD5", "1.2.840.113549.2.8": "PBKDF2 and SHA-224",
};

const contentOf = (info) => new Uint8Array(info.getEncryptedContent());

const pkcs12Scheme = ({ cipher, keySize }, parameters) => {
  const [salt, count] = children(parameters);
  const iterations = count.valueBlock.valueDec;
  const decrypt = (info, password) => {
    const source = { hash: sha1, salt: octets(salt), password, iterations };
    return cipher(derive(source, forKey, keySize), derive(source, forIV, blockSize), contentOf(info));
  };
  return { iterations, blockSize, encode: encodingsOf, decrypt };
};

const pbes2Scheme = (parameters, accept) => {
  const { keyDerivationFunc, encryptionScheme } = new PBES2Params({ schema: parameters });
  accept(keyDerivationFunc.algorithmId, pbkdf2);
  accept(encryptionScheme.algorithmId, ...aes, des3);
  const { prf, salt, iterationCount: iterations } = new PBKDF2Params({ schema: keyDerivationFunc.algorithmParams });
  if (prf) accept(prf.algorithmId, ...Object.keys(hashes));

  const encode = (text) => [new TextEncoder().encode(text)];
  if (encryptionScheme.algorithmId !== des3) {
    const decrypt = async (info, password) => new Uint8Array(await new EncryptedData({ encryptedContentInfo: info }).decrypt({ password: password.buffer }));
    return { iterations, blockSize: 16, encode, decrypt };
  }

  const decrypt = async (info, password) => {
    const secret = await crypto.subtle.importKey("raw", password, "PBKDF2", false, ["deriveBits"]);
    const hash = prf ? hashes[prf.algorithmId] : "SHA-1";
    const key = await crypto.subtle.deriveBits({ name: "PBKDF2", hash, salt: octets(salt), iterations }, secret, 192);
    return tripleDES(new Uint8Array(key), octets(encryptionScheme.algorithmParams), contentOf(info));
  };
  return { iterations, blockSize, encode, decrypt };
};

// schemeOf returns how an encryption is undone and what that costs, or refuses it. subject says what is encrypted: "The key is".
export const schemeOf = ({ algorithmId, algorithmParams }, subject) => {
  const accept = (id, ...known) => {
    if (!known.includes(id)) throw unsupported(`${subject} encrypted with ${names[id] ?? "the algorithm " + id}`);
  };
  accept(algorithmId, pbes2, ...Object.keys(pkcs12Ciphers));
  return algorithmId === pbes2 ? pbes2Scheme(algorithmParams, accept) : pkcs12Scheme(pkcs12Ciphers[algorithmId], algorithmParams);
};

// sequenceIn checks the form of what was decrypted, because one wrong password in 256 gives valid padding.
const sequenceIn = (plain) => {
  const element = decode(plain);
  if (plain[0] !== 0x30 || element.blockLength !== plain.length) throw new Error("not a sequence");
  return element;
};

// A WrongPassword is thrown if nothing accepts the password. Unless that is certain, a damaged file looks the same.
export class WrongPassword extends Refusal {
  constructor(typed, certain) {
    const message = certain ? "The password is wrong." : "The password is wrong, or the file is damaged.";
    super(typed ? message : "The file is protected by a password. Enter it.", "password");
  }
}

export class Password {
  accepted = false; // it has decrypted something
  #left = maxIterations;

  constructor(text) {
    this.text = text;
  }

  // spend is called before each key derivation. asn1js gives 0 for a number of more than three bytes.
  spend(iterations) {
    if (!(iterations > 0 && iterations <= this.#left)) throw unsupported(`The file takes more than ${maxIterations.toLocaleString("en")} iterations of key derivation`);
    this.#left -= iterations;
  }

  // open decrypts an EncryptedContentInfo, and returns the ASN.1 sequence in it.
  async open(encryptedContentInfo, subject) {
    const scheme = schemeOf(encryptedContentInfo.contentEncryptionAlgorithm, subject);
    if (contentOf(encryptedContentInfo).length % scheme.blockSize !== 0) throw new Error("incomplete block");

    for (const encoded of scheme.encode(this.text)) {
      this.spend(scheme.iterations);
      try {
        const element = sequenceIn(await scheme.decrypt(encryptedContentInfo, encoded));
        this.accepted = true;
        return element;
      } catch {
        // The next encoding may fit.
      }
    }
    throw new WrongPassword(this.text, false);
  }

  // openKey decrypts an encrypted key in PKCS #8.
  openKey({ encryptionAlgorithm, encryptedData }) {
    return this.open(new EncryptedContentInfo({ contentEncryptionAlgorithm: encryptionAlgorithm, encryptedContent: encryptedData }), "The key is");
  }
}
