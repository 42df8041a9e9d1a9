// Access keys, and what they may do.
import { el, get, post, ago, form, confirm, snippets, attempt, copy, note, named } from './lib.js';
import { view } from './view.js';
import { go, link } from './route.js';
import { may, me } from './user.js';
import { icon } from './chart.js';
import { browse, bucketPage, details } from './list.js';
import { policyFolder } from './settings.js';
import { shell } from './text.js';
import { grantLines, lastUsed } from './access.js';

export default async function keys(place, [id]) {
  if (id) await view(place, () => get('GetKeyInfo', { id, access: true }), one);
  else await list(place);
}

const nameOf = (k) => k.name || k.accessKeyId || k.id;

// label tells keys apart that have the same name.
export const label = (k, all) => !k.name ? k.id : all.some((o) => o.id !== k.id && o.name === k.name) ? `${k.name} (${k.id})` : k.name;

const expired = (k) => k.expiration && (k.disabled ? new Date(k.expiration) <= Date.now() : k.expired);
const ends = (k) => expired(k) ? el('span', { class: 'tag bad' }, 'expired') : k.expiration ? ago(k.expiration) : 'never';
const disabledTag = (k) => k.disabled && [' ', el('span', { class: 'tag bad' }, 'disabled')];
const usable = (k) => k.access || [];
const access = (b) => (b.principals[0].grants || []).map((g) => g.summary).join('; ') || 'none';

// folderOf returns a folder of a bucket whose files the key may use, or '' for the whole bucket. Listing
// does not count, because a condition limits it to the folder.
const folderOf = (b) => (b?.principals[0].grants || []).filter((g) => g.permissions.includes('read') || g.permissions.includes('write')).flatMap((g) => g.prefixes || []).sort()[0] || '';

function list(place) {
  const infos = details('ListKeysInfo', (i) => i.accessKeyId);
  const load = async () => {
    const all = (await get('ListKeys', { access: true })).filter((k) => !k.personId || !may('ListPeople')); // the People page has the others
    return [all, await infos.reload(all)];
  };
  return view(place, load, ([all]) => keyList(all, infos));
}

function keyList(all, infos) {
  const told = may('ListKeysInfo');
  const accessOf = (k) => {
    const i = infos.get(k.id);
    if (!i) return '…';
    const buckets = usable(i);
    const most = 3;
    return [buckets.slice(0, most).map((b, n) => [n > 0 && '; ', named(b.name), ` (${access(b)})`]), buckets.length > most && ` and ${buckets.length - most} more`,
      i.permissions.createBucket && [buckets.length > 0 && '; ', 'creates buckets'], !buckets.length && !i.permissions.createBucket && 'none'];
  };
  const columns = [{ title: 'Name', class: 'name narrow', cell: (k) => [el('a', { href: link('keys', k.id) }, nameOf(k)), disabledTag(k)], by: nameOf }, ...told ? [{ title: 'Access', class: 'name narrow', cell: accessOf }] : [],
    { title: 'ID', class: 'optional', cell: (k) => k.id, by: (k) => k.id }, { title: 'Last used', class: 'optional when', cell: (k) => lastUsed(k.lastUse, k.lastUse?.time), by: (k) => k.lastUse?.time || '' }, { title: 'Expires', class: 'optional when', cell: ends, by: (k) => k.expiration || '9' },
    ...may('DeleteKey') ? [{ title: '', class: 'does', cell: (k) => el('button', { class: 'plain bad', 'aria-label': 'Delete ' + label(k, all), onclick: () => remove(k.id, label(k, all)) }, 'Delete') }] : []];
  return [el('div', { class: 'head' }, el('h1', {}, 'Keys'), may('CreateKey') && el('button', { class: 'first end', onclick: newKey }, 'New key')),
    all.length === 0 ? el('div', { class: 'card empty' }, icon('keys'), el('p', {}, 'Applications and people use buckets with an access key. Give each its own key, so that you can revoke one at a time.'))
      : el('div', { class: 'card' }, browse('keys', all, { columns, first: 0, found: (k) => [k.name, k.id], learn: infos.learn, none: 'No matching key.' }))];
}

export const newKey = () => attempt(async () => {
  const page = location.hash;
  const k = await create();
  if (k && location.hash === page) go('keys', k.accessKeyId); // whoever went to another page stays there
});

// stillPublic names the buckets that need no key, for the confirmation of a revocation.
async function stillPublic() {
  const names = (may('ListBuckets') ? await get('ListBuckets') : []).filter((b) => b.public).map((b) => b.globalAliases[0] || b.id);
  return names.length > 0 && `Public buckets stay accessible without a key: ${names.slice(0, 5).join(', ')}${names.length > 5 ? ' and more' : ''}.`;
}

