/*
 * Keeps clients from creating two names that differ only in case. Samba searches for another spelling before it creates
 * a name, but lets other connections act in between. The search therefore locks the name for the rest of the request.
 */

#define LOCK_RETRY_MICROSECONDS 2000
/* The wait ends after 30 s, because the holder may be waiting for one of Samba's own locks that this process holds. */
#define LOCK_ATTEMPTS 15000

/* A process locks one name at a time, as one byte of an empty file that all processes of the gateway share. */
static struct {
	int descriptor;
	/* The timer that unlocks the name when the process returns to its event loop. */
	void *timer;
	/* The result of Samba's latest search in this request: ENOENT, another errno, or 0 if it must be repeated. */
	int outcome;
	off_t byte;
	char name[NAME_MAX + 1];
} name_lock = {.descriptor = -1};

static void unlock_name(void)
{
	fcntl(name_lock.descriptor, F_SETLK, &(struct flock){.type = F_UNLCK});
	name_lock.outcome = 0;
}

static void end_request(struct tevent_context *events, void *timer, struct timeval now, void *data)
{
	(void)events, (void)timer, (void)now, (void)data;
	name_lock.timer = NULL;
	unlock_name();
}

static off_t lock_byte(const struct ceph_file *directory, const char *name)
{
	struct ceph_statx identity = {0};
	get_status(directory, CEPH_STATX_INO, &identity);
	return (hash_without_case(name) >> 2) ^ (identity.inode & ~0ul >> 2);
}

/* Returns 0 or an errno. */
static int lock_name(const struct ceph_file *directory, const char *name)
{
	if (name_lock.descriptor < 0) {
		become_root();
		char *path = lock_path(NULL, "names.lock");
		name_lock.descriptor = path == NULL ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
		_talloc_free(path, __func__);
		unbecome_root();
	}
	unlock_name();
	name_lock.byte = lock_byte(directory, name);
	snprintf(name_lock.name, sizeof(name_lock.name), "%s", name);
	if (name_lock.timer == NULL)
		name_lock.timer = _tevent_add_timer(global_event_context(), NULL, (struct timeval){0}, end_request, NULL,
						    "end_request", __func__);
	if (name_lock.timer == NULL)
		return ENOMEM;
	struct flock lock = {.type = F_WRLCK, .start = name_lock.byte, .length = 1};
	for (int attempt = 1; fcntl(name_lock.descriptor, F_SETLK, &lock) != 0; attempt++) {
		if (errno != EAGAIN || attempt == LOCK_ATTEMPTS)
			return errno;
		usleep(LOCK_RETRY_MICROSECONDS);
	}
	return 0;
}

/* Samba calls this for a name that does not exist as it is spelled, and takes every failure for an absent name. */
static unsigned get_real_name(struct vfs_handle *handle, struct files_struct *file, const char *name, void *parent,
			      char **found)
{
	struct ceph_file directory = use_file(handle, file);
	char *stored = directory.session == NULL ? NULL : translate(handle, NULL, name, TRANSLATE_TO_UNIX);
	if (stored == NULL)
		return NT_STATUS_NOT_SUPPORTED;
	struct dirent entry;
	int lock_error = lock_name(&directory, stored);
	int error = find_name(&directory, stored, &entry);
	_talloc_free(stored, __func__);
	if (error != 0) {
		name_lock.outcome = lock_error != 0 ? lock_error : error;
		return map_nt_error_from_unix(error);
	}
	unlock_name();
	char *shown = translate(handle, parent, entry.name, TRANSLATE_TO_WINDOWS);
	if (shown == NULL)
		return NT_STATUS_NO_MEMORY;
	*found = shown;
	return 0;
}

/* A resource fork must be spelled like its file, and Samba's temporary names are unique. */
static int is_internal(const char *name)
{
	return strncmp(name, "._", 2) == 0 || strncmp(name, SMBD_TMPNAME_PREFIX, strlen(SMBD_TMPNAME_PREFIX)) == 0;
}

