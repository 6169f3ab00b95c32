/*
 * Samba installs no headers for modules, so the parts of its interface that are needed are declared here, with those of
 * libcephfs and the C library. They hold for 64-bit Linux and for version 53 of Samba's interface. Any other Samba
 * refuses to load the module.
 */

#define INTERFACE_VERSION 53
#define INTERFACE_FUNCTIONS 97
#define AT_FDCWD (-100)
#define AT_SYMLINK_NOFOLLOW 0x100
#define ENOENT 2
#define EAGAIN 11
#define ENOMEM 12
#define EACCES 13
#define EEXIST 17
#define NAME_MAX 255
#define S_ISDIR(mode) (((mode) & 0170000) == 0040000)
#define S_ISREG(mode) (((mode) & 0170000) == 0100000)
#define DEFAULT_ACL_POSIX 0
#define O_RDWR 2
#define O_ACCMODE 3
#define O_CREAT 0100
#define O_EXCL 0200
#define O_TRUNC 01000
#define O_CLOEXEC 02000000
#if defined(__aarch64__) || defined(__powerpc64__)
#define O_DIRECTORY 040000
#else
#define O_DIRECTORY 0200000
#endif
#define F_SETLK 6
#define F_WRLCK 1
#define F_UNLCK 2
#define RTLD_LAZY 1
#define M_TRIM_THRESHOLD (-1)
#define M_MMAP_THRESHOLD (-3)
#define M_ARENA_MAX (-8)
#define NT_STATUS_NO_MEMORY 0xc0000017
#define NT_STATUS_NONE_MAPPED 0xc0000073
#define NT_STATUS_NOT_SUPPORTED 0xc00000bb
#define SMB_FILENAME_POSIX_PATH 1
#define SMBD_TMPNAME_PREFIX ".::TMPNAME:"
#define TRANSLATE_TO_UNIX 0
#define TRANSLATE_TO_WINDOWS 1
#define CEPH_CAP_FILE_EXCL 0x200
#define CEPH_NOSNAP (-2ul)
#define CEPH_SETATTR_MTIME 0x8
#define CEPH_SETATTR_SIZE 0x20
#define CEPH_STATX_MODE 0x1
#define CEPH_STATX_UID 0x4
#define CEPH_STATX_MTIME 0x40
#define CEPH_STATX_INO 0x100
#define CEPH_STATX_ALL_STATS 0x1fff
#define NULL ((void *)0)
#define errno (*__errno_location())

typedef unsigned long size_t;
typedef long ssize_t;
typedef long off_t;
typedef struct {
	long opaque[4];
} sem_t;

struct tevent_context;
struct tevent_req;

struct vfs_handle {
	struct vfs_handle *next;
	struct vfs_handle *previous;
	/* The text after "microceph:" in the parameter `vfs objects`, or NULL. */
	const char *option;
	void *conn;
	const void *functions;
	void *data;
};