// remove deletes a key after asking, and says whether the key is gone.
async function remove(id, name) {
  return await confirm('Delete the key?', [['Clients that use ', named(name), ' are refused at once.'], 'Files that were stored with the key are kept.', await attempt(stillPublic)], 'Delete', true)
    && attempt(async () => { await post('DeleteKey', undefined, { id }); return true; }, ['Key ', named(name), ' deleted.']);
}

const until = (days) => new Date(Date.now() + days * 864e5).toISOString();

// acceptsName asks before a key gets the name of another one. id is that of a key that is renamed.
async function acceptsName(name, id) {
  const other = may('ListKeys') && (await get('ListKeys')).find((k) => k.name === name && k.id !== id);
  return !other || Boolean(await confirm('Another key has this name', [['The key ', other.id, ' is already named ', named(name), '.'],
    'Commands then need the id, and a single sign-on claim with this name grants both keys.'], 'Use the name anyway'));
}

// create makes a key, for a bucket if one is given, and gives it once its secret was shown.
export async function create(given) {
  const grants = may('AllowBucketKey');
  const buckets = given ? [given] : may('ListBuckets') && grants ? (await get('ListBuckets')).map((b) => ({ id: b.id, name: b.globalAliases[0] || b.id })) : [];
  const made = await form(given ? `New key for ${given.name}` : 'New key', [['name', 'Name', { required: true, placeholder: 'phone' }, 'The person or application that uses the key.'],
    !given && buckets.length > 0 && ['bucket', 'Bucket', [['', 'None yet'], ...buckets.map((b) => [b.id, b.name])], 'Access to more buckets can be granted later.'],
    buckets.length > 0 && ['read', 'Read', { type: 'checkbox', checked: true }, 'List and download.'], buckets.length > 0 && ['write', 'Write', { type: 'checkbox', checked: true }, 'Upload and delete.'],
    buckets.length > 0 && ['folder', 'Only this folder', { placeholder: 'incoming/', spellcheck: 'false', reads: policyFolder }, 'Empty for the whole bucket.'],
    ['days', 'Expires after days', { type: 'number', min: 1 }, 'Empty: never.'], !given && ['make', 'May create buckets', { type: 'checkbox' }]], 'Create', async (v) => {
    if (!await acceptsName(v.name)) return false;
    const bucket = given || buckets.find((b) => b.id === v.bucket);
    const body = { name: v.name, allow: { createBucket: Boolean(v.make) } };
    if (v.days) body.expiration = until(v.days);
    if (bucket && v.folder) body.folder = { bucketId: bucket.id, prefix: v.folder, read: v.read, write: v.write };
    return { v, bucket, k: await post('CreateKey', body) };
  }, undefined, ({ bucket, read, write, folder }) => {
    if (bucket) for (const control of [read, write, folder]) control.show(Boolean(bucket.read()));
  });
  if (!made) return undefined;
  const { v, bucket, k } = made;
  note(['Key ', named(v.name), ' created.']);
  if (bucket && !v.folder && (v.read || v.write)) await attempt(() => post('AllowBucketKey', { bucketId: bucket.id, accessKeyId: k.accessKeyId, permissions: { read: v.read, write: v.write, owner: false } }));
  await secret(k, bucket?.name, v.folder);
  return k;
}

