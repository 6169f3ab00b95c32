/*
 * Ceph assumes that the disks fill evenly, and so reports more free space than clients can write. microcephd stores a
 * linear function that converts Ceph's current figure (src/features/access/smb/free-space.ts), so the result keeps
 * following the writes while microcephd is stopped.
 */

struct share {
	/* A hash of the name of the share's file system, which is the same on every host. */
	unsigned long file_system;
	/* The path of the file with the function. */
	const char *space_file;
};

static const struct share *share_of(const struct vfs_handle *handle)
{
	static const struct share unconnected = {0, ""};
	return handle->data ?: &unconnected;
}

/* Returns the bytes that clients can write, or a negative number if that is unknown. */
static double writable_bytes(struct vfs_handle *handle, const struct files_struct *file)
{
	unsigned long reserve, millionths, most;
	void *stream = fopen(share_of(handle)->space_file, "re");
	if (stream == NULL)
		return -1;
	int fields = fscanf(stream, "%lu %lu %lu", &reserve, &millionths, &most);
	fclose(stream);

	/* The figure for the share's own directory would be that of its quota. */
	struct statvfs root;
	struct session *session = use_file(handle, file).session;
	if (fields != 3 || session == NULL || ceph.statfs(session->mount, "/", &root) != 0)
		return -1;
	double writable = ((double)root.available_blocks * root.block_size - reserve) * millionths / 1e6;
	return writable < 0 ? 0 : writable < most ? writable : most;
}

/* The total shrinks with the free space, because clients show the difference as used. */
static unsigned long get_free_space(struct vfs_handle *handle, struct files_struct *file, unsigned long *block_size,
				    unsigned long *free_blocks, unsigned long *blocks)
{
	unsigned long result = smb_vfs_call_disk_free(handle->next, file, block_size, free_blocks, blocks);
	if (result == -1ul || *block_size == 0 || *free_blocks > *blocks)
		return result;
	double writable = writable_bytes(handle, file) / *block_size;
	if (writable < 0 || writable >= *free_blocks)
		return result;
	*blocks -= *free_blocks - (unsigned long)writable;
	*free_blocks = writable;
	/* Samba replaces a total of zero with 20 MiB, some of which it calls free. */
	if (*blocks == 0)
		*blocks = 1;
	return *free_blocks;
}
