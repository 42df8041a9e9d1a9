// The list of object versions that no replica can read.
import { el, get, table, bytes, count } from './lib.js';

const maxRows = 200;
const maxPages = 200;
// The search reads every version, so the card shows the first findings after this time.
const searchMillis = 5000;

function version(o) {
  if (o.uploadId) return 'unfinished upload';
  if (o.historyEntries) return `unknown (${count(o.historyEntries)} in the history)`;
  return `${o.versionId} (${o.isLatest ? 'current' : 'noncurrent'})`;
}

async function search() {
  const found = new Map();
  const errors = [];
  let after = '';
  let pages = 0;
  const deadline = Date.now() + searchMillis;
  do {
    const page = await get('ListLostObjects', { after });
    for (const o of page.objects) found.set(JSON.stringify([o.bucket, o.key, o.versionId, o.uploadId]), o);
    errors.push(...(page.errors || []));
    after = page.next;
  } while (after && found.size < maxRows && ++pages < maxPages && (found.size === 0 || Date.now() < deadline));
  return { objects: [...found.keys()].sort().map((id) => found.get(id)), errors, more: Boolean(after) };
}

export function lostCard({ objects, errors, more }) {
  if (objects.length === 0) return null;
  const rows = objects.map((o) => [o.bucket, o.key, version(o), bytes(o.size)]);
  return el('section', { class: 'card', 'aria-label': 'Lost objects' }, el('h2', {}, 'Lost objects'),
    el('p', {}, 'No replica can read these versions. Restore a backup, upload them again, or attach a disk that has them and run hangar recover. To give them up, run ', el('code', {}, 'hangar object lost --delete'), '.'),
    table([['Bucket', 'name'], ['Key', 'name'], ['Version', 'name'], ['Size', 'number']], rows),
    more && el('p', { class: 'warn' }, `These are the first ${count(objects.length)}. `, el('code', {}, 'hangar object lost'), ' lists all.'),
    errors.map((e) => el('p', { class: 'warn' }, 'The list may be incomplete: ' + e)));
}

// lostLoader returns the load of a view. It searches again only when the cluster reports another loss.
export function lostLoader() {
  let last = { loss: '', objects: [] };
  return async () => {
    const { problems = [] } = await get('GetClusterHealth');
    const loss = problems.filter((p) => p.name === 'lost-data').map((p) => p.message).join();
    if (loss !== last.loss) last = { loss, ...loss ? await search() : { objects: [] } };
    return last;
  };
}
