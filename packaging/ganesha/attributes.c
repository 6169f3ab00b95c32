/*
 * Corrects the attributes that ganesha gets from libcephfs, so that NFS clients see the changes of other clients.
 *
 * The module is installed under the name of ganesha's module for Ceph, and is linked against the original. The dynamic
 * loader therefore prefers the functions below to those of the same names in the original and in libcephfs. The module
 * is compiled without headers, and only for 64-bit machines.
 */
#define RTLD_NEXT ((void *)-1)
#define S_IFMT 0170000
#define S_IFDIR 0040000
#define ESTALE 116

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

void *ceph_mount_perms(void *mount);
int ceph_ll_getattr(void *mount, void *inode, struct ceph_statx *status, unsigned want, unsigned flags, void *user);
int ceph_ll_put(void *mount, void *inode);

static struct {
	void (*convert)(const struct ceph_statx *status, void *attributes);
	int (*read_entry)(void *mount, void *listing, void *entry, struct ceph_statx *status, unsigned want,
			  unsigned flags, void **inode);
} original;

__attribute__((constructor)) static void find_originals(void)
{
	original.convert = dlsym(RTLD_NEXT, "ceph2fsal_attributes");
	original.read_entry = dlsym(RTLD_NEXT, "ceph_readdirplus_r");
}

/*
 * A client keeps its listing of a directory until the directory's change attribute differs. CephFS splits a large or
 * busy directory into fragments, and then counts only the changes of the fragment that has changed most often
 * (https://tracker.ceph.com/issues/67831). The ctime follows all fragments, so this function adds it to the counter.
 * A change can still go unnoticed while the directory has a time in the future, because Ceph keeps the later time.
 *
 * libcephfs always returns the file's type, and returns the ctime whenever it returns the version.
 */
void ceph2fsal_attributes(struct ceph_statx *status, void *attributes)
{
	unsigned long version = status->version;
	if ((status->mode & S_IFMT) == S_IFDIR)
		status->version += status->ctime.seconds * 1000000000 + status->ctime.nanoseconds;
	original.convert(status, attributes);
	status->version = version;
}

/*
 * The metadata server lists a file without asking its writer for the current size. libcephfs then refreshes the
 * attributes of every entry, except for the first entry of each reply. This function closes that gap. It sends a request
 * only if libcephfs may not cache the entry's attributes.
 */
int ceph_readdirplus_r(void *mount, void *listing, void *entry, struct ceph_statx *status, unsigned want,
		       unsigned flags, void **inode)
{
	int result = original.read_entry(mount, listing, entry, status, want, flags, inode);
	if (result != 1 || !inode || !*inode)
		return result;
	int error = ceph_ll_getattr(mount, *inode, status, want, flags, ceph_mount_perms(mount));
	/* A file that has just been deleted keeps its listed attributes. */
	if (error == 0 || error == -ESTALE)
		return result;
	ceph_ll_put(mount, *inode);
	*inode = 0;
	return error;
}