struct file_id {
	unsigned long device;
	unsigned long inode;
	unsigned long extension;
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
	unsigned first_flags : 4;
	unsigned write_time_forced : 1;
	unsigned earlier_flags : 12;
	unsigned closing : 1;
	unsigned later_flags : 3;
	unsigned posix_open : 1;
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

union stat_ex {
	struct stat_ex_start start;
	/* This is larger than a struct stat_ex on every architecture. */
	long whole[64];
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

struct vfs_open_how {
	int flags;
	unsigned mode;
	unsigned long resolve;
};

struct timeval {
	long seconds;
	long microseconds;
};

struct timespec {
	long seconds;
	long nanoseconds;
};

/* The first field of the times that Samba sets. */
struct smb_file_time {
	struct timespec mtime;
};

struct flock {
	short type;
	short whence;
	off_t start;
	off_t length;
	int pid;
};

struct statvfs {
	unsigned long block_size, fragment_size, blocks, free_blocks, available_blocks;
	/* This is larger than the remaining fields on every architecture. */
	long rest[16];
};

struct dirent {
	unsigned long inode;
	off_t offset;
	unsigned short length;
	unsigned char type;
	char name[NAME_MAX + 1];
};

/* The first fields of ceph_new's record of a mount. */
struct cephmount_cached {
	char *cookie;
	int count;
	void *mount;
};

/* The first fields of ceph_new's record of an open file. */
struct vfs_ceph_fh {
	void *listing;
	struct cephmount_cached *cached;
	void *user;
	struct files_struct *file;
	void *config;
	void *inode;
	unsigned long inode_number;
	_Bool owns_inode;
	void *opened;
	struct dirent *entry;
	int descriptor;
};

struct ceph_statx {
	unsigned mask, block_size, links, uid, gid;
	unsigned short mode;
	unsigned long inode, size, blocks, snapshot, device;
	long atime[2], ctime[2], mtime[2], btime[2];
	unsigned long version;
};

int *__errno_location(void);
void *memcpy(void *to, const void *from, size_t size);
int memcmp(const void *one, const void *other, size_t size);
int strcmp(const char *one, const char *other);
int strncmp(const char *one, const char *other, size_t size);
size_t strlen(const char *text);
int snprintf(char *text, size_t size, const char *format, ...);
void *memset(void *to, int byte, size_t size);
int open(const char *path, int flags, ...);
void *fopen(const char *path, const char *mode);
int fscanf(void *stream, const char *format, ...);
int fclose(void *stream);
int fcntl(int descriptor, int command, ...);
unsigned geteuid(void);
char *getenv(const char *name);
int setenv(const char *name, const char *value, int replaces);
int usleep(unsigned microseconds);
int sem_init(sem_t *semaphore, int is_shared, unsigned value);
int sem_post(sem_t *semaphore);
int sem_wait(sem_t *semaphore);
int mallopt(int option, int value);
int malloc_trim(size_t kept);
void *dlopen(const char *name, int flags);
void *dlsym(void *library, const char *name);
void *_talloc_zero(const void *parent, size_t size, const char *type);
void *talloc_find_parent_byname(const void *pointer, const char *type);
char *talloc_strdup(const void *parent, const char *text);
void _talloc_set_destructor(const void *pointer, int (*destructor)(void *));
size_t talloc_get_size(const void *pointer);
int _talloc_free(void *pointer, const char *location);
struct tevent_req *_tevent_req_create(void *parent, void *state, size_t size, const char *type, const char *location);
void *_tevent_req_data(struct tevent_req *request);
void *_tevent_req_callback_data(struct tevent_req *request);
void tevent_req_set_callback(struct tevent_req *request, void (*callback)(struct tevent_req *), void *data);
void _tevent_req_done(struct tevent_req *request, const char *location);
struct tevent_req *tevent_req_post(struct tevent_req *request, struct tevent_context *events);
_Bool tevent_req_is_in_progress(struct tevent_req *request);
int pthreadpool_tevent_init(void *parent, unsigned most_threads, void **pool);
struct tevent_req *pthreadpool_tevent_job_send(void *parent, struct tevent_context *events, void *pool,
					       void (*job)(void *), void *data);
struct timeval tevent_timeval_current_ofs(unsigned seconds, unsigned microseconds);
void *_tevent_add_timer(struct tevent_context *events, void *parent, struct timeval time,
			void (*callback)(struct tevent_context *, void *, struct timeval, void *), void *data,
			const char *name, const char *location);
struct tevent_context *global_event_context(void);
struct timespec timespec_current(void);
_Bool is_omit_timespec(const struct timespec *time);
void update_stat_ex_mtime(void *status, struct timespec time);
int lp_servicenumber(const char *share);
const char *lp_parm_const_string(int share, const char *module, const char *option, const char *fallback);
_Bool unix_wild_match(const char *pattern, const char *text);
void become_root(void);
void unbecome_root(void);
char *lock_path(void *parent, const char *name);
unsigned next_codepoint(const char *text, size_t *size);
unsigned toupper_m(unsigned character);
unsigned tolower_m(unsigned character);
_Bool strequal(const char *one, const char *other);
struct smb_filename *cp_smb_filename(void *parent, const struct smb_filename *name);
unsigned synthetic_pathref(void *parent, const struct files_struct *directory, const char *name, const char *stream,
			   const void *status, unsigned long twrp, unsigned flags, struct smb_filename **result);
unsigned parent_pathref(void *parent, struct files_struct *directory, const struct smb_filename *path,
			struct smb_filename **opened, struct smb_filename **name);
int map_errno_from_nt_status(unsigned status);
int fsp_get_pathref_fd(const struct files_struct *file);
unsigned map_nt_error_from_unix(int error);
const char *fsp_str_dbg(const struct files_struct *file);
void *vfs_fetch_fsp_extension(struct vfs_handle *handle, const struct files_struct *file);
void *vfs_add_fsp_extension_notype(struct vfs_handle *handle, struct files_struct *file, size_t size,
				   void (*destructor)(void *));
int smb_vfs_call_connect(struct vfs_handle *handle, const char *share, const char *user);
unsigned long smb_vfs_call_disk_free(struct vfs_handle *handle, struct files_struct *file, unsigned long *block_size,
				     unsigned long *free_blocks, unsigned long *blocks);
struct file_id smb_vfs_call_file_id_create(struct vfs_handle *handle, const void *status);
int smb_vfs_call_close(struct vfs_handle *handle, struct files_struct *file);
int smb_vfs_call_ftruncate(struct vfs_handle *handle, struct files_struct *file, off_t size);
int smb_vfs_call_fallocate(struct vfs_handle *handle, struct files_struct *file, unsigned mode, off_t offset, off_t size);
int smb_vfs_call_fntimes(struct vfs_handle *handle, struct files_struct *file, struct smb_file_time *times);
unsigned smb_vfs_call_translate_name(struct vfs_handle *handle, const char *name, int direction, void *parent,
				     char **translated);
int smb_vfs_call_openat(struct vfs_handle *handle, const struct files_struct *directory,
			const struct smb_filename *name, struct files_struct *file, const struct vfs_open_how *how);
int smb_vfs_call_unlinkat(struct vfs_handle *handle, struct files_struct *directory, const struct smb_filename *name,
			  int flags);
int smb_vfs_call_linkat(struct vfs_handle *handle, struct files_struct *old_directory,
			const struct smb_filename *old_name, struct files_struct *directory,
			const struct smb_filename *name, int flags);
int smb_vfs_call_chdir(struct vfs_handle *handle, const struct smb_filename *path);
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
ssize_t smb_vfs_call_pwrite(struct vfs_handle *handle, struct files_struct *file, void *data, size_t size, off_t offset);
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

static int exists(struct vfs_handle *handle, struct files_struct *directory, struct smb_filename *name)
{
	return smb_vfs_call_fstatat(handle->next, directory, name, name->st, AT_SYMLINK_NOFOLLOW) == 0;
}
