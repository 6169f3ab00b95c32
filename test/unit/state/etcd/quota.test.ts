import { expect, onTestFinished, test } from "vitest";
import { runProgram } from "#process/run-program.ts";
import { LeaseKeeper } from "#state/lease/lease-keeper.ts";
import { EtcdCluster, quiet, until } from "#test/support/etcd-cluster.ts";

const call = { deadlineMs: 20_000 };

test.each([1, 3])(
  "%i voters whose etcd has reached a quota elect a leader after their restart",
  async (count) => {
    const cluster = new EtcdCluster();
    const hosts = Array.from({ length: count }, (_, index) => cluster.host(index + 1));
    const keepers = hosts.map(
      ({ peer, client }) =>
        new LeaseKeeper(
          { self: peer, ttlSeconds: 10 },
          { etcd: client, now: () => performance.now(), log: quiet },
        ),
    );
    onTestFinished(async () => {
      await Promise.all(keepers.map((keeper) => keeper.stop()));
      await cluster.stop();
    });
    const { client, dir } = cluster.host(1);
    // Unlike our client, etcdctl leaves the alarm alone, as earlier versions do.
    const etcdctl = async (...args: string[]): Promise<string> => {
      const options = { ...call, cwd: dir, env: { ETCDCTL_API: "3" } };
      return (
        await runProgram(
          "etcdctl",
          ["--endpoints=unix://client:1", "--command-timeout=15s", ...args],
          options,
        )
      ).stdout;
    };
    for (const host of hosts) host.quotaBytes = 256 * 1024;
    await Promise.all(hosts.map((host) => host.start("new", hosts)));
    const value = "x".repeat(100_000);
    const fill = async (): Promise<void> => {
      for (let index = 0; index < 100; index += 1) await etcdctl("put", `/old/${index}`, value);
    };
    await expect(fill()).rejects.toMatchObject({ code: "PROGRAM_FAILED" });
    const before = (await client.range("/old/", { ...call, prefix: true })).kvs;

    await Promise.all(hosts.map((host) => host.stop()));
    for (const host of hosts) host.quotaBytes = undefined;
    await Promise.all(hosts.map((host) => host.start("existing", hosts)));
    await client.status(call);
    expect(await etcdctl("alarm", "list")).toContain("NOSPACE");

    for (const keeper of keepers) keeper.start();
    await until("a leader", () => keepers.some((keeper) => keeper.held() !== null), 20_000);
    for (const host of hosts) {
      await host.client.txn(
        { compare: [], success: [{ do: "put", key: "/new", value: value.repeat(5) }], failure: [] },
        call,
      );
      expect((await host.client.range("/old/", { ...call, prefix: true })).kvs, host.handle).toEqual(before);
    }
    expect(await etcdctl("alarm", "list")).not.toContain("NOSPACE");
  },
  90_000,
);
