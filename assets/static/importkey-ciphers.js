// Decrypts Triple DES and RC2, which older key files use and WebCrypto lacks. Each cipher takes a key, and returns a function that
// decrypts one block.

export const blockSize = 8;

// The tables of FIPS 46-3. Bits count from 1.
const initialPermutation = [
  58, 50, 42, 34, 26, 18, 10, 2, 60, 52, 44, 36, 28, 20, 12, 4, 62, 54, 46, 38, 30, 22, 14, 6, 64, 56, 48, 40, 32, 24, 16, 8,
  57, 49, 41, 33, 25, 17, 9, 1, 59, 51, 43, 35, 27, 19, 11, 3, 61, 53, 45, 37, 29, 21, 13, 5, 63, 55, 47, 39, 31, 23, 15, 7,
];
const finalPermutation = [
  40, 8, 48, 16, 56, 24, 64, 32, 39, 7, 47, 15, 55, 23, 63, 31, 38, 6, 46, 14, 54, 22, 62, 30, 37, 5, 45, 13, 53, 21, 61, 29,
  36, 4, 44, 12, 52, 20, 60, 28, 35, 3, 43, 11, 51, 19, 59, 27, 34, 2, 42, 10, 50, 18, 58, 26, 33, 1, 41, 9, 49, 17, 57, 25,
];
const expansion = [
  32, 1, 2, 3, 4, 5, 4, 5, 6, 7, 8, 9, 8, 9, 10, 11, 12, 13, 12, 13, 14, 15, 16, 17,
  16, 17, 18, 19, 20, 21, 20, 21, 22, 23, 24, 25, 24, 25, 26, 27, 28, 29, 28, 29, 30, 31, 32, 1,
];
const permutation = [
  16, 7, 20, 21, 29, 12, 28, 17, 1, 15, 23, 26, 5, 18, 31, 10, 2, 8, 24, 14, 32, 27, 3, 9, 19, 13, 30, 6, 22, 11, 4, 25,
];
const choice1 = [
  57, 49, 41, 33, 25, 17, 9, 1, 58, 50, 42, 34, 26, 18, 10, 2, 59, 51, 43, 35, 27, 19, 11, 3, 60, 52, 44, 36,
  63, 55, 47, 39, 31, 23, 15, 7, 62, 54, 46, 38, 30, 22, 14, 6, 61, 53, 45, 37, 29, 21, 13, 5, 28, 20, 12, 4,
];
const choice2 = [
  14, 17, 11, 24, 1, 5, 3, 28, 15, 6, 21, 10, 23, 19, 12, 4, 26, 8, 16, 7, 27, 20, 13, 2,
  41, 52, 31, 37, 47, 55, 30, 40, 51, 45, 33, 48, 44, 49, 39, 56, 34, 53, 46, 42, 50, 36, 29, 32,
];
const rotations = [1, 1, 2, 2, 2, 2, 2, 2, 1, 2, 2, 2, 2, 2, 2, 1];

// Each S-box has four rows of 16 hexadecimal digits.
const sBoxes = [
  "e4d12fb83a6c59070f74e2d1a6cb953841e8d62bfc973a50fc8249175b3ea06d",
  "f18e6b34972dc05a3d47f28ec01a69b50e7ba4d158c6932fd8a13f42b67c05e9",
  "a09e63f51dc7b428d709346a285ecbf1d6498f30b12c5ae71ad069874fe3b52c",
  "7de3069a1285bc4fd8b56f03472c1ae9a690cb7df13e52843f06a1d8945bc72e",
  "2c417ab6853fd0e9eb2c47d150fa3986421bad78f9c5630eb8c71e2d6f09a453",
  "c1af92680d34e75baf427c9561de0b389ef528c3704a1db6432c95fabe17608d",
  "4b2ef08d3c975a61d0b7491ae35c2f8614bdc37eaf6805926bd814a7950fe23c",
  "d2846fb1a93e50c71fd8a374c56b0e927b419ce206adf35821e74a8dfc90356b",
].map((digits) => Array.from(digits, (digit) => parseInt(digit, 16)));

const toBits = (data) => Array.from({ length: 8 * data.length }, (_, i) => (data[i >> 3] >> (7 - (i % 8))) & 1);
const toNumber = (bits) => bits.reduce((n, bit) => 2 * n + bit, 0);
const toBlock = (bits) => Uint8Array.from({ length: blockSize }, (_, i) => toNumber(bits.slice(8 * i, 8 * i + 8)));
const permute = (bits, table) => table.map((position) => bits[position - 1]);
const rotate = (bits, n) => [...bits.slice(n), ...bits.slice(0, n)];
const xor = (a, b) => a.map((value, i) => value ^ b[i]);

