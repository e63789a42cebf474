#define _GNU_SOURCE
#include "CLinux.h"

#include <malloc.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <linux/errqueue.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <sys/wait.h>
#include <unistd.h>

// Space for one IP_PKTINFO or IPV6_PKTINFO message.
#define CONTROL_BYTES 64

struct waggle_batch {
    unsigned capacity, receive_bytes, send_bytes, queued;
    // Headers that the last receive may have changed.
    unsigned used;
    // Whether the first queued reply exceeds the interface's MTU.
    int is_too_long;
    struct mmsghdr *received, *replies;
    struct iovec *receive_vectors, *reply_vectors;
    struct sockaddr_storage *sources;
    uint8_t *receive_buffers, *send_buffers, *controls;
};

waggle_batch *waggle_batch_create(unsigned capacity, unsigned receive_bytes,
                                  unsigned send_bytes) {
    waggle_batch *batch = calloc(1, sizeof *batch);
    if (!batch) return NULL;
    batch->capacity = capacity;
    batch->used = capacity;
    batch->receive_bytes = receive_bytes;
    batch->send_bytes = send_bytes;
    batch->received = calloc(capacity, sizeof *batch->received);
    batch->replies = calloc(capacity, sizeof *batch->replies);
    batch->receive_vectors = calloc(capacity, sizeof *batch->receive_vectors);
    batch->reply_vectors = calloc(capacity, sizeof *batch->reply_vectors);
    batch->sources = calloc(capacity, sizeof *batch->sources);
    batch->receive_buffers = calloc(capacity, receive_bytes);
    batch->send_buffers = calloc(capacity, send_bytes);
    batch->controls = calloc(capacity, CONTROL_BYTES);
    if (!batch->received || !batch->replies || !batch->receive_vectors || !batch->reply_vectors ||
        !batch->sources || !batch->receive_buffers || !batch->send_buffers || !batch->controls) {
        waggle_batch_destroy(batch);
        return NULL;
    }
    for (unsigned i = 0; i < capacity; i++) {
        batch->receive_vectors[i].iov_base = batch->receive_buffers + (size_t)i * receive_bytes;
        batch->receive_vectors[i].iov_len = receive_bytes;
        batch->received[i].msg_hdr.msg_iov = &batch->receive_vectors[i];
        batch->received[i].msg_hdr.msg_iovlen = 1;
        batch->received[i].msg_hdr.msg_name = &batch->sources[i];
        batch->received[i].msg_hdr.msg_control = batch->controls + (size_t)i * CONTROL_BYTES;
    }
    return batch;
}

void waggle_batch_destroy(waggle_batch *batch) {
    free(batch->received);
    free(batch->replies);
    free(batch->receive_vectors);
    free(batch->reply_vectors);
    free(batch->sources);
    free(batch->receive_buffers);
    free(batch->send_buffers);
    free(batch->controls);
    free(batch);
}

int waggle_batch_receive(waggle_batch *batch, int socket, unsigned limit) {
    if (limit > batch->capacity) limit = batch->capacity;
    // Resetting all headers would read four kilobytes for a single query.
    for (unsigned i = 0; i < batch->used; i++) {
        batch->received[i].msg_hdr.msg_namelen = sizeof(struct sockaddr_storage);
        batch->received[i].msg_hdr.msg_controllen = CONTROL_BYTES;
        batch->received[i].msg_hdr.msg_flags = 0;
    }
    batch->queued = 0;
    batch->is_too_long = 0;
    int count = recvmmsg(socket, batch->received, limit, MSG_DONTWAIT, NULL);
    // A call that fails may have changed the header after the last one that it filled.
    batch->used = count < 0 ? 1 : (unsigned)count + 1;
    if (batch->used > batch->capacity) batch->used = batch->capacity;
    return count < 0 ? -errno : count;
}

static void waggle_read_address(const struct sockaddr_storage *source, waggle_datagram *datagram) {
    if (source->ss_family == AF_INET) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *)source;
        datagram->family = 4;
        datagram->port = ntohs(v4->sin_port);
        datagram->low = ntohl(v4->sin_addr.s_addr);
    } else if (source->ss_family == AF_INET6) {
        const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)source;
        uint64_t halves[2];
        memcpy(halves, &v6->sin6_addr, sizeof halves);
        datagram->port = ntohs(v6->sin6_port);
        // The address of an IPv4 client on an IPv6 socket (RFC 3493 §3.7).
        if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) {
            datagram->family = 4;
            datagram->low = be64toh(halves[1]) & UINT32_MAX;
            return;
        }
        datagram->family = 6;
        datagram->high = be64toh(halves[0]);
        datagram->low = be64toh(halves[1]);
    }
}

