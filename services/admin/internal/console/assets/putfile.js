// @ts-check
// The upload of one file. A large file is a multipart upload, which resumes when the same file is
// uploaded again, also after the page was closed.
import { Failure, xml, textOf, s3 } from "./lib.js";
import { sum } from "./crc.js";
import { stateOf } from "./filestate.js";
import { etagOf } from "./md5.js";
import { inParallel } from "./transfer.js";
import { Changed, abortUpload, createUpload, mayBeWritten, write, writePart } from "./write.js";

/** @import { State } from "./filestate.js" */
/** @typedef {{ bucket: string, key: string, file: File, signal: AbortSignal, report: import("./transfer.js").Report }} Upload */
/** @typedef {{ etag: string, crc: string }} Part */
/** @typedef {Record<string, string>} Fields */

const partBytes = 16 * 1024 * 1024;
const maxParts = 9000;
const checkFirstBytes = 64 * 1024; // a larger file is not sent only to learn that its name is taken
const maxAttempts = 20;
const maxBackoff = 30000; // milliseconds
const permanentStatuses = [501, 507]; // not implemented, disk full

/**
 * backOff ends early when the browser is online again, or the upload is canceled.
 * @param {number} attempt
 * @param {AbortSignal} signal
 */
async function backOff(attempt, signal) {
  const listeners = new AbortController();
  await new Promise((wake) => {
    setTimeout(wake, Math.min(maxBackoff, 500 * 2 ** attempt));
    addEventListener("online", wake, { signal: listeners.signal });
    signal.addEventListener("abort", wake, { signal: listeners.signal });
  });
  listeners.abort();
}

/** @param {Failure} failure */
const isTemporary = ({ status }) => status === 0 || (status >= 500 && !permanentStatuses.includes(status));

/**
 * withRetries repeats a request after a lost connection or a temporary server error.
 * @template T
 * @param {Upload} upload
 * @param {() => Promise<T>} request
 */
async function withRetries({ signal, report }, request) {
  for (let attempt = 1; ; attempt++) {
    signal.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof Failure && isTemporary(error)) || attempt === maxAttempts) throw error;
      report(0, `${error.message} Retrying…`);
      await backOff(attempt, signal);
    }
  }
}

/**
 * contentRequest sends a file or a part with its checksum, which the gateway verifies.
 * @param {Upload} upload
 * @param {Blob} body
 * @param {string} crc
 * @param {Fields} [headers]
 */
const contentRequest = ({ signal, report }, body, crc, headers) => ({
  body,
  signal,
  headers: { ...headers, "x-amz-checksum-crc32": crc },
  onProgress: report,
});

/** @param {Upload} upload */
const storageKey = ({ bucket, key }) => `hangar-upload ${bucket}/${key}`;

/**
 * savedId returns the id of an unfinished multipart upload of a file with the same name and size, or "".
 * @param {Upload} upload
 * @returns {string}
 */
function savedId(upload) {
  try {
    const saved = JSON.parse(localStorage.getItem(storageKey(upload)) ?? "{}");
    return saved.size === upload.file.size ? saved.id : "";
  } catch (error) {
    console.warn("Uploads cannot be resumed:", error);
    return "";
  }
}

/**
 * saveId records the id of a multipart upload. An empty id removes the record.
 * @param {Upload} upload
 * @param {string} id
 */
function saveId(upload, id) {
  try {
    if (id) localStorage.setItem(storageKey(upload), JSON.stringify({ id, size: upload.file.size }));
    else localStorage.removeItem(storageKey(upload));
  } catch (error) {
    console.warn("Uploads cannot be resumed:", error);
  }
}

/**
 * ignoreMissing is a handler for errors that rethrows all but 404.
 * @param {unknown} error
 */
function ignoreMissing(error) {
  if (!(error instanceof Failure && error.status === 404)) throw error;
}

/**
 * abandon aborts the file's multipart upload, if it has one.
 * @param {Upload} upload
 */
export async function abandon(upload, uploadId = savedId(upload)) {
  if (!uploadId) return;
  await abortUpload(upload, uploadId);
  saveId(upload, "");
}

/**
 * listParts returns the stored parts, at the index of their number less one.
 * @param {Upload} upload
 * @param {string} uploadId
 */
async function listParts({ bucket, key }, uploadId) {
  /** @type {Part[]} */
  const parts = [];
  /** @type {Fields} */
  const query = { uploadId, "max-parts": "1000" };
  for (;;) {
    const page = (await xml(await s3({ method: "GET", bucket, key, query }))).documentElement;
    for (const part of page.querySelectorAll("Part")) {
      parts[textOf(part, "PartNumber") - 1] = {
        etag: textOf(part, "ETag"),
        crc: textOf(part, "ChecksumCRC32"),
      };
    }
    if (textOf(page, "IsTruncated") !== "true") return parts;
    query["part-number-marker"] = textOf(page, "NextPartNumberMarker");
  }
}