const roundKeys = (key) => {
  const chosen = permute(toBits(key), choice1);
  let [c, d] = [chosen.slice(0, 28), chosen.slice(28)];
  return rotations.map((n) => {
    [c, d] = [rotate(c, n), rotate(d, n)];
    return permute([...c, ...d], choice2);
  });
};

const feistel = (half, roundKey) => {
  const mixed = xor(permute(half, expansion), roundKey);
  const substituted = sBoxes.flatMap((box, i) => {
    const six = mixed.slice(6 * i, 6 * i + 6);
    const row = toNumber([six[0], six[5]]);
    const column = toNumber(six.slice(1, 5));
    return toBits([box[16 * row + column]]).slice(4);
  });
  return permute(substituted, permutation);
};

// des encrypts a block. With the round keys in reverse order, it decrypts.
const des = (bits, keys) => {
  const start = permute(bits, initialPermutation);
  let [left, right] = [start.slice(0, 32), start.slice(32)];
  for (const key of keys) [left, right] = [right, xor(left, feistel(right, key))];
  return permute([...right, ...left], finalPermutation);
};

// tripleDES takes two or three keys. With two, the first is also the third.
export const tripleDES = (key) => {
  const part = (n) => {
    const start = (8 * n) % key.length;
    return roundKeys(key.subarray(start, start + 8));
  };
  const passes = [part(2).reverse(), part(1), part(0).reverse()];
  return (block) => toBlock(passes.reduce((bits, keys) => des(bits, keys), toBits(block)));
};

// PITABLE of RFC 2268.
const piTable = [
  "d978f9c419ddb5ed28e9fd794aa0d89dc67e37832b76538e624c6488448bfba2179a59f587b34f1361456d8d09817d32bd8f40eb86b77b0bf09521225c6b4e82",
  "54d66593ce60b21c7356c014a78cf1dc1275ca1f3bbee4d1423dd430a33cb6266fbf0eda4669075727f21d9bbc944303f811c7f690ef3ee706c3d52fc8661ed7",
  "08e8eade8052eef784aa72ac354d6a2a961ad2715a1549744b9fd05e0418a4ecc2e0416e0f51cbcc2491af50a1f47039997c3a8523b8b47afc02365b25559731",
  "2d5dfa98e38a92ae05df2910676cbac9d300e6cfe19ea82c6316013f58e289a90d38341bab33ffb0bb480c5fb9b1cd2ec5f3db47e5a59c770aa62068fe7fc1ad",
].join("").match(/../g).map((digits) => parseInt(digits, 16));

const toWords = (data) => Uint16Array.from({ length: data.length / 2 }, (_, i) => data[2 * i] | (data[2 * i + 1] << 8));

// expandRC2 treats all bits of the key as effective, as PKCS #12 does.
const expandRC2 = (key) => {
  const n = key.length;
  const l = new Uint8Array(128);
  l.set(key);
  for (let i = n; i < 128; i++) l[i] = piTable[(l[i - 1] + l[i - n]) % 256];

  l[128 - n] = piTable[l[128 - n]];
  for (let i = 127 - n; i >= 0; i--) l[i] = piTable[l[i + 1] ^ l[i + n]];
  return toWords(l);
};

export const rc2 = (key) => {
  const k = expandRC2(key);
  const shifts = [1, 2, 3, 5];
  return (block) => {
    const r = toWords(block); // its elements wrap around at 16 bits
    for (let round = 15; round >= 0; round--) {
      for (let i = 3; i >= 0; i--) {
        const [a, b, c] = [r[(i + 3) % 4], r[(i + 2) % 4], r[(i + 1) % 4]];
        const rotated = (r[i] >> shifts[i]) | (r[i] << (16 - shifts[i]));
        r[i] = rotated - k[4 * round + i] - (a & b) - (~a & c);
      }
      if (round === 11 || round === 5) {
        for (let i = 3; i >= 0; i--) r[i] -= k[r[(i + 3) % 4] & 63];
      }
    }
    return Uint8Array.from({ length: blockSize }, (_, i) => r[i >> 1] >> (8 * (i % 2)));
  };
};

// decryptCBC decrypts whole blocks, and removes their padding.
export const decryptCBC = (decryptBlock, iv, data) => {
  const plain = new Uint8Array(data.length);
  let previous = iv;
  for (let at = 0; at < data.length; at += blockSize) {
    const block = data.subarray(at, at + blockSize);
    plain.set(xor(decryptBlock(block), previous), at);
    previous = block;
  }

  const padding = plain.at(-1);
  const padded = padding >= 1 && padding <= blockSize && plain.subarray(-padding).every((value) => value === padding);
  if (!padded) throw new Error("wrong padding");
  return plain.slice(0, -padding);
};
