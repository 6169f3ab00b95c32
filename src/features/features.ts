import type { AnyFeature, Feature } from "../node/feature.ts";
import { adopt } from "./adopt/feature.ts";
import { backup } from "./backup/feature.ts";
import { config } from "./config/feature.ts";
import { disks } from "./disks/feature.ts";
import { doctor } from "./doctor/feature.ts";
import { failureDomain } from "./failure-domain/feature.ts";
import { fileSystems } from "./file-systems/feature.ts";
import { jobs } from "./jobs/feature.ts";
import { maintenance } from "./maintenance/feature.ts";
import { members } from "./members/feature.ts";
import { mesh } from "./mesh/feature.ts";
import { moveIn } from "./move-in/feature.ts";
import { networks } from "./networks/feature.ts";
import { nfs } from "./nfs/feature.ts";
import { panels } from "./panels/feature.ts";
import { placement } from "./placement/feature.ts";
import { pools } from "./pools/feature.ts";
import { recovery } from "./recovery/feature.ts";
import { replication } from "./replication/feature.ts";
import type { RouteName } from "./routes.ts";
import { s3 } from "./s3/feature.ts";
import { services } from "./services/feature.ts";
import { status } from "./status/feature.ts";
import { ui } from "./ui/feature.ts";
import { upgrade } from "./upgrade/feature.ts";
import { why } from "./why/feature.ts";

/** What `microcephd` can do. */
const all = [
  status,
  mesh,
  why,
  doctor,
  ui,
  members,
  placement,
  adopt,
  moveIn,
  maintenance,
  recovery,
  backup,
  networks,
  upgrade,
  failureDomain,
  disks,
  services,
  nfs,
  panels,
  s3,
  pools,
  fileSystems,
  replication,
  config,
  jobs,
] as const;

type NamesOf<One> = One extends Feature<infer Endpoints> ? keyof Endpoints : never;
type Named = NamesOf<(typeof all)[number]>;
/** Does not compile while a route has no feature, or a feature's routes are not in the table. */
type Complete = [Exclude<RouteName, Named>, Exclude<Named, RouteName>] extends [never, never]
  ? typeof all
  : never;

export const features: readonly AnyFeature[] = all satisfies Complete;