// secret shows a new key, this once, as the programs that people use want it.
export async function secret(k, bucket = 'BUCKET', within = '') {
  const { accessKeyId: id, secretAccessKey: key } = k;
  const variables = shell`export AWS_ACCESS_KEY_ID=${id} AWS_SECRET_ACCESS_KEY=${key} AWS_DEFAULT_REGION=${me.region}`;
  const shown = [
    ['Any S3 client', `Endpoint    ${me.s3}\nRegion      ${me.region}\nAccess key  ${id}\nSecret key  ${key}`],
    ['aws command line', variables + shell`\naws --endpoint-url ${me.s3} s3 ls ${`s3://${bucket}/${within}`}`],
    ['rclone', shell`rclone config create hangar s3 provider=Other no_check_bucket=true endpoint=${me.s3} region=${me.region} access_key_id=${id} secret_access_key=${key}\nrclone copy photos/ ${`hangar:${bucket}/${within}photos`}`],
    ['restic', variables + shell`\nrestic -r ${`s3:${me.s3}/${bucket}/${within}backup`} init`],
  ];
  await snippets('Copy the secret key: it is shown only once', shown);
}

function one(k) {
  const id = k.accessKeyId;
  const name = nameOf(k);
  const update = async (body) => { await post('UpdateKey', body, { id }); note(['Key ', named(body.name || name), ' changed.']); };
  const rename = () => form('Rename the key', [['name', 'Name', { required: true, value: k.name }]], 'Rename', async (v) => await acceptsName(v.name, id) && update({ name: v.name }));
  const daysLeft = k.expiration ? String(Math.max(0, Math.ceil((new Date(k.expiration) - Date.now()) / 864e5))) : '';
  const expire = () => form('Expiry', [['days', 'Days from now', { type: 'number', min: 0, value: daysLeft }, 'Empty: the key never expires.']], 'Save',
    (v) => v.days === daysLeft || update(v.days ? { expiration: until(v.days) } : { neverExpires: true }));
  const endOldSecret = async () => {
    if (await confirm('Revoke the old secret?', ['Clients that still use it are refused at once.'], 'Revoke', true)) await attempt(() => post('EndOldSecret', undefined, { id }), 'Old secret revoked.');
  };
  const renew = async () => {
    const renewed = await form('Rotate the secret', [['keep', 'The old secret', [[7 * 86400, 'stays valid for a week'], [86400, 'stays valid for a day'], [0, 'is revoked now, because it has leaked']],
      'Give clients the new secret before the old one expires. Service accounts of the key keep their own secrets.']], 'Rotate', (v) => post('RenewKey', { keepSeconds: Number(v.keep) }, { id }));
    if (renewed) await secret(renewed, usable(k)[0]?.name, folderOf(usable(k)[0]));
  };
  const toggle = async () => {
    if (k.disabled || await confirm('Disable the key?', [['Clients that use ', named(name), ' or its service accounts are refused until you enable it.'], await stillPublic()], 'Disable', true)) await update({ disabled: !k.disabled });
  };
  const end = async () => { if (await remove(id, name)) go('keys'); };
  const isPerson = /^oidc-[0-9a-f]{32}$/.test(id); // a deleted person could sign in again
  const creates = k.permissions.createBucket;
  const columns = [{ title: 'Bucket', class: 'name', cell: (b) => el('a', { href: bucketPage(b.bucketId) }, b.name), by: (b) => b.name }, { title: 'Access', class: 'name', cell: (b) => b.principals.map(grantLines) }];
  return [el('p', { class: 'path' }, el('a', { href: link('keys') }, 'Keys')), el('div', { class: 'head' }, el('h1', {}, name), disabledTag(k)),
    el('section', { class: 'card' }, el('dl', { class: 'facts' }, el('dt', {}, 'ID'), el('dd', {}, k.accessKeyId, ' ', copy(k.accessKeyId)), el('dt', {}, 'Expires'), el('dd', {}, ends(k)), k.oldSecretExpiration && [el('dt', {}, 'Old secret'), el('dd', {}, `expires ${ago(k.oldSecretExpiration)}; last use: ${lastUsed(k.lastUse, k.lastUse?.oldSecret)}`)],
      el('dt', {}, 'Last used'), el('dd', {}, lastUsed(k.lastUse, k.lastUse?.time)), k.serviceAccounts && [el('dt', {}, 'Service accounts'), el('dd', {}, k.serviceAccounts.join(', '))],
      el('dt', {}, 'May create buckets'), el('dd', {}, creates ? 'yes' : k.createsByPolicy ? 'as far as its attached policies or its parent key allow' : 'no'), el('dt', {}, 'Created'), el('dd', {}, ago(k.created))),
    k.policy && el('details', {}, el('summary', {}, 'Policy'), el('pre', { tabindex: 0 }, JSON.stringify(k.policy, null, 2))),
    el('div', { class: 'row' }, may('UpdateKey') && [el('button', { onclick: rename }, 'Rename'), el('button', { onclick: expire }, 'Set expiry'), el('button', { onclick: () => attempt(toggle) }, k.disabled ? 'Enable' : 'Disable'), el('button', { onclick: () => attempt(() => update(creates ? { deny: { createBucket: true } } : { allow: { createBucket: true } })) }, creates ? 'Forbid creating buckets' : 'Allow creating buckets')],
      may('RenewKey') && el('button', { onclick: renew }, 'Rotate the secret'), k.oldSecretExpiration && may('EndOldSecret') && el('button', { onclick: endOldSecret }, 'Revoke the old secret'), may('DeleteKey') && !isPerson && el('button', { class: 'danger end', onclick: end }, 'Delete key'))),
    el('section', { class: 'card' }, el('h2', {}, 'Access'), usable(k).length ? browse('buckets of ' + id, usable(k), { columns, first: 0, found: (b) => [b.bucketId, b.name], none: 'No matching bucket.' }) : el('p', { class: 'dim' }, k.expired ? 'None while the key is disabled or expired.' : 'No bucket yet. Grant access in the settings of a bucket.'))];
}
