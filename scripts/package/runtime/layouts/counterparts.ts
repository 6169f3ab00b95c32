// Says what our modules' declarations are called in the sources of Samba, ganesha and libcephfs.

/** By default, a structure and its fields have the same names there, and the structure has the same size. */
export interface Counterpart {
  readonly name?: string;
  /** True if we declare only the first fields. */
  readonly isPartial?: boolean;
  /** Their names for our fields. Null marks a field that only fills a gap. */
  readonly fields?: Readonly<Record<string, string | null>>;
}

export interface Interface {
  /** The file of our module that declares the interface. */
  readonly file: string;
  /** Patterns for the files of the program's source that declare it. */
  readonly sources: readonly string[];
  /** Null marks a structure of the C library, or one that `assertions` covers. */
  readonly structures?: Readonly<Record<string, Counterpart | null>>;
  /** Their names for our constants. */
  readonly constants?: Readonly<Record<string, string>>;
  /** Further statements in C for the module's whole source. Their names have the prefix `their_`, or `call_` in a cast. */
  assertions?(source: string): string[];
}

export const assert = (condition: string, subject: string): string =>
  `_Static_assert(${condition}, ${JSON.stringify(subject)});`;
/** The compiler rejects this cast unless the number and sizes of the parameters and of the result match. */
export const sameSignature = (ours: string, theirs: string): string =>
  `(void)(__typeof__(&*${theirs}))${ours};`;
export const offset = (structure: string, field: string): string =>
  `__builtin_offsetof(${structure}, ${field})`;

const statx = {
  mask: "stx_mask",
  block_size: "stx_blksize",
  links: "stx_nlink",
  inode: "stx_ino",
  ...Object.fromEntries(
    ["uid", "gid", "mode", "size", "blocks", "atime", "ctime", "mtime", "btime", "version"].map((name) => [
      name,
      `stx_${name}`,
    ]),
  ),
};
const sambaHeaders = [
  "source3/{include,smbd,lib,param}/*.h",
  "{lib/{util,util/charset,talloc,tevent,pthreadpool},libcli/util}/*.h",
];

