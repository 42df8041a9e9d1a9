// Settings of a bucket that people choose, in their words. What cannot be said so is shown,
// and changed, as the Admin API has it.
import { bytes, count, plural, sized } from './lib.js';
import { parseTags, tagLines } from './text.js';
import { anonymousOf, grantLines, publicTag } from './access.js';

const days = (n) => plural(n, 'day');
const number = (t) => t === '' || t === undefined ? undefined : Number(t);

// folderName reads a folder as people type it. Without the slash at its end, public would also
// mean public-not/.
export function folderName(text) {
  const name = text.trim().replace(/^\/+/, '');
  return name && !name.endsWith('/') ? name + '/' : name;
}

// policyFolder is folderName for a policy, which has wildcards and variables.
export function policyFolder(text) {
  if (/[*?$]/.test(text)) throw new Error('A folder cannot have any of * ? $ in its name.');
  return folderName(text);
}

// folderField asks for a folder. A prefix that other clients set stays as it is unless edited.
export const folderField = (name, value, placeholder, read) => [name, 'Only this folder', { value, placeholder, spellcheck: 'false', reads: (text) => text === value ? text : read(text) }, 'Empty for the whole bucket.'];

// everybody is the statement of a policy by which the world may read. The Admin API keeps a
// policy with the name of the bucket that it speaks of.
const everybody = 'AnybodyMayRead';
const statements = (policy) => [policy?.document?.Statement || []].flat();
// open finds the statement that the form writes. A statement that was edited elsewhere does not count.
const open = (policy) => statements(policy).find((s) => s.Sid === everybody && Object.entries(s).every(([name, value]) => publicRead(policy.bucket, folder(s))[name] === value));
const publicRead = (bucket, prefix) => ({ Sid: everybody, Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource: `arn:aws:s3:::${bucket}/${prefix}*` });
const folder = (statement) => [statement.Resource ?? ''].flat()[0].replace(/^[^/]*\//, '').replace(/\*$/, '');

function publicly(policy, bucket, how) {
  const name = policy?.bucket || bucket;
  const edited = how === undefined ? [] : [publicRead(name, how)];
  const all = open(policy) ? statements(policy).flatMap((s) => s === open(policy) ? edited : s) : [...statements(policy), ...edited];
  return all.length ? { bucket: name, document: { ...policy?.document ?? { Version: '2012-10-17' }, Statement: all } } : null;
}

const blocks = [['restrictPublicBuckets', 'Turn off public policies, ACLs and the website'], ['ignorePublicAcls', 'Ignore existing public ACLs'], ['blockPublicPolicy', 'Refuse new public policies'], ['blockPublicAcls', 'Refuse new public ACLs']];
const lockModes = { GOVERNANCE: 'owners of the bucket can lift a lock', COMPLIANCE: 'nobody can lift a lock' };
const lock = (v) => !v ? 'off' : !v.default ? 'on, without a default' : `${v.default.years ? plural(v.default.years, 'year') : days(v.default.days)}, ${v.default.mode.toLowerCase()}: ${lockModes[v.default.mode]}`;
const bucketTags = (v) => tagLines(v).join(', ') || 'none';
const lockDays = (v) => v?.default?.days ?? (v?.default?.years ? v.default.years * 365 : '');
const corsMethods = [['GET', 'Download and list'], ['HEAD', 'Read metadata'], ['PUT', 'Upload'], ['POST', 'Multipart uploads, forms and batch deletes'], ['DELETE', 'Delete']];
const newCORSRule = { allowedMethods: ['GET', 'HEAD'], allowedHeaders: ['*'], exposeHeaders: ['ETag'] };

// The history of a bucket is versioning and one lifecycle rule, as in package setting.
const isHistory = (rule) => rule.id === 'hangar-history';
export const historyRule = (noncurrentDays) => ({ id: 'hangar-history', enabled: true, noncurrentDays, expireMarkers: true, abortUploadsAfterDays: 0 });

function history(rules, all) {
  if (all && all.versioning !== 'Enabled') return 'none';
  const limits = (rules || []).filter((r) => r.enabled && r.noncurrentDays).map((r) => r.noncurrentDays);
  const protection = all?.protectedHistory;
  const kept = Math.max(Math.min(...limits), protection ? protection.days || Infinity : 0);
  return (kept < Infinity ? 'at least ' + days(kept) : 'forever') + (protection ? ', protected' : ', not protected');
}

// protectionOf reads the History form. Unchanged days keep a window that differs from them.
function protectionOf(f, all) {
  if (!f.protect) return null;
  const unchanged = number(f.days) === all.lifecycle?.find(isHistory)?.noncurrentDays;
  return unchanged && all.protectedHistory || { days: number(f.days) };
}

// Each: name of the setting, title, words for a value, and fields that ask for another, with
// what they make of it. simple says whether the fields can hold a value; sure, for a change
// with consequences, what they are; with returns the other settings to change. A warning stands above the
// fields, and action names the button.
export const settings = [
  { name: 'maxBytes', title: 'Quota', words: (v) => v ? bytes(v) : 'none', fields: (v) => [['value', 'Maximum size', { ...sized(v), placeholder: '500GB' }, 'Old versions count too. Empty for no limit.']], parse: (f) => f.value },
  { name: 'maxObjects', title: 'Quota of objects', words: (v) => v ? count(v) : 'none', fields: (v) => [['value', 'Maximum number of objects', { type: 'number', min: 1, value: v ?? '' }, 'Old versions count too. Empty for no limit.']], parse: (f) => f.value ? Number(f.value) : null },
  { name: 'versioning', title: 'Versioning', words: (v) => v === 'Enabled' ? 'on' : v === 'Suspended' ? 'suspended' : 'off',
    fields: (v) => [['value', 'When an object is overwritten or deleted', [['Enabled', 'On: keep the old version'], ['Suspended', 'Suspended: existing versions stay, new versions are not kept', v === 'Suspended']]]], parse: (f) => f.value },
  { name: 'objectLock', title: 'Object Lock', words: lock, with: () => ({ versioning: 'Enabled' }), sure: (v) => 'Object Lock cannot be disabled later. Versioning is enabled too.' + (v.default?.mode === 'COMPLIANCE' ? ' Not even an administrator can delete a locked version or free its space.' : ''),
    fields: (v) => [['days', 'Days for which new versions cannot be deleted', { type: 'number', min: 1, value: lockDays(v) }, 'Empty: only objects for which a client requests retention are locked.'],
      ['mode', 'Mode', Object.entries(lockModes).map(([m, text]) => [m, `${m[0]}${m.slice(1).toLowerCase()}: ${text}`, v?.default?.mode === m])]],
    parse: (f, v) => f.days ? { default: { ...Number(f.days) === lockDays(v) ? v.default : { days: Number(f.days) }, mode: f.mode } } : {} },
  { name: 'policy', title: 'Public access', words: (v, all, b) => b.public ? [publicTag(b), anonymousOf(b).map(grantLines)] : b.access ? 'off' : 'unknown',
    warning: 'Anyone can read public files by their address, without a key. This form changes only its own statement in the bucket policy. To turn off all public access, use Block public access.', action: (v) => !open(v) && 'Make public',
    fields: (v) => [open(v) && ['on', 'Public', { type: 'checkbox', checked: true }], folderField('folder', open(v) ? folder(open(v)) : '', 'public/', policyFolder)],
    parse: (f, v, bucket) => publicly(v, bucket, f.on === false ? undefined : f.folder) },
  { name: 'publicAccessBlock', title: 'Block public access', words: (v) => blocks.every(([name]) => v?.[name]) ? 'on' : blocks.some(([name]) => v?.[name]) ? 'partly' : 'not set',
    fields: (v) => blocks.map(([name, title]) => [name, title, { type: 'checkbox', checked: Boolean(v?.[name]) }]), parse: (f, v) => v || Object.values(f).some(Boolean) ? f : null },
  { name: 'website', title: 'Website', words: (v) => !v ? 'off' : v.redirectAll ? 'redirects to ' + v.redirectAll.host : 'on, index ' + v.indexDocument, simple: (v) => !v || !v.redirectAll && !v.rules?.length, sure: (v) => v && 'Anyone can then read the bucket on the website port (3902).',
    fields: (v) => [['on', 'Serve the bucket as a website', { type: 'checkbox', checked: true }], ['index', 'Index document', { value: v?.indexDocument || 'index.html', required: true }, 'The page that is served for a folder.'], ['error', 'Error document', { value: v?.errorDocument || '', placeholder: '404.html' }, 'Shown when a page does not exist. Empty for a plain message.']],
    parse: (f) => f.on ? { indexDocument: f.index, ...(f.error && { errorDocument: f.error }) } : null },
  { name: 'cors', title: 'CORS', words: (v) => v?.length ? v.flatMap((r) => r.allowedOrigins).join(', ') : 'none', simple: (v) => !v || v.length < 2,
    fields: (v) => [['origins', 'Origins of web pages that may use the bucket, one per line', { rows: 3, text: v?.[0]?.allowedOrigins.join('\n') || '', placeholder: 'https://app.example.org', spellcheck: 'false' }, '* for all. Empty for none.'],
      ...corsMethods.map(([method, purpose]) => [method, `${method}: ${purpose}`, { type: 'checkbox', checked: (v?.[0] || newCORSRule).allowedMethods.includes(method) }])],
    parse: (f, v) => {
      const rule = v?.[0] || newCORSRule;
      const allowedMethods = [...new Set([...rule.allowedMethods, ...corsMethods.map(([method]) => method)])].filter((method) => f[method] !== false);
      return f.origins.trim() ? [{ ...rule, allowedOrigins: f.origins.split(/\s+/).filter(Boolean), allowedMethods }] : null;
    } },
  { name: 'lifecycle', title: 'History', words: history, with: (f, all) => ({ versioning: 'Enabled', protectedHistory: protectionOf(f, all) }), sure: () => 'Versioning is switched on. Versions that are older than the history are deleted within a day.',
    fields: (v, all) => [['days', 'Days for which overwritten and deleted files are kept', { type: 'number', min: 1, placeholder: '30', value: v?.find(isHistory)?.noncurrentDays || '' }, 'The bucket can be rewound that far. Empty: forever.'],
      ['protect', 'Protect the history', { type: 'checkbox', checked: Boolean(all.protectedHistory) || !v?.some(isHistory) }, 'Only owners and administrators can then delete versions, so a stolen key or a faulty script cannot.']],
    parse: (f, v) => (v || []).filter((r) => !isHistory(r)).concat(f.days ? historyRule(Number(f.days)) : []) },
  { name: 'staleReads', title: 'Stale reads', words: (v) => v ? 'on' : 'off', sure: (v) => v && 'A partitioned zone then serves its local replicas, which may be stale, and keys that were revoked meanwhile still work there.',
    fields: (v) => [['on', 'Serve reads in a partitioned zone', { type: 'checkbox', checked: Boolean(v) }, 'Writes are unavailable until the zone reconnects.']], parse: (f) => f.on ? true : null },
  { name: 'tags', title: 'Tags', words: bucketTags, fields: (v) => [['tags', 'One tag per line, such as team=maps', { rows: 4, text: tagLines(v).join('\n'), spellcheck: 'false' }]],
    parse: (f, v) => { const all = parseTags(f.tags, v); return all.length ? all : null; } },
];

export const documents = [['policy', 'Bucket policy'], ['publicAccessBlock', 'Public access block'], ['lifecycle', 'Lifecycle'], ['cors', 'CORS'], ['website', 'Website']];

export const setting = (name) => settings.find((s) => s.name === name);
