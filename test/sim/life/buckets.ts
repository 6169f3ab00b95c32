// The S3 users and buckets of a simulated Ceph, as `radosgw-admin` shows them. Like the real one, it ignores object lock.
import { MicrocephError } from "#errors/microceph-error.ts";
import { gatewayPools } from "#features/access/s3/gateway-pools.ts";

function fail(message: string): never {
  throw new MicrocephError("PROGRAM_FAILED", message);
}

export class SimBuckets {
  /** By `NAME` or `TENANT/NAME`. Each bucket holds one object. */
  readonly buckets = new Map<string, { readonly user: string; readonly isLocked: boolean }>();
  readonly users = new Set<string>();

  run(args: readonly string[]): unknown {
    const option = (name: string): string | undefined =>
      args.find((word) => word.startsWith(`--${name}=`))?.split("=")[1];
    const [user, bucket] = [option("uid"), option("bucket")];
    if (user !== undefined && !this.users.has(user)) fail("could not fetch user info: no user info saved");
    if (bucket !== undefined && !this.buckets.has(bucket)) fail("failure: (2002)");
    const names = [...this.buckets].flatMap(([name, one]) => ((user ?? one.user) === one.user ? name : []));
    switch (args.slice(0, 2).join(" ")) {
      case "user info":
        return { user_id: user };
      case "metadata list":
      case "bucket list":
        return names;
      case "bucket stats":
        return bucket === undefined ? names.map((name) => this.#stats(name)) : this.#stats(bucket);
      case "bucket rm":
        return void (args.includes("--purge-objects") && this.buckets.delete(bucket ?? ""));
      case "user rm":
        if (names.length > 0 && !args.includes("--purge-data")) fail("must specify purge data");
        for (const name of names) this.buckets.delete(name);
        return void this.users.delete(user ?? "");
      case "zone list":
        return { zones: ["default"] };
      case "zone get":
        return gatewayPools.map(({ name }) => ({ some_pool: name }));
      default:
        throw new Error(`\`radosgw-admin ${args.join(" ")}\` is not simulated`);
    }
  }

  #stats(name: string): object {
    const [bucket, tenant = ""] = name.split("/").reverse();
    const { user: owner, isLocked } = this.buckets.get(name) ?? {};
    return {
      bucket,
      tenant,
      owner,
      marker: name,
      object_lock_enabled: isLocked,
      usage: { main: { num_objects: 1 } },
    };
  }
}
