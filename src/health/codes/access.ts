export const accessCodes = {
  ADMIN_KEY_RESTORED:
    "Somebody deleted the key of `client.admin`, and the cluster restored it, so every copy of that key is valid again. To replace the key, run `microceph cluster rotate-keys`.",
  BUCKET_NEAR_QUOTA:
    "A bucket has reached 85% of its quota or of its limit of objects. Earlier versions and unfinished uploads count too. The incident ends below 80%.",
  CERTIFICATE_EXPIRES: "The certificate of an S3 gateway expires soon, or has expired.",
  CERTIFICATE_INCOMPLETE:
    "The cluster's certificate authority does not cover a name or address of the S3 gateways. If you replace the authority, every client must install its new certificate.",
  CLIENT_MONITORS_OUTDATED:
    "A client knows the address of at most one current monitor. Repeat its `connect` command, and paste the output on the client.",
  CLIENT_POOL_MISSING:
    "A client's pool was renamed or removed. Restore the pool's name, or remove the client.",
  CLIENT_PROTOCOL_REFUSED:
    "A gateway has refused a device, such as an old scanner, because of its protocol. The cluster itself is not affected. Only `microceph doctor` shows this notice, for the last five devices of each gateway.",
  CLIENT_REACHES_SHARES:
    "A key from `connect`, or an NFS export from an earlier version, reaches shares regardless of their users. [Narrow the key, or confirm its access](../advanced/clients.md#clients-and-shares). Remove the export, and [offer each share by NFS](../guide/shares.md#nfs-for-linux-servers) instead.",
  DAEMONS_RUN_AS_ROOT:
    "`doctor` found daemons that run as root instead of [their own users](../install.md#the-daemons-users). Correct the cause, if the message names one. Then restart all daemons with `microceph cluster upgrade run --all`, or one service with `ceph orch restart SERVICE`.",
  ENCRYPTION_PENDING:
    "A change of the network encryption has not restarted all daemons yet. If no job is running, repeat the command.",
  GATEWAY_OPTIONS_IGNORED:
    "`doctor` found options for `client.radosgw.gateway`, which is MicroCeph's name for its S3 gateway. Set them for `client.rgw` instead.",
  GATEWAY_UNREACHABLE:
    "Clients probably cannot reach a gateway that runs. Either its address is unusable, or other members get no answer there. In the second case, [allow the gateway's port](microcephd.md#ports) in the firewall, also for the other members.",
  HOME_FOLDER_MISSING: "Home folders are turned on, but a user has none.",
  NFS_EXPORT_HIDDEN:
    "No gateway serves an export. If two exports were created with the same ID at the same moment, remove the hidden export and create it again. Otherwise, the export [admits only certain clients while the ingress hides the clients' addresses](errors.md#nfs_clients_hidden).",
  NFS_EXPORT_MISSING:
    "A gateway could not mount an export's directory, for example because it was deleted or replaced by a symbolic link. Create the directory again, or remove the export. An export whose path lies inside another export also needs a directory of that name in the other export. The gateway retries within two minutes. If a mount fails for another reason while a gateway starts, the gateway keeps retrying, and serves its other exports only after about two minutes.",
  NFS_EXPORT_SUSPENDED:
    "No gateway serves an export, because it admits all clients and reaches the files of a share, or the files that a removed share has left, even in a snapshot of the file system. Its definition and the files are kept. Remove the export. Then [offer each share by NFS](../guide/shares.md#nfs-for-linux-servers), or export a directory that contains no share.",
  OLDER_KEYS:
    "Some Ceph keys have the older, weaker type `aes`. [Replace those keys, or confirm that you want to keep them](../operate.md#keys).",
  OLDER_KEYS_CHOSEN: "Some clients, or the whole cluster, keep keys of the older type on purpose.",
  PAGE_CERTIFICATE_EXPIRES:
    "The certificate that you installed for the web page expires soon, or has expired.",
  PAGE_NOT_SERVED:
    "A node cannot serve the web page. Correct the cause that the message gives, and run `microceph ui` there.",
  REVOCATION_INCOMPLETE:
    "A member that you removed with `--revoke` still knows valid keys. Keep that machine off the network, and run `microceph cluster rotate-keys`.",
  S3_CLIENTS_HIDDEN:
    "An S3 gateway sees a member's address instead of the addresses of the clients at the virtual IP. A [bucket policy with `aws:SourceIp`](../advanced/s3.md#limit-a-bucket-to-some-addresses) can then admit or refuse the wrong clients. Other buckets are not affected.",
  SHARE_NAME_CONFLICT:
    "Two shares were given the same name on two members at the same time, so one of them has a number after that name.",
  SHARE_NEAR_QUOTA:
    "A share has reached 85% of its quota, including its recycle bin. The incident ends below 80%. Time Machine shares are not watched, because macOS fills them on purpose.",
  SHARE_NOT_OFFERED:
    "No client can reach a share, because SMB and NFS were turned off on two members at the same time.",
  SIGNING_KEY_LOST:
    "A rollback has lost the signing key that the cluster created after it removed a member. The cluster now signs with a key that the removed member may know. Keep removed machines off the network.",
  SMB_CONNECTION_LIMIT:
    "The SMB gateway has refused a client in the last ten minutes, because it had reached its [limit on connections](../shares.md#connections-and-sign-ins). Connected clients are not affected.",
  SMB_MODULE_MISMATCH:
    "The SMB gateway's own module does not fit the bundled Samba, and has switched some of its functions off. Transfers are slower, and two clients can create names that differ only in case. Install a package whose modules were checked, as every published one is.",
  SMB_READ_ONLY:
    "The SMB gateway lets nobody write, because [its Samba could empty files](../shares.md#the-distributions-samba). Install a newer Samba, or the self-contained package.",
  SMB_SETTINGS_NOT_APPLIED:
    "The SMB gateway has not applied your latest changes, so somebody whose access you revoked might still have access. If a user's password cannot be read, set it again with `microceph user set-password NAME`.",
  SMB_UNREACHABLE:
    "The SMB gateway is not on the member that holds the virtual IP, which is normal during a failover. If the warning persists, `microceph history` shows why that member cannot start the gateway, for example because Samba is missing or port 445 is in use.",
  USER_ID_CONFLICT:
    "Two users were added at the same moment, and got the same user ID. Run `microceph user set-password NAME` for one of them.",
  VIRTUAL_IP_OUTSIDE_NETWORK:
    "No member has an address in the virtual IP's subnet, usually because a new router uses another subnet. [The cluster's name points to a member](../name.md#where-the-name-points) until the virtual IP is replaced.",
  VIRTUAL_IP_TAKEN:
    "A device that is not a member answers for the virtual IP. Your router's list of devices shows which one has the reported hardware address. [The cluster's name points to a member](../name.md#where-the-name-points) until one of the two has another address.",
  VIRTUAL_IP_UNREACHABLE:
    "Nothing answers the members' probes of the virtual IP, because no host holds the address, or because the network blocks it. [The cluster's name points to a member](../name.md#where-the-name-points) meanwhile.",
} as const;
