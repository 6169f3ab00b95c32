import type { ProbeFailure } from "#control/services/daemon-kind.ts";
import { type HttpTarget, probeHttp } from "#control/services/probes.ts";
import { loopback } from "./radosgw.ts";
import { type GatewayConfig, portsOf } from "./spec.ts";

/** radosgw hangs if a web server has taken its port. Each of its own answers has the request ID of S3 or of Swift. */
const ownHeaders = ["x-amz-request-id", "x-trans-id"];
/** radosgw remembers for 15 minutes that a bucket does not exist (rgw_cache_expiry_interval), so names recur later. */
const bucketNames = 128;

/** Checks that this node's gateway answers on each of its ports, and that it can read from Ceph. */
export class GatewayProbe {
  #bucketNumber = 0;

  async run(config: GatewayConfig, signal: AbortSignal): Promise<ProbeFailure | null> {
    const targets = portsOf(config).map(
      (port): HttpTarget => ({ host: loopback, port, tls: port === config.tls?.port, ownHeaders }),
    );
    const failures = await Promise.all(targets.map((target) => probeHttp(target, signal)));
    const failure = failures.find((one) => one !== null);
    return failure ?? (targets[0] === undefined ? null : this.#lookUpBucket(targets[0], signal));
  }

  /** The gateway must ask an OSD before it can answer that a bucket does not exist. */
  async #lookUpBucket(target: HttpTarget, signal: AbortSignal): Promise<ProbeFailure | null> {
    if ((await probeHttp({ ...target, path: `/microceph-probe-${this.#bucketNumber}` }, signal)) === null) {
      // After a failure the name is kept, so that the next probe asks the same OSD.
      this.#bucketNumber = (this.#bucketNumber + 1) % bucketNames;
      return null;
    }
    // The OSD may merely be overloaded, and a restart would break the uploads that are running.
    return {
      problem: "accepts requests, but cannot read from Ceph's disks",
      external: true,
      lacksStorage: true,
    };
  }
}
