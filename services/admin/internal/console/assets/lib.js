// Helpers for all pages: DOM elements, dialogs, the Admin API, S3, and number formats.

// el makes an element. Children that are no elements become text, so what strangers
// named stays text. Properties that begin with "on" are listeners.
export function el(tag, properties, ...children) {
  const e = document.createElement(tag);
  for (const [name, value] of Object.entries(properties || {})) {
    if (name === 'onclick') e.addEventListener('click', value && reporting(value));
    else if (name.startsWith('on')) e.addEventListener(name.slice(2), value);
    else if (value === true) e.setAttribute(name, '');
    else if (value !== false && value !== undefined && value !== null) e.setAttribute(name, value);
  }
  if (tag === 'textarea') e.append(children.join('')); // what is edited stays as it is
  else add(e, children);
  return e;
}

// directions are characters that nobody sees, and that put the text around them in another
// order: with one of them gpj.exe reads exe.jpg.
const directions = /([\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069])/;

export function add(e, children) {
  for (const c of children.flat(Infinity)) {
    if (c === undefined || c === null || c === false) continue;
    if (c instanceof Node) e.append(c);
    else for (const [i, part] of String(c).split(directions).entries()) e.append(i % 2 ? directionMark(part) : part);
  }
  return e;
}

function directionMark(character) {
  const shown = document.createElement('span');
  shown.className = 'direction';
  shown.title = 'An invisible character that changes the direction of text';
  shown.textContent = 'U+' + character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return shown;
}

// named is what somebody called something, within a sentence.
export const named = (text) => el('b', {}, text);

export const fill = (e, ...children) => { e.replaceChildren(); return add(e, children); };

const focusable = (e) => [...e.querySelectorAll('a, button, input, select, textarea, [tabindex]')];

// keepFocus returns a function that moves the focus to the element that has replaced the focused one.
function keepFocus(e) {
  const focused = document.activeElement;
  const at = focusable(e).indexOf(focused);
  const name = (control) => control.getAttribute('aria-label') || control.textContent;
  return () => {
    if (at < 0 || focused.isConnected) return;
    const all = focusable(e);
    const namesake = [all[at], ...all].find((other) => other?.tagName === focused.tagName && name(other) === name(focused));
    const next = namesake || all[at] || document.querySelector('main h1');
    next?.focus({ preventScroll: true });
    if (namesake && typeof focused.selectionStart === 'number') next.setSelectionRange(focused.selectionStart, focused.selectionEnd);
  };
}

// replace is fill for new data: the focus, the caret and open details stay.
export function replace(e, ...children) {
  const refocus = keepFocus(e);
  const open = [...e.querySelectorAll('details[open] > summary')].map((s) => s.textContent);
  const heading = e.querySelector('h1');
  fill(e, children);
  for (const s of e.querySelectorAll('details > summary')) if (open.includes(s.textContent)) s.parentElement.open = true;
  if (heading?.hasAttribute('tabindex')) e.querySelector('h1')?.setAttribute('tabindex', -1);
  refocus();
}

// redraw is replace unless the content looks the same. The old listeners then stay.
export function redraw(e, ...children) {
  const next = add(document.createElement(e.tagName), children);
  if (next.innerHTML !== e.innerHTML) replace(e, [...next.childNodes]);
}

export class Failure extends Error {
  // condition is the header of the S3 precondition that failed, if any.
  constructor(message, status, code, condition) {
    super(message);
    this.status = status;
    this.code = code;
    this.condition = condition;
  }
}

// consoleHeader proves that a request comes from the console: pages of other origins cannot send it.
export const consoleHeader = 'X-Hangar-Console';

async function send(path, options) {
  try {
    // Under the page's own referrer policy, some browsers would send "Origin: null".
    return await fetch(path, { ...options, referrerPolicy: 'same-origin', headers: { [consoleHeader]: '1', ...options?.headers } });
  } catch {
    options?.signal?.throwIfAborted();
    throw new Failure('The admin service cannot be reached.', 0);
  }
}

