import type { VNode } from "preact";
import { obtainSession, sendSetup } from "../api.ts";
import { useAnswer } from "../hooks.ts";
import { Shown } from "../kit/feedback.tsx";
import { JoinCluster, PasteLine } from "../views/join-cluster.tsx";
import { type Credentials, Entrance, FirstAdministratorForm, SignIn } from "./sign-in.tsx";

/** What the holder of a setup link can do. The link ends when this node has an account, or joins a cluster with one. */
export function Setup({ secret }: { readonly secret: string }): VNode {
  const answer = useAnswer(() => sendSetup("/setup", { secret }), 3);
  if (answer.refusal?.code === "LOGIN_NEEDED")
    return <SignIn linkRefusal={answer.value === undefined ? answer.refusal : undefined} />;
  const create = async (credentials: Credentials): Promise<void> => {
    await sendSetup("/setup/account", { secret, ...credentials });
    await obtainSession("/sign-in", credentials);
  };
  return (
    <Entrance title={answer.value === undefined ? "Set up this machine" : `Set up ${answer.value.name}`}>
      <Shown answer={answer}>
        {({ name, members, clusters, lineJob }) => (
          <>
            {clusters.map((offer) => (
              <JoinCluster key={offer.cluster.id} node={name} offer={offer} secret={secret} />
            ))}
            {members.length === 0 && <PasteLine node={name} secret={secret} job={lineJob} />}
            <p>
              {members.length > 0
                ? `The cluster consists of ${members.join(", ")}. If all of these machines are yours, create its first administrator.`
                : clusters.length > 0
                  ? "To start a separate cluster instead, create its first administrator."
                  : `${name} has no cluster yet. Three new machines form one by themselves. To start with one or two, create the first administrator now.`}
            </p>
            <FirstAdministratorForm create={create} />
          </>
        )}
      </Shown>
    </Entrance>
  );
}
