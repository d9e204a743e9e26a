// Decrypts the parts of a file with its password: PBES2 with PBKDF2 and AES-CBC (RFC 8018).
import { EncryptedContentInfo, EncryptedData, PBES2Params, PBKDF2Params } from "./pkijs.js";
import { Refusal, decode, unsupported } from "./importkey-parts.js";

// maxIterations bounds all key derivations of a file together. Firefox writes three of 600,000 each.
const maxIterations = 5_000_000;

const [pbes2, pbkdf2] = ["1.2.840.113549.1.5.13", "1.2.840.113549.1.5.12"];
const ciphers = ["2.16.840.1.101.3.4.1.2", "2.16.840.1.101.3.4.1.42"]; // AES-128 and AES-256; Chromium has no AES-192
const hashes = ["7", "9", "10", "11"].map((n) => "1.2.840.113549.2." + n); // HMAC with SHA-1, SHA-256, SHA-384 and SHA-512

// Names of what is refused.
const names = {
  "1.2.840.113549.1.12.1.1": "128-bit RC4", "1.2.840.113549.1.12.1.2": "40-bit RC4", "1.2.840.113549.1.12.1.3": "3DES", "1.2.840.113549.1.12.1.4": "two-key 3DES",
  "1.2.840.113549.1.12.1.5": "128-bit RC2", "1.2.840.113549.1.12.1.6": "40-bit RC2",
  "1.2.840.113549.1.5.1": "DES and MD2", "1.2.840.113549.1.5.3": "DES and MD5", "1.2.840.113549.1.5.10": "DES and SHA-1",
  "1.2.840.113549.1.5.4": "RC2 and MD2", "1.2.840.113549.1.5.6": "RC2 and MD5", "1.2.840.113549.1.5.11": "RC2 and SHA-1",
  "1.3.14.3.2.7": "DES", "1.2.840.113549.3.7": "3DES", "1.2.840.113549.3.2": "RC2", "2.16.840.1.101.3.4.1.22": "AES-192",
  "2.16.840.1.101.3.4.1.6": "AES-128-GCM", "2.16.840.1.101.3.4.1.26": "AES-192-GCM", "2.16.840.1.101.3.4.1.46": "AES-256-GCM",
  "1.2.392.200011.61.1.1.1.2": "Camellia-128", "1.2.392.200011.61.1.1.1.3": "Camellia-192", "1.2.392.200011.61.1.1.1.4": "Camellia-256",
  "1.3.6.1.4.1.11591.4.11": "scrypt", "1.2.840.113549.2.6": "PBKDF2 and MD5", "1.2.840.113549.2.8": "PBKDF2 and SHA-224",
};

// iterationsOf returns the cost of an encryption, or refuses it. subject says what is encrypted: "The key is".
export const iterationsOf = ({ algorithmId, algorithmParams }, subject) => {
  const accept = (id, ...known) => {
    if (!known.includes(id)) throw unsupported(`${subject} encrypted with ${names[id] ?? "the algorithm " + id}`);
  };
  accept(algorithmId, pbes2);
  const { keyDerivationFunc, encryptionScheme } = new PBES2Params({ schema: algorithmParams });
  accept(keyDerivationFunc.algorithmId, pbkdf2);
  accept(encryptionScheme.algorithmId, ...ciphers);
  const { prf, iterationCount } = new PBKDF2Params({ schema: keyDerivationFunc.algorithmParams });
  if (prf) accept(prf.algorithmId, ...hashes);
  return iterationCount;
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
    this.spend(iterationsOf(encryptedContentInfo.contentEncryptionAlgorithm, subject));
    if (encryptedContentInfo.getEncryptedContent().byteLength % 16 !== 0) throw new Error("incomplete block");
    try {
      const plain = await new EncryptedData({ encryptedContentInfo }).decrypt({ password: new TextEncoder().encode(this.text).buffer });
      const element = decode(plain);
      // One wrong password in 256 gives valid padding.
      if (new Uint8Array(plain)[0] !== 0x30 || element.blockLength !== plain.byteLength) throw new Error("not a sequence");
      this.accepted = true;
      return element;
    } catch {
      throw new WrongPassword(this.text, false);
    }
  }

  // openKey decrypts an encrypted key in PKCS #8.
  openKey({ encryptionAlgorithm, encryptedData }) {
    return this.open(new EncryptedContentInfo({ contentEncryptionAlgorithm: encryptionAlgorithm, encryptedContent: encryptedData }), "The key is");
  }
}