/**
 * @param {File} file
 * @returns {Fields}
 */
const typeOf = (file) => (file.type ? { "Content-Type": file.type } : {});

/**
 * @param {Upload} upload
 * @returns {Promise<{ uploadId: string, parts: Part[] }>}
 */
async function resumeOrStart(upload) {
  const saved = savedId(upload);
  const parts = saved && (await withRetries(upload, () => listParts(upload, saved)).catch(ignoreMissing));
  if (parts) return { uploadId: saved, parts };

  const request = { query: { "x-amz-checksum-algorithm": "CRC32" }, headers: typeOf(upload.file) };
  const uploadId = await withRetries(upload, () => createUpload(upload, request));
  saveId(upload, uploadId);
  return { uploadId, parts: [] };
}

/**
 * putParts uploads the parts that are missing or differ from the file, and stores them in parts.
 * A file's size and date do not prove that it is unchanged, and neither does a CRC if the content
 * has its own CRCs, so it compares the MD5.
 * @param {Upload} upload
 * @param {string} uploadId
 * @param {Blob[]} pieces
 * @param {Part[]} parts
 */
async function putParts(upload, uploadId, pieces, parts) {
  let total = 0;
  await inParallel(pieces, async (piece, i) => {
    let sent = 0;
    /** @type {Upload["report"]} */
    const report = (bytes, status) => {
      total += bytes - sent;
      sent = bytes;
      upload.report(total, status);
    };

    upload.signal.throwIfAborted();
    if (!parts[i] || parts[i].etag !== (await etagOf(piece))) {
      const part = { ...upload, report };
      const crc = await sum(piece);
      const etag = await withRetries(part, () => writePart(upload, uploadId, i + 1, contentRequest(part, piece, crc)));
      parts[i] = { etag, crc };
    }
    report(piece.size);
  });
}

/**
 * verifyParts reads the file again, because Firefox does not notice that a file changes during an upload.
 * @param {Upload} upload
 * @param {Blob[]} pieces
 * @param {Part[]} parts
 */
async function verifyParts({ key, file, signal, report }, pieces, parts) {
  for (const [i, piece] of pieces.entries()) {
    signal.throwIfAborted();
    report(file.size, `Verifying ${key}: ${Math.floor((100 * i) / pieces.length)} %`);
    if ((await sum(piece)) !== parts[i].crc) throw new Error("The local file has changed during the upload.");
  }
}

/**
 * @param {Upload} upload
 * @param {State | null} seen
 */
async function putMultipart(upload, seen) {
  const { file, signal } = upload;
  const size = Math.max(partBytes, Math.ceil(file.size / maxParts));
  const pieces = Array.from({ length: Math.ceil(file.size / size) }, (_, i) => file.slice(i * size, (i + 1) * size));

  const { uploadId, parts } = await resumeOrStart(upload);
  try {
    await putParts(upload, uploadId, pieces, parts);
    await verifyParts(upload, pieces, parts);
    const list = parts.map(
      ({ etag, crc }, i) =>
        `<Part><PartNumber>${i + 1}</PartNumber><ETag>${etag}</ETag><ChecksumCRC32>${crc}</ChecksumCRC32></Part>`,
    );
    const body = `<CompleteMultipartUpload>${list.join("")}</CompleteMultipartUpload>`;
    await withRetries(upload, () => write(upload, seen, { method: "POST", query: { uploadId }, body, signal }));
  } catch (error) {
    if (signal.aborted || isConflict(error)) await abandon(upload, uploadId);
    throw error;
  }
  saveId(upload, "");
}

/**
 * isConflict reports whether S3 will never complete a multipart upload, because the file in the
 * bucket was written or deleted after the upload began.
 * @param {unknown} error
 */
const isConflict = (error) => error instanceof Failure && error.code === "ConditionalRequestConflict";

/**
 * putFile returns once the file is stored. It throws Changed unless the name has the state seen.
 * @param {Upload} upload
 * @param {State | null} seen
 */
export async function putFile(upload, seen) {
  const { file } = upload;
  if (!seen && file.size > checkFirstBytes && !mayBeWritten(upload)) {
    const existing = await withRetries(upload, () => stateOf(upload));
    if (existing?.etag) throw new Changed();
  }

  if (file.size <= partBytes) {
    const request = { method: "PUT", ...contentRequest(upload, file, await sum(file), typeOf(file)) };
    await withRetries(upload, () => write(upload, seen, request, () => etagOf(file)));
    return;
  }

  try {
    await putMultipart(upload, seen);
  } catch (error) {
    if (!isConflict(error)) throw error;
    await putMultipart(upload, seen);
  }
}
