/* Loaded into a node with LD_PRELOAD. While the file $STALL exists, every call that changes a file waits. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static void stall(void) {
  while (access(getenv("STALL"), F_OK) == 0) usleep(10000);
}

static void stall_if_file(int descriptor) {
  struct stat status;
  if (fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode)) stall();
}

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

int fsync(int descriptor) {
  stall();
  return REAL(fsync)(descriptor);
}

int fdatasync(int descriptor) {
  stall();
  return REAL(fdatasync)(descriptor);
}

ssize_t write(int descriptor, const void *bytes, size_t count) {
  stall_if_file(descriptor);
  return syscall(SYS_write, descriptor, bytes, count);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
  stall_if_file(descriptor);
  return REAL(pwrite64)(descriptor, bytes, count, offset);
}

int rename(const char *from, const char *to) {
  stall();
  return REAL(rename)(from, to);
}

int unlink(const char *path) {
  stall();
  return REAL(unlink)(path);
}

int mkdir(const char *path, mode_t mode) {
  stall();
  return REAL(mkdir)(path, mode);
}

int utimensat(int folder, const char *path, const struct timespec times[2], int flags) {
  stall();
  return REAL(utimensat)(folder, path, times, flags);
}
