/*
 * A module for Samba 4.25 that sits on top of its module ceph_new, and works around the faults of Samba and its modules
 * (docs/design/shares.md#sambas-modules).
 */

/* Each file uses only the files before it. */
#include "interface.h"
#include "session.c"
#include "free-space.c"
#include "name-index.c"
#include "spellings.c"
#include "changes.c"
#include "transfers.c"

/* The cache of libcephfs holds 16,384 files, so reading ahead in a much larger directory would gain nothing. */
#define MOST_ENTRIES_READ_AHEAD 12000
/* The same name is in src/features/storage/share-volumes/bin-defaults.ts. */
#define RECYCLE_BIN "MicroCeph Recycle Bin"
#define REMEMBERED_JOURNALS 16

/*
 * ceph_new fails if the directory is the working directory, for which it has no handle. The module fruit turns every
 * stat into such a call.
 */
static int stat_at(struct vfs_handle *handle, const struct files_struct *directory, const struct smb_filename *name,
		   void *status, int flags)
{
	if (name->base_name[0] != '/' && fsp_get_pathref_fd(directory) != AT_FDCWD)
		return smb_vfs_call_fstatat(handle->next, directory, name, status, flags);

	struct smb_filename *copy = cp_smb_filename(NULL, name);
	if (copy == NULL) {
		errno = ENOMEM;
		return -1;
	}
	int result = (flags & AT_SYMLINK_NOFOLLOW ? smb_vfs_call_lstat : smb_vfs_call_stat)(handle->next, copy);
	if (result == 0)
		memcpy(status, copy->st, (char *)end_of(copy) - (char *)copy->st);
	return release(copy, result);
}

/* The same fault keeps shadow_copy2 from reading a symbolic link in a snapshot. */
static int read_link_at(struct vfs_handle *handle, const struct files_struct *directory,
			const struct smb_filename *name, char *target, size_t size)
{
	struct smb_filename *opened;
	if (fsp_get_pathref_fd(directory) != AT_FDCWD || synthetic_pathref(NULL, directory, ".", NULL, NULL, 0, 0, &opened))
		return smb_vfs_call_readlinkat(handle->next, directory, name, target, size);

	return release(opened, smb_vfs_call_readlinkat(handle->next, end_of(opened)->fsp, name, target, size));
}

/*
 * The same fault would make the module recycle delete each file instead of moving it. This replaces a path from the
 * working directory with its parent directory and its last name. The caller passes *opened to close_parent.
 */
static int open_parent(struct files_struct **directory, const struct smb_filename **path, struct smb_filename **opened)
{
	*opened = NULL;
	if (fsp_get_pathref_fd(*directory) != AT_FDCWD)
		return 0;
	struct smb_filename *name;
	unsigned status = parent_pathref(NULL, *directory, *path, opened, &name);
	if (status != 0) {
		errno = map_errno_from_nt_status(status);
		return -1;
	}
	*directory = end_of(*opened)->fsp;
	*path = name;
	return 0;
}

static int close_parent(struct smb_filename *opened, const struct smb_filename *name, int result)
{
	return opened == NULL ? result : release(opened, release(name, result));
}

/* Whether the module recycle is moving a file to this path. That module deletes the file if any step fails. */
static int is_recycling(const struct files_struct *directory, const struct smb_filename *path)
{
	size_t length = strlen(RECYCLE_BIN);
	return fsp_get_pathref_fd(directory) == AT_FDCWD && strncmp(path->base_name, RECYCLE_BIN, length) == 0 &&
	       (path->base_name[length] == '/' || path->base_name[length] == '\0');
}

/* Returns zeros and sets errno if the call fails. */
static struct stat_ex_start status_at(struct vfs_handle *handle, const struct files_struct *directory,
				      const struct smb_filename *name)
{
	union stat_ex status = {.whole = {0}};
	smb_vfs_call_fstatat(handle->next, directory, name, &status, AT_SYMLINK_NOFOLLOW);
	return status.start;
}

/*
 * Writes an unused name "Copy #N of NAME" to copy->base_name. N starts at the file's inode, so the first name is nearly
 * always free, and recycle's own search ends at "Copy #1". A long NAME loses its start, so the extension is kept.
 */