const sambaModule: Interface = {
  file: "interface.h",
  sources: [...sambaHeaders, "source3/modules/vfs_{ceph_new,default}.c", "librpc/idl/file_id.idl"],
  structures: {
    vfs_handle: {
      name: "vfs_handle_struct",
      isPartial: true,
      fields: { previous: "prev", option: "param", functions: "fns" },
    },
    files_struct: {
      isPartial: true,
      fields: {
        previous: "prev",
        write_time_forced: "fsp_flags.write_time_forced",
        closing: "fsp_flags.closing",
        posix_open: "fsp_flags.posix_open",
        ...{ first_flags: null, earlier_flags: null, later_flags: null },
      },
    },
    file_id: { fields: { device: "devid", extension: "extid" } },
    smb_filename: { isPartial: true },
    smb_file_time: { isPartial: true },
    stat_ex_start: {
      name: "stat_ex",
      isPartial: true,
      fields: { device: "st_ex_dev", inode: "st_ex_ino", mode: "st_ex_mode" },
    },
    cephmount_cached: { isPartial: true },
    vfs_ceph_fh: {
      isPartial: true,
      fields: {
        listing: "dirp",
        cached: "cme",
        user: "uperm",
        file: "fsp",
        inode: "iref.inode",
        inode_number: "iref.ino",
        owns_inode: "iref.owner",
        opened: "fh",
        entry: "de",
        descriptor: "fd",
      },
    },
    ceph_statx: { fields: { ...statx, snapshot: "stx_dev", device: "stx_rdev" } },
    ...{ smb_filename_end: null, flock: null, dirent: null, statvfs: null },
  },
  constants: {
    INTERFACE_VERSION: "SMB_VFS_INTERFACE_VERSION",
    TRANSLATE_TO_UNIX: "vfs_translate_to_unix",
    TRANSLATE_TO_WINDOWS: "vfs_translate_to_windows",
  },
  assertions: (source) => [
    assert("sizeof(functions) == sizeof(struct their_vfs_fn_pointers)", "INTERFACE_FUNCTIONS"),
    ...[...source.matchAll(/^\t\[(\d+)\] = (\w+),(?: \/\* (\w+))?/gm)].flatMap(
      ([, slot, ours = "", name]) => [
        assert(
          `${offset("struct their_vfs_fn_pointers", `their_${name}`)} == ${slot} * 8`,
          `the slot of ${ours}`,
        ),
        sameSignature(ours, `((struct call_vfs_fn_pointers *)0)->call_${name}`),
      ],
    ),
    ...[...source.matchAll(/(?<!define )LOAD\((\w+)\)/g)].map(([, name]) =>
      sameSignature(`ceph.${name}`, `call_ceph_${name}`),
    ),
    ...[...source.matchAll(/talloc_find_parent_byname\(\w+, "struct (\w+)"/g)].map(([, name]) =>
      assert(`sizeof(struct their_${name}) > 0`, `struct ${name}`),
    ),
    assert("sizeof(union stat_ex) >= sizeof(struct their_stat_ex)", "union stat_ex"),
    ...["twrp", "fsp", "fsp_link"].map((field) =>
      assert(
        `sizeof(struct smb_filename_end) - ${offset("struct smb_filename_end", field)} == sizeof(struct their_smb_filename) - ${offset("struct their_smb_filename", `their_${field}`)}`,
        `smb_filename_end.${field}`,
      ),
    ),
  ],
};

const ganeshaModule: Interface = {
  file: "attributes.c",
  sources: ["src/include/{,FSAL/}*.h", "src/FSAL/FSAL_CEPH/internal.h"],
  structures: {
    ceph_statx: { fields: { ...statx, device: "stx_dev", special_device: "stx_rdev" } },
    fsal_attrlist: { isPartial: true },
    fsal_acl_data: { name: "fsal_acl_data__" },
    fsal_status: { name: "fsal_status__" },
  },
  assertions: (source) => {
    const table = "struct their_fsal_obj_ops";
    const known = [...source.matchAll(/^\t\{ (\d+), (\d+) \},/gm)].map(
      ([, length, slot]) =>
        `(sizeof(${table}) == ${length} * 8 && ${offset(table, "their_setattr2")} == ${slot} * 8)`,
    );
    return [
      assert(known.join(" || "), "operation_tables"),
      sameSignature("set_attributes", "((struct call_fsal_obj_ops *)0)->call_setattr2"),
    ];
  },
};

/** The keys are the directories in `packaging`. */
export const interfaces: Readonly<Record<string, Interface>> = {
  samba: sambaModule,
  smbd: { file: "refusals.c", sources: sambaHeaders },
  ganesha: ganeshaModule,
};

/** What the sources take from the C library and from generated code, on 64-bit Linux. */
export const basicTypes: string = `
typedef signed char int8_t; typedef short int16_t; typedef int int32_t; typedef long int64_t;
typedef unsigned char uint8_t; typedef unsigned short uint16_t; typedef unsigned uint32_t; typedef unsigned long uint64_t;
typedef _Bool bool; typedef unsigned long size_t; typedef long ssize_t; typedef long off_t; typedef long time_t;
typedef unsigned mode_t; typedef unsigned uid_t; typedef unsigned gid_t; typedef int pid_t;
typedef unsigned long dev_t; typedef unsigned long ino_t; typedef long blkcnt_t; typedef void *acl_t;
typedef unsigned u_int; typedef __builtin_va_list va_list; typedef unsigned long udlong; typedef unsigned NTSTATUS;
struct timeval { long seconds, microseconds; };
struct timespec { long seconds, nanoseconds; };
/* These two are smaller on some architectures. Our modules do not depend on their size. */
typedef unsigned long nlink_t; typedef long blksize_t;
`;
