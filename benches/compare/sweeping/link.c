// Returns each packet of a tun device to the kernel after a delay: link DEVICE MICROSECONDS
//
// Unlike a proxy, it delays TCP's acknowledgements too, so the congestion control sees the round trip. It prints a line when it is ready.

#define _GNU_SOURCE

#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/queue.h>
#include <time.h>
#include <unistd.h>

// The kernel passes up to 64 KiB of a connection as one packet, behind a header.
#define PACKET_BYTES (65 * 1024)
#define SECOND_US 1000000

struct packet {
    STAILQ_ENTRY(packet) next;
    int64_t due_us;
    size_t size;
    char bytes[];
};

// The windows of the senders limit its length.
static STAILQ_HEAD(, packet) queue = STAILQ_HEAD_INITIALIZER(queue);

static int64_t now_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * SECOND_US + now.tv_nsec / 1000;
}

static int create_device(const char *name) {
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
    snprintf(request.ifr_name, IFNAMSIZ, "%s", name);

    int device = open("/dev/net/tun", O_RDWR);
    if (device < 0 || ioctl(device, TUNSETIFF, &request) < 0) {
        err(1, "failed to create %s", name);
    }
    if (ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) < 0) {
        err(1, "failed to turn on large packets");
    }
    return device;
}

static void receive(int device, int64_t delay_us) {
    static char buffer[PACKET_BYTES];
    ssize_t size = read(device, buffer, sizeof buffer);
    if (size < 0) {
        err(1, "failed to read a packet");
    }

    struct packet *packet = malloc(sizeof *packet + size);
    if (!packet) {
        err(1, "failed to keep a packet");
    }
    packet->due_us = now_us() + delay_us;
    packet->size = size;
    memcpy(packet->bytes, buffer, size);
    STAILQ_INSERT_TAIL(&queue, packet, next);
}

// Returns the time until the next packet is due.
static int64_t send_due_packets(int device) {
    while (!STAILQ_EMPTY(&queue)) {
        struct packet *packet = STAILQ_FIRST(&queue);
        int64_t pause_us = packet->due_us - now_us();
        if (pause_us > 0) {
            return pause_us;
        }

        if (write(device, packet->bytes, packet->size) < 0) {
            err(1, "failed to write a packet");
        }
        STAILQ_REMOVE_HEAD(&queue, next);
        free(packet);
    }
    return SECOND_US;
}

int main(int count, char **arguments) {
    if (count != 3) {
        errx(2, "usage: link DEVICE MICROSECONDS");
    }
    int device = create_device(arguments[1]);
    int64_t delay_us = atoll(arguments[2]);
    puts("ready");
    fflush(stdout);

    for (;;) {
        int64_t pause_us = send_due_packets(device);
        struct timespec timeout = {.tv_sec = pause_us / SECOND_US, .tv_nsec = pause_us % SECOND_US * 1000};
        struct pollfd events = {.fd = device, .events = POLLIN};
        if (ppoll(&events, 1, &timeout, NULL) > 0) {
            receive(device, delay_us);
        }
    }
}