// ask sends and receives JSON. onRevision gets the revision of the control state that the answer includes.
async function ask(path, options, onRevision) {
  const r = await send(path, { ...options, headers: { 'Content-Type': 'application/json', ...options?.headers } });
  const revision = r.headers.get('X-Hangar-Revision');
  if (revision) onRevision?.(revision);
  if (!r.ok) {
    const e = await r.json().catch(() => ({}));
    throw new Failure(e.message || r.statusText || 'HTTP status ' + r.status, r.status, e.code);
  }
  const text = await r.text().catch(() => { throw new Failure('The response is incomplete.', 0); });
  try {
    return text ? JSON.parse(text) : null;
  } catch {
    throw new Failure('The response is not from the admin service. A proxy may have answered.', 0);
  }
}

const address = (operation, parameters) => '../v2/' + operation + (parameters ? '?' + new URLSearchParams(parameters) : '');
const posting = (body) => ({ method: 'POST', body: JSON.stringify(body ?? {}) });

// hooks connect the Admin API with the views. view.js sets read, and precondition.js sets change.
export const hooks = { read: () => /** @type {(revision: string) => void} */ (() => {}), change: (sendChange) => sendChange() };

// get, query and post are operations of the Admin API. query is a POST that changes nothing. post
// fails if the subject of its change is no longer as the page showed it.
export const get = (operation, parameters) => ask(address(operation, parameters), {}, hooks.read());
export const query = (operation, body, parameters) => ask(address(operation, parameters), posting(body), hooks.read());
export const post = (operation, body, parameters) => hooks.change((revision, onRevision) =>
  ask(address(operation, parameters), { ...posting(body), headers: revision && { 'X-Hangar-If-Revision': revision } }, onRevision));
export const own = (path, body) => ask('./' + path, body === undefined ? {} : posting(body));

// s3URL is the address of an S3 request at the console's own origin. The admin service signs the
// request and forwards it to a gateway.
export const s3URL = ({ bucket, key = '', query = {} }, more) => './s3?' + new URLSearchParams({ bucket, key, query: new URLSearchParams(query), ...more });

// s3 sends one S3 request, and returns its response.
export async function s3(request, options) {
  const r = await send(s3URL(request), { method: request.method, ...options });
  if (!r.ok) throw refusal(r, await r.text());
  return r;
}

// s3Result returns the result element of a slow write, which can still fail after status 200.
export async function s3Result(request, options) {
  const r = await s3(request, options);
  const text = (await r.text()).trim();
  const root = new DOMParser().parseFromString(text, 'text/xml').documentElement;
  if (root.localName.endsWith('Result') && !root.querySelector('parsererror')) return root;
  if (root.localName !== 'Error') throw new Failure('The response is incomplete.', 0);

  const failure = refusal(r, text);
  failure.status = failure.code === 'InternalError' ? 500 : 400;
  throw failure;
}

// refusal reads an error: JSON from the admin service, or XML from a gateway.
export function refusal({ status, statusText }, text) {
  if (text.startsWith('{')) {
    const e = JSON.parse(text);
    return new Failure(e.message, status, e.code);
  }
  const doc = new DOMParser().parseFromString(text, 'text/xml');
  return new Failure(doc.querySelector('Message')?.textContent || statusText || 'HTTP status ' + status, status, doc.querySelector('Code')?.textContent, doc.querySelector('Condition')?.textContent);
}

export const xml = async (r) => new DOMParser().parseFromString(await r.text(), 'text/xml');
export const textOf = (e, name) => e.querySelector(':scope > ' + name)?.textContent ?? '';

const scale = (step, units) => (n) => {
  if (n === null || n === undefined) return '–';
  let i = 0;
  for (; n >= step && i < units.length - 1; i++) n /= step;
  return (i === 0 ? Math.round(n) : n < 9.95 ? n.toFixed(1) : Math.round(n)) + ' ' + units[i];
};

