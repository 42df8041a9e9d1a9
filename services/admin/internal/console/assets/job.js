// @ts-check
// The progress box of a long job. It stays in a corner while the user visits other pages.
import { el, fill } from './lib.js';

/** @typedef {(name: unknown, text: string, fraction?: number) => void} Show */

const boxes = el('div', { class: 'jobs' });

/**
 * runJob calls work with an abort signal and a function that shows the progress, and returns its result.
 * @template T
 * @param {string} title
 * @param {(signal: AbortSignal, show: Show) => Promise<T>} work
 */
export async function runJob(title, work) {
  const stop = new AbortController();
  const bar = el('progress', { 'aria-label': 'Progress' });
  const current = el('div', { class: 'name wrap' }, 'Starting…');
  const amount = el('div', { class: 'dim small' });
  const box = el('section', { class: 'card uploads', 'aria-label': title },
    el('div', { class: 'row' }, el('strong', { class: 'wrap' }, title), el('button', { class: 'plain end', onclick: () => stop.abort() }, 'Stop')), current, bar, amount);

  const show = (name, text, fraction) => {
    fill(current, name);
    fill(amount, text);
    if (Number.isFinite(fraction)) bar.value = fraction;
  };
  const askBeforeLeaving = (e) => {
    e.preventDefault();
    e.returnValue = '';
  };

  boxes.append(box);
  if (!boxes.isConnected) document.body.append(boxes);
  addEventListener('beforeunload', askBeforeLeaving);
  try {
    return await work(stop.signal, show);
  } finally {
    removeEventListener('beforeunload', askBeforeLeaving);
    box.remove();
  }
}
