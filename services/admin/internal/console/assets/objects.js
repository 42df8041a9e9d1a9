// The file browser of a bucket: folders, uploads, and actions on several files.
import { el, fill, get, bytes, ago, form, attempt, note } from './lib.js';
import { go, link } from './route.js';
import { may } from './user.js';
import { icon } from './chart.js';
import { upload, dropped, createFolder } from './upload.js';
import { downloadZip } from './zip.js';
import { showDeleted } from './undelete.js';
import { rewind } from './rewind.js';
import { look, locks, kindOf, actions } from './look.js';
import { FileTable } from './filetable.js';
import { deleteFiles } from './deletefiles.js';
import { folderKey } from './selection.js';
import { transfer } from './move.js';
import { permissionsOf } from './permissions.js';
import { folderSize } from './search.js';
import { view } from './view.js';

// The audit log records each listing of an administrator, so the table refreshes less often than other views.
const refreshMs = 15000;

// selectionActions returns the buttons for the selected entries.
function selectionActions(folder, selection) {
  const { bucket, prefix, can } = folder;
  if (selection.length === 0) return folderSize(bucket, prefix, 'Size of this folder');

  const allowed = (action) => selection.every((entry) => can[entry.folder ? 'below' : 'on'](action, entry.key));
  const button = (text, run, style) => el('button', { class: style, onclick: () => attempt(run) }, text);
  const transferButton = (action) => button(action, () => transfer(action, folder, selection));

  const copies = allowed('GetObject') && can.writesSomewhere;
  const moves = copies && allowed('DeleteObject');
  return [allowed('GetObject') && button('Download as ZIP', () => downloadZip(folder, selection)),
    moves && selection.length === 1 && allowed('PutObject') && transferButton('Rename'), moves && transferButton('Move'), copies && transferButton('Copy'),
    allowed('DeleteObject') && button('Delete', () => deleteFiles(folder, selection), 'danger')];
}

// newFolder asks for a name, and then creates and opens the folder.
async function newFolder(id, { bucket, prefix }) {
  const created = await form('New folder', [['name', 'Name', { required: true }]], 'Create', async ({ name }) => {
    const key = prefix + folderKey(name.trim());
    if (key === prefix) throw new Error('Type a name for the folder.');
    await createFolder(bucket, key);
    return key;
  });
  if (created) go('buckets', id, 'files', created);
}

// acceptDrops passes files that are dropped on the page to send, until the signal is aborted.
function acceptDrops(area, send, signal) {
  const hasFiles = (e) => e.dataTransfer?.types.includes('Files');
  document.addEventListener('dragover', (e) => {
    if (!hasFiles(e)) return;
    e.preventDefault();
    area.classList.add('over');
  }, { signal });
  document.addEventListener('dragleave', (e) => {
    if (!e.relatedTarget) area.classList.remove('over');
  }, { signal });
  document.addEventListener('drop', async (e) => {
    if (!hasFiles(e)) return;
    e.preventDefault();
    area.classList.remove('over');
    await attempt(async () => send(await dropped(e.dataTransfer)));
  }, { signal });
}

export default async function objects(place, id, prefix, me) {
  const folders = me.folders?.[id];
  if (folders && !folders.some((f) => prefix.startsWith(f))) { go('buckets', id, 'files', folders[0]); return undefined; } // the rest is not for this key
  const info = me.kind === 'key' ? { id, globalAliases: [id] } : await get('GetBucketInfo', { id });
  const bucket = info.globalAliases[0] || info.id;
  const can = await permissionsOf(bucket);
  const writes = can.in('PutObject', prefix);
  const lists = can.on('ListBucket', '') || !writes; // without any access, the gateway's error explains why
  let asked; // whether files can be locked: only a bucket's own key has to ask
  const lockable = () => info.settings ? Boolean(info.settings.objectLock) : asked ??= locks(bucket);

  const reload = async () => {
    if (!place.isConnected || !lists) return;
    await table.reload();
    if (document.activeElement === document.body) place.querySelector('h1').focus({ preventScroll: true }); // the focused row is gone
  };
  const folder = { bucket, prefix, can, reload, neighbor: (key, step) => table.neighbor(key, step) };
  const send = (files) => files.length > 0 ? upload(bucket, prefix, files, reload) : note('There are no files to upload.', true);
  const choose = (directory) => { const i = el('input', { type: 'file', multiple: true, webkitdirectory: directory, onchange: () => send([...i.files].map((f) => ({ file: f, path: f.webkitRelativePath || f.name }))) }); i.click(); };

  const cells = (o) => {
    const name = o.key.slice(prefix.length);
    if (o.folder) return [el('span', { class: 'item' }, icon('folder'), el('a', { href: link('buckets', id, 'files', o.key) }, name)), folderSize(bucket, o.key, 'Calculate', 'Calculate the size of ' + name)];
    return [el('span', { class: 'item' }, icon(kindOf(name).icon), el('button', { class: 'plain', onclick: async () => look(folder, o, await lockable()) }, name)), bytes(o.size), ago(o.modified), actions(folder, o)];
  };
  const empty = () => [icon('up'), !writes ? el('p', {}, 'No files yet.') : [el('p', {}, lists ? 'No files yet.' : 'You may upload files here, but not list them.', ' Drop files or folders anywhere on this page.'), el('button', { class: 'first', onclick: () => choose(false) }, 'Choose files')]];
  const table = new FileTable(bucket, prefix, { cells, empty, actions: (selection) => selectionActions(folder, selection) });
  const area = lists ? table.element : el('div', { class: 'drop card empty' }, empty());

  const mayUndelete = can.below('DeleteObjectVersion', prefix) || can.below('GetObjectVersion', prefix) && can.below('PutObject', prefix);
  const parts = prefix.split('/').slice(0, -1);
  const crumb = (at, name) => !folders || folders.some((f) => at.startsWith(f)) ? el('a', { href: link('buckets', id, 'files', ...at ? [at] : []) }, name) : name;
  fill(place, el('p', { class: 'path' }, el('a', { href: link('buckets') }, 'Buckets'), ' / ', crumb('', bucket),
    parts.map((p, i) => [' / ', crumb(parts.slice(0, i + 1).join('/') + '/', p || '(no name)')])),
  el('div', { class: 'head' }, el('h1', {}, parts.at(-1) || bucket), el('span', { class: 'end row' }, me.kind !== 'key' && !prefix && el('a', { class: 'button', href: link('buckets', id) }, 'Settings'), can.below('PutObject', prefix) && el('button', { onclick: () => newFolder(id, folder) }, 'New folder'), can.on('ListBucketVersions', '') && mayUndelete && el('button', { onclick: () => attempt(() => showDeleted(folder)) }, 'Deleted files'),
  may('RewindBucket') && el('button', { onclick: () => rewind(id, bucket, prefix, reload) }, 'Rewind'), writes && [el('button', { onclick: () => choose(true) }, 'Upload a folder'), el('button', { class: 'first', onclick: () => choose(false) }, 'Upload files')])), area);

  const listeners = new AbortController();
  const leave = () => {
    listeners.abort();
    table.close();
  };
  if (writes) acceptDrops(area, send, listeners.signal);
  try {
    if (lists) await view(area, () => table.refresh(), undefined, refreshMs);
  } catch (e) {
    leave();
    throw e;
  }
  return leave;
}
