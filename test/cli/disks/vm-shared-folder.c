// Preloaded into a command with LD_PRELOAD, this makes an ordinary disk answer as other file systems do.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define ORIGINAL(name) ((typeof(&name))dlsym(RTLD_NEXT, #name))

// On 9p, a read of a regular file that was opened with O_NONBLOCK may be short. Halving it affects files of any size.
static size_t shortened(int fd, size_t count) {
	struct stat status;
	int is_regular = fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
	return is_regular && (fcntl(fd, F_GETFL) & O_NONBLOCK) ? (count + 1) / 2 : count;
}

ssize_t read(int fd, void *to, size_t count) {
	return ORIGINAL(read)(fd, to, shortened(fd, count));
}

ssize_t pread64(int fd, void *to, size_t count, off64_t position) {
	return ORIGINAL(pread64)(fd, to, shortened(fd, count), position);
}

// On virtiofs, the preferred transfer size is larger than the unit of the counts. This disk has 4,096,000 bytes free.
int statfs64(const char *path, struct statfs64 *answer) {
	int result = ORIGINAL(statfs64)(path, answer);
	answer->f_bsize = 1 << 20;
	answer->f_frsize = 4096;
	answer->f_bavail = 1000;
	return result;
}
