// @ts-check
// MD5 as specified in RFC 1321, to compare local content with an ETag. Browsers do not offer it.

const sines = Int32Array.from({ length: 64 }, (_, i) => Math.floor(Math.abs(Math.sin(i + 1)) * 2 ** 32));
const rotations = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];

/**
 * absorb adds whole blocks of 64 bytes to the state.
 * @param {Int32Array} state
 * @param {DataView} blocks
 */
function absorb(state, blocks) {
  for (let offset = 0; offset < blocks.byteLength; offset += 64) {
    let a = state[0];
    let b = state[1];
    let c = state[2];
    let d = state[3];
    for (let i = 0; i < 64; i++) {
      const round = i >> 4;
      let mixed, word;
      if (round === 0) {
        mixed = (b & c) | (~b & d);
        word = i;
      } else if (round === 1) {
        mixed = (d & b) | (~d & c);
        word = 5 * i + 1;
      } else if (round === 2) {
        mixed = b ^ c ^ d;
        word = 3 * i + 5;
      } else {
        mixed = c ^ (b | ~d);
        word = 7 * i;
      }

      const sum = (a + mixed + sines[i] + blocks.getInt32(offset + 4 * (word & 15), true)) | 0;
      const bits = rotations[4 * round + (i & 3)];
      a = d;
      d = c;
      c = b;
      b = (b + ((sum << bits) | (sum >>> (32 - bits)))) | 0;
    }
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
  }
}

/**
 * etagOf returns the ETag that S3 gives to content which is uploaded in one piece.
 * @param {Blob} content
 */
export async function etagOf(content) {
  const buffer = await content.arrayBuffer();
  const rest = buffer.byteLength % 64;
  const whole = buffer.byteLength - rest;

  const padded = new Uint8Array(rest < 56 ? 64 : 128);
  padded.set(new Uint8Array(buffer, whole));
  padded[rest] = 0x80;
  const last = new DataView(padded.buffer);
  last.setBigUint64(padded.length - 8, BigInt(buffer.byteLength) * 8n, true);

  const state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476);
  absorb(state, new DataView(buffer, 0, whole));
  absorb(state, last);
  const bytes = [...state].flatMap((word) => [0, 8, 16, 24].map((shift) => (word >>> shift) & 255));
  return `"${bytes.map((byte) => byte.toString(16).padStart(2, "0")).join("")}"`;
}
