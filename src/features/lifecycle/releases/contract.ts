import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, text, time, unchangedFlag } from "#api/contract/shape.ts";
import { channels } from "./channels.ts";
import { architecture, build, sha256 } from "./release-list.ts";

export const channel = z.enum(channels);

function isTimeZone(timeZone: string): boolean {
  try {
    return new Intl.DateTimeFormat("en", { timeZone }).resolvedOptions().timeZone !== "";
  } catch {
    return false;
  }
}

export const updateWindow = z.object({
  weekday: z.int().min(0).max(6).describe("0 is Sunday"),
  minute: z.int().min(0).max(1439).describe("the minute of the day at which the window opens"),
  timeZone: z.string().max(64),
  reboots: z.boolean().describe("whether the hosts are rebooted if they need it"),
});
export type UpdateWindow = Shape<typeof updateWindow>;

/** Credentials are refused, because the cluster's shared settings hold no secrets. */
const location = z
  .string()
  .max(1024)
  .refine(
    (value) =>
      /^\/[^\0\n]*$/.test(value) ||
      (/^https?:\/\/[^\s/?#@]+(\/[^\s?#]*)?$/.test(value) && URL.canParse(value)),
    "must be an absolute path, or an HTTP or HTTPS URL without a password or a query",
  );
const key = z.base64().min(1).max(32_768).describe("the repository's binary OpenPGP keyring");
export const trustedSource = z.object({ location, key });
export type TrustedSource = Shape<typeof trustedSource>;

const packageFile = z.object({ architecture, size: z.int().min(0), sha256 });

/** What the members need to know about a build in order to choose and fetch it. */
export const releaseSummary = z.object({
  build,
  ceph: z.string(),
  etcd: z.string(),
  packages: z.array(packageFile),
});
export type ReleaseSummary = Shape<typeof releaseSummary>;

export const signedIndex = z.object({
  channel,
  inRelease: z.string().describe("the channel's index with its signature"),
  list: sha256.describe("the hash of the list of releases"),
});
export type SignedIndex = Shape<typeof signedIndex>;

export const channelState = z.object({
  index: signedIndex,
  signedAt: time,
  releases: z.array(
    releaseSummary.extend({
      securityFixes: z.int().describe("the number of fixes that the member which read the channel lacked"),
    }),
  ),
});
export type ChannelState = Shape<typeof channelState>;

const updateOffer = z.object({
  source: z.string().nullable().describe("the repository's URL or directory"),
  keyHash: z.string().nullable().describe("the SHA-256 hash of the trusted keyring"),
  channel,
  isHeld: z.boolean(),
  window: updateWindow.nullable().describe("the weekly window for automatic updates"),
  checkedAt: time.nullable().describe("the last successful check of this source and channel"),
  checkError: text.nullable().describe("why the last check failed"),
  available: z
    .object({ build, ceph: z.string(), securityFixes: z.int() })
    .nullable()
    .describe("the signed release that an update would install next, also while updates are held"),
});
export type UpdateOffer = Shape<typeof updateOffer>;

export const checkRequest = z.strictObject({
  download: flag("also copy the available release to all online members"),
});

export const fetchRequest = z.strictObject({
  build,
  architecture,
  sha256: sha256.describe("the package's hash, which must match the cluster's record of the build"),
  install: z.boolean().describe("whether this member must be able to install the package"),
});
export type FetchRequest = Shape<typeof fetchRequest>;

export const packageOfferRequest = z.strictObject({
  path: z.string().max(4096).optional().describe("a Debian package of the cluster's version on this member"),
});

const packageOffer = z.object({
  line: z
    .string()
    .describe("the shell line that downloads, verifies and installs the package; it has no token"),
  build,
  expiresAt: time,
  packages: z.array(
    z.object({
      architecture,
      sha256,
      url: z.string().nullable().describe("in the repository; null if only this member serves the file"),
    }),
  ),
});
export type PackageOffer = Shape<typeof packageOffer>;

export const storedName = z
  .string()
  .regex(/^[0-9a-f]{64}\.(deb|json)$/, "must be a SHA-256 hash followed by .deb or .json");
export const storedFiles = z.object({ architecture, files: z.array(storedName) });
export const fileChunk = z.object({ data: z.string().describe("in base64; empty at the end of the file") });

export const offeredPackage = z.strictObject({
  build,
  sha256,
  size: z.int().min(1),
  urls: z.array(z.url({ protocol: /^https?$/ })).max(2),
});
export type OfferedPackage = Shape<typeof offeredPackage>;

export const releaseEndpoints = {
  updateOffer: {
    summary: "The update settings, the result of the last check, and the release that is available",
    reply: updateOffer,
  },
  checkForUpdate: {
    summary:
      "Check the configured repository for a new release. The job's result is the reply of `updateOffer`",
    body: checkRequest,
    result: updateOffer,
  },
  setUpdatePolicy: {
    summary: "Change the channel or the weekly window, or hold or allow updates. Omitted fields are kept",
    body: z.strictObject({
      channel: channel.optional(),
      isHeld: z.boolean().optional(),
      window: updateWindow
        .extend({
          timeZone: z.string().max(64).refine(isTimeZone, "must be a time zone such as Europe/Berlin"),
        })
        .nullable()
        .optional(),
    }),
    reply: updateOffer.extend({ unchanged: unchangedFlag }),
  },
  setUpdateSource: {
    summary: "Set or remove the repository and the key that the members trust. The web page cannot call this",
    body: z.strictObject({
      source: location.nullable().optional().describe("null removes the repository and its key"),
      key: key.optional(),
    }),
    reply: updateOffer,
  },
  offerPackage: {
    summary: "Offer the package of the cluster's version to new machines for an hour",
    body: packageOfferRequest,
    result: packageOffer,
  },
  readUpdateChannel: {
    summary: "Read and verify a channel's list of releases on this member. Members call this",
    body: z.strictObject({ source: trustedSource, channel }),
    reply: channelState,
  },
  fetchUpdatePackage: {
    summary: "Get a package from another member or from the repository, and verify it. Members call this",
    body: fetchRequest,
    result: z.null(),
  },
  updateFiles: {
    summary: "This member's architecture, and the packages and lists of releases that it stores",
    reply: storedFiles,
  },
  updateFileChunk: {
    summary: "A part of a stored package or list of releases. Members call this",
    params: z.object({ name: storedName }),
    query: z.strictObject({ offset: z.coerce.number().int().min(0) }),
    reply: fileChunk,
  },
} as const satisfies Record<string, Endpoint>;
