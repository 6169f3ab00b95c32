import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { SavedLines } from "#files/saved-text.ts";

it.for(["utf8", "utf16le"] as const)(
  "reads the same lines in %s wherever a pipe splits them",
  async (encoding) => {
    const bytes = Buffer.from("\ufeffGrüße 🔑\r\n\nč\rlast", encoding);
    for (let at = 0; at <= bytes.length; at++) {
      const chunks = Readable.from([bytes.subarray(0, at), bytes.subarray(at)]);
      expect(await Array.fromAsync(new SavedLines().read(chunks)), `${at}`).toEqual([
        "Grüße 🔑",
        "",
        "č",
        "last",
      ]);
    }
  },
);
