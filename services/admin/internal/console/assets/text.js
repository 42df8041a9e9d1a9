// Keeps users' text intact and harmless in shell commands, archives and form fields.

// shellQuote returns text as one word of a POSIX shell.
export const shellQuote = (text) => /^[\w/:.+@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

// shell is a template tag that quotes each value.
export const shell = (parts, ...values) => parts.reduce((command, part, i) => command + shellQuote(values[i - 1]) + part);

// archiveNames maps object names to distinct relative paths that stay inside the folder in which an
// archive is unpacked, also on Windows. Safe names are unchanged.
export function archiveNames(names) {
  const taken = new Set(names);
  return names.map((name) => {
    const safe = name.replace(/[\\\p{Cc}]/gu, '_').replace(/^\/+/, '').replace(/\/+/g, '/').replace(/^([a-z]):/i, '$1_')
      .split('/').map((part) => /^[. ]+$/.test(part) ? '_'.repeat(part.length) : part).join('/') || '_';
    if (safe === name) return name;
    let free = safe;
    for (let n = 2; taken.has(free); n++) free = safe.replace(/\/?$/, (slash) => ` (${n})${slash}`);
    taken.add(free);
    return free;
  });
}

export const tagLines = (tags) => (tags || []).map((t) => `${t.key}=${t.value}`);

// parseTags reads one tag per line. An unchanged line keeps its tag, whose key may contain "=".
export const parseTags = (text, before) => text.split('\n').filter((line) => line.trim()).map((line) => {
  const [key, ...value] = line.split('=');
  return before?.[tagLines(before).indexOf(line)] || { key: key.trim(), value: value.join('=').trim() };
});

// dateTime is exact to the second, so that a time for a rewind can be chosen from it.
export const dateTime = (time) => new Date(time).toLocaleString('en', { dateStyle: 'medium', timeStyle: 'long', hourCycle: 'h23' });
