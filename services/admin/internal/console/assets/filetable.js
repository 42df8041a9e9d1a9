// @ts-check
// The table of the file browser, with its search field, its order and its selection.
import { el, fill, redraw, attempt } from './lib.js';
import { listPage, covers } from './listing.js';
import { Scan } from './search.js';

/** @import { Entry } from './listing.js' */

const pageSize = 200;
const resultsPerPage = 500;
const maxNamesRescanned = 1000; // a longer scan is repeated only on request
const typingPause = 250; // milliseconds
const redrawInterval = 1000; // milliseconds, during a scan

const columns = [
  { sort: 'name', title: 'Name', style: 'name', directions: ['A to Z', 'Z to A'] },
  { sort: 'size', title: 'Size', style: 'number', directions: ['smallest first', 'largest first'] },
  { sort: 'modified', title: 'Modified', style: 'optional number', directions: ['oldest first', 'newest first'] },
];

// FileTable pages through a folder in S3's order, until a search or another order needs a Scan.
export class FileTable {
  view = { search: '', sort: '', descending: false };
  selected = new Map();
  shown = new Map(); // table rows by key
  entries = new WeakMap(); // by table row
  requests = new AbortController();
  token = '';
  pages = 0; // the loaded pages, without a scan
  timer = 0;
  /** @type {Scan | null} */
  scan = null;
  resultLimit = resultsPerPage;

  rows = el('tbody', {});
  toolbar = el('div', { class: 'row' });
  status = el('p', { class: 'dim small', hidden: true });
  nothing = el('div', { class: 'empty', hidden: true });
  more = el('button', { hidden: true, onclick: () => attempt(() => this.showMore()) }, 'Show more');
  selectAll = el('input', { type: 'checkbox', 'aria-label': 'Select all that are shown', onchange: () => this.selectShown() });
  heads = columns.map(({ sort, title, style }) => el('th', { scope: 'col', class: style },
    el('button', { class: 'plain sorts', onclick: () => this.sortBy(sort, this.view.sort === sort ? !this.view.descending : sort !== 'name') }, title)));

  table = el('div', { class: 'wide' }, el('table', {}, el('thead', {}, el('tr', {}, el('td', { class: 'pick' }, this.selectAll), this.heads,
    el('th', { scope: 'col', class: 'optional' }, el('span', { class: 'hide' }, 'Actions')))), this.rows));

  // A phone does not show all columns.
  sortMenu = el('select', { class: 'phone', 'aria-label': 'Sort by', onchange: (e) => this.sortBy(columns[e.target.selectedIndex >> 1].sort, e.target.selectedIndex % 2 === 1) },
    columns.map((c) => c.directions.map((direction) => el('option', {}, `${c.title}, ${direction}`))));

  scrolling = new IntersectionObserver(([end]) => {
    if (end.isIntersecting && !this.more.hidden) this.more.click();
  }, { rootMargin: '600px' });

  // content has the functions cells(entry), actions(selection) and empty(), which return elements.
  constructor(bucket, prefix, content) {
    this.bucket = bucket;
    this.prefix = prefix;
    this.content = content;

    const search = el('input', { type: 'search', placeholder: 'Search, also in subfolders', 'aria-label': 'Search by any part of the name', oninput: (e) => this.searchFor(e.target.value) });
    this.element = el('div', { class: 'drop card' }, el('div', { class: 'tools' }, search, this.sortMenu, this.toolbar), this.status, this.table, this.nothing, this.more);
    this.showSelection();
    this.scrolling.observe(this.more);
  }

  close() {
    clearTimeout(this.timer);
    this.requests.abort();
    this.scrolling.disconnect();
  }

  searchFor(text) {
    this.view.search = text.trim();
    clearTimeout(this.timer);
    this.timer = setTimeout(() => attempt(() => this.reload()), typingPause);
  }

  sortBy(sort, descending) {
    const index = columns.findIndex((c) => c.sort === sort);
    for (const head of this.heads) head.removeAttribute('aria-sort');
    this.heads[index].setAttribute('aria-sort', descending ? 'descending' : 'ascending');
    this.sortMenu.selectedIndex = 2 * index + Number(descending);

    Object.assign(this.view, { sort, descending });
    attempt(() => this.reload());
  }

