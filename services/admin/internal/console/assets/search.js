// @ts-check
// Search, sorting and folder sizes. S3 lists only by key, so each of them reads the whole listing.
import { el, fill, bytes, count, plural, note } from './lib.js';
import { folderEntry, listPage, measure } from './listing.js';

/** @import { Entry } from './listing.js' */

// maxResults bounds the memory of a scan.
const maxResults = 5000;

const { compare } = new Intl.Collator('en', { numeric: true });
const orders = {
  name: (a, b) => compare(a.key, b.key),
  size: (a, b) => a.size - b.size,
  modified: (a, b) => Number(a.modified > b.modified) - Number(a.modified < b.modified),
};

// macOS stores accented letters decomposed, and keyboards type them composed.
const fold = (text) => text.toUpperCase().normalize();

// Scan finds the first entries of a folder in some order. With a search text, it includes subfolders.
export class Scan {
  /** @type {Entry[]} */
  results = [];
  checked = 0;
  matches = 0;
  complete = false;
  started = new Date();
  token = '';
  lastKey = '';

  /**
   * @param {string} bucket
   * @param {string} prefix
   * @param {{ search: string, sort: string, descending: boolean }} view
   */
  constructor(bucket, prefix, view) {
    const { search, sort, descending } = view;
    this.view = view;
    this.bucket = bucket;
    this.prefix = prefix;
    this.search = search;
    this.order = (a, b) => b.folder - a.folder || orders[sort](a, b) * (descending ? -1 : 1);
  }

  // run reads pages and calls report after each. After a failure or an abort, another call resumes.
  async run(signal, report) {
    while (!this.complete) {
      const first = !this.token;
      const page = await listPage(this.bucket, this.prefix, { delimiter: this.search ? '' : '/', token: this.token, signal });
      const entries = page.entries.filter((entry) => entry.key !== this.prefix);
      const found = this.search ? entries.flatMap((file) => this.matchesOf(file)) : entries;

      this.checked += entries.length;
      this.matches += found.length;
      this.token = page.next;
      this.complete = !page.next;
      this.keep(found);

      // In a large folder, the names that begin with the text need not wait for their turn.
      if (first && page.next && this.search) this.keep((await listPage(this.bucket, this.prefix + this.search, { delimiter: '/', signal })).entries);
      report();
    }
  }

  /**
   * matchesOf returns a file if its name has the text, and the matching folders that begin with it.
   * A text with a slash is compared with the whole path.
   * @param {Entry} file
   */
  matchesOf(file) {
    const text = fold(this.search);
    const path = file.key.slice(this.prefix.length);
    const previous = this.lastKey;
    this.lastKey = file.key;
    if (!fold(path).includes(text)) return [];
    if (text.includes('/')) return [file];

    const folders = path.split('/');
    const found = fold(folders.pop()).includes(text) ? [file] : [];
    let key = this.prefix;
    for (const name of folders) {
      key += name + '/';
      if (fold(name).includes(text) && !previous.startsWith(key)) found.push(folderEntry(key));
    }
    return found;
  }

  /** @param {Entry[]} found */
  keep(found) {
    const last = this.results[maxResults - 1];
    const candidates = last ? found.filter((entry) => this.order(entry, last) < 0) : found;
    if (candidates.length === 0) return;

    const known = new Set(this.results.map((entry) => entry.key));
    this.results = this.results.concat(candidates.filter((entry) => !known.has(entry.key))).sort(this.order).slice(0, maxResults);
  }

  summary() {
    const matches = Math.max(this.matches, this.results.length);
    const text = this.search ? `${plural(matches, 'result')} in ${plural(this.checked, 'file')}.` : `${plural(this.checked, 'name')} sorted.`;
    return matches > maxResults ? `${text} Only the first ${count(maxResults)} can be shown.` : text;
  }
}

/**
 * folderSize returns a button that adds up the files of a folder. It stops when it leaves the page.
 * @param {string} bucket
 * @param {string} key
 * @param {string} text
 * @param {string} [label]
 */
export function folderSize(bucket, key, text, label) {
  const result = el('span', {});
  const button = el('button', { class: 'plain', 'aria-label': label, onclick: () => running ? running.abort() : start() }, text);
  let running = null;

  async function start() {
    let sum = '0 B';
    running = new AbortController();
    fill(button, 'Stop').removeAttribute('aria-label');
    try {
      await measure(bucket, [folderEntry(key)], running.signal, (total) => {
        if (!result.isConnected) running.abort();
        sum = `${bytes(total.bytes)} in ${plural(total.files, 'file')}`;
        fill(result, sum + ' so far');
      });
      fill(result, sum);
      button.remove();
    } catch (e) {
      if (!running.signal.aborted) note(e.message, true);
      fill(result, `at least ${sum} (partial)`);
      fill(button, 'Restart');
    }
    running = null;
  }

  return el('span', { class: 'folder-size' }, result, ' ', button);
}