static int name_copy(struct vfs_handle *handle, struct files_struct *directory, struct smb_filename *copy,
		     const char *name, unsigned long number)
{
	do {
		size_t prefix = snprintf(copy->base_name, NAME_MAX + 1, "Copy #%lu of ", number++);
		const char *rest = name;
		/* The second condition skips the remaining bytes of a UTF-8 character. */
		while (prefix + strlen(rest) > NAME_MAX || (*rest & 0xc0) == 0x80)
			rest++;
		memcpy(copy->base_name + prefix, rest, strlen(rest) + 1);
	} while (exists(handle, directory, copy));
	return errno == ENOENT ? 0 : -1;
}

static int rename_to_copy(struct vfs_handle *handle, struct files_struct *old_directory,
			  const struct smb_filename *old_name, struct files_struct *directory)
{
	static const long no_flags = 0;
	char text[NAME_MAX + 1];
	struct smb_filename *copy = cp_smb_filename(NULL, old_name);
	if (copy == NULL) {
		errno = ENOMEM;
		return -1;
	}
	copy->base_name = text;
	int result = name_copy(handle, directory, copy, old_name->base_name, status_at(handle, old_directory, old_name).inode);
	if (result == 0)
		result = smb_vfs_call_renameat(handle->next, old_directory, old_name, directory, copy, &no_flags);
	return release(copy, result);
}

/* In the recycle bin, another connection may just have created the directory, or a deleted file may have its name. */
static int make_directory_at(struct vfs_handle *handle, struct files_struct *directory,
			     const struct smb_filename *name, unsigned mode)
{
	struct smb_filename *opened;
	int recycles = is_recycling(directory, name);
	if (open_parent(&directory, &name, &opened) != 0)
		return -1;
	if (!recycles)
		return close_parent(opened, name, make_unique_directory(handle, directory, name, mode));
	forget_index(handle, directory);
	int result = smb_vfs_call_mkdirat(handle->next, directory, name, mode);
	for (int attempt = 0; attempt < 3 && result != 0 && errno == EEXIST; attempt++) {
		if (S_ISDIR(status_at(handle, directory, name).mode))
			return close_parent(opened, name, 0);
		/* This fails harmlessly if another connection has moved the file first. */
		rename_to_copy(handle, directory, name, directory);
		result = smb_vfs_call_mkdirat(handle->next, directory, name, mode);
	}
	return close_parent(opened, name, result);
}

/*
 * A file's resource fork ._NAME moves to the recycle bin just before the file. recycle would number the two separately,
 * so this names the fork after the name that the file is about to get.
 */
static int recycle_fork(struct vfs_handle *handle, struct files_struct *old_directory,
			const struct smb_filename *old_name, struct files_struct *directory, const void *how)
{
	char text[2 * NAME_MAX];
	struct smb_filename *name = cp_smb_filename(NULL, old_name);
	if (name == NULL) {
		errno = ENOMEM;
		return -1;
	}
	snprintf(text, sizeof(text), "%s", old_name->base_name);
	name->base_name = text + 2;
	if (exists(handle, directory, name))
		name_copy(handle, directory, name, old_name->base_name + 2, status_at(handle, old_directory, name).inode);
	name->base_name = text;
	/* A fork without its file may have the name. */
	if (exists(handle, directory, name) ? rename_to_copy(handle, directory, name, directory) != 0 : errno != ENOENT)
		return release(name, -1);
	return release(name, smb_vfs_call_renameat(handle->next, old_directory, old_name, directory, name, how));
}

/* The journals that this connection has created last. SQLite creates and deletes a journal at every commit. */
static struct {
	unsigned long inodes[REMEMBERED_JOURNALS];
	unsigned count;
} journals;

