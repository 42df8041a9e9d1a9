// Uploads: several files at a time, large ones as multipart uploads. An interrupted upload resumes,
// also after the page was closed: when the same file is chosen again, only missing parts are sent.
import { Failure, consoleHeader, s3URL, refusal, xml, textOf, bytes, plural, span, note, s3, s3Result } from './lib.js';
import { sum } from './crc.js';
import { runJob } from './job.js';
import { overwriteGuard } from './overwrite.js';
import { permissionsOf } from './permissions.js';

const partBytes = 16 * 1024 * 1024;
const checkFirstBytes = 64 * 1024; // a larger file is not sent only to learn that its name is taken
const atOnce = 3; // files, and parts of one
const patience = 20; // attempts; the last ones come half a minute apart
const permanent = [501, 507]; // server errors that a retry does not fix: not implemented, disk full

// dropped lists the files in what was dropped, folders with all that is in them.
export async function dropped(transfer) {
  const out = [];
  const walk = async (entry, path) => {
    if (entry.isFile) {
      out.push({ file: await new Promise((ok, no) => entry.file(ok, no)), path: path + entry.name });
      return;
    }
    const reader = entry.createReader();
    for (;;) { // it gives some at a time
      const some = await new Promise((ok, no) => reader.readEntries(ok, no));
      if (!some.length) return;
      for (const e of some) await walk(e, path + entry.name + '/');
    }
  };
  const entries = [...transfer.items].map((i) => i.webkitGetAsEntry?.()).filter(Boolean);
  for (const e of entries) await walk(e, '');
  return out;
}

// wait ends after a time, or once there is a line again.
const wait = (ms) => new Promise((wake) => {
  const timer = setTimeout(wake, ms);
  addEventListener('online', () => { clearTimeout(timer); wake(); }, { once: true });
});

// steadily does what a lost line or a busy server may keep from being done, again and again.
async function steadily(what, signal, lost) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await what();
    } catch (e) {
      if (signal.aborted || e.status >= 400 && e.status < 500 || permanent.includes(e.status) || attempt === patience) throw e;
      lost?.(e);
      await wait(Math.min(30000, 500 * 2 ** attempt));
    }
  }
}

// put sends a piece with its sum, which S3 holds it against, and tells how far it is.
async function put(ask, body, headers, told, signal) {
  const crc = await sum(body);
  return steadily(() => new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const r = new XMLHttpRequest();
    r.open('PUT', s3URL(ask));
    r.setRequestHeader(consoleHeader, '1');
    for (const [name, value] of Object.entries(headers)) r.setRequestHeader(name, value);
    r.setRequestHeader('x-amz-checksum-crc32', crc);
    r.upload.onprogress = (e) => told(e.loaded);
    r.onload = () => r.status < 300 ? resolve({ tag: r.getResponseHeader('ETag'), crc }) : reject(refusal(r, r.responseText));
    r.onerror = () => reject(new Failure('The connection was lost.', 0));
    r.onabort = () => reject(new Failure('Stopped.', 0));
    signal.addEventListener('abort', () => r.abort(), { once: true });
    r.send(body);
  }), signal, (e) => told(0, e));
}

// A large upload that has begun is remembered by what tells the file apart. There is no
// secret in it.
const memory = {
  name: (bucket, key) => `hangar-upload ${bucket}/${key}`,
  get: (bucket, key, file) => { try { const m = JSON.parse(localStorage.getItem(memory.name(bucket, key))); return m && m.size === file.size && m.modified === file.lastModified ? m.id : undefined; } catch { return undefined; } },
  set: (bucket, key, file, id) => { try { localStorage.setItem(memory.name(bucket, key), JSON.stringify({ id, size: file.size, modified: file.lastModified })); } catch { /* it then begins anew */ } },
  drop: (bucket, key) => { try { localStorage.removeItem(memory.name(bucket, key)); } catch { /* there is none */ } },
};

// parts lists what has arrived of an upload: by number, size and ETag.
async function parts(bucket, key, uploadId) {
  const have = new Map();
  const query = { uploadId, 'max-parts': '1000' };
  for (;;) {
    const doc = (await xml(await s3({ method: 'GET', bucket, key, query }))).documentElement;
    for (const p of doc.querySelectorAll('Part')) have.set(Number(textOf(p, 'PartNumber')), { size: Number(textOf(p, 'Size')), tag: textOf(p, 'ETag'), crc: textOf(p, 'ChecksumCRC32') });
    if (textOf(doc, 'IsTruncated') !== 'true') return have;
    query['part-number-marker'] = textOf(doc, 'NextPartNumberMarker');
  }
}

// exists is false if in doubt, because the upload itself is conditional too.
const exists = (bucket, key) => s3({ method: 'HEAD', bucket, key }).then(() => true, () => false);

