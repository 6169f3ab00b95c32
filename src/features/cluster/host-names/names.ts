import { z } from "zod";

/** Leaves room in a DNS label for a number after a conflict, and for the suffix of a further address. */
export const maxNameLength = 40;

const dnsLabel = "[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?";
export const hostLabel = z.string().regex(new RegExp(`^${dnsLabel}$`));

export const domainName = z
  .string()
  .max(180)
  .toLowerCase()
  .regex(
    new RegExp(`^(?:${dnsLabel}\\.)+(?=[a-z])${dnsLabel}$`),
    "must be a DNS name, such as nas.example.com",
  )
  .refine((name) => !name.endsWith(".local"), "must not end in .local, which is reserved for multicast DNS");