// bytes is a size as the command line writes it, onLabel one as disks are sold.
export const bytes = scale(1024, ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']);
export const onLabel = scale(1000, ['B', 'kB', 'MB', 'GB', 'TB', 'PB']);

const sizes = [['B', 1], ...['k', 'M', 'G', 'T', 'P'].flatMap((u, i) => [[u + 'B', 1000 ** (i + 1)], [u.toUpperCase() + 'iB', 1024 ** (i + 1)]])];

// size reads one as the command line does: 500GB, 1.5 TB, 2TiB. Nothing is null.
export function size(text) {
  if (!text.trim()) return null;
  const m = text.trim().toLowerCase().match(/^(\d+(?:[.,]\d{1,2})?|\d+\.\d+) ?([a-z]*)$/);
  const unit = m && sizes.find(([name]) => [name, name.slice(0, -1)].some((n) => n.toLowerCase() === m[2]));
  const n = unit && Math.round(m[1].replace(',', '.') * unit[1]);
  if (!n || !m[2] && n < 1e6) throw new Error('Write a size with its unit, such as 500GB, 1.5TB or 2TiB.');
  return n;
}

// sized are the attributes of a field for a size, which stays exactly what it is if nobody
// changes it.
export const sized = (n) => n ? { value: bytes(n), reads: (text) => text.trim() === bytes(n) ? n : size(text) } : { reads: size };

export const count = (n) => n === null || n === undefined ? '–' : Number(n).toLocaleString('en');

const steps = [['year', 31536000], ['month', 2592000], ['day', 86400], ['hour', 3600], ['minute', 60]];
const relative = new Intl.RelativeTimeFormat('en', { numeric: 'auto' });
export function ago(time) {
  if (!time) return 'never';
  const seconds = (new Date(time) - Date.now()) / 1000;
  for (const [unit, n] of steps) if (Math.abs(seconds) >= n) return relative.format(Math.round(seconds / n), unit);
  return 'just now';
}

export function span(seconds) {
  for (const [unit, n] of steps) {
    if (seconds >= 1.5 * n) return count(Math.round(seconds / n)) + ' ' + unit + 's';
  }
  return Math.max(1, Math.round(seconds / 60)) === 1 ? 'a minute' : Math.round(seconds / 60) + ' minutes';
}

export const plural = (n, word) => `${count(n)} ${word}${n === 1 ? '' : 's'}`;

const topDialog = () => [...document.querySelectorAll('dialog[open]')].at(-1);

// Notes are in the topmost dialog, because it covers the rest of the page.
const notes = el('div', { class: 'notes', role: 'status' });
function placeNotes() {
  const parent = topDialog() || document.body;
  if (notes.parentNode !== parent) parent.prepend(notes);
}

export const note = (text, bad) => {
  placeNotes();
  const n = el('div', { class: bad ? 'note bad' : 'note' }, text);
  notes.append(n);
  setTimeout(() => n.remove(), bad ? 12000 : 4000);
};

// showFailure shows an error, and the elements in its details, in the dialog that caused it.
function showFailure(failure, cause) {
  if (cause?.isConnected) {
    let alert = cause.querySelector('p.refused');
    if (!alert) cause.querySelector('h2').after(alert = el('p', { class: 'refused bad', role: 'alert' }));
    fill(alert, failure.message, failure.details).scrollIntoView({ block: 'nearest' });
  } else if (failure.details) {
    dialog('The change was refused', (close) => [el('p', { class: 'bad', role: 'alert' }, failure.message, failure.details),
      el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Close'))]);
  } else {
    note(failure.message, true);
  }
}

// reporting wraps the listener of a button, so that none fails silently.
function reporting(listener) {
  return async (event) => {
    const cause = topDialog();
    cause?.querySelector('p.refused')?.replaceChildren();
    try {
      await listener(event);
    } catch (e) {
      if (e.name !== 'AbortError') showFailure(e, cause);
    }
  };
}

// attempt runs an action, and reports its failure, or done.
export async function attempt(action, done) {
  const cause = topDialog();
  try {
    const out = await action();
    if (done) note(done);
    return out;
  } catch (e) {
    showFailure(e, cause);
    return undefined;
  }
}

// dialog opens one; the promise ends with what close was given. Escape gives undefined.
export function dialog(title, build, large) {
  return new Promise((resolve) => {
    const id = 'dialog' + document.querySelectorAll('dialog').length;
    const d = el('dialog', { class: large && 'large', 'aria-labelledby': id });
    const refocus = keepFocus(document.querySelector('main') || document.body); // the page may be drawn again meanwhile
    const close = (value) => { d.close(); d.remove(); if (d.contains(notes)) placeNotes(); refocus(); resolve(value); };
    d.addEventListener('cancel', (e) => { e.preventDefault(); close(undefined); }); // the browser then goes back to where somebody was
    add(d, [el('h2', { id }, title), build(close)]);
    document.body.append(d);
    d.showModal();
  });
}

// confirm shows what is about to happen, and asks.
export const confirm = (title, lines, action, danger) => dialog(title, (close) => [
  el('ul', {}, lines.filter(Boolean).map((l) => el('li', {}, l))),
  el('div', { class: 'row' }, el('button', { class: danger ? 'danger' : 'first', onclick: () => close(true) }, action), el('button', { onclick: () => close(false) }, 'Cancel')),
]);

// change is a change with the words for what was and what will be.
export const change = (title, now, then, more) => confirm(title, [['Before: ', now], ['After: ', then], more], 'Save');

const longest = 60; // choices that fit a menu; of more, people type the beginning

// choice lets people choose one of [value, text, chosen]. It gives the input, how it is read,
// and what stands beside it.
function choice(options) {
  if (options.length <= longest) {
    const input = el('select', {}, options.map(([v, t, chosen]) => el('option', { value: v, selected: chosen }, t)));
    return [input, () => input.value];
  }
  const id = 'choice' + document.querySelectorAll('datalist').length;
  const input = el('input', { list: id, spellcheck: 'false', autocapitalize: 'off', placeholder: 'Type the beginning of a name', value: options.find((o) => o[2] && o[0])?.[1] });
  const read = () => input.value ? options.find((o) => o.includes(input.value))?.[0] : '';
  input.addEventListener('input', () => input.setCustomValidity(read() === undefined ? 'Choose a name from the list.' : ''));
  return [input, read, el('datalist', { id }, options.filter(([v]) => v).map(([, t]) => el('option', { value: t })))];
}

// typed is a field with attributes. Its reads turns what was typed into what is given, or throws.
function typed({ reads = (text) => text, ...more }) {
  const input = el(more.rows ? 'textarea' : 'input', more, more.rows ? more.text : undefined);
  const read = () => more.type === 'checkbox' ? input.checked : reads(input.value);
  input.addEventListener('input', () => { try { read(); input.setCustomValidity(''); } catch (e) { input.setCustomValidity(e.message); } });
  return [input, read];
}

// complaint shows what is wrong with a field below it: the browser's own bubble would cover
// the hint that says how it is right.
function complaint(input) {
  const wrong = el('span', { class: 'wrong', role: 'alert' });
  input.addEventListener('invalid', (e) => {
    e.preventDefault();
    fill(wrong, input.validationMessage);
    if (input.form.querySelector(':invalid') === input) input.focus();
  });
  input.addEventListener('input', () => fill(wrong));
  return wrong;
}

// form opens a dialog with fields: [name, label, attributes or options, hint]. submit is called with
// the values while the dialog is still open, so the input is kept if submit throws or returns false.
// The promise resolves to the result of submit, or to the values if there is no result.
// adjust is called with the controls by name, at first and with the name of each field that changes.
// A control that it hides has no value, so the form submits only what it shows.
export const form = (title, fields, action, submit, before, adjust) => dialog(title, (close) => {
  const controls = {};
  const refused = el('p', { class: 'refused bad', role: 'alert' });
  let sending = false;
  const f = el('form', { method: 'dialog', onsubmit: async (e) => {
    e.preventDefault();
    if (sending) return;
    sending = true;
    fill(refused);
    try {
      const values = Object.fromEntries(Object.entries(controls).filter(([, c]) => !c.input.disabled).map(([n, c]) => [n, c.read()]));
      const result = await submit?.(values);
      if (result !== false) close(result ?? values);
    } catch (failure) {
      showFailure(failure, f);
    }
    sending = false;
  } }, before);
  for (const [name, label, more = {}, hint] of fields.filter(Boolean)) {
    const says = hint && el('span', { class: 'hint' }, hint);
    const [input, read, beside] = Array.isArray(more) ? choice(more) : typed(more);
    const field = more.type === 'checkbox' ? el('label', { class: 'check' }, input, el('span', {}, label, says)) : el('label', {}, label, input, beside, says, complaint(input));
    controls[name] = { input, read, show: (shown) => { field.hidden = !shown; input.disabled = !shown; } };
    input.addEventListener('input', () => adjust?.(controls, name));
    f.append(field);
  }
  adjust?.(controls);
  f.append(refused, el('div', { class: 'row' }, el('button', { class: 'first' }, action), el('button', { type: 'button', onclick: () => close(undefined) }, 'Cancel')));
  return f;
});

export const copy = (text, what = 'Copy') => el('button', { type: 'button', onclick: () => attempt(() => copied(typeof text === 'function' ? text() : text), 'Copied.') }, what);

// snippets shows [title, text] pairs to copy.
export const snippets = (title, shown, introduction) => dialog(title, (close) => [introduction && el('p', {}, introduction),
  shown.map(([name, text]) => el('section', {}, el('div', { class: 'row' }, el('h3', {}, name), el('span', { class: 'end' }, copy(text))), el('pre', { tabindex: 0 }, text))),
  el('div', { class: 'row' }, el('button', { class: 'first', onclick: () => close() }, 'Done'))], true);

// copied works without TLS too, where browsers hide the clipboard.
async function copied(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const t = el('textarea', { class: 'hide', 'aria-hidden': 'true' }, text);
  (topDialog() || document.body).append(t);
  t.select();
  const ok = document.execCommand('copy');
  t.remove();
  if (!ok) throw new Error('The browser does not let this page copy: select the text and copy it yourself.');
  return undefined;
}

// table makes a table of [title, class, order] heads and rows of cells. A head without a title
// is a column of buttons. A table that is too wide can be scrolled by keyboard. With the style
// 'stacked', a phone shows each row as a block instead.
export function table(heads, rows, none, style) {
  if (rows.length === 0) return el('p', { class: 'dim' }, none || 'There are none.');
  const wide = el('div', { class: 'wide' }, el('table', { class: style },
    el('thead', {}, el('tr', {}, heads.map(([t, c, order]) => el('th', { scope: 'col', class: c, 'aria-sort': order }, t || el('span', { class: 'hide' }, 'Actions'))))),
    el('tbody', {}, rows.map((r) => el('tr', {}, r.map((cell, i) => el('td', { 'data-label': style && heads[i][0], class: heads[i][1] || (heads[i][0] ? undefined : 'does') }, cell)))))));
  requestAnimationFrame(() => { if (wide.scrollWidth > wide.clientWidth) wide.tabIndex = 0; });
  return wide;
}

// tile is a figure with what it says.
export const tile = (title, value, more, below) => el('div', { class: 'card' }, el('span', { class: 'label' }, title), el('span', { class: String(value).length > 12 ? 'figure long' : 'figure' }, value), more && el('span', { class: 'dim small' }, more), below);
