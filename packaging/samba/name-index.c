/*
 * Finds a name in a directory regardless of its case. A Bloom filter of the directory's names shows that a new name is
 * absent without reading the directory again (docs/design/shares.md#upper-and-lower-case).
 */

/* With 256 KiB, one new name in a hundred still needs a scan among 200,000 names. */
#define INDEX_BITS (1 << 21)
#define BITS_PER_NAME 4
/* A smaller directory is quick to read, and must not displace the index of a large one. */
#define FEWEST_INDEXED_NAMES 100

struct name_index {
	/* The directory after the scan, or after this session's latest change. */
	struct ceph_statx state;
	enum {
		INVALID,
		/* A scan costs the session its exclusive capability, which only its next change brings back. */
		SCANNED,
		/* A change has advanced the directory's time, so that time is not stuck in the future. */
		TRUSTED,
	} validity;
	unsigned char bits[INDEX_BITS / 8];
};

/* Two names that strequal takes for the same have the same hash. */
static unsigned long hash_without_case(const char *name)
{
	unsigned long hash = 0;
	while (*name != '\0') {
		size_t size = 0;
		hash = (hash ^ tolower_m(toupper_m(next_codepoint(name, &size)))) * 0x9e3779b97f4a7c15;
		hash ^= hash >> 29;
		name += size > 0 ? size : 1;
	}
	return hash;
}

static size_t bit_of(unsigned long hash, int number)
{
	return (hash + number * (hash >> 32 | 1)) % INDEX_BITS;
}

static void add_hash(struct name_index *index, unsigned long hash)
{
	for (int number = 0; number < BITS_PER_NAME; number++)
		index->bits[bit_of(hash, number) / 8] |= 1 << bit_of(hash, number) % 8;
}

static int may_contain(const struct name_index *index, unsigned long hash)
{
	for (int number = 0; number < BITS_PER_NAME; number++)
		if (!(index->bits[bit_of(hash, number) / 8] & 1 << bit_of(hash, number) % 8))
			return 0;
	return 1;
}

static struct name_index *index_of(const struct ceph_file *directory)
{
	struct ceph_statx identity;
	if (directory->session == NULL || get_status(directory, CEPH_STATX_INO, &identity) != 0)
		return NULL;
	for (int slot = 0; slot < INDEXES; slot++) {
		struct name_index *index = directory->session->indexes[slot];
		if (index != NULL && is_same_file(&index->state, &identity))
			return index;
	}
	return NULL;
}

/* The metadata server grants this capability only while no other session has the directory in its cache. */
static int is_exclusive(const struct ceph_file *directory, const struct name_index *index)
{
	return has_capability(directory, &index->state, CEPH_CAP_FILE_EXCL);
}

/* Returns the directory's index if it has every name. The state reveals a session that has come and gone. */
static struct name_index *current_index(const struct ceph_file *directory)
{
	struct ceph_statx state;
	struct name_index *index = index_of(directory);
	if (index == NULL || index->validity == INVALID)
		return NULL;
	if ((index->validity == SCANNED || is_exclusive(directory, index)) &&
	    get_status(directory, CEPH_STATX_ALL_STATS, &state) == 0 && is_same_state(&state, &index->state))
		return index;
	index->validity = INVALID;
	return NULL;
}

/*
 * Records a change of this session unless its `result` is negative, and returns `result`. `index` is the result of
 * current_index just before the change. `added` is NULL for a deletion, whose name stays in the filter.
 */
static int record_change(const struct ceph_file *directory, struct name_index *index, const char *added, int result)
{
	struct ceph_statx state;
	if (index == NULL || result < 0)
		return result;
	if (added != NULL)
		add_hash(index, hash_without_case(added));
	index->validity = INVALID;
	if (is_exclusive(directory, index) && get_status(directory, CEPH_STATX_ALL_STATS, &state) == 0 &&
	    state.size <= index->state.size + 1 && memcmp(state.ctime, index->state.ctime, sizeof(state.ctime)) != 0) {
		index->state = state;
		index->validity = TRUSTED;
	}
	return result;
}

static void forget_index(struct vfs_handle *handle, const struct files_struct *file)
{
	struct ceph_file directory = use_file(handle, file);
	struct name_index *index = index_of(&directory);
	if (index != NULL)
		index->validity = INVALID;
}

/* Returns an empty index for a large directory, or NULL. It replaces the oldest index. */
static struct name_index *empty_index(const struct ceph_file *directory)
{
	struct ceph_statx state;
	if (get_status(directory, CEPH_STATX_ALL_STATS, &state) != 0 || state.size < FEWEST_INDEXED_NAMES)
		return NULL;
	struct session *session = directory->session;
	struct name_index *index = index_of(directory);
	if (index == NULL) {
		struct name_index **slot = &session->indexes[session->indexes_built++ % INDEXES];
		if (*slot == NULL)
			*slot = _talloc_zero(session, sizeof(**slot), "struct name_index");
		if ((index = *slot) == NULL)
			return NULL;
	}
	memset(index, 0, sizeof(*index));
	index->state = state;
	return index;
}

/* Returns 0 with the entry that has any spelling of the name, ENOENT if there is none, or another errno. */
static int find_name(const struct ceph_file *directory, const char *name, struct dirent *entry)
{
	unsigned long hash = hash_without_case(name);
	const struct name_index *index = current_index(directory);
	int is_trusted = index != NULL && index->validity == TRUSTED;
	if (is_trusted && !may_contain(index, hash))
		return ENOENT;

	struct name_index *built = is_trusted ? NULL : empty_index(directory);
	void *mount = directory->session->mount, *listing;
	int result = ceph.ll_opendir(mount, directory->inode, &listing, directory->user);
	/* Like Samba, this lets a client create files in a directory that it may not list. */
	if (result < 0)
		return result == -EACCES ? ENOENT : -result;
	while ((result = ceph.readdir_r(mount, listing, entry)) > 0 && !strequal(entry->name, name))
		if (built != NULL)
			add_hash(built, hash_without_case(entry->name));
	ceph.ll_releasedir(mount, listing);
	if (result != 0)
		return result > 0 ? 0 : -result;
	if (built != NULL)
		built->validity = SCANNED;
	return ENOENT;
}
