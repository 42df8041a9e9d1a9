// Drawings: icons, bars that are partly full, and the course of a day.
import { el, add, bytes } from './lib.js';

export function svg(tag, attributes, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes || {})) if (value !== undefined && value !== false) e.setAttribute(name, value);
  return add(e, children);
}

const icons = {
  brand: 'M2 20v-8a10 10 0 0 1 20 0v8h-5v-8a5 5 0 0 0-10 0v8z', overview: 'M4 13h5V4H4zM4 20h5v-3H4zM13 20h7v-9h-7zM13 7h7V4h-7z', buckets: 'M4 6h16l-2 14H6zM4 6c0-3 16-3 16 0M8 11h8',
  keys: 'M14 10a4 4 0 1 0-3 4l2 2h2v2h2v2h3v-3l-6-6zM9 10h.01', layout: 'M4 4h7v7H4zM13 4h7v7h-7zM4 13h7v7H4zM13 13h7v7h-7z', work: 'M4 12a8 8 0 0 1 14-5l2 2M20 4v5h-5M20 12a8 8 0 0 1-14 5l-2-2M4 20v-5h5',
  tokens: 'M12 3l8 3v6c0 5-4 8-8 9-4-1-8-4-8-9V6zM9 12l2 2 4-4', plan: 'M5 3h14v18H5zM8 7h8M8 12h.01M12 12h.01M16 12h.01M8 16h.01M12 16h.01M16 16h.01', folder: 'M3 6h7l2 2h9v11H3z', file: 'M6 3h8l4 4v14H6zM14 3v4h4',
  picture: 'M4 5h16v14H4zM4 16l5-5 4 4 3-3 4 4M15 9h.01', film: 'M4 5h16v14H4zM10 9l5 3-5 3z', sound: 'M9 18V6l10-2v12M9 18a2 2 0 1 1-4 0 2 2 0 0 1 4 0zM19 16a2 2 0 1 1-4 0 2 2 0 0 1 4 0z',
  machines: 'M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01', encryption: 'M6 11h12v9H6zM8 11V8a4 4 0 0 1 8 0v3M12 15v2', usage: 'M5 20v-7M12 20V4M19 20V9', requests: 'M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4', audit: 'M6 3h12v18H6zM9 8h6M9 12h6M9 16h3', events: 'M6 17v-6a6 6 0 0 1 12 0v6l2 1H4zM10 21h4',
  people: 'M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7zM3 20a6 6 0 0 1 12 0M16 4.5a3.5 3.5 0 0 1 0 6M18 15a6 6 0 0 1 3 5', credentials: 'M9 15l6-6M11 7l2-2a4 4 0 0 1 6 6l-2 2M13 17l-2 2a4 4 0 0 1-6-6l2-2',
  good: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM8 12l3 3 5-6', warn: 'M12 4l9 16H3zM12 10v4M12 17h.01', bad: 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM9 9l6 6M15 9l-6 6', menu: 'M4 7h16M4 12h16M4 17h16', up: 'M12 19V5M6 11l6-6 6 6',
};
export const icon = (name) => svg('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: icons[name] }));

// bar shows parts of a whole. What it says has to be said in words too.
export function bar(tone, ...parts) {
  let at = 0;
  return svg('svg', { class: 'bar ' + (tone || ''), viewBox: '0 0 100 1', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
    parts.map((p, i) => { const width = Math.max(0, Math.min(100 - at, 100 * (p || 0))); at += width; return svg('rect', { x: at - width, width, height: 1, class: i ? 'next' : undefined }); }));
}

// full is the tone of a disk.
export const full = (share) => share > 0.92 ? 'bad' : share > 0.8 ? 'warn' : 'good';

// disk shows how full the file system of a node is.
export function disk(node) {
  const p = node?.dataPartition || node?.metadataPartition;
  if (!(p?.total > 0)) return null;
  const used = 1 - p.available / p.total;
  return [bar(full(used), used), el('span', { class: 'dim small' }, `Disk: ${bytes(p.available)} free of ${bytes(p.total)}`)];
}

const width = 600;
const height = 100;

// course makes the line through values, and what is below it. Unknown ones are gaps.
function course(values, top) {
  let line = '';
  let area = '';
  let begun = -1;
  const x = (i) => (i * width / Math.max(values.length - 1, 1)).toFixed(1);
  values.forEach((v, i) => {
    if (v === null) return;
    const y = (height - height * v / top).toFixed(1);
    if (begun < 0) { begun = i; line += `M${x(i)} ${y}`; area += `M${x(i)} ${height}L${x(i)} ${y}`; } else { line += `L${x(i)} ${y}`; area += `L${x(i)} ${y}`; }
    if (i === values.length - 1 || values[i + 1] === null) {
      if (begun === i) line += `h${i ? -1.5 : 1.5}`;
      area += `L${x(i)} ${height}Z`;
      begun = -1;
    }
  });
  return [line, area];
}

const most = (values) => values.reduce((a, b) => Math.max(a, b ?? 0), 0);

// spark is a course without numbers, from its least to its most.
export function spark(values) {
  const known = values.filter((v) => v !== null);
  if (known.length < 2) return null;
  const least = Math.min(...known);
  const span = most(values) - least || 1;
  const [line, area] = course(values.map((v) => v === null ? null : 0.1 + 0.8 * (most(values) === least ? 0.5 : (v - least) / span)), 1);
  return svg('svg', { class: 'spark', viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' }, svg('path', { d: area, class: 'fill' }), svg('path', { d: line }));
}

// round finds the next number above n that reads well.
function round(n) {
  const step = 10 ** Math.floor(Math.log10(n || 1));
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].map((f) => f * step).find((v) => v >= n);
}

const clock = (time) => new Date(time).toLocaleTimeString([], { hour: '2-digit', minute: '2-digit', hour12: false });

// chart draws lines of { name, values } over time. A pointer or the arrow keys read them.
export function chart(title, lines, { begin, step, words, period = 'day' }) {
  const tones = lines.map((l, i) => l.tone || ['', 'second', 'third'][i]);
  const count = lines[0].values.length;
  const top = round(Math.max(...lines.map((l) => most(l.values))));
  const time = (i) => new Date(begin).getTime() + 1000 * step * i;
  const read = el('output', { class: 'read' });
  const at = svg('line', { class: 'at', y1: 0, y2: height, x1: -9, x2: -9 });
  let place = count - 1;
  const show = (i) => {
    place = Math.max(0, Math.min(count - 1, i));
    const x = place * width / (count - 1);
    at.setAttribute('x1', x);
    at.setAttribute('x2', x);
    read.textContent = clock(time(place)) + ': ' + lines.map((l) => (lines.length > 1 ? l.name + ' ' : '') + (l.values[place] === null ? '–' : words(l.values[place]))).join(', ');
  };
  const hide = () => { at.setAttribute('x1', -9); at.setAttribute('x2', -9); read.textContent = ''; };
  const peaks = lines.map((l) => { const m = most(l.values); return `${l.name} at most ${words(m)}${m ? ' at ' + clock(time(l.values.indexOf(m))) : ''}`; }).join('; ');
  const drawing = svg('svg', { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none', role: 'img', tabindex: 0, 'aria-label': `${title} over the last ${period}: ${peaks}. Use the arrow keys to read the values.` },
    svg('line', { x1: 0, x2: width, y1: 0, y2: 0 }), svg('line', { x1: 0, x2: width, y1: height / 2, y2: height / 2 }),
    lines.map((l, i) => { const [line, area] = course(l.values, top); return [svg('path', { d: area, class: 'fill ' + tones[i] }), svg('path', { d: line, class: tones[i] })]; }), at);
  drawing.addEventListener('pointermove', (e) => { const r = drawing.getBoundingClientRect(); show(Math.round((e.clientX - r.left) / r.width * (count - 1))); });
  drawing.addEventListener('pointerleave', hide);
  drawing.addEventListener('blur', hide);
  drawing.addEventListener('keydown', (e) => {
    const by = { ArrowLeft: -1, ArrowRight: 1, PageUp: -12, PageDown: 12 }[e.key];
    if (by) { e.preventDefault(); show(place + by); }
  });
  return el('figure', { class: 'chart' }, el('figcaption', {}, el('h2', {}, title), lines.length > 1 && lines.map((l, i) => el('span', { class: 'key small ' + tones[i] }, l.name)), read),
    el('div', { class: 'plot' }, drawing, el('div', { class: 'scale', 'aria-hidden': 'true' }, [top, top / 2, 0].map((v) => el('span', {}, words(v)))),
      el('div', { class: 'times', 'aria-hidden': 'true' }, [0, 0.25, 0.5, 0.75].map((f) => el('span', {}, clock(time(f * (count - 1))))), el('span', {}, 'now'))));
}
