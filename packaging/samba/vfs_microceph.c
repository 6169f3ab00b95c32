/*
 * A module for Samba 4.25 that sits on top of its module ceph_new, and works around the faults of Samba and its modules
 * (docs/design/shares.md#sambas-modules).
 *
 * Samba installs no headers for modules, so the parts of its interface that are needed are declared here. They hold for
 * 64-bit Linux and for version 53 of that interface. Any other Samba refuses to load the module.
 */

#define INTERFACE_VERSION 53
#define INTERFACE_FUNCTIONS 97
#define AT_FDCWD (-100)
#define AT_SYMLINK_NOFOLLOW 0x100
#define ENOENT 2
#define ENOMEM 12
#define EEXIST 17
#define NAME_MAX 255
#define S_ISDIR(mode) (((mode) & 0170000) == 0040000)
#define S_ISREG(mode) (((mode) & 0170000) == 0100000)
#define DEFAULT_ACL_POSIX 0
#define SEEK_END 2
/* The cache of libcephfs holds 16,384 files, so reading ahead in a much larger directory would gain nothing. */
#define MOST_ENTRIES_READ_AHEAD 12000
/* The default size of the RADOS objects of a file, which MicroCeph Mesh never changes. */
#define OBJECT_BYTES (4 * 1024 * 1024)
/* The same name is in src/features/storage/share-volumes/bin-defaults.ts. */
#define RECYCLE_BIN "MicroCeph Recycle Bin"
#define NULL ((void *)0)
#define errno (*__errno_location())

typedef unsigned long size_t;
typedef long ssize_t;
typedef long off_t;

struct tevent_context;
struct tevent_req;

struct vfs_handle {
	struct vfs_handle *next;
	struct vfs_handle *previous;
	/* The text after "microceph:" in the parameter `vfs objects`, or NULL. */
	const char *option;
};

/* The first fields of an open file. Samba adds each file that it opens to the start of one list. */
struct files_struct {
	struct files_struct *next;
	struct files_struct *previous;
	unsigned long fnum;
	void *op;
	void *conn;
	void *fh;
	unsigned num_smb_operations;
	unsigned long file_id[3];
	unsigned long initial_allocation_size;
	unsigned short file_pid;
	unsigned long vuid;
	long open_time[2];
	unsigned access_mask;
	unsigned earlier_flags : 17;
	unsigned closing : 1;
};

struct smb_filename {
	char *base_name;
	char *stream_name;
	unsigned flags;
	/* The size of this struct stat_ex depends on the architecture. */
	long st[];
};

/* The first fields of a struct stat_ex. */
struct stat_ex_start {
	unsigned long device;
	unsigned long inode;
	unsigned mode;
};

/* The fields that follow st in a struct smb_filename. */
struct smb_filename_end {
	unsigned long twrp;
	struct files_struct *fsp;
	void *fsp_link;
};

struct vfs_aio_state {
	int error;
	unsigned long duration;
};

int *__errno_location(void);
void *memcpy(void *to, const void *from, size_t size);
int memcmp(const void *one, const void *other, size_t size);
int strcmp(const char *one, const char *other);
int strncmp(const char *one, const char *other, size_t size);
size_t strlen(const char *text);
int snprintf(char *text, size_t size, const char *format, ...);
size_t talloc_get_size(const void *pointer);
int _talloc_free(void *pointer, const char *location);
struct tevent_req *_tevent_req_create(void *parent, void *state, size_t size, const char *type, const char *location);
void *_tevent_req_data(struct tevent_req *request);
void *_tevent_req_callback_data(struct tevent_req *request);
void tevent_req_set_callback(struct tevent_req *request, void (*callback)(struct tevent_req *), void *data);
void _tevent_req_done(struct tevent_req *request, const char *location);
struct tevent_req *tevent_req_post(struct tevent_req *request, struct tevent_context *events);
struct smb_filename *cp_smb_filename(void *parent, const struct smb_filename *name);
unsigned synthetic_pathref(void *parent, const struct files_struct *directory, const char *name, const char *stream,
			   const void *status, unsigned long twrp, unsigned flags, struct smb_filename **result);
unsigned parent_pathref(void *parent, struct files_struct *directory, const struct smb_filename *path,
			struct smb_filename **opened, struct smb_filename **name);
int map_errno_from_nt_status(unsigned status);
int fsp_get_pathref_fd(const struct files_struct *file);
int smb_vfs_call_stat(struct vfs_handle *handle, struct smb_filename *name);
int smb_vfs_call_lstat(struct vfs_handle *handle, struct smb_filename *name);
int smb_vfs_call_fstatat(struct vfs_handle *handle, const struct files_struct *directory,
			 const struct smb_filename *name, void *status, int flags);
int smb_vfs_call_readlinkat(struct vfs_handle *handle, const struct files_struct *directory,
			    const struct smb_filename *name, char *target, size_t size);
int smb_vfs_call_mkdirat(struct vfs_handle *handle, struct files_struct *directory, const struct smb_filename *name,
			 unsigned mode);
int smb_vfs_call_renameat(struct vfs_handle *handle, struct files_struct *old_directory,
			  const struct smb_filename *old_name, struct files_struct *directory,
			  const struct smb_filename *name, const void *how);
