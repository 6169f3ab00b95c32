import { z } from "zod";

/** Samba gives these sections a meaning of their own, and ignores case and spaces when it compares them. */
const reserved = /^(?:globals?|homes|printers)$/;

/**
 * The name by which clients connect. It becomes a section of smb.conf and a path for NFS, so it has none of the
 * characters that Samba, ganesha or Windows read as syntax.
 */
export const shareName = z
  .string()
  .normalize("NFC")
  .min(1, { error: "must not be empty", abort: true })
  .max(60, "must be at most 60 characters long")
  .regex(/^[\p{L}\p{N}][\p{L}\p{M}\p{N} ._()&'-]*$/u, {
    error:
      "must start with a letter or digit, and may contain only letters, digits, spaces and . _ - ( ) & '",
    abort: true,
  })
  .refine((name) => !/ {2}|[ .]$/.test(name), "must not end with a space or '.', or have two spaces in a row")
  .refine(
    (name) => !reserved.test(name.replaceAll(" ", "").toLowerCase()),
    "this name is reserved by Samba; choose another name",
  );

/** The address or subnet of a client. */
export const clientAddress = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]);

export const protocol = z.enum(["smb", "nfs"]);

export const fileSystemName = z.string().regex(/^[A-Za-z0-9._-]{1,200}$/);
