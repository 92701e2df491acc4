// Shows an image as the file MOUNT/disk, with the limits of a volume in a cloud: volume --pidfile FILE IMAGE MOUNT
//
// Reads and writes share one budget of bytes and one of operations, in the order of their arrival. A flush costs nothing.
// The file has no limits until its attribute user.limits is set to "BYTES_PER_S OPERATIONS_PER_S DELAY_S".

#define FUSE_USE_VERSION 31

#include <err.h>
#include <errno.h>
#include <fuse3/fuse.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// A larger request counts as several operations.
#define OPERATION_BYTES (256 * 1024)
// An idle volume saves up the budgets of this time.
#define BURST_S 0.05
// Each request in the queue has a thread. Further ones wait in the kernel.
#define QUEUE_DEPTH 32

struct budget {
    double per_s;
    double spent_until_s;
};

static const char *pid_path;
static int image;

// Guards the budgets and the delay.
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct budget bytes = {.per_s = INFINITY};
static struct budget operations = {.per_s = INFINITY};
static double delay_s;

static double now_s(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec + now.tv_nsec / 1e9;
}

// Returns the time at which the budget covers the amount.
static double spend(struct budget *budget, double amount) {
    double arrival_s = now_s();
    double start_s = fmax(budget->spent_until_s, arrival_s - BURST_S);
    budget->spent_until_s = start_s + amount / budget->per_s;
    return fmax(budget->spent_until_s, arrival_s);
}

static void await_turn(size_t size) {
    pthread_mutex_lock(&lock);
    double bytes_due_s = spend(&bytes, size);
    double operations_due_s = spend(&operations, ceil((double)size / OPERATION_BYTES));
    double due_s = fmax(bytes_due_s, operations_due_s) + delay_s;
    pthread_mutex_unlock(&lock);

    double pause_s = due_s - now_s();
    if (pause_s > 0) {
        usleep(pause_s * 1e6);
    }
}

static int read_disk(const char *, char *buffer, size_t size, off_t position, struct fuse_file_info *) {
    await_turn(size);
    ssize_t count = pread(image, buffer, size, position);
    return count < 0 ? -errno : count;
}

static int write_disk(const char *, const char *buffer, size_t size, off_t position, struct fuse_file_info *) {
    await_turn(size);
    ssize_t count = pwrite(image, buffer, size, position);
    return count < 0 ? -errno : count;
}

static int set_limits(const char *, const char *name, const char *value, size_t size, int) {
    char text[100] = "";
    if (strcmp(name, "user.limits") != 0 || size >= sizeof text) {
        return -EINVAL;
    }
    memcpy(text, value, size);

    double bytes_per_s, operations_per_s, new_delay_s;
    int count = sscanf(text, "%lf %lf %lf", &bytes_per_s, &operations_per_s, &new_delay_s);
    if (count != 3 || !(bytes_per_s > 0 && operations_per_s > 0)) {
        return -EINVAL;
    }

    pthread_mutex_lock(&lock);
    bytes = (struct budget){.per_s = bytes_per_s};
    operations = (struct budget){.per_s = operations_per_s};
    delay_s = new_delay_s;
    pthread_mutex_unlock(&lock);
    return 0;
}

static int describe(const char *path, struct stat *status, struct fuse_file_info *) {
    if (strcmp(path, "/") == 0) {
        status->st_mode = S_IFDIR | 0700;
        return 0;
    }
    if (strcmp(path, "/disk") != 0) {
        return -ENOENT;
    }
    return fstat(image, status) < 0 ? -errno : 0;
}

static void *start(struct fuse_conn_info *connection, struct fuse_config *) {
    connection->max_background = QUEUE_DEPTH;

    // This tells the caller that the file is there.
    FILE *file = fopen(pid_path, "w");
    if (!file) {
        err(1, "%s", pid_path);
    }
    fprintf(file, "%d\n", getpid());
    fclose(file);
    return NULL;
}

int main(int count, char **arguments) {
    if (count != 5 || strcmp(arguments[1], "--pidfile") != 0) {
        errx(2, "usage: volume --pidfile FILE IMAGE MOUNT");
    }
    pid_path = arguments[2];
    image = open(arguments[3], O_RDWR);
    if (image < 0) {
        err(1, "%s", arguments[3]);
    }

    // One more thread answers what is neither a read nor a write.
    char threads[32];
    snprintf(threads, sizeof threads, "-omax_threads=%d", QUEUE_DEPTH + 1);
    char *options[] = {arguments[0], "-f", threads, arguments[4]};
    struct fuse_operations handlers = {.init = start, .getattr = describe, .read = read_disk, .write = write_disk, .setxattr = set_limits};
    return fuse_main(sizeof options / sizeof *options, options, &handlers, NULL);
}
