// The file browser of a bucket: folders, uploads, and actions on several files.
import { el, fill, get, s3, xml, textOf, bytes, count, plural, ago, form, confirm, attempt } from './lib.js';
import { go, link, may } from './app.js';
import { icon } from './chart.js';
import { upload, dropped } from './upload.js';
import { mayWriteFiles } from './list.js';
import { pack } from './zip.js';
import { deleted } from './versions.js';
import { rewind } from './rewind.js';
import { look, locks, kindOf, actions } from './look.js';

const pageSize = 200;
const mostAtOnce = 20000; // files that are deleted, or packed, by one order
const deletesAtOnce = 4;

const decode = (t) => decodeURIComponent(t.replaceAll('+', ' '));

// page lists what begins with a prefix: folders and files where there is a delimiter.
async function page(bucket, prefix, delimiter, token) {
  const query = { 'list-type': '2', prefix, 'max-keys': String(delimiter ? pageSize : 1000), 'encoding-type': 'url' };
  if (delimiter) query.delimiter = delimiter;
  if (token) query['continuation-token'] = token;
  const doc = (await xml(await s3({ method: 'GET', bucket, query }))).documentElement;
  return {
    folders: [...doc.querySelectorAll('CommonPrefixes > Prefix')].map((p) => decode(p.textContent)),
    files: [...doc.querySelectorAll('Contents')].map((c) => ({ key: decode(textOf(c, 'Key')), size: Number(textOf(c, 'Size')), modified: textOf(c, 'LastModified') })),
    next: textOf(doc, 'IsTruncated') === 'true' ? textOf(doc, 'NextContinuationToken') : '',
  };
}

// all are the files that were chosen, those in chosen folders included.
async function all(bucket, chosen) {
  const files = chosen.filter((o) => !o.folder);
  for (const { key } of chosen.filter((o) => o.folder)) {
    let next;
    do {
      const p = await page(bucket, key, '', next);
      files.push(...p.files);
      next = p.next;
      if (files.length > mostAtOnce) throw new Error(`More than ${count(mostAtOnce)} files are selected. Use aws s3 with --recursive.`);
    } while (next);
  }
  return files;
}

async function removeAll(bucket, files) {
  const left = [...files];
  const worker = async () => { while (left.length) await s3({ method: 'DELETE', bucket, key: left.pop().key }); };
  await Promise.all(Array.from({ length: deletesAtOnce }, worker));
}

