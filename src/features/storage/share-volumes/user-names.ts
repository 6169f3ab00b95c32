import { z } from "zod";

/** The name under which the files of all shares are stored. Nobody can sign in with it. */
export const fileOwnerName = "microceph-share";

const reserved: readonly string[] = ["root", "nobody", "nogroup", "guest", "everyone", fileOwnerName];

const namePattern = "[a-z](?:[a-z0-9._-]{0,18}[a-z0-9])?$";
const nameRule =
  "must be at most 20 letters (a to z), digits, '.', '_' or '-', start with a letter, and end with a letter or digit";

/** Clients send a user name in any case, so it is stored in lower case. Windows allows 20 characters. */
function lowerCaseName(prefix: string): z.ZodString {
  return z
    .string()
    .toLowerCase()
    .regex(new RegExp(`^${prefix}${namePattern}`), nameRule)
    .refine((name) => !reserved.includes(name), "this name is reserved; choose another name");
}

export const userName: z.ZodString = lowerCaseName("");
export const groupName: z.ZodString = lowerCaseName("");
/** An item of a share's lists: the name of a user, or `@` and the name of a group. */
export const userOrGroup: z.ZodString = lowerCaseName("@?");
