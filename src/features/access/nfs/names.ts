import { z } from "zod";
import { clientAddress } from "#features/storage/share-volumes/names.ts";

/** A path that can be written between quotation marks in a configuration file. */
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
/** Also accepts a path as people type it, such as `/home/` or `//home`. */
export const typedNfsPath = asPath(
  z.string().overwrite((path) => path.replace(/\/{2,}/g, "/").replace(/(.)\/$/, "$1")),
);
/** Only numeric addresses and networks are allowed, because ganesha would resolve a host name at each request. */
/** Also accepts the forms of exports(5): `192.168.1.*`, `192.168.1.0/255.255.255.0`, and `*` for all clients. */
export const typedNfsClient = z
  .string()
  .max(64)
  .overwrite(clientOf)
  .refine(
    (text) => text === "*" || clientAddress.safeParse(text).success,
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
/** The name of an NFS cluster, with the same rules as in MicroCeph. */
export const nfsClusterId = z
  .string()
  .regex(
    /^\w[\w.-]{1,61}\w$/,
    "must be 3 to 63 letters (a to z), digits, '_', '.' or '-', and must not start or end with '.' or '-'",
  );
/**
 * The rank identifies a gateway to its clients. It moves to another host together with the clients' locks, and no two
 * gateways have the same rank at the same time.
 */
export const nfsRank = z.int().min(0).max(999);

export interface NfsIdentity {
  readonly cluster: string;
  readonly rank: number;
}

/**
 * The name of a gateway in RADOS and for the metadata servers, which let only this name reclaim the gateway's locks.
 */
export function nfsName({ cluster, rank }: NfsIdentity): string {
  return `${cluster}.${rank}`;
}

/** The gateway's Ceph user, without `client.`. */
export function nfsUser(identity: NfsIdentity): string {
  return `nfs.${nfsName(identity)}`;
}
