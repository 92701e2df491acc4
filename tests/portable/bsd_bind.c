// Gives `bind` of TCP over IPv4 the rules of macOS and the BSDs, for sockets with SO_REUSEADDR:
//
// - Two sockets can have the same address and port only with SO_REUSEPORT, even if neither of them listens.
// - A socket on all addresses and one on a single address can share a port, even if both listen.
//
// Linux allows both with SO_REUSEPORT, so this sets that option, and enforces the first rule itself. For that, the folder
// OWNERS has a file for each address, which names the socket that was last bound to it, in any process.

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef OWNERS
#define OWNERS "owners"
#endif

struct owner {
    pid_t process;
    int descriptor;
    ino_t inode;
};

static int option(int socket, int name) {
    int value = 0;
    socklen_t length = sizeof value;
    getsockopt(socket, SOL_SOCKET, name, &value, &length);
    return value;
}

// Returns the inode behind a descriptor of a process, or 0 if it is closed.
static ino_t inode_of(pid_t process, int descriptor) {
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/fd/%d", process, descriptor);
    struct stat status;
    return stat(path, &status) == 0 ? status.st_ino : 0;
}

// Makes a bound socket the owner of its address, unless the previous owner is still open.
static bool take_address(int socket) {
    struct sockaddr_in address;
    socklen_t length = sizeof address;
    getsockname(socket, (struct sockaddr *)&address, &length);
    char path[512];
    snprintf(path, sizeof path, "%s/%s:%d", OWNERS, inet_ntoa(address.sin_addr), ntohs(address.sin_port));
    int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0 || flock(file, LOCK_EX) != 0) {
        perror(path);
        abort();
    }

    struct owner owner;
    bool has_owner = read(file, &owner, sizeof owner) == sizeof owner;
    bool is_free = !has_owner || inode_of(owner.process, owner.descriptor) != owner.inode;
    if (is_free) {
        owner = (struct owner){getpid(), socket, inode_of(getpid(), socket)};
        if (pwrite(file, &owner, sizeof owner, 0) != sizeof owner) {
            perror(path);
            abort();
        }
    }

    // A child that another thread has just forked would keep the lock after `close`.
    flock(file, LOCK_UN);
    close(file);
    return is_free;
}

int bind(int socket, const struct sockaddr *address, socklen_t length) {
    bool is_tcp = option(socket, SO_DOMAIN) == AF_INET && option(socket, SO_TYPE) == SOCK_STREAM;
    if (!is_tcp || !option(socket, SO_REUSEADDR) || option(socket, SO_REUSEPORT)) {
        return syscall(SYS_bind, socket, address, length);
    }

    int on = 1;
    setsockopt(socket, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
    if (syscall(SYS_bind, socket, address, length) != 0) {
        return -1;
    }
    if (!take_address(socket)) {
        errno = EADDRINUSE;
        return -1;
    }
    return 0;
}