// abandon aborts the multipart upload of a file, if one has begun.
async function abandon(bucket, key, uploadId) {
  if (!uploadId) return;
  memory.drop(bucket, key);
  await s3({ method: 'DELETE', bucket, key, query: { uploadId } }).catch(() => null); // a lifecycle rule takes what is left
}

async function one(bucket, key, file, conditions, told, signal) {
  const conditional = 'If-None-Match' in conditions;
  if (conditional && file.size > checkFirstBytes && await exists(bucket, key)) throw new Failure('The file exists.', 412, 'PreconditionFailed', 'If-None-Match');
  if (file.size <= partBytes) {
    await put({ method: 'PUT', bucket, key, conditional }, file, { ...conditions, ...file.type && { 'Content-Type': file.type } }, told, signal);
    return;
  }
  const size = Math.max(partBytes, Math.ceil(file.size / 9000));
  let uploadId = memory.get(bucket, key, file);
  const have = uploadId ? await steadily(() => parts(bucket, key, uploadId), signal).catch((e) => { if (e.status === 404) uploadId = undefined; else throw e; return new Map(); }) : new Map();
  if (!uploadId) {
    const start = await steadily(() => s3({ method: 'POST', bucket, key, query: { uploads: '', 'x-amz-checksum-algorithm': 'CRC32' } }, { headers: file.type ? { 'Content-Type': file.type } : {} }), signal);
    uploadId = (await xml(start)).querySelector('UploadId').textContent;
    memory.set(bucket, key, file, uploadId);
  }
  const sent = [];
  const arrived = [];
  let next = 0;
  const worker = async () => {
    while (next * size < file.size) {
      const i = next++;
      const piece = file.slice(i * size, (i + 1) * size);
      const tell = (n, cut) => { sent[i] = n; told(sent.reduce((a, b) => a + (b || 0), 0), cut); };
      const is = have.get(i + 1);
      arrived[i] = is?.size === piece.size ? is : await put({ method: 'PUT', bucket, key, query: { uploadId, partNumber: String(i + 1) } }, piece, {}, tell, signal);
      tell(piece.size);
    }
  };
  try {
    await Promise.all(Array.from({ length: atOnce }, worker));
  } catch (e) {
    if (signal.aborted) await abandon(bucket, key, uploadId);
    throw e;
  }
  const body = '<CompleteMultipartUpload>' + arrived.map((p, i) => `<Part><PartNumber>${i + 1}</PartNumber><ETag>${p.tag.replaceAll('"', '')}</ETag><ChecksumCRC32>${p.crc}</ChecksumCRC32></Part>`).join('') + '</CompleteMultipartUpload>';
  await steadily(() => s3Result({ method: 'POST', bucket, key, query: { uploadId }, conditional }, { body, headers: conditions }), signal);
  memory.drop(bucket, key);
}

// upload sends files below a prefix, and reports whether any arrived. Pages may change
// meanwhile: a box in the corner says how far it is.
export async function upload(bucket, prefix, files) {
  const total = files.reduce((n, f) => n + f.file.size, 0);
  const guard = overwriteGuard((await permissionsOf(bucket)).versioned, files.length > 1);
  const failed = [];
  const under = new Map(); // bytes sent, by file that is under way
  const began = Date.now();
  let done = 0;
  let arrived = 0;
  let next = 0;
  let skipped = 0;
  const worker = async (signal, show) => {
    while (next < files.length && !signal.aborted) {
      const { file, path } = files[next++];
      const told = (n, cut) => {
        under.set(path, n);
        const sent = done + [...under.values()].reduce((a, b) => a + b, 0);
        const left = (total - sent) * (Date.now() - began) / Math.max(sent, 1) / 1000;
        show(cut ? `${cut.status ? cut.message : 'The connection was lost.'} Retrying…` : path,
          `${bytes(sent)} of ${bytes(total)}${sent > 0 && left > 5 ? ', ' + span(left) + ' left' : ''}`, sent / total);
      };
      told(0);
      try {
        const key = prefix + path;
        if (await guard(key, (conditions) => one(bucket, key, file, conditions, told, signal))) {
          arrived++;
        } else {
          skipped++;
          await abandon(bucket, key, memory.get(bucket, key, file));
        }
      } catch (e) {
        if (!signal.aborted) failed.push(path + ': ' + e.message);
      }
      under.delete(path);
      done += file.size;
    }
  };
  await runJob(`Uploading ${plural(files.length, 'file')}`, (signal, show) => Promise.all(Array.from({ length: atOnce }, () => worker(signal, show))));
  for (const f of failed.slice(0, 5)) note(f, true);
  if (arrived || skipped) note(`${arrived} of ${files.length} uploaded${skipped ? `, ${skipped} skipped` : ''}.`);
  return arrived > 0;
}