waggle_datagram waggle_batch_datagram(const waggle_batch *batch, unsigned index) {
    const struct mmsghdr *message = &batch->received[index];
    waggle_datagram datagram = {
        .bytes = batch->receive_buffers + (size_t)index * batch->receive_bytes,
        .length = message->msg_hdr.msg_flags & MSG_TRUNC ? -1 : (int)message->msg_len,
    };
    waggle_read_address(&batch->sources[index], &datagram);
    return datagram;
}

uint8_t *waggle_batch_reply(waggle_batch *batch, unsigned index) {
    return batch->send_buffers + (size_t)index * batch->send_bytes;
}

// Clears the interface in a query's control messages and keeps the local address. The routing
// table then selects the reply's route, which may differ from the query's. Link-local addresses
// need their interface and keep it.
static void waggle_free_route(struct msghdr *query) {
    for (struct cmsghdr *part = CMSG_FIRSTHDR(query); part; part = CMSG_NXTHDR(query, part)) {
        if (part->cmsg_level == IPPROTO_IP && part->cmsg_type == IP_PKTINFO) {
            struct in_pktinfo info;
            memcpy(&info, CMSG_DATA(part), sizeof info);
            info.ipi_ifindex = 0;
            memcpy(CMSG_DATA(part), &info, sizeof info);
        } else if (part->cmsg_level == IPPROTO_IPV6 && part->cmsg_type == IPV6_PKTINFO) {
            const struct sockaddr_in6 *source = query->msg_name;
            struct in6_pktinfo info;
            memcpy(&info, CMSG_DATA(part), sizeof info);
            if (IN6_IS_ADDR_LINKLOCAL(&info.ipi6_addr) || IN6_IS_ADDR_LINKLOCAL(&source->sin6_addr))
                continue;
            info.ipi6_ifindex = 0;
            memcpy(CMSG_DATA(part), &info, sizeof info);
        }
    }
}

void waggle_batch_queue(waggle_batch *batch, unsigned index, unsigned length) {
    unsigned slot = batch->queued++;
    struct msghdr *query = &batch->received[index].msg_hdr;
    struct msghdr *reply = &batch->replies[slot].msg_hdr;
    batch->reply_vectors[slot].iov_base = waggle_batch_reply(batch, index);
    batch->reply_vectors[slot].iov_len = length;
    reply->msg_iov = &batch->reply_vectors[slot];
    reply->msg_iovlen = 1;
    reply->msg_name = query->msg_name;
    reply->msg_namelen = query->msg_namelen;
    // The query's IP_PKTINFO makes the kernel send the reply from the address that received it.
    waggle_free_route(query);
    reply->msg_control = query->msg_controllen ? query->msg_control : NULL;
    reply->msg_controllen = query->msg_controllen;
    reply->msg_flags = 0;
}

uint8_t *waggle_batch_too_long(const waggle_batch *batch, unsigned *length) {
    if (!batch->is_too_long) return NULL;
    const struct iovec *vector = batch->replies[0].msg_hdr.msg_iov;
    *length = (unsigned)vector->iov_len;
    return vector->iov_base;
}

static void waggle_batch_drop(waggle_batch *batch, unsigned count) {
    batch->queued -= count;
    memmove(batch->replies, batch->replies + count, batch->queued * sizeof *batch->replies);
}

void waggle_batch_shorten(waggle_batch *batch, unsigned length) {
    batch->is_too_long = 0;
    if (length > 0) {
        batch->replies[0].msg_hdr.msg_iov->iov_len = length;
    } else {
        waggle_batch_drop(batch, 1);
    }
}

