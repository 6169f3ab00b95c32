/** In a versioned bucket, Ceph 20.2 lets all of several simultaneous writes with `If-None-Match: *` succeed. */
export const versioningWarning =
  "With versioning on, Ceph lets several clients take the same lock (If-None-Match) at once. Use a bucket without versioning for programs that rely on such locks, such as Terraform and OpenTofu.";
