/*
 * Loaded into each node with LD_PRELOAD, to record the syncs that LMDB makes from native code, as preload.ts does for
 * JavaScript. A commit writes its pages, calls fdatasync, and then writes a header through a descriptor with O_DSYNC.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Dies if the benchmark has set a trap for this sync. Returns 0 in the control run, where syncs have no effect. */
static int begin_sync(void) {
  static int syncs_since_trap = 0;
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/trap-%d", getenv("CRASHES_STORE"), getpid());
  FILE *trap = fopen(path, "r");
  if (trap != NULL) {
    int allowed;
    if (fscanf(trap, "%d", &allowed) == 1 && ++syncs_since_trap > allowed / 2) {
      /* The new name tells the benchmark that the node died within a commit. */
      char sprung[PATH_MAX + 8];
      snprintf(sprung, sizeof sprung, "%s.commit", path);
      rename(path, sprung);
      kill(getpid(), SIGKILL);
    }
    fclose(trap);
  }
  return strcmp(getenv("CRASHES_CONTROL"), "true") != 0;
}

/* Finds the file in which synced-state.ts expects the durable bytes of a descriptor. */
static void find_synced(int descriptor, char *path) {
  struct stat status;
  if (fstat(descriptor, &status) != 0) abort();
  snprintf(path, PATH_MAX, "%s/file-%llu.synced", getenv("CRASHES_STORE"), (unsigned long long)status.st_ino);
}

int fdatasync(int descriptor) {
  if (!begin_sync()) return 0;
  if (syscall(SYS_fdatasync, descriptor) != 0) return -1;
  char synced[PATH_MAX], aside[PATH_MAX];
  find_synced(descriptor, synced);
  snprintf(aside, sizeof aside, "%s/native-%d", getenv("CRASHES_STORE"), getpid());
  int copy = open(aside, O_WRONLY | O_CREAT | O_TRUNC, 0600);
  off_t offset = 0;
  ssize_t sent;
  while ((sent = sendfile(copy, descriptor, &offset, 1 << 30)) > 0) continue;
  if (sent < 0 || close(copy) != 0 || rename(aside, synced) != 0) abort();
  return 0;
}

/* A write with O_DSYNC makes only its own bytes durable. */
ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t offset) {
  ssize_t written = syscall(SYS_pwrite64, descriptor, bytes, count, offset);
  if (written <= 0 || (fcntl(descriptor, F_GETFL) & O_DSYNC) == 0 || !begin_sync()) return written;
  char synced[PATH_MAX];
  find_synced(descriptor, synced);
  int copy = open(synced, O_WRONLY | O_CREAT, 0600);
  if (syscall(SYS_pwrite64, copy, bytes, written, offset) != written || close(copy) != 0) abort();
  return written;
}
