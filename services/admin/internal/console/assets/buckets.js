// Buckets: the list, and the settings of one bucket. objects.js shows its files.
import { el, fill, get, post, s3, bytes, count, ago, form, confirm, change, attempt, table, tile, copy, named, note, size, plural } from './lib.js';
import { panel, view } from './view.js';
import { go, link } from './route.js';
import { may } from './user.js';
import { icon } from './chart.js';
import { replication } from './replication.js';
import encryptionPage, { bucketEncryption } from './encryption.js';
import { notifications } from './events.js';
import { browse, bucketPage, details, mayReadFiles, ownBuckets } from './list.js';
import { deleteBucket } from './deletebucket.js';
import { settings, documents, setting, historyRule } from './settings.js';
import { newKey, secret, label } from './keys.js';
import { rewind, rewinds } from './rewind.js';
import { shell } from './text.js';
import { anonymousOf, publicTag, showRemaining } from './access.js';
import { lifecycleCard } from './lifecycle.js';
import { accessCard } from './bucketaccess.js';

export default async function buckets(place, parts, me) {
  if (parts[0] && (parts[1] === 'files' || me.kind === 'key')) {
    const page = await import('./objects.js');
    return page.default(place, parts[0], parts.slice(2).join('/'), me);
  }
  if (parts[0] === 'encryption') await encryptionPage(place); // administrators address buckets by id
  else if (parts[0]) await bucketSettings(place, parts[0], me);
  else if (me.kind === 'key') await view(place, ownBuckets, (all) => mine(all, me));
  else await view(place, ...listed('buckets', (rows) => frame(may('CreateBucket') && create, rows, purpose)));
  return undefined;
}

const nameOf = (b) => b.globalAliases[0] || b.localAliases?.[0]?.alias || b.id;
const total = (i) => i.bytes + i.noncurrentBytes + i.unfinishedMultipartUploadBytes + i.k2vBytes;
const names = (b) => [b.id, ...b.globalAliases, ...(b.localAliases || []).map((l) => l.alias)];

const frame = (make, rows, empty) => [el('div', { class: 'head' }, el('h1', {}, 'Buckets'), el('span', { class: 'end row' }, may('GetSealStatus') && el('a', { class: 'button', href: link('buckets', 'encryption') }, 'Encryption'),
  make && el('button', { class: 'first', onclick: make }, 'New bucket'))),
  rows ? el('div', { class: 'card' }, rows) : el('div', { class: 'card empty' }, icon('buckets'), el('p', {}, empty), make && el('button', { class: 'first', onclick: make }, 'Create the first bucket'))];

// mine lists the buckets that an access key may use, and the folders where it may not use all.
function mine(all, me) {
  const files = (b) => (me.folders?.[b.name] || ['']).map((f, i) => [i > 0 && ', ', el('a', { href: link('buckets', b.name, 'files', ...f ? [f] : []) }, f ? `${b.name}/${f}` : b.name)]);
  return frame(me.createBucket && createOwn, all.length > 0 && browse('my buckets', all, { first: 0, found: (b) => [b.name, ...me.folders?.[b.name] || []], none: 'No matching bucket.',
    columns: [{ title: 'Name', class: 'name', cell: files, by: (b) => b.name }, { title: 'Created', class: 'optional when', cell: (b) => b.created && ago(b.created), by: (b) => b.created }] }),
  `${me.person ? 'You have' : 'This key has'} no access to a bucket yet. The operator of the cluster can grant access.`);
}

// access says who may use a bucket, shortly.
function access(info) {
  const keys = (info.access || []).filter((p) => p.kind !== 'anonymous' && !p.inactive);
  const all = [...(info.groupGrants || []).filter((g) => !g.disabled).map((g) => ['group ', named(g.group)]), ...keys.map((k) => named(k.name))];
  return [info.settings.website && el('span', { class: 'tag' }, 'website'), ' ',
    all.slice(0, 2).map((who, i) => [i > 0 && ', ', who]), all.length > 2 && ` and ${count(all.length - 2)} more`, all.length === 0 && 'no key'];
}

const purpose = 'No bucket yet. Buckets hold files, and keys are granted access to buckets.';

// summary is the list as the overview shows it: everyday jobs begin there.
export const summary = () => panel(...listed('buckets of the overview', (rows) =>
  el('section', { class: 'card', 'aria-label': 'Buckets' }, el('div', { class: 'row' }, el('h2', {}, 'Buckets'),
    el('span', { class: 'end row' }, may('CreateKey') && el('button', { onclick: newKey }, 'New key'), may('CreateBucket') && el('button', { onclick: create }, 'New bucket'))),
  rows || el('p', { class: 'dim' }, purpose)), 5));

