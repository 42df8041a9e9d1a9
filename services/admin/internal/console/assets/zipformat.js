// @ts-check
// Writes ZIP archives without compression, as specified in PKWARE's APPNOTE.TXT.

/** @typedef {{ name: string, modified: Date, content: Blob, crc: number }} Member */

const version = 20;
const utf8Names = 0x800;

/** @param {number[]} values */
const u16 = (...values) => values.flatMap((n) => [n & 255, (n >>> 8) & 255]);
/** @param {number[]} values */
const u32 = (...values) => values.flatMap((n) => u16(n, n >>> 16));

/**
 * dosTime returns the time and date fields, which have the local time in steps of two seconds.
 * @param {Date} modified
 */
function dosTime(modified) {
  const t = modified.getFullYear() < 1980 ? new Date(1980, 0) : modified;
  const time = (t.getHours() << 11) | (t.getMinutes() << 5) | (t.getSeconds() >> 1);
  const date = ((t.getFullYear() - 1980) << 9) | ((t.getMonth() + 1) << 5) | t.getDate();
  return u16(time, date);
}

/**
 * extendedTimestamp returns Info-ZIP's extra field, which has the exact time in UTC.
 * @param {Date} modified
 */
const extendedTimestamp = (modified) => [...u16(0x5455, 5), 1, ...u32(Math.floor(modified.getTime() / 1000))];

/**
 * archiveOf takes at most 65,535 members with less than 4 GiB in all.
 * @param {Member[]} members
 */
export function archiveOf(members) {
  const files = [];
  const directory = [];
  let offset = 0;
  for (const { name, modified, content, crc } of members) {
    const path = [...new TextEncoder().encode(name)];
    const extra = extendedTimestamp(modified);
    const common = [
      u16(version, utf8Names, 0),
      dosTime(modified),
      u32(crc, content.size, content.size),
      u16(path.length, extra.length),
    ].flat();
    const header = new Uint8Array([u32(0x04034b50), common, path, extra].flat());

    files.push(header, content);
    directory.push(
      new Uint8Array([u32(0x02014b50), u16(version), common, u16(0, 0, 0), u32(0, offset), path, extra].flat()),
    );
    offset += header.length + content.size;
  }

  const directoryBytes = directory.reduce((sum, entry) => sum + entry.length, 0);
  const end = [u32(0x06054b50), u16(0, 0, members.length, members.length), u32(directoryBytes, offset), u16(0)];
  return new Blob([...files, ...directory, new Uint8Array(end.flat())], { type: "application/zip" });
}