  async reload() {
    this.requests.abort();
    this.requests = new AbortController();
    this.token = '';
    this.pages = 0;
    this.selected.clear();
    this.shown.clear();
    this.selectAll.checked = false;
    fill(this.toolbar);
    this.showSelection();
    fill(this.rows);
    for (const part of [this.status, this.nothing, this.more]) part.hidden = true;

    this.resultLimit = resultsPerPage;
    this.scan = this.view.search || this.view.sort ? new Scan(this.bucket, this.prefix, { ...this.view, sort: this.view.sort || 'name' }) : null;
    if (this.scan) await this.runScan(this.scan);
    else await this.nextPage();
  }

  // refresh lists the shown entries again, and keeps the rows and the selection of those that are unchanged.
  async refresh() {
    const { requests, scan } = this;
    try {
      if (!scan) await this.refreshPages(requests.signal);
      else if (scan.complete && scan.checked <= maxNamesRescanned) await this.refreshScan(scan);
      else await listPage(this.bucket, this.prefix, { delimiter: '/', limit: 1 }); // the scan shows its own age
    } catch (e) {
      if (requests === this.requests) throw e;
    }
  }

  /** @param {AbortSignal} signal */
  async refreshPages(signal) {
    const { pages } = this;
    const entries = [];
    let token = '';
    let read = 0;
    do {
      const page = await listPage(this.bucket, this.prefix, { delimiter: '/', token, limit: pageSize, signal });
      entries.push(...page.entries.filter((entry) => entry.key !== this.prefix));
      token = page.next;
    } while (++read < pages && token);
    if (signal.aborted || pages !== this.pages) return; // the user has loaded something newer

    this.token = token;
    this.pages = read;
    this.more.hidden = !token;
    this.showRows(entries);
    this.showIfEmpty(this.content.empty());
  }

  /** @param {Scan} shown */
  async refreshScan(shown) {
    const scan = new Scan(this.bucket, this.prefix, shown.view);
    await scan.run(undefined, () => {});
    if (this.scan !== shown) return;
    this.scan = scan;
    this.showScan(scan, '');
  }

  async nextPage() {
    const { signal } = this.requests;
    this.more.hidden = true; // a second press would show the same page again
    try {
      const page = await listPage(this.bucket, this.prefix, { delimiter: '/', token: this.token, limit: pageSize, signal });
      signal.throwIfAborted();
      this.rows.append(...page.entries.filter((entry) => entry.key !== this.prefix).map((entry) => this.rowOf(entry)));
      this.token = page.next;
      this.pages++;
      this.showIfEmpty(this.content.empty());
    } catch (e) {
      if (!signal.aborted) throw e;
    } finally {
      if (!signal.aborted) this.more.hidden = !this.token;
    }
  }

  /** @param {Scan} scan */
  async runScan(scan) {
    const requests = new AbortController();
    this.requests = requests;
    const progress = el('span', {});
    fill(this.status, el('button', { onclick: () => requests.abort() }, 'Stop'), scan.search ? ' Searching… ' : ' Sorting… ', progress).hidden = false;

    let drawn = 0;
    let failure = '';
    try {
      await scan.run(requests.signal, () => {
        requests.signal.throwIfAborted();
        fill(progress, 'So far: ', scan.summary());
        if (Date.now() - drawn < redrawInterval) return;
        drawn = Date.now();
        this.showResults(scan.results);
      });
    } catch (e) {
      failure = requests.signal.aborted ? 'Stopped' : `Failed (${e.message})`;
    }
    if (this.requests !== requests) return; // another view has replaced this one
    this.showScan(scan, failure);
  }

  /**
   * @param {Scan} scan
   * @param {string} failure
   */
  showScan(scan, failure) {
    const age = scan.complete && scan.checked > maxNamesRescanned && [` As of ${scan.started.toLocaleTimeString()}. `, el('button', { onclick: () => attempt(() => this.reload()) }, 'Repeat')];
    this.showResults(scan.results);
    redraw(this.status, !scan.complete && [el('button', { onclick: () => this.runScan(scan) }, 'Continue'), el('span', { class: 'warn' }, ` ${failure}, so the result is partial. `)],
      el('span', { role: 'alert' }, scan.summary()), age);
    if (scan.complete) this.showIfEmpty(scan.search ? el('p', {}, 'No name in this folder or its subfolders contains this text.') : this.content.empty());
  }

