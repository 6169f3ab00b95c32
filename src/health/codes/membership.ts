export const membershipCodes = {
  CEPH_ADOPTED:
    "The cluster has [adopted an existing Ceph](../cluster.md#an-existing-ceph), and makes no automatic repairs until you let it take over.",
  CEPH_DEFERRED: "The cluster was created without Ceph. `microceph cluster bootstrap-ceph` starts Ceph.",
  CEPH_ON_WIFI:
    "Ceph uses Wi-Fi, which slows down every write. Connect the node by cable, and switch its Wi-Fi off.",
  DAEMON_ADDRESS_GONE:
    "A daemon listens at an address that its host has lost. Wait two minutes for the daemon to [move](../operate.md#change-addresses), and then run the command that the incident shows.",
  DENIED_NODE: "A node whose admission you denied is still on the network.",
  DOCUMENT_DIFFERS:
    "For five minutes, two connected members have failed to synchronise the shared configuration. Check their versions, and the free space on their system disks.",
  DOCUMENT_PROBLEM:
    "A part of the shared configuration cannot be used. Check that all members run the same version, and make that setting again.",
  DUPLICATE_BLOCKED:
    "A clone of this member is blocked, and this machine runs normally. Power off or reset the clone.",
  DUPLICATE_RUNNING:
    "Two machines run the same Ceph daemons, which endangers their data. Power off the clone at once, or run `microceph cluster reset --keep-disks` on it.",
  EDIT_LOST:
    "A change of the shared configuration was lost. Make the change again if you still want it. The warning ends after a day.",
  FACTS_LEFT_OUT:
    "A host has more than 64 addresses, 512 OSDs, 128 services, or several hundred disks. The excess items work, but cluster-wide lists omit them. To see all disks, run `microceph disk list --host-only` on that host.",
  INTERFACE_UNUSABLE:
    "The network interface in the node's settings cannot be used. Connect it, or correct the setting and restart `microcephd`.",
  LINK_BROKEN:
    "Two members cannot reach each other, although others reach both. After a pause, [most writes are routed around the link](../design/ceph.md#broken-links), and keep all their copies. Writes are blocked for data whose copies are all on those two members. Check the firewalls and routes between them. If writes are blocked and no other member is down, shut one of the two down. With more than 32 members, a broken link can go unreported.",
  LINK_SLOW:
    "On a storage host, an interface that Ceph uses runs at 100 Mbit/s or less. Replace the cable, or use another port of the switch.",
  LOST_MEMBERSHIP:
    "A member appears to have lost its state. If it has, remove that member, and add the machine as a new node.",
  MTU_DIFFERS: "`doctor` found different MTUs in Ceph's public network. Set the same MTU on every host.",
  MULTICAST_LOST:
    "`doctor` found that multicast does not pass between members, so new nodes might not discover the cluster. Allow UDP port 5353.",
  NAME_CONFLICT:
    "Another device had the cluster's name on the network, so the cluster has taken a different name.",
  NETWORK_LINK_DOWN:
    "An interface that Ceph uses has lost its carrier or its address. Check the cable, the switch and the DHCP server. Ceph continues when the address is back.",
  NODES_PENDING: "Nodes are waiting for you to [admit them](../cluster.md#admit-and-refuse-nodes).",
  NODE_BLOCKED:
    "This machine is [a clone of a member](../recover.md#a-member-was-cloned), so it starts no Ceph daemon.",
  NODE_WAITS: "This node is waiting, for example because [no cluster forms](../recover.md#no-cluster-forms).",
  OTHER_CLUSTER:
    "Another cluster is on the same network. Clusters never merge, so separate their networks, or reset the nodes of a cluster that was created by mistake.",
  OUTSIDE_PUBLIC_NETWORK:
    "A member has no address in Ceph's public network. Restore its address, or [add its new subnet](../operate.md#change-addresses).",
  PACKETS_LOST:
    "`doctor` found that the network drops full-size packets, so OSDs will hang. Lower the host's MTU, or raise the MTU of the switches.",
  PORT_BLOCKED:
    "`doctor` cannot connect to a running daemon on another member. Check the cables, and allow [Ceph's ports](microcephd.md#ports) in the firewalls.",
  REMOVED_NODE: "A removed node is still running. Reset it, or switch it off.",
  SETTING_IGNORED:
    "`microcephd` ignores one of [the node's settings](../install.md#before-the-first-start). Correct the setting, and restart `microcephd`.",
  TWO_CLUSTERS:
    "A new node sees more than one cluster. Choose one with `microceph mesh join CLUSTER` on that node.",
  VIRTUAL_IP_CHANGED:
    "The cluster has leased another virtual IP. Clients that use the cluster's name find it again. Clients that use the former address must be changed.",
  VIRTUAL_IP_LEASE_ENDED:
    "The router has not renewed the lease of the virtual IP. The cluster keeps using the address and keeps asking, but the router may give the address to another device.",
  VIRTUAL_IP_CONFLICT:
    "Several hosts hold the virtual IP at the same time. [Allow VRRP](microcephd.md#ports) between them.",
} as const;