/* Returns a number that identifies a journal in all file systems, or 0 for any other file. */
static unsigned long journal_at(struct vfs_handle *handle, const struct files_struct *directory,
				const struct smb_filename *name)
{
	static const char *const patterns[] = {"*.db-journal", "*.sqlite-journal", "*.sqlite3-journal", NULL};
	unsigned long inode = 0;
	for (const char *const *pattern = patterns; *pattern != NULL; pattern++)
		if (unix_wild_match(*pattern, name->base_name))
			inode = status_at(handle, directory, name).inode;
	return inode == 0 ? 0 : inode ^ share_of(handle)->file_system;
}

/* Moves a file into a directory of the bin. `name` is recycle's choice, which a directory may have. */
static int recycle_file(struct vfs_handle *handle, struct files_struct *old_directory, const struct smb_filename *old_name,
			struct files_struct *directory, const struct smb_filename *name, const void *how)
{
	unsigned long journal = journal_at(handle, old_directory, old_name);
	for (int slot = 0; journal != 0 && slot < REMEMBERED_JOURNALS; slot++)
		if (journals.inodes[slot] == journal) {
			journals.inodes[slot] = 0;
			return unlink_at(handle, old_directory, old_name, 0);
		}
	int result = -1;
	if (strncmp(old_name->base_name, "._", 2) == 0 && old_name->base_name[2] != '\0') {
		/* fruit deletes the fork of every file, although most files have none. */
		if (status_at(handle, old_directory, old_name).inode == 0 && errno == ENOENT)
			return -1;
		result = recycle_fork(handle, old_directory, old_name, directory, how);
	} else if (strcmp(old_name->base_name, name->base_name) == 0) {
		result = smb_vfs_call_renameat(handle->next, old_directory, old_name, directory, name, how);
	}
	return result == 0 ? 0 : rename_to_copy(handle, old_directory, old_name, directory);
}

static int rename_at(struct vfs_handle *handle, struct files_struct *old_directory, const struct smb_filename *old_name,
		     struct files_struct *directory, const struct smb_filename *name, const void *how)
{
	struct smb_filename *opened;
	int recycles = is_recycling(directory, name);
	if (open_parent(&directory, &name, &opened) != 0)
		return -1;
	if (!recycles)
		return close_parent(opened, name, rename_uniquely(handle, old_directory, old_name, directory, name, how));
	forget_index(handle, directory);
	return close_parent(opened, name, recycle_file(handle, old_directory, old_name, directory, name, how));
}

/*
 * Samba deletes a file when a client closes it, and first removes its alternate data streams, so that the recycle bin
 * would get the file without a Mac's tags. Nothing else removes an attribute from a file that is being closed. A stream
 * that a client deletes has an ID of its own.
 */
static int remove_attribute(struct vfs_handle *handle, struct files_struct *file, const char *name)
{
	for (const struct files_struct *other = file->next; other != NULL; other = other->next)
		if (other->closing && memcmp(other->file_id, file->file_id, sizeof(file->file_id)) == 0)
			return 0;
	return smb_vfs_call_fremovexattr(handle->next, file, name);
}

/*
 * Samba grants full access to a file only if its owner may execute it, and NFS clients create files without that right.
 * Samba's other translation of a mode has no such rule. It ignores POSIX ACLs, so it suits only files with one owner.
 */
static unsigned get_acl(struct vfs_handle *handle, struct files_struct *file, unsigned parts, void *parent, void **acl)
{
	union stat_ex status = {.whole = {0}};
	int has_one_owner = handle->option != NULL && strcmp(handle->option, "one-owner") == 0;
	if (has_one_owner && smb_vfs_call_fstat(handle->next, file, &status) == 0 && S_ISREG(status.start.mode) &&
	    (status.start.mode & 0700) == 0600)
		return make_default_filesystem_acl(parent, DEFAULT_ACL_POSIX, "", &status, acl);
	return smb_vfs_call_fget_nt_acl(handle->next, file, parts, parent, acl);
}

