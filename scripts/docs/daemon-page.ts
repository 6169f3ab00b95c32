import { daemonUsage } from "#node/settings.ts";

/** docs/reference/microcephd.md: the daemon's options as its help has them, and what they do not say. */
export function daemonPage(): string {
  const [usage = "", description = "", ...rest] = daemonUsage.trimEnd().split("\n\n");
  return [
    "# `microcephd`",
    "<!-- Written by scripts/generate-docs.ts from src/node/settings.ts. -->",
    description,
    `\`\`\`text\n${usage}\n\n${rest.join("\n\n")}\n\`\`\``,
    "An option on the command line overrides its environment variable. There is no configuration file.",
    "It runs in the foreground, as root, and writes one JSON object per line to standard output: that is its log. " +
      "SIGTERM and SIGINT stop it; Ceph's daemons go on. It may be killed at any moment: the next start completes or " +
      "undoes what was begun, and takes over the Ceph daemons that run.",
    "Exit codes: 0 stopped, and otherwise those of the [errors](errors.md). As a systemd service, the daemon exits with 78 after `STATE_TOO_NEW` or `FORMAT_TOO_OLD`, so that it is not restarted.",
    "## Ports",
    table(
      ["port", "for"],
      [
        ["5353/udp", "mDNS, beside avahi-daemon or alone: discovery of nodes, and the cluster's name"],
        ["7443/tcp", "the lobby: small requests of anyone on the network (`--lobby-port`)"],
        ["7444/tcp", "the mesh: members only; Raft travels in it (`--mesh-port`)"],
        ["7445/tcp", "the web page, after `microceph ui`"],
        ["3300, 6789/tcp", "Ceph's monitors"],
        [
          "6800 to 7568/tcp",
          "Ceph's other daemons, the relay of an S3 gateway on port 7300, the report of a failed system disk on port 7552, and the package for a new machine on the last free port",
        ],
        ["IP protocol 112", "VRRP (multicast) between the members that can hold the virtual IP"],
        ["445/tcp", "the SMB gateway, also at the virtual IP (`--port`)"],
        ["3702/udp", "WS-Discovery (multicast), by which Windows finds SMB shares"],
        ["5357/tcp", "the description of the cluster that Windows fetches after WS-Discovery"],
        [
          "80, 443/tcp",
          "S3 gateways, and S3 at the virtual IP (`--port`, `--ssl-port`); 11080 and 11443 if they were taken when the first bucket started S3",
        ],
        ["2049/tcp", "NFS gateways (`--bind-port`), and NFS at the virtual IP"],
        ["8443, 8444/tcp", "Ceph's dashboard on a manager, and at the virtual IP"],
        ["9283, 9284/tcp", "Prometheus metrics on a manager, and at the virtual IP"],
      ],
    ),
    "The Debian package has three profiles for ufw and firewalld. `microceph-mesh` opens what the cluster and Ceph's " +
      "clients need, including the web page. `microceph-gateways` opens the last four rows, and `microceph-smb` opens SMB and WS-Discovery. If you choose other ports, " +
      "such as one for NFS gateways behind the virtual IP, open those as well. A ufw profile cannot contain VRRP, so " +
      "ufw needs one more rule (with `ff02::12` for an IPv6 virtual IP):",
    [
      "```text",
      "ufw allow microceph-mesh",
      "ufw allow microceph-smb",
      "ufw allow microceph-gateways",
      "ufw allow to 224.0.0.18",
      "",
      "firewall-cmd --reload",
      "firewall-cmd --permanent --add-service=microceph-mesh --add-service=microceph-smb --add-service=microceph-gateways",
      "firewall-cmd --reload",
      "```",
    ].join("\n"),
    "The control socket is `control.socket` in the state directory: mode 0660, group `microceph` if there is one.",
    "## State directory",
    table(
      ["path", "holds"],
      [
        ["`node.key`, `node.key.copy`", "the node's identity, and a spare copy of it"],
        [
          "`copies/`",
          "spare copies of the daemons' keys and settings, from which damaged files are restored",
        ],
        ["`state.db`", "membership, cluster document, copy of the decision journal, jobs"],
        ["`etcd/`", "on voters: the lease, the journal, the cluster's key"],
        ["`conf/`", "`ceph.conf` and keyrings; written again by the daemon"],
        ["`data/`", "the stores of Ceph's daemons, loop files among them"],
        ["`logs/`", "logs of Ceph's daemons"],
        ["`manager.socket`", "the routes of the API that `ceph orch` uses"],
        ["`run/`, `run-gateway/`, `supervisors/`", "sockets, and what keeps each Ceph daemon running"],
      ],
    ),
  ]
    .join("\n\n")
    .concat("\n");
}

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(" | ")} |`;
  return [line(header), line(header.map(() => "---")), ...rows.map(line)].join("\n");
}
