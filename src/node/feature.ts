import type { Endpoint, InputOf } from "../api/contract/endpoint.ts";
import { KindRegistry } from "../control/services/registry.ts";
import type { ServiceKind } from "../control/services/service-kind.ts";
import type { MeshStatus } from "../features/mesh/contract.ts";
import type { Endpoints } from "../features/routes.ts";
import type { Condition } from "../features/status/contract.ts";
import type { Call, HandlersOf } from "./call.ts";
import type { JobKind } from "./define-job.ts";
import type { Decisions } from "./member/member-context.ts";
import type { Upkeep } from "./member/upkeep-task.ts";
import type { NodeContext, ResidentKind } from "./node-context.ts";

/** One capability, as `microcephd` has it. */
export interface Feature<Endpoints> extends AnyFeature {
  readonly endpoints: Endpoints & AnyFeature["endpoints"];
  readonly handlers: HandlersOf<Endpoints>;
}

export interface AnyFeature {
  /** What its routes take and answer. */
  readonly endpoints: Readonly<Record<string, Endpoint>>;
  readonly handlers: object;
  readonly guards?: Guards;
  /** The kinds of daemons that the feature runs. */
  readonly services?: readonly ServiceKind[];
  /** Jobs that it begins, and takes up again after a crash. */
  readonly jobs?: readonly JobKind<never>[];
  /** What it keeps running on any node. */
  readonly resident?: ResidentKind;
  /** What it sees to on a member. */
  readonly upkeep?: Upkeep;
  /** What it decides while this member holds the lease. */
  readonly decisions?: Decisions;
  /** What a person should know of, each with a stable code. */
  readonly conditions?: (node: NodeContext, mesh: MeshStatus) => readonly Condition[];
}

/** What answers one route, typed by its contract. */
export type Handler<Name extends keyof Endpoints> = HandlersOf<Endpoints>[Name];

/** What a feature checks before the routes of others are answered. Each throws a coded refusal, or changes nothing. */
export type Guards = {
  readonly [Name in keyof Endpoints]?: (input: InputOf<Endpoints[Name]>, call: Call) => void | Promise<void>;
};

export function endpointsOf(features: readonly AnyFeature[]): Endpoints {
  return Object.assign({}, ...features.map(({ endpoints }) => endpoints)) as Endpoints;
}

export function kindsOf(features: readonly AnyFeature[]): KindRegistry {
  return new KindRegistry(features.flatMap(({ services = [] }) => services));
}
