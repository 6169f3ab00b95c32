import { describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { errorEnvelope } from "#api/contract/envelope.ts";
import { refusal as planRefusal } from "#api/contract/shape.ts";
import { errorFromEnvelope, errorReply } from "#api/envelopes.ts";
import { validated } from "#api/validated.ts";
import { errorCodes } from "#errors/codes.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, overview, run, say, toSee } from "#health/text.ts";
import { shownRefusal } from "#node/refusal.ts";
import { Refusal } from "#web/model/refusal.ts";

/** As the page receives an error: through the control socket, and then through the page's server. */
function onPage(reply: object): Refusal {
  const relayed = errorReply(errorFromEnvelope(errorEnvelope.parse(JSON.parse(JSON.stringify(reply)))));
  return Refusal.reported({ ...relayed.metadata, message: relayed.error });
}

function replyOfRelease(
  code: keyof typeof errorCodes,
  error: string,
  remedy: string = errorCodes[code].remedy,
): object {
  return { ...errorReply(new MicrocephError(code, error)), metadata: { code, remedy, data: {} } };
}

describe("a refusal with a remedy", () => {
  const error = new MicrocephError("NAME_TAKEN", "the bin of Família Fotos is in the way", {
    hint: say`to {remove|delete} its files, ${run("emptyBinOf", { name: "Família Fotos" })}`,
    field: "new_user.name",
  });
  const advice = {
    text: "To delete its files, choose “Empty recycle bin”.",
    command: null,
    buttons: [
      {
        kind: "emptyBinOf",
        args: { name: "Família Fotos" },
        label: "Empty recycle bin",
        isRecommended: true,
      },
    ],
  };

  it("is a command in a terminal", () => {
    expect(errorReply(error).metadata.remedy).toBe(
      "To remove its files, run: microceph share empty-bin 'Família Fotos' --yes-i-really-mean-it",
    );
  });

  it("is a button on the page, at its field", () => {
    const shown = onPage(errorReply(error));
    expect(shown.advice).toEqual(advice);
    expect(shown.byField).toEqual([{ path: ["new_user", "name"], refusal: shown }]);
  });

  it("keeps its button in a plan", () => {
    const refused = planRefusal.parse(shownRefusal(error));
    expect(refused && Refusal.reported(refused).advice).toEqual(advice);
  });
});

it("leads to the view that does the work of a command", () => {
  const hint = say`${toSee("its keys", "open", { words: ["s3", "user", "key", "Zoë"] })}. ${overview} shows the rest`;
  const reply = errorReply(new MicrocephError("NOT_FOUND", "there is no such key", { hint }));
  expect(reply.metadata.remedy).toBe(
    "Run `microceph s3 user key 'Zoë'` to see its keys. `microceph status` shows the rest.",
  );
  expect(onPage(reply).advice).toMatchObject({
    text: "Check its keys. The overview shows the rest.",
    buttons: [{ label: "Go to buckets", view: "buckets" }],
  });
});

it("names Ceph's programs with the snap's prefix", () => {
  vi.stubEnv("MICROCEPH_PROGRAMS", "inherit");
  vi.stubEnv("SNAP_INSTANCE_NAME", "mesh");
  onTestFinished(() => void vi.unstubAllEnvs());
  const hint = say`${mayRun("ceph", { calls: ["osd tree"] })}, or ${mayRun("rbd", { call: "ls" })}`;
  const reply = errorReply(new MicrocephError("NOT_FOUND", "there is no such image", { hint }));
  const expected = "Run `mesh.ceph osd tree`, or run `mesh.rbd ls`.";
  expect([reply.metadata.remedy, onPage(reply).advice?.text]).toEqual([expected, expected]);
});

describe("a refusal of 0.4.0", () => {
  it("gets the page's advice instead of its code's command", () => {
    const { advice } = onPage(replyOfRelease("OSD_NEEDED", "there is no disk"));
    expect(advice).toMatchObject({ text: "Add a disk first.", buttons: [{ label: "Add a disk" }] });
  });

  it("keeps its own hint", () => {
    const { advice } = onPage(replyOfRelease("OSD_NEEDED", "the rack is full", "Add a rack."));
    expect(advice).toEqual({ text: "Add a rack.", command: null, buttons: [] });
  });
});

it.each(["PROGRAM_FAILED", "CEPH_REFUSED", "INTERNAL"] as const)(
  "the output that %s quotes is no headline",
  (code) => {
    const message = "rbd ended with 22: librbd::image::CreateRequest: 0x55d0 (22) Invalid argument";
    const shown = onPage(errorReply(new MicrocephError(code, message)));
    expect(shown.headline).not.toContain("rbd");
    expect(shown.message).toBe(message);
  },
);

it.each([
  ["CONSENT_NEEDED", "Run the command again with --yes.", undefined],
  ["NAME_TAKEN", "Choose another image with `--image`.", "Choose another name."],
  ["NAME_TAKEN", "Choose another name, or run `microceph connect remove a`.", "Choose another name."],
  ["NOT_FOUND", "Run `microceph share list` to see the shares.", undefined],
])("folds the hint of %s away that says “%s”", (code, hint, text) => {
  const { advice, terminalHint } = Refusal.reported({ code, message: "", hint });
  expect([advice?.text, terminalHint]).toEqual([text, hint]);
});

it("shows a command if the page knows nothing better", () => {
  const hint = "Run `microceph cluster take-over --dry-run`.";
  expect(Refusal.reported({ code: "CEPH_NOT_OURS", message: "", hint }).advice?.text).toBe(hint);
});

describe("a wrong value", () => {
  function problemsOf(schema: z.ZodType, value: unknown): string[] {
    try {
      validated(z.object({ quota_bytes: schema }), { quota_bytes: value }, "body");
      return [];
    } catch (error) {
      if (!(error instanceof MicrocephError)) throw error;
      const shown = onPage(errorReply(error));
      expect(shown.headline).not.toContain("quota_bytes");
      return shown.byField.map(({ refusal }) => refusal.headline);
    }
  }

  it.each<[string, z.ZodType, unknown]>([
    ["the number is too large", z.int(), 2 ** 60],
    ["must be a whole number", z.int(), 1.5],
    ["must be more than 0", z.int().positive(), 0],
    ["must be at most 24", z.int().max(24), 25],
    ["must not be empty", z.string().min(1), ""],
    ["must have at least 8 characters", z.string().min(8), "short"],
    ["must have at most 1 item", z.array(z.string()).max(1), ["a", "b"]],
    ["a value is required", z.string(), undefined],
    ["must be smb or nfs", z.enum(["smb", "nfs"]), "ftp"],
    ["must be an email address, such as alice@example.com", z.email(), "alice"],
    ["the schema's own words", z.string().regex(/a/, "the schema's own words").min(3), "b"],
  ])("is reported once, as “%s”", (problem, schema, value) => {
    expect(problemsOf(schema, value)).toEqual([problem]);
  });
});
