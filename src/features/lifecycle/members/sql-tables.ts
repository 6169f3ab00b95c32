import type { ApiClient } from "#api/client.ts";

export type SqlValue = string | number | null;

/** A table of MicroCeph's database, as the API fills it. */
export interface SqlTable {
  readonly columns: readonly string[];
  /** The command that changes what it shows. */
  readonly changedBy: string;
  /** `idOf`: a member's `id` by its name; null for `*`. */
  readonly rows: (client: ApiClient, idOf: (name: string) => number | null) => Promise<SqlValue[][]>;
}

const numbered = (rows: readonly SqlValue[][]): SqlValue[][] => rows.map((row, index) => [index + 1, ...row]);

/** MicroCeph stores the address of each monitor as `mon.host.NAME`. */
async function monitorHosts(client: ApiClient): Promise<SqlValue[][]> {
  const [{ addresses = [] }, { members }] = await Promise.all([
    client.counted({ daemon: "mon" }),
    client.mesh(),
  ]);
  return addresses.flatMap((address) => {
    const member = members.find((one) => one.addresses.includes(address));
    return member === undefined ? [] : [[`mon.host.${member.name}`, address]];
  });
}

/** With MicroCeph's names, and without its secrets. */
export const sqlTables: Readonly<Record<string, SqlTable>> = {
  core_cluster_members: {
    columns: ["id", "name", "address", "heartbeat", "role"],
    changedBy: "microceph cluster remove NAME",
    rows: async (client, idOf) =>
      (await client.members()).map((one) => [
        idOf(one.name),
        one.name,
        one.address,
        one.last_heartbeat,
        one.role,
      ]),
  },
  core_token_records: {
    columns: ["id", "name", "expiry_date"],
    changedBy: "microceph cluster token remove NAME",
    rows: async (client) =>
      numbered(
        (await client.tokens())
          .filter((one) => one.used_by === null)
          .map((one) => [one.name, one.expires_at]),
      ),
  },
  disks: {
    columns: ["id", "member_id", "path"],
    changedBy: "microceph disk remove OSD",
    rows: async (client, idOf) =>
      (await client.disks()).map((one) => [one.osd, idOf(one.location), one.path]),
  },
  services: {
    columns: ["id", "member_id", "service"],
    changedBy: "microceph disable SERVICE --target NAME, or microceph cluster remove NAME --dead",
    rows: async (client, idOf) =>
      numbered((await client.services()).map((one) => [idOf(one.location), one.service])),
  },
  rgw_frontends: {
    columns: ["id", "member_id", "port", "ssl_port", "ssl"],
    changedBy: "microceph enable rgw --target NAME",
    rows: async (client, idOf) =>
      numbered(
        (await client.placement()).observed.flatMap(({ member, rgw_frontend: own }) =>
          own === undefined ? [] : [[idOf(member), own.port ?? 0, own.ssl_port ?? 0, Number(own.ssl)]],
        ),
      ),
  },
  config: {
    columns: ["id", "key", "value"],
    changedBy: "microceph cluster config set KEY VALUE",
    rows: async (client) =>
      numbered([
        ...(await client.config()).map((one) => [one.key, one.value]),
        ...(await monitorHosts(client)),
      ]),
  },
  client_config: {
    columns: ["id", "member_id", "key", "value"],
    changedBy: "microceph client config set KEY VALUE",
    rows: async (client, idOf) =>
      numbered((await client.clientConfig()).map((one) => [idOf(one.host), one.key, one.value])),
  },
  remote: {
    columns: ["id", "name", "local_name"],
    changedBy: "microceph remote remove NAME",
    rows: async (client) =>
      numbered(
        (await client.remotes()).filter((one) => one.imported).map((one) => [one.name, one.local_name]),
      ),
  },
  host_tags: {
    columns: ["id", "member_id", "key", "value"],
    changedBy: "microceph cluster zone set NAME ZONE",
    rows: async (client, idOf) =>
      numbered(
        (await client.mesh()).members
          .filter((one) => one.zone !== null)
          .map((one) => [idOf(one.name), "availability-zone", one.zone]),
      ),
  },
};