  moreResults() {
    this.resultLimit += resultsPerPage;
    this.showResults(this.scan.results);
  }

  /** @param {Entry[]} entries */
  showResults(entries) {
    this.more.hidden = entries.length <= this.resultLimit;
    this.table.hidden = false;
    this.showRows(entries.slice(0, this.resultLimit));
  }

  /**
   * showRows reuses the rows that stay, and drops the others from the selection.
   * @param {Entry[]} entries
   */
  showRows(entries) {
    const rows = entries.map((entry) => this.rowOf(entry));
    if (rows.length === this.rows.children.length && rows.every((row, i) => row === this.rows.children[i])) return;

    // A row that is not moved keeps the focus, and a click that has begun on it.
    const kept = new Set(rows);
    for (const row of [...this.rows.children]) if (!kept.has(row)) row.remove();
    let next = this.rows.firstChild;
    for (const row of rows) {
      if (row === next) next = row.nextSibling;
      else this.rows.insertBefore(row, next);
    }
    for (const [key, row] of this.shown) {
      if (row.parentNode) continue;
      this.shown.delete(key);
      this.selected.delete(key);
    }
    this.showSelection();
  }

  showIfEmpty(message) {
    this.table.hidden = this.shown.size === 0;
    redraw(this.nothing, message);
    this.nothing.hidden = this.shown.size > 0;
  }

  /** @param {Entry} entry */
  rowOf(entry) {
    const shown = this.shown.get(entry.key);
    const before = shown && this.entries.get(shown);
    if (before?.etag === entry.etag && before.modified === entry.modified) return shown;
    shown?.remove();
    this.selected.delete(entry.key); // the user has selected another file

    const select = (e) => {
      if (e.target.checked) this.selected.set(entry.key, entry);
      else this.selected.delete(entry.key);
      if (e.bubbles) this.showSelection();
    };
    const [name, size, modified, buttons] = this.content.cells(entry);
    const row = el('tr', {}, el('td', { class: 'pick' }, el('input', { type: 'checkbox', 'aria-label': 'Select ' + entry.key.slice(this.prefix.length), onchange: select })),
      el('td', { class: 'name' }, name), el('td', { class: 'number' }, size), el('td', { class: 'optional number dim' }, modified), el('td', { class: 'optional does' }, buttons));
    this.shown.set(entry.key, row);
    this.entries.set(row, entry);
    return row;
  }

  /**
   * neighbor returns the file before or after a file, if any. It loads more rows when it needs them.
   * @param {string} key
   * @param {-1 | 1} step
   * @returns {Promise<Entry | undefined>}
   */
  async neighbor(key, step) {
    for (;;) {
      const files = [...this.rows.children].map((row) => this.entries.get(row)).filter((entry) => !entry.folder);
      const index = files.findIndex((entry) => entry.key === key);
      if (index < 0) return undefined;
      if (index + step < files.length || this.more.hidden) return files[index + step];
      await this.showMore();
    }
  }

  showMore() {
    return this.scan ? this.moreResults() : this.nextPage();
  }

  // selectShown sends events that do not bubble, so that the toolbar is drawn only once.
  selectShown() {
    for (const box of this.rows.querySelectorAll('input')) {
      box.checked = this.selectAll.checked;
      box.dispatchEvent(new Event('change'));
    }
    this.showSelection();
  }

  showSelection() {
    // Search results can include both a folder and its content.
    const all = [...this.selected.values()];
    const folders = this.scan?.search ? all.filter((entry) => entry.folder) : [];
    const selection = all.filter((entry) => !folders.some((folder) => folder !== entry && covers(folder, entry.key)));
    if (all.length === 0 && this.toolbar.firstChild?.matches('.folder-size')) return; // which may be counting
    fill(this.toolbar, all.length > 0 && el('strong', { 'aria-live': 'polite' }, all.length + ' selected'), this.content.actions(selection));
  }
}
