// @ts-check
// The signed-in user.

/**
 * Identity is the answer of the console's route "me".
 * @typedef {object} Identity
 * @property {"admin" | "token" | "key"} kind
 * @property {string} account
 * @property {string} name
 * @property {string[]} scope
 * @property {string[]} operations
 * @property {string[]} [sandboxedHosts]
 * @property {string} s3
 * @property {string} sharedS3
 * @property {string} region
 * @property {string} urlToken
 * @property {string} [expiration]
 * @property {string} [person]
 * @property {string} [role]
 * @property {{ kind: string, id: string, name: string }[]} [roles]
 * @property {string[]} [contested]
 * @property {boolean} [createBucket]
 * @property {Record<string, string[]>} [folders]
 */

/** @type {Identity} */
export let me;

/** @param {Identity} identity */
export function setUser(identity) {
  me = identity;
}

/**
 * inScope reports whether the scope of the user's admin token has a name, other than through ReadOnly.
 * @param {string} name
 */
export const inScope = (name) => me.kind !== "key" && (me.scope.includes("*") || me.scope.includes(name));

/**
 * may reports whether the user may call an operation of the Admin API.
 * @param {string} operation
 */
export const may = (operation) => me.operations.includes(operation);
