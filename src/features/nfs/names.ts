import { z } from "zod";

/** A path that can stand between quotation marks in a configuration file. */
const asPath = (text: z.ZodString): z.ZodString =>
  text
    .max(255, "must be at most 255 characters long")
    .regex(/^\//, { error: "must be an absolute path, such as /home", abort: true })
    .regex(
      /^[^"\\\p{Cc}\p{Cs}\p{Zl}\p{Zp}]*$/u,
      "must not contain quotation marks, backslashes or line breaks",
    )
    .refine(
      (path) =>
        path === "/" ||
        path
          .slice(1)
          .split("/")
          .every((part) => !["", ".", ".."].includes(part)),
      "must not contain an empty, '.' or '..' path component",
    );
export const nfsPath = asPath(z.string());
/** The same as people type it: `/home/`, `//home`. */
export const typedNfsPath = asPath(
  z.string().overwrite((path) => path.replace(/\/{2,}/g, "/").replace(/(.)\/$/, "$1")),
);
/** Networks or hosts by number: names would be looked up at each request. */
export const nfsClient = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]);
/** The same as in exports(5): `192.168.1.*`, `192.168.1.0/255.255.255.0`, `*` for all. */
export const typedNfsClient = z
  .string()
  .max(64)
  .overwrite(clientOf)
  .refine(
    (text) => text === "*" || nfsClient.safeParse(text).success,
    "must be IP addresses or networks, such as 192.0.2.7 or 192.0.2.0/24; host names are not supported",
  );

function clientOf(typed: string): string {
  const text = typed.trim();
  const octets = text.split(".");
  const known = octets.indexOf("*");
  if (known > 0 && octets.length <= 4 && octets.slice(known).every((octet) => octet === "*")) {
    return `${[...octets.slice(0, known), "0", "0", "0"].slice(0, 4).join(".")}/${8 * known}`;
  }
  const [, network, mask = ""] = /^([0-9.]+)\/([0-9]+(?:\.[0-9]+){3})$/.exec(text) ?? [];
  const bits = mask.split(".").map((octet) => Number(octet).toString(2).padStart(8, "0"));
  const ones = /^(1*)0*$/.exec(bits.join(""))?.[1];
  return network !== undefined && ones !== undefined ? `${network}/${ones.length}` : text;
}

export const nfsSquash = z.enum(["none", "root", "all"]);
/** Name of the service to its clients, as in MicroCeph. */
export const nfsClusterId = z
  .string()
  .regex(
    /^\w[\w.-]{1,61}\w$/,
    "must be 3 to 63 letters (a to z), digits, '_', '.' or '-', and must not start or end with '.' or '-'",
  );
/**
 * Which of a service's gateways one is to its clients. It moves to another host with all that they hold; never do two
 * have one at a time.
 */
export const nfsRank = z.int().min(0).max(999);

export interface NfsIdentity {
  readonly cluster: string;
  readonly rank: number;
}

/** Name of a gateway in RADOS and to the metadata servers, which give its locks back to this name alone. */
export function nfsName({ cluster, rank }: NfsIdentity): string {
  return `${cluster}.${rank}`;
}

/** What a gateway is to the monitors, without "client.". */
export function nfsUser(identity: NfsIdentity): string {
  return `nfs.${nfsName(identity)}`;
}
