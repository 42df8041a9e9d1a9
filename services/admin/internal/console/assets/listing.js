// @ts-check
// Object listings, a page at a time.
import { s3, xml, textOf } from './lib.js';

/** @typedef {{ key: string, folder: boolean, size: number, modified: string, etag: string }} Entry */
/** @typedef {{ key: string, versionId: string, marker: boolean, latest: boolean, size: number, modified: string, etag: string }} Version */

/** @param {string} key */
export const folderEntry = (key) => ({ key, folder: true, size: 0, modified: '', etag: '' });

const decode = (text) => decodeURIComponent(text.replaceAll('+', ' '));

async function readListing(bucket, query, signal) {
  const doc = (await xml(await s3({ method: 'GET', bucket, query }, { signal }))).documentElement;
  if (!/^List\w+Result$/.test(doc.localName) || doc.querySelector('parsererror')) throw new Error('The listing is incomplete. Try again.');
  return doc;
}

/**
 * listPage returns the entries that begin with a prefix, and the token of the next page, if any.
 * With a delimiter, subfolders are entries too.
 * @param {string} bucket
 * @param {string} prefix
 * @param {{ delimiter?: string, token?: string, limit?: number, signal?: AbortSignal }} options
 * @returns {Promise<{ entries: Entry[], next: string }>}
 */
export async function listPage(bucket, prefix, { delimiter = '', token = '', limit = 1000, signal = undefined }) {
  const query = { 'list-type': '2', prefix, 'max-keys': String(limit), 'encoding-type': 'url', ...delimiter && { delimiter }, ...token && { 'continuation-token': token } };
  const doc = await readListing(bucket, query, signal);

  const folders = [...doc.querySelectorAll('CommonPrefixes > Prefix')].map((p) => folderEntry(decode(p.textContent)));
  const files = [...doc.querySelectorAll('Contents')].map((c) => ({
    key: decode(textOf(c, 'Key')), folder: false, size: Number(textOf(c, 'Size')), modified: textOf(c, 'LastModified'), etag: textOf(c, 'ETag'),
  }));
  return { entries: [...folders, ...files], next: textOf(doc, 'IsTruncated') === 'true' ? textOf(doc, 'NextContinuationToken') : '' };
}

/**
 * versionsOf yields the versions and delete markers that begin with a prefix, by key and newest first.
 * @param {string} bucket
 * @param {string} prefix
 * @param {{ limit?: number, signal?: AbortSignal }} options limit is the size of a page
 * @returns {AsyncGenerator<Version>}
 */
export async function* versionsOf(bucket, prefix, { limit = 1000, signal = undefined }) {
  const query = { versions: '', prefix, 'max-keys': String(limit), 'encoding-type': 'url' };
  for (;;) {
    const doc = await readListing(bucket, query, signal);
    for (const v of doc.querySelectorAll('Version, DeleteMarker')) {
      yield {
        key: decode(textOf(v, 'Key')), versionId: textOf(v, 'VersionId'), marker: v.localName === 'DeleteMarker', latest: textOf(v, 'IsLatest') === 'true',
        size: Number(textOf(v, 'Size')), modified: textOf(v, 'LastModified'), etag: textOf(v, 'ETag'),
      };
    }
    if (textOf(doc, 'IsTruncated') !== 'true') return;
    query['key-marker'] = decode(textOf(doc, 'NextKeyMarker'));
    query['version-id-marker'] = textOf(doc, 'NextVersionIdMarker');
  }
}

/**
 * filesOf yields the selected files and the files in the selected folders, a page at a time.
 * @param {string} bucket
 * @param {Entry[]} selection
 * @param {AbortSignal} [signal]
 */
export async function* filesOf(bucket, selection, signal) {
  yield selection.filter((entry) => !entry.folder);

  for (const { key } of selection.filter((entry) => entry.folder)) {
    let token = '';
    do {
      const page = await listPage(bucket, key, { token, signal });
      yield page.entries;
      token = page.next;
    } while (token);
  }
}

/**
 * measure counts the files and bytes of a selection, and reports the sums after each page.
 * @param {string} bucket
 * @param {Entry[]} selection
 * @param {AbortSignal} signal
 * @param {(total: { files: number, bytes: number }) => void} report
 */
export async function measure(bucket, selection, signal, report) {
  const total = { files: 0, bytes: 0 };
  for await (const files of filesOf(bucket, selection, signal)) {
    total.files += files.length;
    total.bytes += files.reduce((sum, file) => sum + file.size, 0);
    report(total);
  }
  return total;
}

/**
 * covers reports whether a key is the given file, or is in the given folder.
 * @param {Entry} entry
 * @param {string} key
 */
export const covers = (entry, key) => entry.folder ? key.startsWith(entry.key) : key === entry.key;

/**
 * parentOf returns the folder of a file or folder.
 * @param {string} key
 */
export const parentOf = (key) => key.slice(0, key.slice(0, -1).lastIndexOf('/') + 1);
