// One file: what it looks like, and what can be done with it.
import { el, fill, get, s3, sign, xml, textOf, bytes, ago, form, confirm, change, dialog, attempt, copy, named } from './lib.js';
import { may, me } from './app.js';
import { history } from './versions.js';

// kinds by the end of a name. A type is forced where a browser would else run what it gets.
const kinds = [
  { ends: /\.(png|jpe?g|gif|webp|avif|bmp|ico|svg)$/i, icon: 'picture', shows: 'img' }, { ends: /\.(mp4|webm|mov|m4v|ogv)$/i, icon: 'film', shows: 'video' }, { ends: /\.(mp3|ogg|wav|flac|m4a|opus)$/i, icon: 'sound', shows: 'audio' },
  { ends: /\.pdf$/i, icon: 'file', shows: 'iframe', type: 'application/pdf' }, { ends: /\.(txt|md|json|ya?ml|csv|tsv|log|xml|html?|css|js|ts|go|py|rs|java|c|h|sh|toml|ini|conf|sql)$/i, icon: 'file', shows: 'text' },
];
export const kindOf = (name) => kinds.find((k) => k.ends.test(name)) || { icon: 'file' };
const mostText = 256 * 1024;

function preview(name, kind, link) {
  const box = el('div', { class: 'preview' });
  const sorry = () => fill(box, el('p', { class: 'empty' }, 'This browser cannot show the file. Choose Download.'));
  if (kind.shows === 'text') {
    fetch(link, { headers: { Range: `bytes=0-${mostText - 1}` } }).then(async (r) => { if (r.ok) box.append(el('pre', { tabindex: 0 }, document.createTextNode(await r.text()))); }).catch(() => null); // an empty file has no range
  } else if (kind.shows === 'img') box.append(el('img', { src: link, alt: name, onerror: sorry }));
  else if (kind.shows === 'iframe') box.append(el('iframe', { src: link, title: name }));
  else if (kind.shows) box.append(el(kind.shows, { src: link, controls: true, preload: 'metadata', onerror: sorry, 'aria-label': name }));
  return box;
}

const escape = (t) => t.replace(/[&<>]/g, (c) => ({ '&': '&amp;', '<': '&lt;', '>': '&gt;' })[c]);
const none = () => null; // S3 answers with an error where nothing is set

async function tagsOf(bucket, key) {
  const doc = await s3({ method: 'GET', bucket, key, query: { tagging: '' } }).then(xml).catch(none);
  return doc ? [...doc.querySelectorAll('Tag')].map((t) => `${textOf(t, 'Key')}=${textOf(t, 'Value')}`) : [];
}

// locks says whether files of a bucket can be locked.
export const locks = (bucket) => s3({ method: 'GET', bucket, query: { 'object-lock': '' } }).then(() => true, () => false);

async function lockOf(bucket, key) {
  const [until, hold] = await Promise.all([s3({ method: 'GET', bucket, key, query: { retention: '' } }).then(xml).catch(none), s3({ method: 'GET', bucket, key, query: { 'legal-hold': '' } }).then(xml).catch(none)]);
  return { until: until?.querySelector('RetainUntilDate')?.textContent, mode: until?.querySelector('Mode')?.textContent, hold: hold?.querySelector('Status')?.textContent === 'ON' };
}

const locked = (l) => [l.until && `${l.mode?.toLowerCase() || 'governance'} until ${l.until.slice(0, 10)}`, l.hold && 'legal hold'].filter(Boolean).join(', ') || 'no';

async function editTags(bucket, key, tags) {
  const v = await form('Tags', [['tags', 'One tag per line, such as team=maps', { rows: 4, text: tags.join('\n'), spellcheck: 'false' }, 'At most ten.']], 'Save');
  if (!v) return false;
  const then = v.tags.split('\n').map((l) => l.trim()).filter(Boolean);
  const body = `<Tagging><TagSet>${then.map((t) => `<Tag><Key>${escape(t.split('=')[0].trim())}</Key><Value>${escape(t.split('=').slice(1).join('=').trim())}</Value></Tag>`).join('')}</TagSet></Tagging>`;
  return attempt(() => s3(then.length ? { method: 'PUT', bucket, key, query: { tagging: '' } } : { method: 'DELETE', bucket, key, query: { tagging: '' } }, then.length ? { body } : {}), ['Tags of ', named(key), ' changed.']);
}

async function editLock(bucket, key, lock) {
  const v = await form('Object Lock', [['days', 'Retention: days from now for which the file cannot be deleted', { type: 'number', min: 1 }, 'Empty: unchanged.'], ['hold', 'Legal hold', { type: 'checkbox', checked: lock.hold }, 'The file cannot be deleted until somebody lifts the hold.']], 'Next');
  if (!v) return false;
  const until = v.days && new Date(Date.now() + v.days * 864e5).toISOString();
  if (!await change('Object Lock', locked(lock), locked({ ...lock, until: until || lock.until, hold: v.hold }))) return false;
  return attempt(async () => {
    if (until) await s3({ method: 'PUT', bucket, key, query: { retention: '' } }, { body: `<Retention><Mode>${lock.mode || 'GOVERNANCE'}</Mode><RetainUntilDate>${until}</RetainUntilDate></Retention>` });
    if (v.hold !== lock.hold) await s3({ method: 'PUT', bucket, key, query: { 'legal-hold': '' } }, { body: `<LegalHold><Status>${v.hold ? 'ON' : 'OFF'}</Status></LegalHold>` });
    return true;
  }, ['Object Lock of ', named(key), ' changed.']);
}