// listed returns the load and the render of a view of all buckets. around gets their table.
function listed(name, around, pageSize) {
  const infos = details('ListBucketsInfo', (i) => i.id);
  const load = async () => {
    const all = await get('ListBuckets');
    return [all, await infos.reload(all)];
  };
  return [load, ([all]) => around(bucketTable(name, all, infos, pageSize))];
}

// besidesObjects names the parts of a bucket's size that a listing of its objects does not show.
const besidesObjects = (i) => [[i.noncurrentBytes, 'old versions'], [i.unfinishedMultipartUploadBytes, 'uploads'], [i.k2vBytes, 'K2V items']]
  .map(([n, part]) => n > 0 && el('div', { class: 'dim small' }, `${bytes(n)} in ${part}`));

// bucketTable is the table of all buckets, or false if there are none.
function bucketTable(name, all, infos, pageSize) {
  const told = may('ListBucketsInfo');
  const of = (words) => (b) => infos.get(b.id) ? words(infos.get(b.id)) : '…';
  const number = (pick) => (b) => infos.get(b.id) && pick(infos.get(b.id));
  const quota = (i) => {
    const s = setting('maxBytes');
    const words = s.words(i.settings.maxBytes);
    return may('UpdateBucket') ? el('button', { class: 'plain', 'aria-label': `Quota of ${nameOf(i)}: ${words}`, onclick: () => edit(i, s) }, words) : words;
  };
  const columns = [{ title: 'Name', class: 'name', cell: (b) => [el('a', { href: bucketPage(b.id) }, nameOf(b)), b.public && [' ', publicTag(b)], cloneTag(b)], by: nameOf },
    ...told ? [{ title: 'Objects', class: 'number optional', cell: of((i) => count(i.objects)), by: number((i) => i.objects), learns: true },
      { title: 'Size', class: 'number', cell: of((i) => [bytes(total(i)), besidesObjects(i)]), by: number(total), learns: true },
      { title: 'Quota', class: 'number optional', cell: of(quota) },
      { title: 'Access', class: 'optional', cell: of(access) }] : [],
    { title: 'Created', class: 'optional when', cell: (b) => ago(b.created), by: (b) => b.created },
    { title: '', cell: (b) => el('a', { href: link('buckets', b.id), 'aria-label': 'Settings of ' + nameOf(b) }, 'Settings') }];
  return all.length > 0 && browse(name, all, { columns, first: 0, found: names, learn: infos.learn, none: 'No matching bucket.', pageSize });
}

const nameField = ['name', 'Name', { required: true, minlength: 3, maxlength: 63, pattern: '[a-z0-9][a-z0-9.\\-]*', spellcheck: 'false', autocapitalize: 'off' }, 'Lowercase letters, digits, dots and hyphens.'];

async function createOwn() {
  const v = await form('New bucket', [nameField], 'Create', async ({ name }) => { await s3({ method: 'PUT', bucket: name }); });
  if (!v) return;
  note(['Bucket ', named(v.name), ' created.']);
  go('buckets', v.name, 'files');
}

// warnOfLockBypass names the keys that policies or ownership let administer a new, locked bucket.
async function warnOfLockBypass(id) {
  const { access: all = [] } = await get('GetBucketInfo', { id, access: true });
  const keys = all.filter((p) => p.grants?.some((g) => g.permissions.includes('administer'))).map((p) => p.name);
  if (keys.length > 0) note(`${plural(keys.length, 'key')} can administer the bucket and may bypass its lock: ${keys.slice(0, 5).join(', ')}`, true);
}

const cloneTag = (b) => b.clone?.unfinished && el('span', { class: 'warn' }, ' unfinished clone');