int waggle_batch_send(waggle_batch *batch, int socket) {
    unsigned sent = 0;
    int failure = 0;
    while (sent < batch->queued) {
        int count = sendmmsg(socket, batch->replies + sent, batch->queued - sent, MSG_DONTWAIT);
        if (count <= 0) {
            if (errno == EINTR) continue;
            failure = errno;
            // An unreachable client must not prevent replies to the others.
            if (failure == EAGAIN) break;
            if (failure == EMSGSIZE) {
                waggle_batch_drop(batch, sent);
                batch->is_too_long = 1;
                return (int)sent;
            }
            for (unsigned i = sent; i + 1 < batch->queued; i++) {
                batch->replies[i] = batch->replies[i + 1];
            }
            batch->queued--;
            continue;
        }
        sent += (unsigned)count;
    }
    batch->queued = 0;
    return sent == 0 && failure ? -failure : (int)sent;
}

struct waggle_sender {
    unsigned capacity, bytes, queued;
    struct mmsghdr *messages;
    struct iovec *vectors;
    struct sockaddr_storage *addresses;
    uint8_t *buffers;
};

waggle_sender *waggle_sender_create(unsigned capacity, unsigned bytes) {
    waggle_sender *sender = calloc(1, sizeof *sender);
    if (!sender) return NULL;
    sender->capacity = capacity;
    sender->bytes = bytes;
    sender->messages = calloc(capacity, sizeof *sender->messages);
    sender->vectors = calloc(capacity, sizeof *sender->vectors);
    sender->addresses = calloc(capacity, sizeof *sender->addresses);
    sender->buffers = calloc(capacity, bytes);
    if (!sender->messages || !sender->vectors || !sender->addresses || !sender->buffers) {
        waggle_sender_destroy(sender);
        return NULL;
    }
    for (unsigned i = 0; i < capacity; i++) {
        sender->vectors[i].iov_base = sender->buffers + (size_t)i * bytes;
        sender->messages[i].msg_hdr.msg_iov = &sender->vectors[i];
        sender->messages[i].msg_hdr.msg_iovlen = 1;
        sender->messages[i].msg_hdr.msg_name = &sender->addresses[i];
    }
    return sender;
}

void waggle_sender_destroy(waggle_sender *sender) {
    free(sender->messages);
    free(sender->vectors);
    free(sender->addresses);
    free(sender->buffers);
    free(sender);
}

void waggle_sender_queue(waggle_sender *sender, const void *bytes, unsigned length,
                         const void *address, unsigned address_length) {
    unsigned slot = sender->queued++;
    memcpy(sender->vectors[slot].iov_base, bytes, length);
    sender->vectors[slot].iov_len = length;
    memcpy(&sender->addresses[slot], address, address_length);
    sender->messages[slot].msg_hdr.msg_namelen = address_length;
}

unsigned waggle_sender_queued(const waggle_sender *sender) { return sender->queued; }

unsigned waggle_sender_send(waggle_sender *sender, int socket) {
    unsigned at = 0, sent = 0, failures = 0;
    while (at < sender->queued) {
        int count = sendmmsg(socket, sender->messages + at, sender->queued - at, MSG_DONTWAIT);
        if (count > 0) {
            at += (unsigned)count;
            sent += (unsigned)count;
            failures = 0;
            continue;
        }
        if (errno == EINTR) continue;
        if (errno == EAGAIN) break;
        // The first failure may be a pending error of an earlier datagram. Skip a datagram only
        // after the second, so that one bad address does not affect the others.
        if (++failures < 2) continue;
        failures = 0;
        at++;
    }
    sender->queued = 0;
    return sent;
}

int waggle_keep_errors(int socket) {
    int on = 1, family = 0;
    socklen_t length = sizeof family;
    if (getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &family, &length) != 0) return -errno;
    // An IPv6 socket may also carry IPv4, whose errors need the IPv4 option.
    int code = setsockopt(socket, IPPROTO_IP, IP_RECVERR, &on, sizeof on);
    if (family == AF_INET6) {
        code = setsockopt(socket, IPPROTO_IPV6, IPV6_RECVERR, &on, sizeof on);
    }
    return code == 0 ? 0 : -errno;
}

