import { shellWord } from "#ids/shell-word.ts";

/**
 * `timeo`, in tenths of a second, is also the interval of TCP keepalives. It lets a client notice a failover soon, even
 * if the successor's reset of its connection does not arrive.
 */
function mountOptions(port: string): string {
  return `timeo=50${port === "" || port === "2049" ? "" : `,port=${port}`}`;
}

/** What a client types to mount an export at the gateway `nfs://HOST:PORT`. */
export function mountCommand(gateway: string, pseudoPath: string): string {
  const { hostname, port } = new URL(gateway);
  return `mount -t nfs4 -o ${mountOptions(port)} ${shellWord(`${hostname}:${pseudoPath}`)} /mnt`;
}

/** Docker passes the options straight to the kernel, which does not negotiate the version as `mount` does. */
export function dockerVolumeCommand(ip: string, port: number, share: string): string {
  const options = [`o=addr=${ip},nfsvers=4.2,${mountOptions(String(port))}`, `device=:/${share}`];
  const volume = /^[a-z\d][\w.-]+$/i.test(share) ? share : "share";
  return `docker volume create -o type=nfs -o ${options.map(shellWord).join(" -o ")} ${volume}`;
}
