/* Direct access to the CephFS session of ceph_new, and the return of a connection's memory. */

#define TRIM_INTERVAL_SECONDS 5
#define INDEXES 4

static struct {
	int (*conf_get)(void *mount, const char *option, char *value, size_t size);
	int (*conf_set)(void *mount, const char *option, const char *value);
	int (*debug_get_file_caps)(void *mount, const char *path);
	int (*statx)(void *mount, const char *path, struct ceph_statx *status, unsigned fields, unsigned flags);
	int (*statfs)(void *mount, const char *path, struct statvfs *status);
	int (*ll_getattr)(void *mount, void *inode, struct ceph_statx *status, unsigned fields, unsigned flags, void *user);
	int (*ll_opendir)(void *mount, void *inode, void **listing, void *user);
	int (*readdir_r)(void *mount, void *listing, struct dirent *entry);
	int (*ll_releasedir)(void *mount, void *listing);
	int (*ll_setattr)(void *mount, void *inode, struct ceph_statx *status, int fields, void *user);
	int (*ll_open)(void *mount, void *inode, int flags, void **opened, void *user);
	int (*ll_fsync)(void *mount, void *opened, int only_data);
	int (*ll_close)(void *mount, void *opened);
	int (*ll_read)(void *mount, void *opened, off_t offset, size_t size, void *data);
	int (*ll_write)(void *mount, void *opened, off_t offset, size_t size, void *data);
	int (*ll_walk)(void *mount, const char *path, void **inode, struct ceph_statx *status, unsigned fields,
		       unsigned flags, void *user);
	int (*ll_put)(void *mount, void *inode);
	void *(*mount_perms)(void *mount);
} ceph;

/* A connection has one session for each file system that it uses. The record is freed with ceph_new's mount. */
static struct session {
	struct session *next;
	void *mount;
	/* The configured value of client_cache_size. */
	char cache_size[24];
	/* Whether a file has been opened, read or written in the current interval. */
	int was_used;
	/* Only an idle session has this reference. libcephfs needs the directory's ancestors for getcwd and for quotas. */
	void *working_directory;
	struct name_index *indexes[INDEXES];
	unsigned indexes_built;
} *sessions;

/* The cache is kept while a regular file is open, because libcephfs needs its path for some requests. */
static unsigned open_files;

static int load_libcephfs(void)
{
	void *library = dlopen("libcephfs.so.2", RTLD_LAZY);
#define LOAD(name) ((ceph.name = dlsym(library, "ceph_" #name)) != NULL)
	return library != NULL && LOAD(conf_get) && LOAD(conf_set) && LOAD(debug_get_file_caps) && LOAD(statx) &&
	       LOAD(ll_getattr) && LOAD(ll_opendir) && LOAD(readdir_r) && LOAD(ll_releasedir) && LOAD(ll_read) &&
	       LOAD(ll_write) && LOAD(ll_walk) && LOAD(ll_put) && LOAD(mount_perms) && LOAD(ll_setattr) &&
	       LOAD(ll_open) && LOAD(ll_fsync) && LOAD(ll_close) && LOAD(statfs);
}

/*
 * The gateway's environment makes the C library return each large buffer at once, so that every page of the next buffer
 * causes a fault. This keeps the buffers until trim_memory runs. Only the main arena can be trimmed completely.
 */
static void reuse_buffers(void)
{
	mallopt(M_ARENA_MAX, 1);
	mallopt(M_MMAP_THRESHOLD, 16 << 20);
	mallopt(M_TRIM_THRESHOLD, 64 << 20);
}

/* Makes a directory's size the number of its entries, which cannot be changed after the mount. Clients never see it. */
static void count_entries(void)
{
	char options[1024];
	const char *given = getenv("CEPH_ARGS");
	if ((size_t)snprintf(options, sizeof(options), "%s --client-dirsize-rbytes=false", given ?: "") < sizeof(options))
		setenv("CEPH_ARGS", options, 1);
}

static void schedule_trim(struct session *session);

/* An idle session also empties its cache, whose capabilities would keep other sessions from using their indexes. */
static void trim_memory(struct tevent_context *events, void *timer, struct timeval now, void *data)
{
	(void)events, (void)timer, (void)now;
	struct session *session = data;
	struct ceph_statx status;
	if (!session->was_used && open_files == 0 && session->working_directory == NULL &&
	    ceph.ll_walk(session->mount, ".", &session->working_directory, &status, 0, 0,
			 ceph.mount_perms(session->mount)) == 0) {
		ceph.conf_set(session->mount, "client_cache_size", "0");
		for (int slot = 0; slot < INDEXES; slot++) {
			_talloc_free(session->indexes[slot], __func__);
			session->indexes[slot] = NULL;
		}
	}
	session->was_used = 0;
	malloc_trim(0);
	schedule_trim(session);
}

static void schedule_trim(struct session *session)
{
	_tevent_add_timer(global_event_context(), session, tevent_timeval_current_ofs(TRIM_INTERVAL_SECONDS, 0),
			  trim_memory, session, "trim_memory", __func__);
}

static void wake(struct session *session)
{
	session->was_used = 1;
	if (session->working_directory == NULL)
		return;
	ceph.conf_set(session->mount, "client_cache_size", session->cache_size);
	ceph.ll_put(session->mount, session->working_directory);
	session->working_directory = NULL;
}

/* An idle session would drop the new working directory from its cache. */
static int change_directory(struct vfs_handle *handle, const struct smb_filename *path)
{
	for (struct session *session = sessions; session != NULL; session = session->next)
		wake(session);
	return smb_vfs_call_chdir(handle->next, path);
}