waggle_send_error waggle_take_error(int socket) {
    waggle_send_error taken = {0};
    struct sockaddr_storage address = {0};
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(struct sock_extended_err) + sizeof(struct sockaddr_in6)) +
                    CONTROL_BYTES];
    } control;
    struct msghdr message = {
        .msg_name = &address,
        .msg_namelen = sizeof address,
        .msg_control = control.bytes,
        .msg_controllen = sizeof control.bytes,
    };
    if (recvmsg(socket, &message, MSG_ERRQUEUE | MSG_DONTWAIT) < 0) return taken;
    for (struct cmsghdr *part = CMSG_FIRSTHDR(&message); part; part = CMSG_NXTHDR(&message, part)) {
        if ((part->cmsg_level == IPPROTO_IP && part->cmsg_type == IP_RECVERR) ||
            (part->cmsg_level == IPPROTO_IPV6 && part->cmsg_type == IPV6_RECVERR)) {
            struct sock_extended_err error;
            memcpy(&error, CMSG_DATA(part), sizeof error);
            taken.code = (int)error.ee_errno;
        }
    }
    waggle_datagram about = {0};
    waggle_read_address(&address, &about);
    taken.family = about.family;
    taken.port = about.port;
    taken.high = about.high;
    taken.low = about.low;
    // An error without an errno must still be reported.
    if (taken.code == 0) taken.code = EIO;
    return taken;
}

_Static_assert(WAGGLE_READ == EPOLLIN && WAGGLE_WRITE == EPOLLOUT, "poll(2) events");
_Static_assert(WAGGLE_PRIORITY == EPOLLPRI && WAGGLE_FAILED == (EPOLLERR | EPOLLHUP),
               "poll(2) events");

