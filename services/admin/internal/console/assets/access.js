// Shows the server's analysis of access. The console evaluates no policies itself.
import { el, fill, query, ago, form, dialog, table } from './lib.js';

export const publicTag = (b) => b.public && el('span', { class: 'tag wraps ' + (b.public.permissions.includes('write') ? 'bad' : 'warn') }, b.public.label);

export const principalName = (p) => p.kind === 'anonymous' ? 'Anyone, without a key' : p.kind === 'anyKey' ? 'Any key' : p.name;

export const grantLines = (p) => p.inactive ? ['none', el('span', { class: 'dim' }, ' – ' + p.inactive)]
  : p.grants.map((g) => el('div', {}, g.summary, el('span', { class: 'dim' }, ' – ' + g.rule.name)));

export const anonymousOf = (b) => (b.access || []).filter((p) => p.kind === 'anonymous');

export function lastUsed(use, time) {
  const uncertain = !use || use.warnings;
  return time ? ago(time) + (uncertain ? ' or later' : '') : uncertain ? 'unknown' : 'no use recorded';
}

// showRemaining names the access that outlasts a revocation.
export const showRemaining = (principals) => dialog('Some access remains', (close) => [el('p', {}, 'The change was saved, but other rules still give access:'),
  table([['Who', 'name'], ['Access', 'name']], principals.map((p) => [principalName(p), grantLines(p)]), undefined, 'stacked'),
  el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Close'))]);

// checkAccess simulates requests. keys are the choices of access keys, as [id, label].
export function checkAccess(bucket, keys) {
  const result = el('div', { 'aria-live': 'polite' });
  return form('Check access', [['accessKeyId', 'Key', [['', 'Anonymous'], ...keys]],
    ['action', 'Action', { value: 'read', required: true, spellcheck: 'false' }, 'read, list, write, delete, administer, or an action such as s3:GetObjectVersion.'],
    ['object', 'Object', { placeholder: 'folder/file.jpg', spellcheck: 'false' }],
    ['values', 'Condition values, one per line', { rows: 2, placeholder: 'aws:SourceIp=192.0.2.7', spellcheck: 'false' }]], 'Check', async ({ values, ...request }) => {
    fill(result);
    const conditions = Object.fromEntries(values.split('\n').filter(Boolean).map((line) => line.split('=')).map(([name, ...value]) => [name.trim(), [value.join('=').trim()]]));
    const d = await query('CheckAccess', { ...request, bucket, conditions });
    const details = [...(d.rules || []).map((r) => 'by ' + r.name), ...Object.entries(d.conditions || {}).map(([name, v]) => `with ${name} = ${v.join(', ') || '(absent)'}`), ...d.notes || []];
    fill(result, el('p', { class: d.allowed ? 'good' : 'bad' }, d.reason), details.length > 0 && el('ul', {}, details.map((line) => el('li', {}, line))));
    return false;
  }, result);
}
