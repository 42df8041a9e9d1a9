// @ts-check
// The upload of one file. A large file is a multipart upload, which resumes when the same file is
// uploaded again, also after the page was closed.
import { Failure, consoleHeader, s3URL, refusal, xml, textOf, s3, s3Result } from "./lib.js";
import { sum } from "./crc.js";
import { inParallel } from "./transfer.js";

/** @typedef {{ bucket: string, key: string, file: File, signal: AbortSignal, report: import("./transfer.js").Report }} Upload */
/** @typedef {{ size: number, etag: string, crc: string }} Part */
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
 * send returns the ETag. It uses XMLHttpRequest, because fetch reports no upload progress.
 * @param {Upload} upload
 * @param {string} url
 * @param {Blob} body
 * @param {Fields} headers
 * @returns {Promise<string>}
 */
function send({ signal, report }, url, body, headers) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open("PUT", url);
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);

    const abort = () => request.abort();
    signal.addEventListener("abort", abort);
    request.upload.onprogress = (event) => report(event.loaded);
    request.onloadend = () => {
      signal.removeEventListener("abort", abort);
      if (request.status === 0) reject(new Failure("The connection was lost.", 0));
      else if (request.status >= 300) reject(refusal(request, request.responseText));
      else resolve(request.getResponseHeader("ETag") ?? "");
    };
    request.send(body);
  });
}

/**
 * put sends a file or a part with its checksum, which the gateway verifies.
 * @param {Upload} upload
 * @param {Fields} query
 * @param {Blob} body
 * @param {Fields} headers
 * @returns {Promise<Part>}
 */
async function put(upload, query, body, headers) {
  const crc = await sum(body);
  const url = s3URL({ bucket: upload.bucket, key: upload.key, query });
  const all = { ...headers, [consoleHeader]: "1", "x-amz-checksum-crc32": crc };
  return { size: body.size, crc, etag: await withRetries(upload, () => send(upload, url, body, all)) };
}

/** @param {Upload} upload */
const storageKey = ({ bucket, key }) => `hangar-upload ${bucket}/${key}`;

/**
 * savedId returns the id of an unfinished multipart upload of the same file, or "".
 * @param {Upload} upload
 * @returns {string}
 */
function savedId(upload) {
  try {
    const saved = JSON.parse(localStorage.getItem(storageKey(upload)) ?? "{}");
    return saved.size === upload.file.size && saved.modified === upload.file.lastModified ? saved.id : "";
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
  const { size, lastModified: modified } = upload.file;
  try {
    if (id) localStorage.setItem(storageKey(upload), JSON.stringify({ id, size, modified }));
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
  await s3({ method: "DELETE", bucket: upload.bucket, key: upload.key, query: { uploadId } }).catch(ignoreMissing);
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
        size: Number(textOf(part, "Size")),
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

  const { bucket, key, file } = upload;
  const request = { method: "POST", bucket, key, query: { uploads: "", "x-amz-checksum-algorithm": "CRC32" } };
  const uploadId = textOf(await withRetries(upload, () => s3Result(request, { headers: typeOf(file) })), "UploadId");
  saveId(upload, uploadId);
  return { uploadId, parts: [] };
}

/**
 * putParts uploads the missing parts, and adds them to parts.
 * @param {Upload} upload
 * @param {string} uploadId
 * @param {Part[]} parts
 */
async function putParts(upload, uploadId, parts) {
  const { file } = upload;
  const size = Math.max(partBytes, Math.ceil(file.size / maxParts));
  const pieces = Array.from({ length: Math.ceil(file.size / size) }, (_, i) => file.slice(i * size, (i + 1) * size));

  let total = 0;
  await inParallel(pieces, async (piece, i) => {
    let sent = 0;
    /** @type {Upload["report"]} */
    const report = (bytes, status) => {
      total += bytes - sent;
      sent = bytes;
      upload.report(total, status);
    };
    if (parts[i]?.size !== piece.size) {
      parts[i] = await put({ ...upload, report }, { uploadId, partNumber: String(i + 1) }, piece, {});
    }
    report(piece.size);
  });
}

/**
 * @param {Upload} upload
 * @param {Fields} conditions
 */
async function putMultipart(upload, conditions) {
  const { bucket, key } = upload;
  const { uploadId, parts } = await resumeOrStart(upload);
  try {
    await putParts(upload, uploadId, parts);
    const list = parts.map(
      ({ etag, crc }, i) =>
        `<Part><PartNumber>${i + 1}</PartNumber><ETag>${etag}</ETag><ChecksumCRC32>${crc}</ChecksumCRC32></Part>`,
    );
    const body = `<CompleteMultipartUpload>${list.join("")}</CompleteMultipartUpload>`;
    const request = { method: "POST", bucket, key, query: { uploadId } };
    await withRetries(upload, () => s3Result(request, { body, headers: conditions }));
  } catch (error) {
    if (upload.signal.aborted) await abandon(upload, uploadId);
    throw error;
  }
  saveId(upload, "");
}

/**
 * exists is false if in doubt, because the upload itself is conditional too.
 * @param {Upload} upload
 */
const exists = ({ bucket, key }) =>
  s3({ method: "HEAD", bucket, key }).then(
    () => true,
    () => false,
  );

/**
 * putFile returns once the file is stored. conditions are the headers of the request that creates it.
 * @param {Upload} upload
 * @param {Fields} conditions
 */
export async function putFile(upload, conditions) {
  const { file } = upload;
  if ("If-None-Match" in conditions && file.size > checkFirstBytes && (await exists(upload))) {
    throw new Failure("The file exists.", 412, "PreconditionFailed", "If-None-Match");
  }

  if (file.size > partBytes) await putMultipart(upload, conditions);
  else await put(upload, {}, file, { ...conditions, ...typeOf(file) });
}
