import { keyedCapabilities, nfsCapabilities } from "../../ceph/config/keyring.ts";
import { entityOf } from "../../ceph/daemons/keyed-daemon.ts";
import { isMicrocephError, messageOf } from "../../errors/microceph-error.ts";
import { nfsPool } from "../../features/nfs/ganesha-config.ts";
import { nfsUser } from "../../features/nfs/names.ts";
import { readCertificate } from "../../features/s3/certificate-store.ts";
import { ensureGatewayPools, ensureNfsPool } from "../../features/s3/gateway-pools.ts";
import { type CertificatePair, daemonBody, daemonOutBody, kinds } from "../decisions.ts";
import type { Executor } from "../engine/controller.ts";
import { because, done } from "../engine/done.ts";
import type { Executors } from "../engine/executor-deps.ts";
import { failOver } from "./fail-over.ts";
import { isStillWanted, whileWanted } from "./still-wanted.ts";

/** Whatever keeps it from being done must not keep the next decision waiting. */
const otherwise = "the configuration has changed since";

/** What placing a daemon on a host meets there again and again. */
const hopeless = ["PORT_IN_USE", "MISSING_PROGRAM", "PATH_TOO_LONG", "ADDRESS_UNAVAILABLE"] as const;

/** Places a daemon on a host, and takes it off. */
export const daemonExecutors: Executors = (deps, { ceph, give, withdraw }) => {
  const daemon: Executor = async (entry, signal) => {
    const body = daemonBody.parse(entry.body);
    const { type, handle } = body;
    const call = { deadlineMs: deps.callMs(), signal };
    const isWanted = (): boolean => isStillWanted(body, entry.agent, deps.services());
    if (!isWanted()) return withdraw(entry, otherwise, signal);
    let key = "";
    if (body.type === "nfs") {
      if (body.rank === null) return withdraw(entry, "it has no rank", signal);
      await ensureNfsPool(ceph(), call);
      const user = nfsUser({ cluster: body.cluster, rank: body.rank });
      key = await ceph().authGetOrCreate(`client.${user}`, nfsCapabilities(nfsPool), call);
    } else if (body.type !== "ingress") {
      if (body.type === "rgw") await ensureGatewayPools(ceph(), call);
      key = await ceph().authGetOrCreate(entityOf(body.type, handle), keyedCapabilities[body.type], call);
    }
    let tls: CertificatePair | undefined;
    if (body.type === "rgw" && body.tls !== undefined) {
      tls = await readCertificate(ceph(), body.tls.certificate, call);
      if (tls === undefined) return withdraw(entry, "its certificate is gone", signal);
    }
    try {
      const payload = { access: await deps.access(signal), key, ...(tls === undefined ? {} : { tls }) };
      const given = await whileWanted(isWanted, (until) => give(entry, payload, until), signal);
      if (given === null) return withdraw(entry, otherwise, signal);
    } catch (error) {
      if (!signal.aborted && !isWanted()) return withdraw(entry, otherwise, signal);
      // It would not go away by trying: whoever wants it is told, and another host may do.
      if (!hopeless.some((code) => isMicrocephError(error, code))) throw error;
      return withdraw(entry, messageOf(error), signal);
    }
    return done(because(`${type}.${handle} runs`, entry));
  };

  /** Its host, when it is alive, stops it once it hears that this is done. */
  const daemonOut: Executor = async (entry, signal) => {
    const { type, handle, nfs } = daemonOutBody.parse(entry.body);
    const call = { deadlineMs: deps.callMs(), signal };
    // One that is active hands over first: else Ceph would wait for it until its grace is over.
    if (type === "mgr" || type === "mds") await failOver(ceph(), type, handle, call);
    // An NFS gateway that comes back from the dead has a key that opens nothing: another may have its rank.
    if (type === "nfs") {
      if (nfs !== undefined) await ceph().authRemove(`client.${nfsUser(nfs)}`, call);
    } else if (type !== "ingress") await ceph().authRemove(entityOf(type, handle), call);
    return done(because(`removed ${type}.${handle}`, entry));
  };

  return { [kinds.daemon]: daemon, [kinds.daemonOut]: daemonOut };
};