/* libcephfs would keep a directory in its cache for ever if it were opened with O_DIRECTORY. Samba checks the type too. */
static int open_at(struct vfs_handle *handle, const struct files_struct *directory, const struct smb_filename *name,
		   struct files_struct *file, const struct vfs_open_how *how)
{
	use_file(handle, directory);
	struct vfs_open_how any_type = {how->flags & ~O_DIRECTORY, how->mode, how->resolve};
	int descriptor = how->flags & O_CREAT ? create_unique_file(handle, directory, name, file, how)
					      : open_deferring_writes(handle, directory, name, file, &any_type);
	if (descriptor < 0)
		return descriptor;
	count_file(handle, file, descriptor);
	unsigned long journal = how->flags & O_EXCL ? journal_at(handle, directory, name) : 0;
	if (journal != 0)
		journals.inodes[journals.count++ % REMEMBERED_JOURNALS] = journal;
	return descriptor;
}

/*
 * For each file that a Mac lists, fruit looks for a second file with its resource fork. libcephfs asks the metadata
 * server each time, unless it has already read the directory to its end.
 */
static void *open_directory(struct vfs_handle *handle, struct files_struct *file, const char *mask, unsigned attributes)
{
	void *directory = smb_vfs_call_fdopendir(handle->next, file, mask, attributes);
	if (directory == NULL || mask == NULL || strcmp(mask, "*") != 0)
		return directory;
	for (int entries = 0; entries < MOST_ENTRIES_READ_AHEAD; entries++)
		if (smb_vfs_call_readdir(handle->next, file, directory) == NULL)
			break;
	smb_vfs_call_rewind_dir(handle->next, directory);
	return directory;
}

/* The hash is FNV-1a. A reload of the configuration frees the parameters, so the path is copied. */
static int connect_share(struct vfs_handle *handle, const char *share, const char *user)
{
	unsigned long hash = 0xcbf29ce484222325;
	for (const char *name = lp_parm_const_string(lp_servicenumber(share), "ceph_new", "filesystem", ""); *name; name++)
		hash = (hash ^ (unsigned char)*name) * 0x100000001b3;
	const char *path = lp_parm_const_string(lp_servicenumber(share), "microceph", "space file", "");
	struct share *record = _talloc_zero(handle, sizeof(*record), "struct share");
	if (record == NULL || (record->space_file = talloc_strdup(record, path)) == NULL) {
		errno = ENOMEM;
		return -1;
	}
	record->file_system = hash;
	handle->data = record;
	return smb_vfs_call_connect(handle->next, share, user);
}

/* Samba finds a file's locks by this ID. All of Ceph's file systems have the same device number, and the same inodes. */
static struct file_id identify_file(struct vfs_handle *handle, const void *status)
{
	struct file_id id = smb_vfs_call_file_id_create(handle->next, status);
	id.extension = share_of(handle)->file_system;
	return id;
}

/* The positions are those in struct vfs_fn_pointers. */
static void *const functions[INTERFACE_FUNCTIONS] = {
	[0] = connect_share, /* connect_fn */
	[3] = get_free_space, /* disk_free_fn */
	[12] = open_directory, /* fdopendir_fn */
	[15] = make_directory_at, /* mkdirat_fn */
	[17] = open_at, /* openat_fn */
	[21] = begin_read, /* pread_send_fn */
	[22] = finish_transfer, /* pread_recv_fn */
	[23] = write_at, /* pwrite_fn */
	[24] = begin_write, /* pwrite_send_fn */
	[25] = finish_transfer, /* pwrite_recv_fn */
	[29] = rename_at, /* renameat_fn */
	[34] = stat_file, /* fstat_fn */
	[36] = stat_at, /* fstatat_fn */
	[38] = unlink_at, /* unlinkat_fn */
	[42] = change_directory, /* chdir_fn */
	[43] = set_times, /* fntimes_fn */
	[44] = resize, /* ftruncate_fn */
	[45] = allocate, /* fallocate_fn */
	[52] = read_link_at, /* readlinkat_fn */
	[53] = link_at, /* linkat_fn */
	[57] = identify_file, /* file_id_create_fn */
	[69] = get_real_name, /* get_real_filename_at_fn */
	[80] = get_acl, /* fget_nt_acl_fn */
	[90] = remove_attribute, /* fremovexattr_fn */
};

unsigned samba_init_module(void *context)
{
	(void)context;
	reuse_buffers();
	count_entries();
	return smb_register_vfs(INTERFACE_VERSION, "microceph", functions);
}
