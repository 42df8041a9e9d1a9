// @ts-check
// Every request of the console that changes a file. Each function takes the state of the file that
// the user saw, and throws Changed if the file has another state.
import { Failure, consoleHeader, refusal, s3, s3Result, s3URL, textOf } from "./lib.js";
import { sum } from "./crc.js";
import { listedState, readAttribute, stateOf } from "./filestate.js";

/** @import { State, Target } from "./filestate.js" */
/** @typedef {Record<string, string>} Fields */

/**
 * @typedef {object} Request
 * @property {string} method
 * @property {Fields} [query]
 * @property {Fields} [headers]
 * @property {Blob | string} [body]
 * @property {AbortSignal} [signal]
 * @property {(bytes: number) => void} [onProgress] marks an upload of content
 */

export class Changed extends Error {
  constructor() {
    super("The file has changed meanwhile, and was left as it is.");
  }
}

/** @type {Set<string>} the files with a write whose response was lost */
const unconfirmed = new Set();

/** @param {Target} target */
const pathOf = ({ bucket, key }) => `${bucket}/${key}`;

/** @param {Target} target */
export const mayBeWritten = (target) => unconfirmed.has(pathOf(target));

/** @param {unknown} error */
const isRefusal = (error) => error instanceof Failure && error.status >= 400 && error.status < 500;

/**
 * sendContent returns the ETag. It uses XMLHttpRequest, because fetch reports no upload progress.
 * @param {Target} target
 * @param {Request} request
 * @returns {Promise<string>}
 */
function sendContent({ bucket, key }, { method, query, headers, body, signal, onProgress }) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const request = new XMLHttpRequest();
    request.open(method, s3URL({ bucket, key, query }));
    for (const [name, value] of Object.entries({ ...headers, [consoleHeader]: "1" })) {
      request.setRequestHeader(name, value);
    }

    const abort = () => request.abort();
    signal?.addEventListener("abort", abort);
    request.upload.onprogress = (event) => onProgress?.(event.loaded);
    request.onloadend = () => {
      signal?.removeEventListener("abort", abort);
      if (request.status === 0) reject(new Failure("The connection was lost.", 0));
      else if (request.status >= 300) reject(refusal(request, request.responseText));
      else resolve(request.getResponseHeader("ETag")?.replace(/^W\//, "") ?? "");
    };
    request.send(body);
  });
}

/**
 * send returns a field of the result.
 * @param {Target} target
 * @param {Request} request
 * @returns {Promise<string>}
 */
async function send({ bucket, key }, request, field = "ETag") {
  if (request.onProgress) return sendContent({ bucket, key }, request);
  const { method, query, headers, body, signal } = request;
  return textOf(await s3Result({ method, bucket, key, query }, { headers, body, signal }), field);
}

/**
 * conditionOn returns no condition for a file that the user may not read, because S3 has none.
 * @param {State | null} seen
 * @returns {Fields}
 */
function conditionOn(seen) {
  if (seen === null) return { "If-None-Match": "*" };
  return seen.etag === "" ? {} : { "If-Match": seen.etag };
}

/**
 * write creates or replaces a file, and returns its ETag. It can be repeated after a lost response,
 * if expectedETag predicts the result.
 * @param {Target} target
 * @param {State | null} seen null for no file
 * @param {Request} request
 * @param {() => Promise<string>} [expectedETag]
 */
export async function write(target, seen, request, expectedETag) {
  const headers = { ...request.headers, ...conditionOn(seen) };
  try {
    const etag = await send(target, { ...request, headers });
    unconfirmed.delete(pathOf(target));
    return etag;
  } catch (error) {
    if (!isRefusal(error)) unconfirmed.add(pathOf(target));
    if (!(error instanceof Failure)) throw error;
    if (error.code === "NoSuchKey" && seen && !(await stateOf(target))) throw new Changed();
    if (error.code !== "PreconditionFailed" || !(error.condition in headers)) throw error;
  }

  const stored = expectedETag && mayBeWritten(target) && (await stateOf(target));
  unconfirmed.delete(pathOf(target));
  if (stored && stored.etag === (await expectedETag())) return stored.etag;
  throw new Changed();
}