const nameOf = (key) => key.split('/').pop();
const attachment = (bucket, key) => ({ method: 'GET', bucket, key, query: { 'response-content-disposition': `attachment; filename*=UTF-8''${encodeURIComponent(nameOf(key))}` } });

const download = (bucket, key) => attempt(async () => el('a', { href: (await sign(attachment(bucket, key)))[0] }).click());

// remove deletes a file after asking, and says whether the file is gone.
const remove = async (bucket, key) => await confirm('Delete the file?', [named(key)], 'Delete', true) && attempt(() => s3({ method: 'DELETE', bucket, key }), [named(nameOf(key)), ' deleted.']);

// actions are the buttons beside a file in a list.
export const actions = (bucket, key, again) => [['Download', () => download(bucket, key)], ['Share', () => share(bucket, key)], ['Delete', async () => { if (await remove(bucket, key)) again(); }, 'plain bad']]
  .map(([text, onclick, style = 'plain']) => el('button', { class: style, 'aria-label': `${text} ${nameOf(key)}`, onclick }, text));

// look shows one object. In a frame Escape would not reach this page, so nobody begins there.
export async function look(bucket, o, again, lockable) {
  const name = nameOf(o.key);
  const kind = kindOf(name);
  const links = await attempt(() => sign({ method: 'GET', bucket, key: o.key, query: kind.type ? { 'response-content-type': kind.type } : {} }, attachment(bucket, o.key)));
  if (!links) return;
  const facts = el('dl', { class: 'facts' });
  const learn = async () => {
    const [tags, lock] = await Promise.all([tagsOf(bucket, o.key), lockable && lockOf(bucket, o.key)]);
    fill(facts, el('dt', {}, 'Size'), el('dd', {}, bytes(o.size)), el('dt', {}, 'Modified'), el('dd', {}, ago(o.modified)),
      el('dt', {}, 'Tags'), el('dd', {}, tags.join(', ') || 'none', ' ', el('button', { class: 'plain', 'aria-label': 'Change tags', onclick: async () => { if (await editTags(bucket, o.key, tags)) learn(); } }, 'Change')),
      lock && [el('dt', {}, 'Object Lock'), el('dd', {}, locked(lock), ' ', el('button', { class: 'plain', 'aria-label': 'Change Object Lock', onclick: async () => { if (await editLock(bucket, o.key, lock)) learn(); } }, 'Change'))]);
  };
  learn();
  await dialog(name, (close) => [preview(name, kind, links[0]), facts,
    el('div', { class: 'row' }, el('a', { class: 'button first', href: links[1] }, 'Download'), el('button', { onclick: () => share(bucket, o.key) }, 'Share'),
      el('button', { onclick: () => { close(); history(bucket, o.key, again); } }, 'Versions'),
      el('button', { class: 'danger', onclick: async () => { if (await remove(bucket, o.key)) { close(); again(); } } }, 'Delete'), el('button', { class: 'end', autofocus: kind.shows === 'iframe', onclick: () => close() }, 'Close'))], true);
}

// keyOf is the access key that signed a link.
const keyOf = (link) => new URL(link).searchParams.get('X-Amz-Credential').split('/')[0];

async function nameOfKey(id) {
  if (me.kind === 'key') return me.name;
  const k = may('GetKeyInfo') && await get('GetKeyInfo', { id }).catch(none);
  return k?.name || id;
}

// share makes a link by which anybody can download a file, at the address that others reach.
async function share(bucket, key) {
  const lasts = el('select', {}, [['3600', 'an hour'], ['86400', 'a day'], ['604800', 'a week']].map(([v, t]) => el('option', { value: v, selected: v === '86400' }, t)));
  const endpoint = el('input', { value: me.sharedS3 || me.s3, spellcheck: 'false', autocapitalize: 'off', inputmode: 'url' });
  const shown = el('pre', { tabindex: 0 });
  const says = el('p', { class: 'dim', 'aria-live': 'polite' });
  let made = '';
  const draw = async () => {
    try {
      [made] = await sign({ method: 'GET', bucket, key, seconds: Number(lasts.value), endpoint: endpoint.value.trim() });
      fill(shown, made);
      fill(says, 'Anyone with this link can download the file. The link expires ', ago(Date.now() + 1000 * lasts.value), ', or earlier if the signing key, ', named(await nameOfKey(keyOf(made))), ', is deleted or loses access.');
    } catch (e) {
      made = '';
      fill(shown);
      fill(says, el('span', { class: 'bad' }, e.message));
    }
  };
  for (const i of [lasts, endpoint]) i.addEventListener('change', draw);
  await draw();
  await dialog('Share a link', (close) => [shown, says, el('label', {}, 'Valid for', lasts), el('label', {}, 'Address of S3', endpoint, el('span', { class: 'hint' }, me.sharedS3 ? 'The address at which others reach S3.' : 'S3 serves this machine alone: others cannot open the link. Set HANGAR_S3_ADDR=:3900 to serve other machines.')),
    el('div', { class: 'row' }, copy(() => made, 'Copy the link'), el('button', { class: 'first', onclick: () => close() }, 'Done'))]);
}