void *smb_vfs_call_fdopendir(struct vfs_handle *handle, struct files_struct *file, const char *mask, unsigned attributes);
void *smb_vfs_call_readdir(struct vfs_handle *handle, struct files_struct *file, void *directory);
void smb_vfs_call_rewind_dir(struct vfs_handle *handle, void *directory);
ssize_t smb_vfs_call_pread(struct vfs_handle *handle, struct files_struct *file, void *data, size_t size, off_t offset);
struct tevent_req *smb_vfs_call_pread_send(struct vfs_handle *handle, void *parent, struct tevent_context *events,
					   struct files_struct *file, void *data, size_t size, off_t offset);
ssize_t smb_vfs_call_pread_recv(struct tevent_req *request, struct vfs_aio_state *outcome);
off_t smb_vfs_call_lseek(struct vfs_handle *handle, struct files_struct *file, off_t offset, int whence);
int smb_vfs_call_fstat(struct vfs_handle *handle, struct files_struct *file, void *status);
int smb_vfs_call_fremovexattr(struct vfs_handle *handle, struct files_struct *file, const char *name);
unsigned smb_vfs_call_fget_nt_acl(struct vfs_handle *handle, struct files_struct *file, unsigned parts, void *parent,
				  void **acl);
unsigned make_default_filesystem_acl(void *parent, int style, const char *name, const void *status, void **acl);
unsigned smb_register_vfs(int version, const char *name, const void *functions);

static struct smb_filename_end *end_of(struct smb_filename *name)
{
	return (struct smb_filename_end *)((char *)name + talloc_get_size(name)) - 1;
}

/* Frees a name without changing errno, and returns the given result. */
static int release(const struct smb_filename *name, int result)
{
	int error = errno;
	_talloc_free((void *)name, __func__);
	errno = error;
	return result;
}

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