export default async function objects(place, id, prefix, me) {
  const folders = me.folders?.[id];
  if (folders && !folders.some((f) => prefix.startsWith(f))) { go('buckets', id, 'files', folders[0]); return undefined; } // the rest is not for this key
  const info = me.kind === 'key' ? { id, globalAliases: [id] } : await get('GetBucketInfo', { id });
  const bucket = info.globalAliases[0] || info.id;
  const writes = mayWriteFiles();
  const chosen = new Map();
  const rows = el('tbody', {});
  const more = el('button', { hidden: true, onclick: () => attempt(load) }, 'Show more');
  const end = new IntersectionObserver(([e]) => { if (e.isIntersecting && !more.hidden) more.click(); }, { rootMargin: '600px' }); // whoever scrolls need not press it
  const picked = el('div', { class: 'row' });
  const every = el('input', { type: 'checkbox', 'aria-label': 'Select all that are shown', onchange: () => { for (const b of rows.querySelectorAll('input')) if (b.checked !== every.checked) b.click(); } });
  const nothing = el('div', { class: 'empty', hidden: true });
  const list = el('div', { class: 'wide' }, el('table', {}, el('thead', {}, el('tr', {}, el('th', { class: 'pick' }, every), el('th', { scope: 'col' }, 'Name'), el('th', { scope: 'col', class: 'number' }, 'Size'), el('th', { scope: 'col', class: 'optional number' }, 'Modified'), el('th', { scope: 'col', class: 'optional' }, el('span', { class: 'hide' }, 'Actions')))), rows));
  let next = '';
  let search = '';
  let turn = 0;
  let timer;
  let asked; // whether files can be locked: only a bucket's own key has to ask
  const lockable = () => info.settings ? Boolean(info.settings.objectLock) : asked ??= locks(bucket);

  const pick = () => fill(picked, chosen.size > 0 && [el('strong', { 'aria-live': 'polite' }, chosen.size + ' selected'), el('button', { onclick: archive }, 'Download as ZIP'), writes && el('button', { class: 'danger', onclick: remove }, 'Delete')]);
  const row = (o, name, what, size, when, buttons) => rows.append(el('tr', {}, el('td', { class: 'pick' }, el('input', { type: 'checkbox', 'aria-label': 'Select ' + name, onchange: (e) => { if (e.target.checked) chosen.set(o.key, o); else chosen.delete(o.key); pick(); } })),
    el('td', { class: 'name' }, what), el('td', { class: 'number' }, size), el('td', { class: 'optional number dim' }, when), el('td', { class: 'optional does' }, buttons)));

  const load = async () => {
    const mine = turn;
    more.hidden = true; // a second press would show the same page again
    const p = await page(bucket, prefix + search, '/', next).catch((e) => { more.hidden = !next; throw e; });
    if (mine !== turn) return;
    for (const f of p.folders) row({ key: f, folder: true }, f.slice(prefix.length), el('span', { class: 'item' }, icon('folder'), el('a', { href: link('buckets', id, 'files', f) }, f.slice(prefix.length))), '', '');
    for (const o of p.files.filter((f) => f.key !== prefix)) {
      const name = o.key.slice(prefix.length);
      row(o, name, el('span', { class: 'item' }, icon(kindOf(name).icon), el('button', { class: 'plain', onclick: async () => look(bucket, o, again, await lockable()) }, name)), bytes(o.size), ago(o.modified), actions(bucket, o.key, again));
    }
    next = p.next;
    more.hidden = !next;
    nothing.hidden = rows.childElementCount > 0;
    list.hidden = !nothing.hidden;
    fill(nothing, icon('up'), search ? el('p', {}, 'No name in this folder begins with this text.') : !writes ? el('p', {}, 'No files yet.') : [el('p', {}, 'No files yet. Drop files or folders anywhere on this page.'), el('button', { class: 'first', onclick: () => choose(false) }, 'Choose files')]);
  };
  const again = async () => { turn++; next = ''; fill(rows); chosen.clear(); every.checked = false; pick(); await load();
    if (document.activeElement === document.body) place.querySelector('h1').focus({ preventScroll: true }); // what somebody was on is gone
  };

  const remove = () => attempt(async () => {
    const files = await all(bucket, [...chosen.values()]);
    if (!await confirm(`Delete ${plural(files.length, 'file')}?`, files.slice(0, 10).map((o) => o.key).concat(files.length > 10 ? `and ${count(files.length - 10)} more, ${bytes(files.reduce((n, o) => n + o.size, 0))} in all` : []), 'Delete', true)) return;
    await attempt(() => removeAll(bucket, files), `${plural(files.length, 'file')} deleted.`);
    await again();
  });
  const archive = () => attempt(async () => pack((await all(bucket, [...chosen.values()])).map((o) => ({ ...o, name: o.key.slice(prefix.length) })), bucket));
  const send = async (files) => { if (files.length && await upload(bucket, prefix, files) && place.isConnected) attempt(again); };
  const choose = (folder) => { const i = el('input', { type: 'file', multiple: true, webkitdirectory: folder, onchange: () => send([...i.files].map((f) => ({ file: f, path: f.webkitRelativePath || f.name }))) }); i.click(); };

  const area = el('div', { class: 'drop card' }, el('div', { class: 'tools' }, el('input', { type: 'search', placeholder: 'Name begins with', 'aria-label': 'Search by the beginning of the name', oninput: (e) => { search = e.target.value; clearTimeout(timer); timer = setTimeout(() => attempt(again), 250); } }), picked), list, nothing, more);
  const over = (e) => { if (e.dataTransfer?.types.includes('Files')) { e.preventDefault(); area.classList.add('over'); } };
  const out = (e) => { if (!e.relatedTarget) area.classList.remove('over'); };
  const drop = async (e) => { if (!e.dataTransfer?.types.includes('Files')) return; e.preventDefault(); area.classList.remove('over'); send(await dropped(e.dataTransfer)); };
  document.addEventListener('dragover', over);
  document.addEventListener('dragleave', out);
  document.addEventListener('drop', drop);

  const parts = prefix.split('/').slice(0, -1);
  const crumb = (at, name) => !folders || folders.some((f) => at.startsWith(f)) ? el('a', { href: link('buckets', id, 'files', ...at ? [at] : []) }, name) : name;
  fill(place, el('p', { class: 'path' }, el('a', { href: link('buckets') }, 'Buckets'), ' / ', crumb('', bucket),
    parts.map((p, i) => [' / ', crumb(parts.slice(0, i + 1).join('/') + '/', p || '(no name)')])),
  el('div', { class: 'head' }, el('h1', {}, parts.at(-1) || bucket), el('span', { class: 'end row' }, me.kind !== 'key' && !prefix && el('a', { class: 'button', href: link('buckets', id) }, 'Settings'), writes && el('button', { onclick: async () => {
    const v = await form('New folder', [['name', 'Name', { required: true }, 'A folder exists as long as it holds a file.']], 'Open');
    if (v) go('buckets', id, 'files', prefix + v.name.replace(/\/+$/, '') + '/');
  } }, 'New folder'), el('button', { onclick: () => deleted(bucket, prefix, again) }, 'Deleted files'), me.kind !== 'key' && may('RewindBucket') && el('button', { onclick: () => rewind(id, bucket, prefix, again) }, 'Rewind'), writes && [el('button', { onclick: () => choose(true) }, 'Upload a folder'), el('button', { class: 'first', onclick: () => choose(false) }, 'Upload files')])), area);
  await load();
  end.observe(more);
  return () => { end.disconnect(); document.removeEventListener('dragover', over); document.removeEventListener('dragleave', out); document.removeEventListener('drop', drop); };
}