/* A client that has asked for the POSIX extensions distinguishes the cases. */
static int is_posix(const struct smb_filename *name)
{
	return name->flags & SMB_FILENAME_POSIX_PATH;
}

/* Locks a name. Returns 0 if it may be created, EEXIST if another spelling exists, or another errno. */
static int claim_name(const struct ceph_file *directory, const struct smb_filename *name)
{
	if (directory->session == NULL || is_internal(name->base_name))
		return 0;
	if (name_lock.outcome != 0 && name_lock.byte == lock_byte(directory, name->base_name) &&
	    strcmp(name_lock.name, name->base_name) == 0)
		return name_lock.outcome == ENOENT ? 0 : name_lock.outcome;

	/* Samba does not call get_real_name for every new name, such as one that looks like a DOS abbreviation. */
	int error = lock_name(directory, name->base_name);
	union stat_ex status;
	if (error != 0 ||
	    smb_vfs_call_fstatat(directory->handle->next, directory->file, name, &status, AT_SYMLINK_NOFOLLOW) == 0)
		return error;
	struct dirent other;
	error = find_name(directory, name->base_name, &other);
	if (error == 0)
		return EEXIST;
	return error == ENOENT ? 0 : error;
}

static int create_unique_file(struct vfs_handle *handle, const struct files_struct *parent,
			      const struct smb_filename *name, struct files_struct *file, const struct vfs_open_how *how)
{
	struct ceph_file directory = use_file(handle, parent);
	/* After a failure, Samba tries again with a name that it marks as POSIX. */
	if (!file->posix_open && (errno = claim_name(&directory, name)) != 0)
		return -1;
	struct name_index *index = current_index(&directory);
	return record_change(&directory, index, name->base_name, smb_vfs_call_openat(handle->next, parent, name, file, how));
}

static int make_unique_directory(struct vfs_handle *handle, struct files_struct *parent,
				 const struct smb_filename *name, unsigned mode)
{
	struct ceph_file directory = use_file(handle, parent);
	if (!is_posix(name) && (errno = claim_name(&directory, name)) != 0)
		return -1;
	struct name_index *index = current_index(&directory);
	return record_change(&directory, index, name->base_name, smb_vfs_call_mkdirat(handle->next, parent, name, mode));
}

static int link_at(struct vfs_handle *handle, struct files_struct *old_parent, const struct smb_filename *old_name,
		   struct files_struct *parent, const struct smb_filename *name, int flags)
{
	struct ceph_file directory = use_file(handle, parent);
	if (!is_posix(name) && (errno = claim_name(&directory, name)) != 0)
		return -1;
	struct name_index *index = current_index(&directory);
	return record_change(&directory, index, name->base_name,
			     smb_vfs_call_linkat(handle->next, old_parent, old_name, parent, name, flags));
}

static int unlink_at(struct vfs_handle *handle, struct files_struct *parent, const struct smb_filename *name, int flags)
{
	struct ceph_file directory = use_file(handle, parent);
	struct name_index *index = current_index(&directory);
	return record_change(&directory, index, NULL, smb_vfs_call_unlinkat(handle->next, parent, name, flags));
}

static int rename_uniquely(struct vfs_handle *handle, struct files_struct *old_parent,
			   const struct smb_filename *old_name, struct files_struct *parent,
			   const struct smb_filename *name, const void *how)
{
	struct ceph_file directory = use_file(handle, parent);
	int error = 0;
	if (directory.session != NULL && !is_posix(old_name)) {
		int changes_only_case = use_file(handle, old_parent).inode == directory.inode &&
					strequal(old_name->base_name, name->base_name);
		/* Without the lock, another connection's scan could miss both spellings. */
		error = changes_only_case ? lock_name(&directory, name->base_name) : claim_name(&directory, name);
	}
	if ((errno = error) != 0)
		return -1;
	struct name_index *index = current_index(&directory);
	return record_change(&directory, index, name->base_name,
			     smb_vfs_call_renameat(handle->next, old_parent, old_name, parent, name, how));
}
