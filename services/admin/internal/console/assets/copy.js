// @ts-check
// Copying one file on the server. A copy fails if its source or its target has changed.
import { s3, xml, textOf } from "./lib.js";
import { messageOf } from "./transfer.js";
import { abortUpload, createUpload, write, writePart } from "./write.js";

/** @import { State, Target } from "./filestate.js" */
/** @typedef {Target & { etag: string, size: number, versionId?: string }} Source */
/** @typedef {{ signal?: AbortSignal, report?: (copied: number) => void }} Progress */

// maxCopyBytes is S3's limit for CopyObject.
const maxCopyBytes = 5 * 1024 ** 3;
const partBytes = 1024 ** 3;

/** @param {Source} source */
function sourceQuery({ bucket, key, etag, versionId }) {
  const path = "/" + [bucket, ...key.split("/")].map(encodeURIComponent).join("/");
  return {
    "x-amz-copy-source": versionId ? `${path}?versionId=${versionId}` : path,
    "x-amz-copy-source-if-match": etag,
  };
}

/**
 * copyFile returns the ETag of the copy.
 * @param {Source} source
 * @param {Target} target
 * @param {State | null} seen the state of the target
 * @param {Progress} progress
 */
export function copyFile(source, target, seen, progress = {}) {
  if (source.size > maxCopyBytes) return copyInParts(source, target, seen, progress, partBytes);
  const request = { method: "PUT", query: sourceQuery(source), signal: progress.signal };
  return write(target, seen, request, async () => source.etag);
}

/**
 * startUpload starts a multipart upload with the metadata and tags of the source, and returns its id.
 * @param {Source} source
 * @param {Target} target
 */
async function startUpload({ bucket, key, versionId }, target) {
  const version = versionId ? { versionId } : {};
  const head = await s3({ method: "HEAD", bucket, key, query: version });
  /** @param {string} prefix */
  const withPrefix = (prefix) => Object.fromEntries([...head.headers].filter(([name]) => name.startsWith(prefix)));
  const headers = {
    ...withPrefix("x-hangar-stored-"),
    "Content-Type": head.headers.get("x-hangar-content-type") ?? "",
  };

  const tags = await xml(await s3({ method: "GET", bucket, key, query: { tagging: "", ...version } }));
  const tagging = [...tags.querySelectorAll("Tag")]
    .map((tag) => ["Key", "Value"].map((name) => encodeURIComponent(textOf(tag, name))).join("="))
    .join("&");
  const query = { ...withPrefix("x-amz-meta-"), ...(tagging && { "x-amz-tagging": tagging }) };
  return createUpload(target, { query, headers });
}

/**
 * copyInParts is copyFile as a multipart upload with parts of the given size.
 * @param {Source} source
 * @param {Target} target
 * @param {State | null} seen
 * @param {Progress} progress
 * @param {number} size
 */
export async function copyInParts(source, target, seen, { signal, report }, size) {
  const uploadId = await startUpload(source, target);
  try {
    /** @type {string[]} */
    const parts = [];
    for (let first = 0; first < source.size; first += size) {
      report?.(first);
      const number = parts.length + 1;
      const range = `bytes=${first}-${Math.min(first + size, source.size) - 1}`;
      const query = { ...sourceQuery(source), "x-amz-copy-source-range": range };
      const etag = await writePart(target, uploadId, number, { query, signal });
      parts.push(`<Part><PartNumber>${number}</PartNumber><ETag>${etag}</ETag></Part>`);
    }

    const body = `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
    return await write(target, seen, { method: "POST", query: { uploadId }, body, signal });
  } catch (error) {
    await abortUpload(target, uploadId).catch(() => {
      throw new Error(messageOf(error) + " An incomplete multipart upload remains.");
    });
    throw error;
  }
}
