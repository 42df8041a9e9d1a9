// The list of object versions that no replica can read.
import { el, get, table, bytes, count } from './lib.js';

const maxRows = 200;
const maxPages = 200;

// lostObjects returns a card with the lost versions, or null if none is found.
export async function lostObjects() {
  const found = new Map();
  const errors = [];
  let after = '';
  let pages = 0;
  do {
    const page = await get('ListLostObjects', { after });
    for (const o of page.objects) found.set(JSON.stringify([o.bucket, o.key, o.versionId, o.uploadId]), o);
    errors.push(...(page.errors || []));
    after = page.next;
  } while (after && found.size < maxRows && ++pages < maxPages);
  if (found.size === 0) return null;
  const version = (o) => o.uploadId ? 'unfinished upload' : `${o.versionId} (${o.isLatest ? 'current' : 'noncurrent'})`;
  const rows = [...found.keys()].sort().map((id) => found.get(id)).map((o) => [o.bucket, o.key, version(o), bytes(o.size)]);
  return el('section', { class: 'card', 'aria-label': 'Lost objects' }, el('h2', {}, 'Lost objects'),
    el('p', {}, 'No replica can read these versions. Reconnect the disk, restore a backup, or upload them again. To give them up, run ', el('code', {}, 'hangar object lost --delete'), '.'),
    table([['Bucket', 'name'], ['Key', 'name'], ['Version', 'name'], ['Size', 'number']], rows),
    Boolean(after) && el('p', { class: 'warn' }, `These are the first ${count(found.size)}. `, el('code', {}, 'hangar object lost'), ' lists all.'),
    errors.map((e) => el('p', { class: 'warn' }, 'The list may be incomplete: ' + e)));
}