static int remove_session(void *session)
{
	struct session **link = &sessions;
	while (*link != session)
		link = &(*link)->next;
	*link = (*link)->next;
	return 0;
}

static struct session *add_session(struct cephmount_cached *cached)
{
	struct session *session = load_libcephfs() ? _talloc_zero(cached, sizeof(*session), "struct session") : NULL;
	if (session == NULL)
		return NULL;
	*session = (struct session){.next = sessions, .mount = cached->mount};
	sessions = session;
	_talloc_set_destructor(session, remove_session);
	ceph.conf_get(session->mount, "client_cache_size", session->cache_size, sizeof(session->cache_size));
	schedule_trim(session);
	return session;
}

/* An open file or directory as libcephfs knows it. */
struct ceph_file {
	/* NULL if ceph_new has no handle for the file, as for the working directory. */
	struct session *session;
	void *inode;
	/* NULL unless the file is open for reading or writing. */
	void *opened;
	void *user;
	struct vfs_handle *handle;
	const struct files_struct *file;
};

/* Also marks the file's session as being in use. */
static struct ceph_file use_descriptor(struct vfs_handle *handle, const struct files_struct *file, int descriptor)
{
	const struct vfs_ceph_fh *record = vfs_fetch_fsp_extension(handle->next, file);
	/* The record is private to ceph_new, so two known fields confirm its layout. */
	if (record == NULL || record->file != file || record->descriptor != descriptor || record->inode == NULL)
		return (struct ceph_file){0};
	struct session *session = sessions;
	while (session != NULL && session->mount != record->cached->mount)
		session = session->next;
	if (session == NULL && (session = add_session(record->cached)) == NULL)
		return (struct ceph_file){0};
	wake(session);
	return (struct ceph_file){session, record->inode, record->opened, record->user, handle, file};
}

static struct ceph_file use_file(struct vfs_handle *handle, const struct files_struct *file)
{
	return file == NULL ? (struct ceph_file){0} : use_descriptor(handle, file, fsp_get_pathref_fd(file));
}

/* Returns 0 or an errno. CEPH_STATX_INO gives the inode and the snapshot without a request to the metadata server. */
static int get_status(const struct ceph_file *file, unsigned fields, struct ceph_statx *status)
{
	return -ceph.ll_getattr(file->session->mount, file->inode, status, fields, 0, file->user);
}

static int uncount_file(void *marker)
{
	(void)marker;
	open_files--;
	return 0;
}

/* microcephd looks for this file (src/features/access/smb/samba.ts). */
static void report_mismatch(void)
{
	static int is_reported;
	if (is_reported)
		return;
	become_root();
	char *path = lock_path(NULL, "microceph-mismatch");
	is_reported = path != NULL && open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600) >= 0;
	_talloc_free(path, __func__);
	unbecome_root();
}

/* Counts a regular file until Samba frees it. */
static void count_file(struct vfs_handle *handle, const struct files_struct *file, int descriptor)
{
	struct ceph_statx status;
	struct ceph_file used = use_descriptor(handle, file, descriptor);
	/* ceph_new has a record of every file that it has just opened. */
	if (used.session == NULL)
		report_mismatch();
	if (used.session == NULL || get_status(&used, CEPH_STATX_INO, &status) != 0 || !S_ISREG(status.mode))
		return;
	void *marker = _talloc_zero(file, 1, __func__);
	open_files++;
	if (marker != NULL)
		_talloc_set_destructor(marker, uncount_file);
}

static int is_same_file(const struct ceph_statx *one, const struct ceph_statx *other)
{
	return one->inode == other->inode && one->snapshot == other->snapshot;
}

static int is_same_state(const struct ceph_statx *one, const struct ceph_statx *other)
{
	return is_same_file(one, other) && one->size == other->size && one->version == other->version &&
	       memcmp(one->ctime, other->ctime, sizeof(one->ctime)) == 0 &&
	       memcmp(one->mtime, other->mtime, sizeof(one->mtime)) == 0;
}

static struct vfs_handle *first_module(struct vfs_handle *handle)
{
	/* The predecessor of the first module is the last one. */
	while (handle->previous->next == handle)
		handle = handle->previous;
	return handle;
}

static int has_catia(struct vfs_handle *handle)
{
	char *translated = NULL;
	unsigned status = smb_vfs_call_translate_name(first_module(handle), "a", TRANSLATE_TO_UNIX, NULL, &translated);
	_talloc_free(translated, __func__);
	return status != NT_STATUS_NONE_MAPPED;
}

/* Converts between a client's name and the stored name, as the module catia does. Returns NULL without memory. */
static char *translate(struct vfs_handle *handle, void *parent, const char *name, int direction)
{
	char *translated;
	unsigned status = smb_vfs_call_translate_name(first_module(handle), name, direction, parent, &translated);
	if (status == NT_STATUS_NONE_MAPPED)
		return talloc_strdup(parent, name);
	return status == 0 ? translated : NULL;
}

/* Whether the session holds a capability on a file. libcephfs reports that only for a path, which may be outdated. */
static int has_capability(const struct ceph_file *file, const struct ceph_statx *identity, int capability)
{
	void *mount = file->session->mount;
	struct ceph_statx at_path;
	char *path = translate(file->handle, NULL, fsp_str_dbg(file->file), TRANSLATE_TO_UNIX);
	int held = path == NULL ? 0 : ceph.debug_get_file_caps(mount, path);
	int result = held > 0 && (held & capability) && ceph.statx(mount, path, &at_path, CEPH_STATX_INO, 0) == 0 &&
		     is_same_file(&at_path, identity);
	_talloc_free(path, __func__);
	return result;
}