async function create() {
  const keys = may('ListKeys') && may('AllowBucketKey') ? await get('ListKeys') : [];
  const v = await form('New bucket', [nameField,
    may('CreateKey') && may('AllowBucketKey') && ['make', 'Create a key for the bucket', { type: 'checkbox' }, 'To read and write. The key gets the name of the bucket, and its secret is shown next.'],
    keys.length > 0 && ['key', 'Access for an existing key', [['', 'None yet'], ...keys.filter((k) => !k.expired).map((k) => [k.id, label(k, keys)])], 'To read and write.'],
    ['history', 'Protected history: days for which the bucket can be rewound', { type: 'number', min: 1 }, 'Recommended against mistakes and ransomware, for example 30. The new key cannot erase old versions.'],
    ['versioning', 'Versioning', { type: 'checkbox' }, 'Overwritten and deleted files can be restored.'],
    ['lock', 'Object Lock: days for which new objects cannot be deleted', { type: 'number', min: 1 }, 'The new key cannot delete locked versions, so ransomware that steals it cannot either. Administrators and keys with the owner permission can. Empty for no lock.'],
    ['public', 'Public', { type: 'checkbox' }, 'Anyone can read files by their address, without a key.'],
    ['quota', 'Quota', { reads: size, placeholder: '500GB' }, 'Empty for no limit.'],
  ], 'Create', async (values) => ({ ...values, bucket: await post('CreateBucket', { globalAlias: values.name }) }));
  if (!v) return;
  const chosen = {};
  if (v.versioning || v.lock || v.history) chosen.versioning = 'Enabled';
  if (v.history) {
    chosen.lifecycle = [historyRule(Number(v.history))];
    chosen.protectedHistory = { days: Number(v.history) };
  }
  if (v.lock) chosen.objectLock = setting('objectLock').parse({ days: v.lock, mode: 'GOVERNANCE' });
  if (v.public) chosen.policy = setting('policy').parse({ folder: '' }, null, v.name);
  if (v.quota) chosen.maxBytes = v.quota;
  const { id } = v.bucket;
  let page = bucketPage(id);
  try {
    if (Object.keys(chosen).length) await post('UpdateBucket', { settings: chosen }, { id });
    const made = v.make && await post('CreateKey', { name: v.name });
    for (const accessKeyId of [made?.accessKeyId, v.key].filter(Boolean)) await post('AllowBucketKey', { bucketId: id, accessKeyId, permissions: { read: true, write: true } });
    if (made) await secret(made, v.name);
    if (v.lock && may('GetBucketInfo')) await warnOfLockBypass(id);
    note(['Bucket ', named(v.name), ' created.']);
  } catch (e) {
    note(['Bucket ', named(v.name), ' was created, but its settings or keys are incomplete: ', e.message], true);
    page = link('buckets', id);
  }
  location.hash = page;
}

// optional loads a part of a bucket's page without which its settings can still be changed.
const optional = (operation, parameters) => may(operation) && get(operation, parameters).catch((e) => ({ failure: e.message }));

async function loadBucket(id) {
  const [b, seal, targets] = await Promise.all([get('GetBucketInfo', { id, access: true }), optional('GetSealStatus'), optional('GetReplicationStatus', { bucketId: id })]);
  return { b, seal, targets };
}

async function bucketSettings(place, id, me) {
  // The card outlives each drawing of the page, because it shows the progress of a running undo.
  const rewindsCard = el('div', {});
  await view(place, () => loadBucket(id), (loaded) => one(loaded, rewindsCard, me));
  fill(rewindsCard, rewinds(id));
}

function one({ b, seal, targets }, rewindsCard, me) {
  const { id } = b;
  return [el('p', { class: 'path' }, el('a', { href: link('buckets') }, 'Buckets')),
    el('div', { class: 'head' }, el('h1', {}, nameOf(b)), publicTag(b), cloneTag(b), mayReadFiles() && el('a', { class: 'button first end', href: link('buckets', id, 'files') }, icon('folder'), 'Files'),
      may('RewindBucket') && b.settings.versioning === 'Enabled' && el('button', { onclick: () => rewind(id, nameOf(b), '') }, 'Rewind')),
    el('div', { class: 'grid' }, tile('Objects', count(b.objects), 'current versions'), tile('Size', bytes(b.bytes), 'of current versions'),
      b.settings.maxBytes && tile('Quota used', bytes(total(b)), `of ${bytes(b.settings.maxBytes)}, with old versions and incomplete uploads`), tile('Old versions', b.noncurrentVersions ? bytes(b.noncurrentBytes) : 'none', b.noncurrentVersions ? plural(b.noncurrentVersions, 'version') : ''),
      tile('Incomplete uploads', count(b.unfinishedUploads), b.unfinishedMultipartUploadBytes ? bytes(b.unfinishedMultipartUploadBytes) : '')),
    accessCard(b, nameOf(b)), configured(b), lifecycleCard(b), rewindsCard, seal && bucketEncryption(b, nameOf(b), seal), notifications(b), targets && replication(id, targets), called(b, id, me)];
}

async function save(b, title, chosen) {
  const after = await post('UpdateBucket', { settings: chosen }, { id: b.id, access: true });
  const [was, is] = [b, after].map((bucket) => anonymousOf(bucket)[0]?.grants.length || 0);
  if (is > 0 && is < was) showRemaining(anonymousOf(after));
  note([`${title} of `, named(nameOf(b)), ' changed.']);
}

