import { z } from "zod";

/** The name under which the files of all shares are stored. Nobody can sign in with it. */
export const fileOwnerName = "microceph-share";

const reserved: readonly string[] = ["root", "nobody", "nogroup", "guest", "everyone", fileOwnerName];

/** Clients send a user name in any case, so it is stored in lower case. Windows allows 20 characters. */
export const userName = z
  .string()
  .toLowerCase()
  .regex(
    /^[a-z](?:[a-z0-9._-]{0,18}[a-z0-9])?$/,
    "must be at most 20 letters (a to z), digits, '.', '_' or '-', start with a letter, and end with a letter or digit",
  )
  .refine((name) => !reserved.includes(name), "this name is reserved; choose another name");