static int exists(struct vfs_handle *handle, struct files_struct *directory, struct smb_filename *name)
{
	return smb_vfs_call_fstatat(handle->next, directory, name, name->st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Moves a file to the first unused name "Copy #N of NAME". A long NAME loses its start, so the extension is kept. */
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
	int number = 0;
	do {
		size_t prefix = snprintf(text, sizeof(text), "Copy #%d of ", ++number);
		const char *rest = old_name->base_name;
		/* The second condition skips the remaining bytes of a UTF-8 character. */
		while (prefix + strlen(rest) > NAME_MAX || (*rest & 0xc0) == 0x80)
			rest++;
		memcpy(text + prefix, rest, strlen(rest) + 1);
	} while (exists(handle, directory, copy));
	int result = -1;
	if (errno == ENOENT)
		result = smb_vfs_call_renameat(handle->next, old_directory, old_name, directory, copy, &no_flags);
	return release(copy, result);
}

static int is_directory(struct vfs_handle *handle, struct files_struct *directory, const struct smb_filename *name)
{
	struct stat_ex_start status = {0};
	struct smb_filename *copy = cp_smb_filename(NULL, name);
	if (copy != NULL && smb_vfs_call_fstatat(handle->next, directory, name, copy->st, AT_SYMLINK_NOFOLLOW) == 0)
		memcpy(&status, copy->st, sizeof(status));
	return release(copy, S_ISDIR(status.mode));
}

/* In the recycle bin, another connection may just have created the directory, or a deleted file may have its name. */
static int make_directory_at(struct vfs_handle *handle, struct files_struct *directory,
			     const struct smb_filename *name, unsigned mode)
{
	struct smb_filename *opened;
	int recycles = is_recycling(directory, name);
	if (open_parent(&directory, &name, &opened) != 0)
		return -1;
	int result = smb_vfs_call_mkdirat(handle->next, directory, name, mode);
	for (int attempt = 0; attempt < 3 && recycles && result != 0 && errno == EEXIST; attempt++) {
		if (is_directory(handle, directory, name))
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
	/* fruit deletes the fork of every file, although most files have none. */
	if (!exists(handle, old_directory, name))
		return release(name, -1);
	name->base_name = text + 2;
	for (int number = 1; exists(handle, directory, name); number++)
		snprintf(text, sizeof(text), "._Copy #%d of %s", number, old_name->base_name + 2);
	name->base_name = text;
	/* A fork without its file may have the name. */
	if (exists(handle, directory, name) ? rename_to_copy(handle, directory, name, directory) != 0 : errno != ENOENT)
		return release(name, -1);
	return release(name, smb_vfs_call_renameat(handle->next, old_directory, old_name, directory, name, how));
}

/* In the recycle bin, a directory may have the file's name, or the name may be too long for the prefix of a copy. */
static int rename_at(struct vfs_handle *handle, struct files_struct *old_directory, const struct smb_filename *old_name,
		     struct files_struct *directory, const struct smb_filename *name, const void *how)
{
	struct smb_filename *opened;
	int recycles = is_recycling(directory, name);
	if (open_parent(&directory, &name, &opened) != 0)
		return -1;
	int is_fork = recycles && strncmp(old_name->base_name, "._", 2) == 0 && old_name->base_name[2] != '\0';
	int result = is_fork ? recycle_fork(handle, old_directory, old_name, directory, how)
			     : smb_vfs_call_renameat(handle->next, old_directory, old_name, directory, name, how);
	if (result != 0 && recycles)
		result = rename_to_copy(handle, old_directory, old_name, directory);
	return close_parent(opened, name, result);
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
	union {
		struct stat_ex_start start;
		/* This is larger than a struct stat_ex on every architecture. */
		long whole[64];
	} status = {.whole = {0}};
	int has_one_owner = handle->option != NULL && strcmp(handle->option, "one-owner") == 0;
	if (has_one_owner && smb_vfs_call_fstat(handle->next, file, &status) == 0 && S_ISREG(status.start.mode) &&
	    (status.start.mode & 0700) == 0600)
		return make_default_filesystem_acl(parent, DEFAULT_ACL_POSIX, "", &status, acl);
	return smb_vfs_call_fget_nt_acl(handle->next, file, parts, parent, acl);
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

struct read_state {
	struct vfs_handle *next;
	struct tevent_context *events;
	struct files_struct *file;
	char *data;
	size_t size;
	off_t offset;
	/* The bytes that have been read, or -1 after an error. */
	ssize_t result;
	/* The size of the asynchronous read that is in progress. */
	size_t part;
	int error;
};

static void read_rest_synchronously(struct read_state *state)
{
	ssize_t result = smb_vfs_call_pread(state->next, state->file, state->data + state->result,
					    state->size - state->result, state->offset + state->result);
	state->error = result < 0 ? errno : 0;
	state->result = result < 0 ? -1 : state->result + result;
}

static void finish_part(struct tevent_req *attempt);

/*
 * Returns whether an asynchronous read has begun. Such a read ends with its RADOS object, because libcephfs deadlocks
 * if several objects all answer before it has returned.
 *
 * A read beyond the end of the file is synchronous. libcephfs would otherwise ask the metadata server for the size
 * while it blocks all other completions, and without releasing the capability that the server may be waiting for.
 */
static int begin_part(struct tevent_req *request)
{
	struct read_state *state = _tevent_req_data(request);
	off_t offset = state->offset + state->result;
	size_t rest = state->size - state->result;
	size_t rest_of_object = OBJECT_BYTES - offset % OBJECT_BYTES;
	state->part = rest < rest_of_object ? rest : rest_of_object;
	if (rest == 0 || offset > smb_vfs_call_lseek(state->next, state->file, 0, SEEK_END) - (off_t)state->part)
		return 0;
	struct tevent_req *attempt = smb_vfs_call_pread_send(state->next, state, state->events, state->file,
							     state->data + state->result, state->part, offset);
	if (attempt != NULL)
		tevent_req_set_callback(attempt, finish_part, request);
	return attempt != NULL;
}

/* An asynchronous read of libcephfs stops at a hole, as if the file ended there. Such a read is repeated. */
static void finish_part(struct tevent_req *attempt)
{
	struct tevent_req *request = _tevent_req_callback_data(attempt);
	struct read_state *state = _tevent_req_data(request);
	struct vfs_aio_state outcome;
	ssize_t result = smb_vfs_call_pread_recv(attempt, &outcome);
	_talloc_free(attempt, __func__);
	if (result == (ssize_t)state->part) {
		state->result += result;
		if (begin_part(request))
			return;
	}
	if (state->result != (ssize_t)state->size)
		read_rest_synchronously(state);
	_tevent_req_done(request, __func__);
}

static struct tevent_req *begin_read(struct vfs_handle *handle, void *parent, struct tevent_context *events,
				     struct files_struct *file, void *data, size_t size, off_t offset)
{
	struct read_state *state;
	struct tevent_req *request = _tevent_req_create(parent, &state, sizeof(*state), "struct read_state", __func__);
	if (request == NULL)
		return NULL;
	*state = (struct read_state){handle->next, events, file, data, size, offset, 0, 0, 0};
	if (begin_part(request))
		return request;
	read_rest_synchronously(state);
	_tevent_req_done(request, __func__);
	return tevent_req_post(request, events);
}

static ssize_t finish_read(struct tevent_req *request, struct vfs_aio_state *outcome)
{
	const struct read_state *state = _tevent_req_data(request);
	*outcome = (struct vfs_aio_state){.error = state->error};
	return state->result;
}

/*
 * The positions of fdopendir_fn, mkdirat_fn, pread_send_fn, pread_recv_fn, renameat_fn, fstatat_fn, readlinkat_fn,
 * fget_nt_acl_fn and fremovexattr_fn in struct vfs_fn_pointers.
 */
static void *const functions[INTERFACE_FUNCTIONS] = {
	[12] = open_directory,
	[15] = make_directory_at,
	[21] = begin_read,
	[22] = finish_read,
	[29] = rename_at,
	[36] = stat_at,
	[52] = read_link_at,
	[80] = get_acl,
	[90] = remove_attribute,
};

unsigned samba_init_module(void *context)
{
	(void)context;
	return smb_register_vfs(INTERFACE_VERSION, "microceph", functions);
}
