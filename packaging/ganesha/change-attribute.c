/*
 * Makes NFS clients notice the changes of a large directory.
 *
 * A client keeps its listing of a directory until the directory's change attribute differs. CephFS splits a large or
 * busy directory into fragments, and then counts only the changes of the fragment that has changed most often
 * (https://tracker.ceph.com/issues/67831). The ctime follows all fragments, so this module adds it to the counter.
 * A change can still go unnoticed while the directory has a time in the future, because Ceph keeps the later time.
 *
 * The module is installed under the name of ganesha's module for Ceph, and is linked against the original. The dynamic
 * loader therefore prefers the function below to the original's function of the same name. It is compiled without
 * headers, and only for 64-bit machines.
 */
#define RTLD_NEXT ((void *)-1)
#define S_IFMT 0170000
#define S_IFDIR 0040000

void *dlsym(void *library, const char *name);

/* The layout is part of the public interface of libcephfs.so.2. A later version may append fields. */
struct ceph_statx {
	unsigned int mask, block_size, links, uid, gid;
	unsigned short mode;
	unsigned long inode, size, blocks, device, special_device;
	struct {
		unsigned long seconds, nanoseconds;
	} atime, ctime, mtime, btime;
	unsigned long version;
};
_Static_assert(sizeof(struct ceph_statx) == 136, "the layout differs from that of libcephfs");

static void (*original)(const struct ceph_statx *status, void *attributes);

__attribute__((constructor)) static void find_original(void)
{
	original = dlsym(RTLD_NEXT, "ceph2fsal_attributes");
}

/* libcephfs always returns the file's type, and returns the ctime whenever it returns the version. */
void ceph2fsal_attributes(struct ceph_statx *status, void *attributes)
{
	unsigned long version = status->version;
	if ((status->mode & S_IFMT) == S_IFDIR)
		status->version += status->ctime.seconds * 1000000000 + status->ctime.nanoseconds;
	original(status, attributes);
	status->version = version;
}
