import { expect, it } from "vitest";
import { withoutSecrets } from "#process/redact.ts";

it.each([
  'handle_command mon_command({"prefix": "config-key set", "key": "a", "val": "Hunter2 x"} v 0)',
  '{"error":"failed: {\\"password\\": \\"Hunter2\\"}"}',
  "rgw_keystone_admin_password = Hunter2",
  "GET /bucket?X-Amz-Signature=Hunter2&a=b",
  "cannot reach smtp://me:Hunter2@mail.example.org",
  "POST https://chat.example.org/hooks/Hunter2",
  "key: AQHunter2AAAAABAAoXvN0XBq7Z0Zc0i4u0p0Vw==",
  "-----BEGIN OPENSSH PRIVATE KEY-----\nHunter2",
])("hides the secret in %s", (line) => expect(withoutSecrets(line)).not.toContain("Hunter2"));

it("keeps what a maintainer needs", () => {
  const line =
    "12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo at 192.0.2.1:7443: /var/lib/microceph/data/osd/ceph-1/block";
  expect(withoutSecrets(line)).toBe(line);
});
