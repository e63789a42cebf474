// Adds 3 s to each sync of a process while the file $SLOW_FILE exists.
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int slowly(long call, int file) {
    if (access(getenv("SLOW_FILE"), F_OK) == 0) sleep(3);
    return (int)syscall(call, file);
}

int fsync(int file) { return slowly(SYS_fsync, file); }
int fdatasync(int file) { return slowly(SYS_fdatasync, file); }
