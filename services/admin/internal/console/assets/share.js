// @ts-check
// The dialog that shares a file by a presigned URL.
import { el, fill, own, ago, dialog, copy, named, attempt } from "./lib.js";
import { day, week, durations, durationText } from "./lifetime.js";
import { me } from "./user.js";

/**
 * A Signer makes the URLs of one dialog.
 * @typedef {object} Signer
 * @property {number} maxSeconds
 * @property {(seconds: number, endpoint: string) => Promise<string>} sign
 * @property {unknown[]} endsIf completes the sentence "or earlier if"
 * @property {string} revocation says how to revoke the link
 */

const typingPause = 400; // milliseconds

// signingCredential describes how a link ends that depends only on the credential of the session.
function signingCredential() {
  const single = "To revoke the link, delete the file";
  if (me.person) return { endsIf: ["you lose access."], revocation: `${single}. Signing out does not revoke it.` };
  if (me.kind === "key") {
    return {
      endsIf: ["the signing key, ", named(me.name), ", is deleted or loses access."],
      revocation: `${single}, or have the operator delete the key. That ends all links of the key.`,
    };
  }
  if (me.kind === "token") {
    return {
      endsIf: ["your admin token, ", named(me.name), ", is revoked or loses access."],
      revocation: `${single}, or revoke the token on the Admin tokens page. That ends all links of the token, and your session.`,
    };
  }
  return {
    endsIf: [
      "the token ",
      named("file access of HANGAR_ADMIN_TOKEN"),
      " is revoked, or HANGAR_ADMIN_TOKEN is replaced.",
    ],
    revocation: `${single}, or revoke that token on the Admin tokens page. That ends all links shared with the configured admin token; you stay signed in.`,
  };
}

/**
 * sessionSigner makes links of which the server keeps no record.
 * @param {string} bucket
 * @param {string} key
 * @returns {Signer}
 */
function sessionSigner(bucket, key) {
  return {
    ...signingCredential(),
    maxSeconds: me.expiration ? (Date.parse(me.expiration) - Date.now()) / 1000 : week,
    async sign(seconds, endpoint) {
      const [url] = await own("sign", [{ method: "GET", bucket, key, seconds, endpoint }]);
      return url;
    },
  };
}

/**
 * personSigner creates one revocable link, and changes that link afterwards.
 * @param {string} bucket
 * @param {string} key
 * @param {number} maxSeconds
 * @returns {Signer}
 */
function personSigner(bucket, key, maxSeconds) {
  let id = "";
  return {
    maxSeconds,
    endsIf: ["you lose access."],
    revocation: "You can revoke it under My keys and links. Signing out does not revoke it.",
    async sign(seconds, endpoint) {
      const link = await (id
        ? own("own/link/sign", { id, seconds, endpoint })
        : own("own/link", { bucket, key, seconds, endpoint }));
      id = link.id;
      return link.url;
    },
  };
}

/** @param {Signer} signer */
async function showDialog(signer) {
  const offered = durations(Math.floor(Math.min(signer.maxSeconds, week)));
  const preset = Math.max(...offered.filter((seconds) => seconds <= day));
  const duration = el(
    "select",
    {},
    offered.map((seconds) => el("option", { value: seconds, selected: seconds === preset }, durationText(seconds))),
  );
  const endpoint = el("input", {
    value: me.sharedS3 || me.s3,
    spellcheck: "false",
    autocapitalize: "off",
    inputmode: "url",
  });
  const url = el("pre", { tabindex: 0, class: "share-url" });
  const explanation = el("div", { class: "dim", "aria-live": "polite" });

  const copyButton = copy(() => url.textContent, "Copy the link");
  const choice = () => `${duration.value} ${endpoint.value.trim()}`;
  let wanted = choice();

  // sign shows only a link for the present choice.
  async function sign() {
    const signed = choice();
    const seconds = Number(duration.value);
    try {
      const link = await signer.sign(seconds, endpoint.value.trim());
      if (signed !== wanted) return;
      fill(url, link);
      copyButton.disabled = false;
      const expiry = `The link expires ${ago(Date.now() + 1000 * seconds)}, or earlier if `;
      fill(
        explanation,
        el("p", {}, "Anyone with this link can download the file. ", expiry, signer.endsIf),
        el("p", {}, "The link follows the name: if another file gets this name, the link serves that file."),
        el("p", {}, signer.revocation),
      );
    } catch (error) {
      if (signed !== wanted) return;
      fill(url);
      copyButton.disabled = true;
      fill(explanation, el("p", { class: "bad" }, /** @type {Error} */ (error).message));
    }
  }

  // Requests run in order, so that the server ends up with the last choice.
  let signing = sign();
  let timer = 0;
  /** @param {Event} event */
  function changed(event) {
    if (choice() === wanted) return;
    wanted = choice();
    fill(url, "Signing…");
    copyButton.disabled = true;
    clearTimeout(timer);
    timer = setTimeout(() => (signing = signing.then(sign)), event.target === endpoint ? typingPause : 0);
  }
  for (const input of [duration, endpoint]) {
    for (const type of ["input", "change"]) input.addEventListener(type, changed);
  }
  await signing;

  const limitHint = me.person ? "The operator sets the longest duration." : "A link cannot outlast your key or token.";
  const endpointHint = me.sharedS3
    ? "The address at which the recipient reaches S3."
    : "This is a loopback address, which only works on the server itself. For other machines, serve S3 on a public address and enter it here.";
  await dialog("Share a link", (/** @type {() => void} */ close) => [
    url,
    explanation,
    el("label", {}, "Valid for", duration, signer.maxSeconds < week && el("span", { class: "hint" }, limitHint)),
    el("label", {}, "S3 endpoint", endpoint, el("span", { class: "hint" }, endpointHint)),
    el("div", { class: "row pinned" }, copyButton, el("button", { class: "first", onclick: () => close() }, "Done")),
  ]);
}

/**
 * share shows a link by which anyone can download a file, at the public address of S3.
 * @param {string} bucket
 * @param {string} key
 */
export function share(bucket, key) {
  return attempt(async () => {
    const limits = me.person && (await own("own"));
    await showDialog(limits ? personSigner(bucket, key, limits.maxSeconds) : sessionSigner(bucket, key));
  });
}
