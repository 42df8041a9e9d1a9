// One file: its preview, its details, and the actions on it.
import { el, fill, replace, refusal, s3, s3URL, textOf, bytes, ago, form, change, dialog, attempt, note, named } from './lib.js';
import { me } from './user.js';
import { deleteFile } from './deletefiles.js';
import { readAttribute, stateIn } from './filestate.js';
import { transfer } from './move.js';
import { share } from './share.js';
import { history } from './versions.js';
import { parseTags, tagLines } from './text.js';
import { escapeXML, writeAttribute } from './write.js';

// kinds choose the preview, by the extension of a name or else by the stored type. HTML is shown as
// text, and SVG only in an img element, which runs no script.
const kinds = [
  { ends: /\.svg$/i, types: /^image\/svg\+xml/, icon: 'picture', shows: 'img', serve: 'image/svg+xml' },
  // Within images, audio and video, browsers detect the format from the content.
  { ends: /\.(png|jpe?g|gif|webp|avif|bmp|ico)$/i, types: /^image\//, icon: 'picture', shows: 'img', serve: 'image/png' },
  { ends: /\.(webm|ogv)$/i, types: /^video\/(webm|ogg)/, icon: 'film', shows: 'video', serve: 'video/webm' },
  { ends: /\.(mp4|mov|m4v)$/i, types: /^video\//, icon: 'film', shows: 'video', serve: 'video/mp4' },
  { ends: /\.(mp3|ogg|wav|flac|m4a|opus)$/i, types: /^audio\//, icon: 'sound', shows: 'audio', serve: 'audio/mpeg' },
  { ends: /\.pdf$/i, types: /^application\/pdf/, icon: 'file', shows: 'iframe', serve: 'application/pdf' },
  { ends: /\.(txt|md|json|ya?ml|csv|tsv|log|xml|html?|css|js|ts|go|py|rs|java|c|h|sh|toml|ini|conf|sql)$/i, types: /^text\/|^application\/(json|xml|.*\+(json|xml))/, icon: 'file', shows: 'text' },
];
export const kindOf = (name, type = '') => kinds.find((k) => k.ends.test(name)) || kinds.find((k) => k.types.test(type)) || { icon: 'file' };
const mostText = 256 * 1024;

const nameOf = (key) => key.split('/').pop();
const fileURL = (bucket, key, preview = '') => s3URL({ bucket, key }, { token: me.urlToken, preview });

// servedType is the stored type if it is of the preview's family, since Safari relies on it for media.
function servedType(kind, stored) {
  const type = stored.split(';')[0].trim().toLowerCase();
  return (kind.shows === 'audio' || kind.shows === 'video') && type.startsWith(kind.shows + '/') ? type : kind.serve;
}

// firstText returns the beginning of a file. A part of an encoded file cannot be decoded, so it reads
// such a file as a stream, and stops early.
async function firstText(bucket, key, encoding) {
  const response = await fetch(fileURL(bucket, key, 'text/plain'), { headers: encoding ? {} : { Range: `bytes=0-${mostText}` } });
  if (!response.ok) throw refusal(response, await response.text());

  const reader = response.body.getReader();
  let content = new Blob();
  while (content.size <= mostText) {
    const { value, done } = await reader.read();
    if (done) break;
    content = new Blob([content, value]);
  }
  await reader.cancel();
  return { text: await content.slice(0, mostText).text(), more: content.size > mostText };
}

function preview(bucket, o, kind, type, encoding) {
  const box = el('div', { class: 'preview' });
  const name = nameOf(o.key);
  const src = fileURL(bucket, o.key, servedType(kind, type));
  const sorry = () => fill(box, el('p', { class: 'empty' }, 'This browser cannot show the file. Choose Download.'));
  if (o.size === 0 || !kind.shows) return box;
  if (kind.shows === 'text') {
    firstText(bucket, o.key, encoding)
      .then(({ text, more }) => fill(box, el('pre', { tabindex: 0 }, document.createTextNode(text)), more && el('p', { class: 'dim small' }, `The first ${bytes(mostText)} are shown.`)))
      .catch((e) => fill(box, el('p', { class: 'empty' }, e.message)));
  } else if (kind.shows === 'img') box.append(el('img', { src, alt: name, onerror: sorry }));
  else if (kind.shows !== 'iframe') box.append(el(kind.shows, { src, controls: true, preload: 'metadata', onerror: sorry, 'aria-label': name }));
  else if (navigator.pdfViewerEnabled === false) sorry();
  else box.append(el('iframe', { src, title: name }));
  return box;
}

function encryptionOf(headers) {
  const algorithm = headers.get('x-amz-server-side-encryption');
  return algorithm === 'aws:kms' ? 'SSE-KMS with the key ' + headers.get('x-amz-server-side-encryption-aws-kms-key-id') : algorithm ? `SSE-S3 (${algorithm})` : 'none';
}

const replicationStates = { COMPLETED: 'completed', PENDING: 'pending', FAILED: 'failed', REPLICA: 'replica of an object in another store' };

// details turns the headers of a HeadObject response into [title, value] pairs.
function details(headers) {
  const withPrefix = (prefix) => [...headers].filter(([name]) => name.startsWith(prefix)).map(([name, value]) => [name.slice(prefix.length), value]);
  const checksums = withPrefix('x-amz-checksum-').filter(([name]) => name !== 'type').map(([name, value]) => `${name.toUpperCase()} ${value}`);
  const metadata = withPrefix('x-amz-meta-').map(([name, value]) => el('div', {}, `${name}: ${value}`));
  const replication = headers.get('x-amz-replication-status');
  const encoding = headers.get('x-hangar-stored-content-encoding');
  return [['Type', headers.get('x-hangar-content-type') || 'unknown'], ['Encoding', encoding && `${encoding}. A download has the stored bytes, and is not decoded.`],
    ['ETag', headers.get('etag')?.replace(/^W\/|"/g, '')], ['Checksum', checksums.join(', ') || 'none'],
    ['Metadata', metadata.length > 0 ? metadata : 'none'], ['Encryption', encryptionOf(headers)], ['Replication', replicationStates[replication] || replication || 'not replicated to another store'],
    ['Version', headers.get('x-amz-version-id')]].filter(([, value]) => value);
}

const parsed = ({ text }) => new DOMParser().parseFromString(text || '<none/>', 'text/xml').documentElement;
const tagsIn = (tagging) => [...parsed(tagging).querySelectorAll('Tag')].map((t) => ({ key: textOf(t, 'Key'), value: textOf(t, 'Value') }));

// locks says whether files of a bucket can be locked.
export const locks = (bucket) => s3({ method: 'GET', bucket, query: { 'object-lock': '' } }).then(() => true, () => false);

const lockIn = ([retention, hold]) => ({ until: textOf(parsed(retention), 'RetainUntilDate'), mode: textOf(parsed(retention), 'Mode'), hold: textOf(parsed(hold), 'Status') === 'ON' });

const locked = (l) => [l.until && `${l.mode.toLowerCase() || 'governance'} until ${l.until.slice(0, 10)}`, l.hold && 'legal hold'].filter(Boolean).join(', ') || 'no';

function editTags(bucket, o, tagging) {
  const tags = tagsIn(tagging);
  return form('Tags', [['tags', 'One tag per line, such as team=maps', { rows: 4, text: tagLines(tags).join('\n'), spellcheck: 'false' }, 'At most ten.']], 'Save', async (v) => {
    const list = parseTags(v.tags, tags).map((t) => `<Tag><Key>${escapeXML(t.key)}</Key><Value>${escapeXML(t.value)}</Value></Tag>`).join('');
    await writeAttribute({ bucket, key: o.key }, o, tagging, list && `<Tagging><TagSet>${list}</TagSet></Tagging>`);
    note(['Tags of ', named(o.key), ' changed.']);
  });
}

function editLock(bucket, o, [retention, hold]) {
  const lock = lockIn([retention, hold]);
  const target = { bucket, key: o.key };
  return form('Object Lock', [['days', 'Retention: days from now for which the file cannot be deleted', { type: 'number', min: 1 }, 'Empty: unchanged.'], ['hold', 'Legal hold', { type: 'checkbox', checked: lock.hold }, 'The file cannot be deleted until the hold is removed.']], 'Next', async (v) => {
    const until = v.days && new Date(Date.now() + v.days * 864e5).toISOString();
    if (!await change('Object Lock', locked(lock), locked({ ...lock, until: until || lock.until, hold: v.hold }))) return false;
    if (until) await writeAttribute(target, o, retention, `<Retention><Mode>${lock.mode || 'GOVERNANCE'}</Mode><RetainUntilDate>${until}</RetainUntilDate></Retention>`);
    if (v.hold !== lock.hold) await writeAttribute(target, o, hold, `<LegalHold><Status>${v.hold ? 'ON' : 'OFF'}</Status></LegalHold>`);
    note(['Object Lock of ', named(o.key), ' changed.']);
    return true;
  });
}

const mayRename = (can, key) => ['GetObject', 'PutObject', 'DeleteObject'].every((action) => can.on(action, key));
const rename = (folder, o) => attempt(() => transfer('Rename', folder, [o]));

// actions are the buttons beside a file in a list.
export function actions(folder, o) {
  const { bucket, can } = folder;
  const { key } = o;
  const button = (text, onclick, style = 'plain') => el('button', { class: style, 'aria-label': `${text} ${nameOf(key)}`, onclick }, text);

  return [can.on('GetObject', key) && [button('Download', () => el('a', { href: fileURL(bucket, key), download: true }).click()), button('Share', () => share(bucket, key))],
    mayRename(can, key) && button('Rename', () => rename(folder, o)),
    can.on('DeleteObject', key) && button('Delete', () => attempt(() => deleteFile(folder, o)), 'plain bad')];
}

// HEAD has no error body, so the status has to explain a failure.
const unreadable = { 400: 'The file cannot be read here. It may be encrypted with a customer-provided key (SSE-C).', 403: 'You have no permission to read this file.', 404: 'The file no longer exists.' };

// look opens the dialog of a file, in which the user can step through the files of the table.
export async function look(folder, first, lockable) {
  const title = el('span', {});
  const body = el('div', {});
  const buttons = el('div', { class: 'row pinned' });
  const steps = [['Previous', -1, 'ArrowLeft'], ['Next', 1, 'ArrowRight']].map(([text, step, key]) => ({ step, key, button: el('button', { 'aria-keyshortcuts': key }, text) }));
  let close;
  let wanted;

  const show = async (o) => {
    wanted = o;
    const [view, ...neighbors] = await Promise.all([fileView(folder, o, lockable, () => close(), () => show(o)), ...steps.map(({ step }) => attempt(() => folder.neighbor(o.key, step)))]);
    if (wanted !== o) return;

    fill(title, nameOf(o.key));
    replace(body, view.body);
    replace(buttons, view.buttons);
    for (const [i, { button }] of steps.entries()) {
      button.ariaDisabled = !neighbors[i]; // a disabled button would lose the focus
      button.onclick = () => {
        button.focus();
        if (neighbors[i]) show(neighbors[i]);
      };
    }
  };
  // Players and text have their own use for the arrow keys.
  const onkeydown = (e) => e.altKey || e.metaKey || e.target.matches('audio, video, pre') || steps.find(({ key }) => key === e.key)?.button.click();

  await show(first);
  await dialog(title, (closeDialog) => {
    close = closeDialog;
    return el('div', { onkeydown, tabindex: -1 }, el('div', { class: 'row steps' }, steps.map(({ button }) => button)), body, buttons);
  }, true);
}

// fileView returns the preview and details of a file, and the buttons for it. The buttons act on the
// file that it shows, which may be newer than the table's row.
async function fileView(folder, row, lockable, close, showAgain) {
  const { bucket, can } = folder;
  const { key } = row;
  const attribute = (name) => readAttribute({ bucket, key }, name).catch(({ message }) => ({ name, text: null, message }));
  const [head, tagging, ...lock] = await Promise.all([
    s3({ method: 'HEAD', bucket, key, query: { 'x-amz-checksum-mode': 'ENABLED' } }).catch((failure) => ({ failure })),
    ...['tagging', ...lockable ? ['retention', 'legal-hold'] : []].map(attribute)]);
  const o = head.failure ? row : { ...row, ...stateIn(head.headers), size: Number(head.headers.get('content-length') ?? row.size) };
  const type = head.headers?.get('x-hangar-content-type') || '';
  const kind = kindOf(nameOf(key), type);

  const changer = (label, needs, edit) => needs.some((action) => can.on(action, key)) && [' ', el('button', { class: 'plain', 'aria-label': label, onclick: () => edit().then(showAgain) }, 'Change')];
  const unknown = (attributes) => attributes.some(({ text }) => text === null) && ['cannot be read. ', attributes.find(({ message }) => message)?.message];
  const facts = el('dl', { class: 'facts' }, [['Size', bytes(o.size)], ['Modified', ago(o.modified)], ...head.failure ? [] : details(head.headers),
    ['Tags', unknown([tagging]) || [tagLines(tagsIn(tagging)).join(', ') || 'none', changer('Change tags', ['PutObjectTagging'], () => editTags(bucket, o, tagging))]],
    lockable && ['Object Lock', [unknown(lock) || locked(lockIn(lock)), changer('Change Object Lock', ['PutObjectRetention', 'PutObjectLegalHold'], () => editLock(bucket, o, lock))]],
  ].filter(Boolean).map(([title, value]) => [el('dt', {}, title), el('dd', {}, value)]));
  const remove = async () => {
    try {
      if (await deleteFile(folder, o)) close();
    } catch (error) {
      await showAgain();
      throw error;
    }
  };
  return { body: [head.failure ? el('p', { class: 'warn' }, unreadable[head.failure.status] || head.failure.message) : preview(bucket, o, kind, type, head.headers.get('x-hangar-stored-content-encoding')), facts],
    buttons: [can.on('GetObject', o.key) && [el('a', { class: 'button first', href: fileURL(bucket, o.key), download: true }, 'Download'), el('button', { onclick: () => share(bucket, o.key) }, 'Share')],
      mayRename(can, o.key) && el('button', { onclick: () => { close(); rename(folder, o); } }, 'Rename'),
      can.on('ListBucketVersions', '') && el('button', { onclick: () => { close(); attempt(() => history(folder, key)); } }, 'Versions'),
      can.on('DeleteObject', o.key) && el('button', { class: 'danger', onclick: () => attempt(remove) }, 'Delete'),
      el('button', { class: 'end', onclick: () => close() }, 'Close')] };
}
