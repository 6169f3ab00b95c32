import type { Condition } from "../../../api/contract/health.ts";
import type { SharedHosts } from "../../../ceph/plan/shared-hosts.ts";
import { counted } from "../../../ids/counted.ts";
import { warning } from "../../monitoring/status/condition.ts";

/** Pools that are named; more are counted. */
const named = 3;

/** Copies that a lost host may take together, with what keeps them apart. */
export function copyConditions(found: readonly SharedHosts[]): Condition[] {
  return found.map(({ pools, hosts, mendedBy }): Condition => {
    const which = `copies of ${listedPools(pools)} might be stored on the same host`;
    if (mendedBy === "hosts") {
      const text = `all ${which} and be lost if that host fails; add disks on a third host to keep the copies apart`;
      return { code: "COPIES_SHARE_HOST", severity: "info", text: hosts === 2 ? text : `all ${which}` };
    }
    if (mendedBy === "class") {
      const cause = `their device class is on only ${counted(hosts, "host")}`;
      const text = `${which}, because ${cause}; add disks of that class to other hosts, or let the pools of the default class use all disks: microceph pool set-class --default --class any`;
      return warning("COPIES_SHARE_HOST", text);
    }
    const command =
      mendedBy === "domain"
        ? "microceph cluster failure-domain set auto"
        : `ceph osd pool set ${pools.length === 1 ? pools[0] : "POOL"} crush_rule ${mendedBy.rule ?? "RULE"}`;
    const text = `${which}, although ${hosts} hosts have disks; to fix this, run: ${command}`;
    return warning("COPIES_SHARE_HOST", text);
  });
}

export function listedPools(pools: readonly string[]): string {
  const rest = pools.length - named;
  return `${pools.slice(0, named).join(", ")}${rest > 0 ? ` and ${rest} more` : ""}`;
}
