// Corrects `mincore` under `qemu -p 65536`. That passes the call to the host, which writes one byte for each of its own smaller
// pages, and so writes past the caller's buffer.

#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { HOST_PAGE = 4096, GUEST_PAGE = 65536 };

int mincore(void *start, size_t length, unsigned char *guest_pages) {
    size_t host_count = (length + HOST_PAGE - 1) / HOST_PAGE;
    size_t guest_count = (length + GUEST_PAGE - 1) / GUEST_PAGE;
    unsigned char *host_pages = calloc(host_count + 1, 1);
    if (host_pages == NULL) {
        return -1;
    }
    int answer = syscall(SYS_mincore, start, length, host_pages);

    // A large page is in memory if all of its parts are.
    memset(guest_pages, 1, guest_count);
    for (size_t page = 0; page < host_count; page++) {
        guest_pages[page * HOST_PAGE / GUEST_PAGE] &= host_pages[page];
    }
    free(host_pages);
    return answer;
}
