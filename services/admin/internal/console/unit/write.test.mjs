import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";

const assets = new URL("../assets/", import.meta.url);

// An S3 request without a key creates a bucket.
const reads = /^s3\(\s*\{\s*method: (["'](GET|HEAD)["']|["']PUT["'], bucket(: [\w.()]+)? \})/;

test("only write.js changes files", () => {
  for (const name of readdirSync(assets).filter((name) => !["write.js", "lib.js"].includes(name))) {
    const source = readFileSync(new URL(name, assets), "utf8");
    for (const [call] of source.matchAll(/\b(s3\(|s3Result\(|XMLHttpRequest)[^]{0,80}/g)) {
      assert.match(call, reads, `${name} must use write.js for: ${call}`);
    }
  }
});
