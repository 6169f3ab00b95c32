import { z } from "zod";

/** What a label takes, for the refusal of one. */
export const labelWords =
  "must be at most 63 letters (a to z), digits, '.', '_' or '-', and must start and end with a letter or digit";

/** A name that an operator gives to a member or a zone. */
export const label = z.string().regex(/^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/, labelWords);

/** A name of something in Ceph that needs no quoting anywhere. */
export const plainName = (longest: number): z.ZodString =>
  z
    .string()
    .regex(
      new RegExp(`^[A-Za-z0-9_.-]{1,${longest}}$`),
      `must be 1 to ${longest} letters (a to z), digits, '.', '_' or '-'`,
    );
