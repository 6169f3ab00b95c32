import type { AvailableDisk } from "#api/contract/disks.ts";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { type CliCommand, command } from "#cli/command.ts";
import { printable } from "#cli/render/sanitize.ts";
import { line } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { adviceText } from "#features/monitoring/advise/advice-text.ts";

/** Milliseconds between two looks at whether the cluster has taken this node. */
const pollIntervalMs = 1_000;

const initCommand = command(
  "init",
  "Set up this node interactively: create or join a cluster, issue join tokens, add disks",
).run((session) => new Guide(session).run());

export const commands: CliCommand[] = [initCommand];

/** Questions on standard error, answers from standard input, one line each; what it does is what commands do. */
class Guide {
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  async run(): Promise<void> {
    const status = await this.#session.client.mesh();
    const { state } = status.self;
    if (state === "removed") {
      throw new MicrocephError(
        "ALREADY_INITIALIZED",
        "this node was a member and was removed from its cluster",
        { hint: "Run `microceph cluster reset` first, then run `microceph init` again." },
      );
    }
    if (state === "fresh") await this.#enter(status);
    else this.#say(`This node is already ${state === "member" ? "a member" : "joining a cluster"}.`);
    await this.#untilMember();
    await this.#tokens();
    await this.#advise();
    await this.#disks();
    this.#say("Done. Run `microceph status` to see the cluster.");
  }

