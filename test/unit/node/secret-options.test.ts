import { expect, it } from "vitest";
import { withoutSecret } from "#node/secret-options.ts";

it.each([
  ["rgw_keystone_admin_password", "(hidden)"],
  ["rgw_crypt_default_encryption_key", "(hidden)"],
  ["rgw_crypt_s3_kms_encryption_keys", "(hidden)"],
  ["rgw_keystone_url", "text"],
])("shows the value of %s in a stored job result as %s", (key, value) => {
  expect(withoutSecret({ key, value: "text", pending: false })).toEqual({ key, value, pending: false });
});
