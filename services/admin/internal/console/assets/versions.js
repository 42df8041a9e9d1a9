// Old versions and deleted files of a versioned bucket, and how to restore them.
import { el, fill, s3, s3Result, s3URL, xml, textOf, bytes, plural, dialog, attempt, named } from './lib.js';
import { startTransfer } from './transferlist.js';
import { me } from './user.js';

const pageSize = 500;

// dateTime is exact to the second, so that a time for a rewind can be chosen from it.
export const dateTime = (time) => new Date(time).toLocaleString('en', { dateStyle: 'medium', timeStyle: 'long', hourCycle: 'h23' });

// list calls each with what S3 says of every version under a prefix, page by page; it
// stops when each returns false.
async function list(bucket, prefix, each) {
  const query = { versions: '', prefix, 'max-keys': String(pageSize), 'encoding-type': 'url' };
  for (;;) {
    const doc = (await xml(await s3({ method: 'GET', bucket, query }))).documentElement;
    const decode = (t) => decodeURIComponent(t.replaceAll('+', ' '));
    for (const v of doc.children) {
      if (v.localName !== 'Version' && v.localName !== 'DeleteMarker') continue;
      const found = { key: decode(textOf(v, 'Key')), id: textOf(v, 'VersionId'), marker: v.localName === 'DeleteMarker',
        latest: textOf(v, 'IsLatest') === 'true', size: Number(textOf(v, 'Size')), modified: textOf(v, 'LastModified') };
      if (await each(found) === false) return;
    }
    if (textOf(doc, 'IsTruncated') !== 'true') return;
    query['key-marker'] = decode(textOf(doc, 'NextKeyMarker'));
    query['version-id-marker'] = textOf(doc, 'NextVersionIdMarker');
  }
}

const path = (bucket, key) => '/' + [bucket, ...key.split('/')].map(encodeURIComponent).join('/');

// history shows the versions of one object. The one that is brought back becomes a new one,
// so that nothing is lost by it.
export async function history({ bucket, can, reload: again }, key) {
  const all = [];
  const ok = await attempt(async () => {
    await list(bucket, key, (v) => { if (v.key === key) all.push(v); return v.key === key && all.length < pageSize; });
    return true;
  });
  if (!ok) return;
  const back = async (v, close) => {
    const done = await attempt(() => s3Result({ method: 'PUT', bucket, key, query: { 'x-amz-copy-source': `${path(bucket, key)}?versionId=${v.id}` } }), ['The version of ', named(key), ` from ${dateTime(v.modified)} is restored.`]);
    if (done) { close(); again(); }
  };
  const row = (v, close) => el('tr', {}, el('td', {}, dateTime(v.modified)), el('td', { class: 'number' }, v.marker ? 'deleted' : bytes(v.size)),
    el('td', {}, !v.marker && can.on('GetObjectVersion', key) && el('a', { href: s3URL({ bucket, key, query: { versionId: v.id } }, { token: me.urlToken }), download: true }, 'Download')),
    el('td', {}, v.latest ? 'current' : !v.marker && can.on('PutObject', key) && el('button', { class: 'plain', onclick: () => back(v, close) }, 'Restore')));
  await dialog('Versions', (close) => [
    el('div', { class: 'wide' }, el('table', {}, el('tbody', {}, all.map((v) => row(v, close))))),
    el('p', { class: 'dim' }, all.length < 2 && 'The file has no older version. Buckets keep old versions once Versioning is on.', all.length === pageSize && `The newest ${pageSize} versions are shown.`),
    el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Done'))]);
}

// listDeleted calls each with the deleted files under a prefix, and the ids of the delete markers
// above their newest content, until each returns false.
function listDeleted(bucket, prefix, each) {
  let file = null;
  return list(bucket, prefix, (v) => {
    if (v.latest) file = v.marker ? { ...v, markers: [] } : null;
    if (file?.key !== v.key) return true;
    if (v.marker) return file.markers.push(v.id);
    const found = { ...file, content: v.id };
    file = null;
    return each(found);
  });
}

// undelete removes the newest marker last, so that an interrupted restore leaves the file deleted.
// A user who may not remove markers, as in a protected history, copies the last content instead.
async function undelete(bucket, file) {
  try {
    for (const versionId of file.markers.toReversed()) await s3({ method: 'DELETE', bucket, key: file.key, query: { versionId } });
  } catch (e) {
    if (e.status !== 403) throw e;
    await s3Result({ method: 'PUT', bucket, key: file.key, query: { 'x-amz-copy-source': `${path(bucket, file.key)}?versionId=${file.content}` } }, { headers: { 'If-None-Match': '*' } });
  }
}

// undeleteAll restores every deleted file under a prefix.
const undeleteAll = (bucket, prefix, refresh) => startTransfer({
  title: `Restore the deleted files in ${bucket}/${prefix}`,
  verb: 'restored',
  refresh,
  async list(signal, show) {
    const files = [];
    await listDeleted(bucket, prefix, (file) => {
      signal.throwIfAborted();
      files.push(file);
      show(`Counting: ${plural(files.length, 'file')}`);
    });
    return files;
  },
  process: (file) => undelete(bucket, file).then(() => true),
});

// deleted shows the deleted files under a prefix that can be restored.
export async function deleted(bucket, prefix, again) {
  const gone = [];
  if (!await attempt(() => listDeleted(bucket, prefix, (file) => gone.push(file) < pageSize).then(() => true))) return;
  const restoreAll = (close) => {
    close();
    undeleteAll(bucket, prefix, again);
  };
  const back = async (file, row) => {
    const done = await attempt(() => undelete(bucket, file).then(() => true), [named(file.key), ' restored.']);
    if (done) {
      const list = row?.closest('dialog');
      row?.remove();
      list?.querySelector('button').focus(); // the next file, or the way out
      again();
    }
  };
  await dialog('Deleted files', (close) => [
    el('div', { class: 'wide' }, el('table', {}, el('tbody', {}, gone.map((v) => {
      const row = el('tr', {});
      return fill(row, el('td', { class: 'name' }, v.key.slice(prefix.length)), el('td', {}, dateTime(v.modified)),
        el('td', {}, el('button', { class: 'plain', onclick: () => back(v, row) }, 'Restore')));
    })))),
    el('p', { class: 'dim' }, gone.length === 0 ? 'No deleted file can be restored here. Buckets keep deleted files once Versioning is on.' : gone.length === pageSize ? `The first ${pageSize} deleted files are shown. Restore all also restores the others.` : ''),
    el('div', { class: 'row' }, gone.length > 1 && el('button', { onclick: () => restoreAll(close) }, 'Restore all'), el('button', { class: 'first', onclick: () => close() }, 'Done'))]);
}