  #say(text: string): void {
    this.#session.tell(text, line);
  }

  /** One answer; the default for an empty line. Throws USAGE at the end of the input. */
  async #ask(question: string, fallback = ""): Promise<string> {
    const { io } = this.#session;
    const answer = await io.ask(printable(`${question}${fallback === "" ? "" : ` [${fallback}]`}: `));
    if (io.signal.aborted) throw new MicrocephError("CANCELLED", "setup was interrupted");
    if (answer === null)
      throw new MicrocephError("USAGE", "the input ended before all questions were answered");
    return answer.trim() === "" ? fallback : answer.trim();
  }

  async #yes(question: string, fallback: "yes" | "no" = "no"): Promise<boolean> {
    for (;;) {
      const answer = (await this.#ask(`${question} (yes/no)`, fallback)).toLowerCase();
      if (answer === "yes" || answer === "y") return true;
      if (answer === "no" || answer === "n") return false;
    }
  }

  /** Asked again until the answer is accepted. */
  async #choose(question: string, count: number, fallback: string): Promise<number> {
    for (;;) {
      const answer = await this.#ask(question, fallback);
      if (/^\d{1,3}$/.test(answer) && Number(answer) >= 1 && Number(answer) <= count) return Number(answer);
      this.#say(`Enter a number from 1 to ${count}.`);
    }
  }

  async #enter(status: MeshStatus): Promise<void> {
    const { client } = this.#session;
    const seen = status.pending.map(({ name }) => name);
    if (seen.length > 0) this.#say(`Discovered other nodes that are not in a cluster: ${seen.join(", ")}.`);
    const { fingerprints } = await client.fingerprint();
    const choices: { readonly text: string; readonly act: () => Promise<void> }[] = [
      { text: "create a new cluster on this node", act: () => this.#bootstrap() },
      ...fingerprints.map(({ cluster, words }) => ({
        text: `join the cluster ${cluster.name} (to verify the cluster, check that a member shows the same fingerprint words for this node: ${words})`,
        act: async () => {
          await client.join({ cluster: cluster.id });
          this.#say(
            "Unless the cluster admits new nodes automatically, run this on a member: microceph mesh approve",
          );
        },
      })),
      { text: "join a cluster with a token", act: () => this.#joinByToken() },
      {
        text: "wait: three nodes that discover each other form a cluster automatically",
        act: async () => undefined,
      },
    ];
    choices.forEach(({ text }, index) => {
      this.#say(`  ${index + 1}) ${text}`);
    });
    const chosen = await this.#choose("Choose an option", choices.length, "1");
    await choices[chosen - 1]?.act();
  }

  async #bootstrap(): Promise<void> {
    const name = await this.#ask("Name of the cluster (leave empty to generate one)");
    const microcephIp = await this.#ask(
      "Address of this node (leave empty to use the interface of the default route)",
    );
    const request = { ...(name === "" ? {} : { name }), ...(microcephIp === "" ? {} : { microcephIp }) };
    await this.#session.finish(await this.#session.client.bootstrap(request));
  }

  async #joinByToken(): Promise<void> {
    const token = await this.#ask("Token from `microceph cluster add NAME`");
    await this.#session.finish(await this.#session.client.joinByToken({ token }));
  }

  async #untilMember(): Promise<void> {
    const { client, io } = this.#session;
    let said = "";
    for (;;) {
      const { self } = await client.mesh();
      if (self.state === "member") return;
      if (io.signal.aborted) throw new MicrocephError("CANCELLED", "stopped waiting");
      const waiting = self.waitingFor ?? "the cluster is admitting this node";
      if (waiting !== said) this.#say(`Waiting: ${waiting}`);
      said = waiting;
      await io.pause(pollIntervalMs);
    }
  }

  async #tokens(): Promise<void> {
    this.#say(
      "Other nodes on this network discover the cluster automatically. Nodes on other networks need a join token.",
    );
    for (;;) {
      const name = await this.#ask("Name of a node that needs a join token (leave empty to continue)");
      if (name === "") return;
      await this.#tolerantly(async () => {
        const { token } = await this.#session.client.issueToken({ name });
        this.#session.tell(token, line, this.#session.io.stdout);
        this.#say(`On ${name}: microceph cluster join TOKEN`);
      });
    }
  }

  /** Setup continues if the advice cannot be read. */
  async #advise(): Promise<void> {
    const advice = await this.#session.client.advice().catch(() => null);
    if (advice === null || advice.space.length === 0) return;
    this.#say("Recommendation (`microceph advise` shows it again):");
    this.#session.tell(advice, adviceText);
  }

  async #disks(): Promise<void> {
    const { client } = this.#session;
    for (;;) {
      const [own] = await client.diskInventory();
      const disks = [...(own?.disks ?? []), ...(own?.partitions ?? [])].filter(({ available }) => available);
      this.#say(disks.length === 0 ? "This node has no available disks." : "Available disks on this node:");
      for (const disk of disks) this.#say(`  ${diskLine(disk)}`);
      const path = await this.#ask(
        "Disk to add: a path, all (whole disks only), or loop,SIZE,COUNT for testing (leave empty to finish)",
      );
      if (path === "") return;
      const wipe =
        !path.startsWith("loop,") && path !== "all" && (await this.#yes("Discard existing data on the disk"));
      const encryption = path.startsWith("loop,") ? {} : await this.#encryption();
      const what = path === "all" ? { all_available: true, path: [] } : { path: [path] };
      await this.#tolerantly(async () => {
        const job = await this.#session.finish(await client.addDisks({ ...what, wipe, ...encryption }));
        const { report, warnings = [] } = job.result;
        for (const warning of warnings) this.#say(`Warning: ${warning}`);
        for (const line of report) this.#say(`${line.path}: ${line.report}`);
        this.#session.conclude();
      });
    }
  }

  /** A "no" overrides the cluster's encryption only if the question has named it. */
  async #encryption(): Promise<{ encrypt?: boolean; without_encryption?: boolean }> {
    const { client } = this.#session;
    if (!(await client.encryptionSupport()).supported) return {};
    const disks = await client.disks();
    if (disks.length === 0 || disks.some(({ encrypted }) => !encrypted))
      return { encrypt: await this.#yes("Encrypt the disk") };
    const encrypt = await this.#yes("All other disks are encrypted. Encrypt this disk too", "yes");
    return encrypt ? { encrypt } : { without_encryption: true };
  }

  /** What is refused is said, and asked again. */
  async #tolerantly(act: () => Promise<void>): Promise<void> {
    try {
      await act();
    } catch (error) {
      if (!isMicrocephError(error) || error.code === "CANCELLED") throw error;
      this.#say(`Error: ${messageOf(error)} [${error.code}]`);
    }
  }
}

function diskLine({ path, model, sizeBytes, type }: AvailableDisk): string {
  return [path, `${(sizeBytes / 2 ** 30).toFixed(1)} GiB`, type, model]
    .filter((part) => part !== "")
    .join("  ");
}
