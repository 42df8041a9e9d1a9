import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { etagOf } from "../assets/md5.js";

test("the ETag is the MD5 for every length of padding", async () => {
  for (const length of [...Array(130).keys(), 1 << 20]) {
    const content = Uint8Array.from({ length }, (_, i) => i * 131 + length);
    const want = `"${createHash("md5").update(content).digest("hex")}"`;
    assert.equal(await etagOf(new Blob([content])), want, `${length} bytes`);
  }
});