int waggle_epoll_create(void) {
    int descriptor = epoll_create1(EPOLL_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

int waggle_epoll_control(int poller, int change, int descriptor, uint64_t token, uint32_t events) {
    struct epoll_event event = {.events = events, .data.u64 = token};
    return epoll_ctl(poller, change, descriptor, &event) == 0 ? 0 : -errno;
}

int waggle_epoll_wait(int poller, waggle_event *events, int capacity, int milliseconds) {
    struct epoll_event raw[64];
    if (capacity > 64) capacity = 64;
    int count = epoll_wait(poller, raw, capacity, milliseconds);
    if (count < 0) return -errno;
    for (int i = 0; i < count; i++) {
        events[i].token = raw[i].data.u64;
        events[i].ready = raw[i].events;
    }
    return count;
}

int waggle_eventfd(void) {
    int descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return descriptor < 0 ? -errno : descriptor;
}

int waggle_accept(int listener, void *address, unsigned *length) {
    int descriptor = accept4(listener, address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
    return descriptor < 0 ? -errno : descriptor;
}

long waggle_random(void *buffer, size_t length) {
    ssize_t count = getrandom(buffer, length, 0);
    return count < 0 ? -errno : count;
}

int waggle_enter_network_namespace(int descriptor) {
    return setns(descriptor, CLONE_NEWNET) == 0 ? 0 : -errno;
}

int waggle_enter_new_network_namespace(void) {
    return unshare(CLONE_NEWNET) == 0 ? 0 : -errno;
}

static int open_any_socket(void *result) {
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    *(int *)result = descriptor < 0 ? -errno : descriptor;
    return 0;
}

int waggle_socket_in_new_namespace(int remapped) {
    // A thread cannot create a user namespace, so a child does, while this thread waits for its end.
    _Alignas(16) char stack[1 << 15];
    int flags = CLONE_VM | CLONE_VFORK | CLONE_FILES | CLONE_NEWNET | (remapped ? CLONE_NEWUSER : 0);
    int result = -ECHILD;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t child = clone(open_any_socket, stack + sizeof stack, flags, &result);
    if (child < 0) result = -errno;
    else waitpid(child, NULL, __WALL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return result;
}

// Unmounts `target` if it is a deleted socket; `descriptors` is this process's /proc/self/fd.
static int unmount_deleted_socket(int descriptors, int root, const char *target) {
    int old = openat(root, target, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (old < 0) return -errno;
    // The container can change the path at any time, so the descriptor is checked and unmounted.
    char name[16];
    snprintf(name, sizeof name, "%d", old);
    struct stat status;
    int result = 0;
    if (fstat(old, &status) != 0) {
        result = -errno;
    } else if (!S_ISSOCK(status.st_mode) || status.st_nlink != 0) {
        result = -ENOTSOCK;
    } else if (fchdir(descriptors) != 0 || umount2(name, MNT_DETACH) != 0) {
        result = -errno;
    }
    close(old);
    return result;
}

// glibc has these calls, and their types, only since 2.36; the values are those of linux/mount.h,
// which cannot be included beside every version of sys/mount.h.
enum { TREE_CLONE = 1, ATTRIBUTE_READ_ONLY = 1, MOVE_FROM_EMPTY_PATH = 4 };
struct mount_attributes {
    uint64_t set, clear, propagation, user_namespace;
};

int waggle_replace_socket_mount(const char *source, int namespace, int root, const char *target,
                                int is_read_only) {
    int descriptors = open("/proc/self/fd", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (descriptors < 0) return -errno;
    struct mount_attributes attributes = {
        .set = is_read_only ? ATTRIBUTE_READ_ONLY : 0,
        .propagation = MS_PRIVATE,
    };
    int tree = (int)syscall(SYS_open_tree, AT_FDCWD, source, TREE_CLONE | O_CLOEXEC);
    int is_inside = tree >= 0
        && syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &attributes, sizeof attributes) == 0
        && unshare(CLONE_FS) == 0 && setns(namespace, CLONE_NEWNS) == 0;
    int result = is_inside ? unmount_deleted_socket(descriptors, root, target) : -errno;
    if (result == 0 && syscall(SYS_move_mount, tree, "", root, target, MOVE_FROM_EMPTY_PATH) != 0) {
        result = -errno;
    }
    if (tree >= 0) close(tree);
    close(descriptors);
    return result;
}

int waggle_namespace_of(int socket) {
    int descriptor = ioctl(socket, SIOCGSKNS);
    return descriptor < 0 ? -errno : descriptor;
}

int waggle_pidfd_open(int pid) {
    long descriptor = syscall(SYS_pidfd_open, pid, 0);
    return descriptor < 0 ? -errno : (int)descriptor;
}

int waggle_open_in_root(int root, const char *path, int flags, unsigned mode) {
    struct open_how how = {
        .flags = (uint64_t)flags,
        .mode = flags & O_CREAT ? mode : 0,
        .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS,
    };
    long descriptor = syscall(SYS_openat2, root, path, &how, sizeof how);
    return descriptor < 0 ? -errno : (int)descriptor;
}

int waggle_reserve(int file, long length) {
    if (fallocate(file, FALLOC_FL_KEEP_SIZE, 0, length) == 0) return 0;
    return errno == EOPNOTSUPP || errno == ENOSYS ? 0 : -errno;
}

int waggle_notify(const char *path, const char *state, int attached) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strlen(path);
    if (length == 0 || length >= sizeof address.sun_path) return -EINVAL;
    memcpy(address.sun_path, path, length);
    if (path[0] == '@') address.sun_path[0] = 0;
    int descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    // A service manager that hangs must not block the service.
    struct timeval patience = {.tv_usec = 250000};
    setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    struct iovec vector = {.iov_base = (void *)state, .iov_len = strlen(state)};
    struct msghdr message = {
        .msg_name = &address,
        .msg_namelen = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length),
        .msg_iov = &vector,
        .msg_iovlen = 1,
    };
    union {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(int))];
    } control = {0};
    if (attached >= 0) {
        message.msg_control = control.bytes;
        message.msg_controllen = sizeof control.bytes;
        struct cmsghdr *rights = CMSG_FIRSTHDR(&message);
        rights->cmsg_level = SOL_SOCKET;
        rights->cmsg_type = SCM_RIGHTS;
        rights->cmsg_len = CMSG_LEN(sizeof(int));
        memcpy(CMSG_DATA(rights), &attached, sizeof attached);
    }
    ssize_t sent = sendmsg(descriptor, &message, MSG_NOSIGNAL);
    int failure = sent < 0 ? errno : 0;
    close(descriptor);
    return -failure;
}

int waggle_close_on_exec(int descriptor) {
    return fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0 ? 0 : -errno;
}

void waggle_thread_name(const char *name) { pthread_setname_np(pthread_self(), name); }

int waggle_raise_loopback(void) {
    int descriptor = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    struct ifreq request = {.ifr_name = "lo"};
    int code = ioctl(descriptor, SIOCGIFFLAGS, &request);
    if (code == 0 && !(request.ifr_flags & IFF_UP)) {
        request.ifr_flags |= IFF_UP;
        code = ioctl(descriptor, SIOCSIFFLAGS, &request);
    }
    int failure = code == 0 ? 0 : errno;
    close(descriptor);
    return -failure;
}

int waggle_mtu_of_address(uint32_t address) {
    int descriptor = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return -errno;
    // The first call measures the list; addresses may be added before the second one.
    struct ifconf list = {0};
    int result = ioctl(descriptor, SIOCGIFCONF, &list) == 0 ? 0 : -errno;
    list.ifc_len += 16 * (int)sizeof(struct ifreq);
    struct ifreq *all = list.ifc_req = calloc(1, (size_t)list.ifc_len);
    if (result == 0 && !all) result = -ENOMEM;
    if (result == 0 && ioctl(descriptor, SIOCGIFCONF, &list) != 0) result = -errno;
    for (size_t place = 0; result == 0 && place < (size_t)list.ifc_len / sizeof *all; place++) {
        struct sockaddr_in own;
        memcpy(&own, &all[place].ifr_addr, sizeof own);
        if (ntohl(own.sin_addr.s_addr) != address) continue;
        result = ioctl(descriptor, SIOCGIFMTU, &all[place]) == 0 ? all[place].ifr_mtu : -errno;
    }
    free(all);
    close(descriptor);
    return result;
}

unsigned waggle_batch_queued(const waggle_batch *batch) { return batch->queued; }

const uint8_t *waggle_batch_control(const waggle_batch *batch, unsigned index, unsigned *length) {
    waggle_free_route(&batch->received[index].msg_hdr);
    *length = (unsigned)batch->received[index].msg_hdr.msg_controllen;
    return batch->controls + (size_t)index * CONTROL_BYTES;
}

int waggle_send(int socket, const void *bytes, size_t length, const void *address,
                unsigned address_length, const void *control, unsigned control_length) {
    if (control_length == 0) {
        int flags = MSG_DONTWAIT | MSG_NOSIGNAL;
        const struct sockaddr *to = address;
        return sendto(socket, bytes, length, flags, to, address_length) < 0 ? -errno : 0;
    }
    struct iovec vector = {.iov_base = (void *)bytes, .iov_len = length};
    struct msghdr message = {
        .msg_name = (void *)address,
        .msg_namelen = address_length,
        .msg_iov = &vector,
        .msg_iovlen = 1,
        .msg_control = (void *)control,
        .msg_controllen = control_length,
    };
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}

int waggle_pipe(int *ends) { return pipe2(ends, O_CLOEXEC) == 0 ? 0 : -errno; }

int waggle_is_in_memory(const char *path) {
    struct statfs found;
    if (statfs(path, &found) != 0) return -errno;
    return found.f_type == TMPFS_MAGIC || found.f_type == RAMFS_MAGIC;
}

int waggle_permit_capabilities(int file, uint64_t permitted) {
    struct vfs_cap_data value = {
        .magic_etc = htole32(VFS_CAP_REVISION_2),
        .data = {{.permitted = htole32((uint32_t)permitted)},
                 {.permitted = htole32((uint32_t)(permitted >> 32))}},
    };
    return fsetxattr(file, "security.capability", &value, sizeof value, 0) == 0 ? 0 : -errno;
}

int waggle_connect_abstract(const char *name, int timeout_seconds) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = strnlen(name, sizeof address.sun_path - 1);
    memcpy(address.sun_path + 1, name, length);
    int connection = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (connection < 0) return -errno;
    struct timeval timeout = {.tv_sec = timeout_seconds};
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + length);
    if (setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
        setsockopt(connection, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
        connect(connection, (struct sockaddr *)&address, size) == 0) {
        return connection;
    }
    int code = errno;
    close(connection);
    return -code;
}

int waggle_memory_file(void) {
    int file = memfd_create("waggle", MFD_CLOEXEC);
    return file < 0 ? -errno : file;
}

void waggle_spawn_close_others(void *actions) {
    posix_spawn_file_actions_addclosefrom_np(actions, STDERR_FILENO + 1);
}

void waggle_heap_trim(void) { malloc_trim(0); }

void waggle_heap_limit_arenas(int count) { mallopt(M_ARENA_MAX, count); }

// The Swift runtime inside the release executable refers to this function, and the linker would
// bind it to the version of glibc 2.35. The squares of two floats cannot overflow a double.
__attribute__((visibility("hidden"))) float hypotf(float x, float y) {
    if (__builtin_isinf(x) || __builtin_isinf(y)) return __builtin_inff();
    return (float)__builtin_sqrt((double)x * x + (double)y * y);
}
