// Several objects as one archive, stored as they are. The browser puts it together.
import { el, s3, bytes, note, plural } from './lib.js';
import { crc32 } from './crc.js';
import { archiveNames } from './text.js';

const most = 2 * 1024 ** 3; // it is held by the browser, and sizes in the archive have 32 bits

function header(signature, fields, name) {
  const b = new DataView(new ArrayBuffer(fields.reduce((n, [size]) => n + size, 4)));
  b.setUint32(0, signature, true);
  let at = 4;
  for (const [size, value] of fields) {
    if (size === 2) b.setUint16(at, value, true); else b.setUint32(at, value, true);
    at += size;
  }
  return name ? [b.buffer, name] : [b.buffer];
}

export async function pack(selected, bucket) {
  const objects = selected.filter((o) => o.name || o.size > 0); // without the marker of the folder itself
  const names = archiveNames(objects.map((o) => o.name));
  const size = objects.reduce((n, o) => n + o.size, 0);
  if (size > most) throw new Error(`ZIP downloads are limited to ${bytes(most)}; the selected files have ${bytes(size)}. For more, use aws s3 cp --recursive.`);
  const parts = [];
  const directory = [];
  let offset = 0;
  for (const [i, o] of objects.entries()) {
    note(`${o.name} (${i + 1} of ${objects.length})`);
    const r = await s3({ method: 'GET', bucket, key: o.key }).catch((e) => { throw new Error(`${o.name}: ${e.message}`); });
    const body = new Uint8Array(await r.arrayBuffer());
    const crc = crc32(body);
    const name = new TextEncoder().encode(names[i]);
    const common = [[2, 20], [2, 0x800], [2, 0], [2, 0], [2, 33], [4, crc], [4, body.length], [4, body.length], [2, name.length], [2, 0]];
    const local = header(0x04034b50, common, name);
    directory.push(...header(0x02014b50, [[2, 20], ...common, [2, 0], [2, 0], [2, 0], [4, 0], [4, offset]], name));
    parts.push(...local, new Blob([body]));
    offset += local.reduce((n, p) => n + p.byteLength, 0) + body.length;
  }
  const length = directory.reduce((n, p) => n + p.byteLength, 0);
  const end = header(0x06054b50, [[2, 0], [2, 0], [2, objects.length], [2, objects.length], [4, length], [4, offset], [2, 0]]);
  const url = URL.createObjectURL(new Blob([...parts, ...directory, ...end], { type: 'application/zip' }));
  el('a', { href: url, download: bucket + '.zip' }).click();
  const renamed = objects.filter((o, i) => o.name !== names[i]).length;
  if (renamed > 0) note(`${plural(renamed, 'file')} with an unsafe path got another name in the archive.`, true);
  setTimeout(() => URL.revokeObjectURL(url), 60000);
}
