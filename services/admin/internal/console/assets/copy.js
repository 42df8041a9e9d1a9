// Server-side copies of one file. They fail if the source no longer has the ETag that was listed.
import { s3, s3Result, xml, textOf } from './lib.js';

// maxCopyBytes is S3's limit for CopyObject.
const maxCopyBytes = 5 * 1024 ** 3;
const partBytes = 1024 ** 3;

// A source is { bucket, key, etag, size }, and a target is { bucket, key }.
const sourceQuery = ({ bucket, key, etag }) => ({
  'x-amz-copy-source': '/' + [bucket, ...key.split('/')].map(encodeURIComponent).join('/'),
  'x-amz-copy-source-if-match': etag,
});

// copyFile returns once the copy exists. conditions are the headers of the request that creates it.
export async function copyFile(source, target, conditions, report) {
  if (source.size > maxCopyBytes) await copyInParts(source, target, conditions, report, partBytes);
  else await s3Result({ method: 'PUT', ...target, query: sourceQuery(source), conditional: true }, { headers: conditions });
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

// copyInParts calls report with the bytes copied before each part. If report throws, the copy is abandoned.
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
    await s3Result({ method: 'POST', ...target, query: { uploadId }, conditional: true }, { body, headers: conditions });
  } catch (e) {
    await s3({ method: 'DELETE', ...target, query: { uploadId } }).catch(() => { e.message += ' An incomplete multipart upload remains.'; });
    throw e;
  }
}
