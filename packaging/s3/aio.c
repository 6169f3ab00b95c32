// Debian's libaio implements io_getevents() with the system call io_pgetevents. Podman's default seccomp profile permits
// only the system call io_getevents, so every OSD would abort. The image preloads this replacement.
#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

int io_getevents(void *context, long min_count, long max_count, void *events, void *timeout) {
  long count = syscall(SYS_io_getevents, context, min_count, max_count, events, timeout);
  return count < 0 ? -errno : count;
}
