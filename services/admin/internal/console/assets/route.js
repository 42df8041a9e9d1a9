// @ts-check
// The addresses of the console's pages.

/** @param {string[]} parts */
export const link = (...parts) => "#/" + parts.map(encodeURIComponent).join("/");

/** @param {string[]} parts */
export function go(...parts) {
  location.hash = link(...parts);
}
