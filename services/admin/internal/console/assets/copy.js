// @ts-check
// Copying and deleting one file on the server. Both fail if the file has changed since it was listed.
import { Failure, s3, s3Result, xml, textOf } from './lib.js';
import { sum } from './crc.js';

// maxCopyBytes is S3's limit for CopyObject.
const maxCopyBytes = 5 * 1024 ** 3;
const partBytes = 1024 ** 3;

/** @typedef {{ bucket: string, key: string }} Target */
/** @typedef {Target & import('./listing.js').Entry} Source */

/** @param {Source} source */
const sourceQuery = ({ bucket, key, etag }) => ({
  'x-amz-copy-source': '/' + [bucket, ...key.split('/')].map(encodeURIComponent).join('/'),
  'x-amz-copy-source-if-match': etag,
});

/**
 * copyFile returns once the copy exists. conditions are the headers of the request that creates it.
 * @param {Source} source
 * @param {Target} target
 * @param {Record<string, string>} conditions
 * @param {(copied: number) => void} report
 */
export async function copyFile(source, target, conditions, report) {
  if (source.size > maxCopyBytes) await copyInParts(source, target, conditions, report, partBytes);
  else await s3Result({ method: 'PUT', ...target, query: sourceQuery(source) }, { headers: conditions });
}

// startUpload starts a multipart upload with the metadata and tags of the source, and returns its id.
async function startUpload({ bucket, key }, target) {
  const head = await s3({ method: 'HEAD', bucket, key });
  const withPrefix = (prefix) => Object.fromEntries([...head.headers].filter(([name]) => name.startsWith(prefix)));
  const headers = { ...withPrefix('x-hangar-stored-'), 'Content-Type': head.headers.get('x-hangar-content-type') };

  const tags = [...(await xml(await s3({ method: 'GET', bucket, key, query: { tagging: '' } }))).querySelectorAll('Tag')];
  const tagging = tags.map((tag) => ['Key', 'Value'].map((name) => encodeURIComponent(textOf(tag, name))).join('=')).join('&');

  const query = { uploads: '', ...withPrefix('x-amz-meta-'), ...tagging && { 'x-amz-tagging': tagging } };
  return textOf(await s3Result({ method: 'POST', ...target, query }, { headers }), 'UploadId');
}

/**
 * copyInParts calls report with the bytes copied before each part. If report throws, the copy is abandoned.
 * @param {Source} source
 * @param {Target} target
 * @param {Record<string, string>} conditions
 * @param {(copied: number) => void} report
 * @param {number} size
 */
export async function copyInParts(source, target, conditions, report, size) {
  const uploadId = await startUpload(source, target);
  try {
    const parts = [];
    for (let first = 0; first < source.size; first += size) {
      report(first);
      const partNumber = String(parts.length + 1);
      const range = `bytes=${first}-${Math.min(first + size, source.size) - 1}`;
      const part = await s3Result({ method: 'PUT', ...target, query: { uploadId, partNumber, ...sourceQuery(source), 'x-amz-copy-source-range': range } });
      parts.push(`<Part><PartNumber>${partNumber}</PartNumber><ETag>${textOf(part, 'ETag')}</ETag></Part>`);
    }

    const body = `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`;
    await s3Result({ method: 'POST', ...target, query: { uploadId } }, { body, headers: conditions });
  } catch (e) {
    await s3({ method: 'DELETE', ...target, query: { uploadId } }).catch(() => { throw new Error(e.message + ' An incomplete multipart upload remains.'); });
    throw e;
  }
}

/** @param {string} text */
const escapeXML = (text) => text.replace(/[&<>\p{Cc}]/gu, (c) => `&#${c.codePointAt(0)};`);

/**
 * deleteIfUnchanged also compares the modification time, because a file that was written again with
 * the same content keeps its ETag. Only DeleteObjects has that condition.
 * @param {Source} source
 */
export async function deleteIfUnchanged({ bucket, key, etag, modified }) {
  const body = new Blob([`<Delete><Object><Key>${escapeXML(key)}</Key><ETag>${escapeXML(etag)}</ETag><LastModifiedTime>${modified}</LastModifiedTime></Object><Quiet>true</Quiet></Delete>`]);
  const result = await s3Result({ method: 'POST', bucket, query: { delete: '' } }, { body, headers: { 'x-amz-checksum-crc32': await sum(body) } });

  const error = result.querySelector('Error');
  if (error) throw new Failure(textOf(error, 'Message'), 400, textOf(error, 'Code'));
}