// write changes a setting as JSON.
function write(b, [name, title]) {
  const now = b.settings[name] === undefined ? '' : JSON.stringify(b.settings[name], null, 2);
  const text = (t) => el('pre', {}, t || 'nothing');
  return form(title, [['value', 'JSON, as in the Admin API', { rows: 14, text: now, spellcheck: 'false', reads: (t) => t.trim() ? JSON.parse(t) : null }, 'Empty removes the setting.']], 'Next',
    async ({ value }) => Boolean(await confirm(title, [['Now:', text(now)], ['Then:', text(value === null ? '' : JSON.stringify(value, null, 2))]], 'Save')) && save(b, title, { [name]: value }));
}

// edit changes a setting by its form, after a confirmation if the change has consequences.
function edit(b, s) {
  const now = b.settings[s.name];
  if (s.simple && !s.simple(now)) return write(b, [s.name, s.title]);
  return form(`${s.title} of ${nameOf(b)}`, s.fields(now, b.settings), s.action?.(now) || (s.sure ? 'Next' : 'Save'), async (v) => {
    const then = s.parse(v, now, nameOf(b));
    const chosen = { ...s.with?.(v, b.settings), [s.name]: then };
    if (s.sure && !await change(s.title, s.words(now, b.settings), s.words(then, { ...b.settings, ...chosen }), s.sure(then))) return false;
    return save(b, s.title, chosen);
  }, s.warning && el('p', { class: 'warn' }, s.warning));
}

// configured are the settings of a bucket.
function configured(b) {
  const mayChange = may('UpdateBucket');
  return el('section', { class: 'card' }, el('h2', {}, 'Settings'), table([['Setting'], ['Value', 'name narrow'], ['']], settings.map((s) => [s.title, s.words(b.settings[s.name], b.settings, b), mayChange && el('button', { class: 'plain', 'aria-label': 'Change ' + s.title, onclick: () => edit(b, s) }, 'Change')])),
    mayChange && el('details', {}, el('summary', { class: 'dim small' }, 'Edit as JSON'), el('div', { class: 'row' }, documents.map((d) => el('button', { onclick: () => write(b, d) }, d[1])))));
}

// called are the names of a bucket, and its end.
function called(b, id, me) {
  const alias = async (operation, name, done) => {
    await post(operation, { bucketId: id, globalAlias: name });
    note(['Alias ', named(name), done]);
  };
  const add = () => form('New alias', [nameField], 'Add', (v) => alias('AddBucketAlias', v.name, ' added.'));
  const remove = () => form('Remove an alias', [['name', 'Alias', b.globalAliases.map((n) => [n, n])]], 'Next',
    async (v) => Boolean(await confirm('Remove the alias?', [['Clients no longer find the bucket as ', named(v.name), '.']], 'Remove', true)) && alias('RemoveBucketAlias', v.name, ' removed.'));
  const drop = async () => {
    if (await confirm('Delete incomplete multipart uploads?', ['Uploads that began more than a day ago are deleted, even if a client still sends parts.'], 'Delete')) {
      const { uploadsDeleted: n } = await post('CleanupIncompleteUploads', { bucketId: id, olderThanSecs: 86400 });
      note(n > 0 ? `${plural(n, 'incomplete upload')} deleted.` : 'Nothing was deleted: no incomplete upload is older than a day.');
    }
  };
  const end = () => attempt(() => deleteBucket(id, nameOf(b)));
  return el('section', { class: 'card' }, el('h2', {}, 'Names and address'), el('dl', { class: 'facts' }, el('dt', {}, 'Aliases'), el('dd', {}, b.globalAliases.join(', ') || 'no global alias'), el('dt', {}, 'Address'), el('dd', {}, `${me.s3}/${nameOf(b)}`), el('dt', {}, 'ID'), el('dd', {}, b.id), el('dt', {}, 'Created'), el('dd', {}, ago(b.created))),
    el('div', { class: 'row' }, copy(shell`aws --endpoint-url ${me.s3} s3 ls s3://${nameOf(b)}/`, 'Copy an aws command'), may('AddBucketAlias') && el('button', { onclick: add }, 'Add an alias'), may('RemoveBucketAlias') && b.globalAliases.length > 1 && el('button', { onclick: remove }, 'Remove an alias'),
      may('CleanupIncompleteUploads') && b.unfinishedUploads > 0 && el('button', { onclick: () => attempt(drop) }, 'Delete incomplete uploads'), may('DeleteBucket') && el('button', { class: 'danger end', onclick: end }, 'Delete bucket')));
}