// The next three functions change no file. Only write completes a multipart upload.

/**
 * createUpload returns the id of a new multipart upload.
 * @param {Target} target
 * @param {Omit<Request, "method">} request
 */
export const createUpload = (target, request) =>
  send(target, { ...request, method: "POST", query: { ...request.query, uploads: "" } }, "UploadId");

/**
 * writePart returns the ETag of the part.
 * @param {Target} target
 * @param {string} uploadId
 * @param {number} number
 * @param {Omit<Request, "method">} request
 */
export const writePart = (target, uploadId, number, request) =>
  send(target, { ...request, method: "PUT", query: { ...request.query, uploadId, partNumber: String(number) } });

/**
 * @param {Target} target
 * @param {string} uploadId
 */
export async function abortUpload({ bucket, key }, uploadId) {
  try {
    await s3({ method: "DELETE", bucket, key, query: { uploadId } });
  } catch (error) {
    if (!(error instanceof Failure && error.status === 404)) throw error;
  }
}

/** @param {string} text */
export const escapeXML = (text) => text.replace(/[&<>\p{Cc}]/gu, (c) => `&#${c.codePointAt(0)};`);

/**
 * @param {State | null} now
 * @param {State} seen
 */
function checkSame(now, seen) {
  if (now?.etag !== seen.etag || Date.parse(now.modified) !== Date.parse(seen.modified)) throw new Changed();
}

/**
 * remove deletes a file, and succeeds also if the file is gone. It compares the modification time
 * too, because a file that was written again with the same content keeps its ETag. Only
 * DeleteObjects has that condition.
 * @param {Target} target
 * @param {State} seen
 * @param {AbortSignal} [signal]
 */
export async function remove({ bucket, key }, seen, signal) {
  const condition = `<ETag>${escapeXML(seen.etag)}</ETag><LastModifiedTime>${seen.modified}</LastModifiedTime>`;
  const body = new Blob([`<Delete><Object><Key>${escapeXML(key)}</Key>${condition}</Object></Delete>`]);
  const options = { body, signal, headers: { "x-amz-checksum-crc32": await sum(body) } };
  const error = (await s3Result({ method: "POST", bucket, query: { delete: "" } }, options)).querySelector("Error");
  const code = error && textOf(error, "Code");
  if (!code || code === "NoSuchKey") return;
  if (code === "PreconditionFailed" || code === "ConditionalRequestConflict") throw new Changed();
  if (code !== "AccessDenied") throw new Failure(textOf(error, "Message"), 400, code);

  // The condition needs the permission to read the file. Without it, only a listing can compare.
  const now = await listedState({ bucket, key });
  if (!now) return;
  checkSame(now, seen);
  await s3({ method: "DELETE", bucket, key }, { signal });
}

/**
 * removeMarker removes a delete marker. It refuses the id "null", which passes to the next file
 * that is written while versioning is suspended.
 * @param {Target} target
 * @param {string} versionId
 * @param {AbortSignal} [signal]
 */
export async function removeMarker({ bucket, key }, versionId, signal) {
  if (versionId === "null") throw new Error("A delete marker without a version id cannot be removed safely.");
  await s3({ method: "DELETE", bucket, key, query: { versionId } }, { signal });
}

/**
 * writeAttribute replaces the tags, retention or legal hold of a file. S3 has no condition for
 * them, so it compares just before it writes.
 * @param {Target} target
 * @param {State} seen
 * @param {import("./filestate.js").Attribute} attribute as the user saw it
 * @param {string} body empty to delete the attribute
 */
export async function writeAttribute({ bucket, key }, seen, { name, text }, body) {
  const [now, attribute] = await Promise.all([stateOf({ bucket, key }), readAttribute({ bucket, key }, name)]);
  checkSame(now?.etag === "" ? await listedState({ bucket, key }) : now, seen);
  if (attribute.text !== text) throw new Changed();
  await s3({ method: body ? "PUT" : "DELETE", bucket, key, query: { [name]: "" } }, body ? { body } : {});
}
