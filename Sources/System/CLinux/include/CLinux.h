// Functions that Swift cannot call directly: batched datagrams with their control messages, and
// system calls without a wrapper in the C library's Swift overlay. All payloads are opaque.
#ifndef WAGGLE_CLINUX_H
#define WAGGLE_CLINUX_H

#include <stddef.h>
#include <stdint.h>
#include <sys/xattr.h>

#pragma clang assume_nonnull begin

// A batch of datagrams: received with one recvmmsg, answered in place with one sendmmsg.
typedef struct waggle_batch waggle_batch;

// Allocates `capacity` datagrams of up to `receive_bytes`, and replies of up to `send_bytes`; NULL
// when there is no memory.
waggle_batch *_Nullable waggle_batch_create(unsigned capacity, unsigned receive_bytes,
                                            unsigned send_bytes);
void waggle_batch_destroy(waggle_batch *batch);

// Receives up to `limit` datagrams without blocking; returns their number or -errno.
int waggle_batch_receive(waggle_batch *batch, int socket, unsigned limit);
// One datagram of a batch and its sender; `family` is 4, 6, or 0 for one that is not IP. An IPv4
// address is in the lower 32 bits of `low`. `length` is -1 for a datagram longer than the buffer.
typedef struct {
    const uint8_t *bytes;
    int length;
    uint16_t family, port;
    uint64_t high, low;
} waggle_datagram;
waggle_datagram waggle_batch_datagram(const waggle_batch *batch, unsigned index);
// The buffer for the reply to datagram `index`.
uint8_t *waggle_batch_reply(waggle_batch *batch, unsigned index);
// Queues the reply to the sender, from the address that received the datagram.
void waggle_batch_queue(waggle_batch *batch, unsigned index, unsigned length);
unsigned waggle_batch_queued(const waggle_batch *batch);
// The control messages of a datagram, to be passed to `waggle_send` with a later reply.
const uint8_t *waggle_batch_control(const waggle_batch *batch, unsigned index, unsigned *length);
// Sends the queued replies; returns the number sent, or -errno when none was. Stops at a reply
// that exceeds the interface's MTU, which `waggle_batch_too_long` then returns.
int waggle_batch_send(waggle_batch *batch, int socket);
// The reply at which sending stopped; NULL when it did not stop.
uint8_t *_Nullable waggle_batch_too_long(const waggle_batch *batch, unsigned *length);
// Shortens that reply to `length` bytes for the next send; 0 drops it.
void waggle_batch_shorten(waggle_batch *batch, unsigned length);

// Datagrams to many addresses, sent with one sendmmsg.
typedef struct waggle_sender waggle_sender;
// Allocates `capacity` datagrams of up to `bytes`; NULL when there is no memory.
waggle_sender *_Nullable waggle_sender_create(unsigned capacity, unsigned bytes);
void waggle_sender_destroy(waggle_sender *sender);
// Copies a datagram to the end of the queue, which must not be full.
void waggle_sender_queue(waggle_sender *sender, const void *bytes, unsigned length,
                         const void *address, unsigned address_length);
unsigned waggle_sender_queued(const waggle_sender *sender);
// Sends and removes all queued datagrams; returns the number that the socket accepted.
unsigned waggle_sender_send(waggle_sender *sender, int socket);
// Whether the files of a folder are in memory and on no disk: 1, 0 or -errno.
int waggle_is_in_memory(const char *path);
// Sets the permitted capabilities of a program's file, and none as effective; returns 0 or -errno.
int waggle_permit_capabilities(int file, uint64_t permitted);
// Connects to an abstract Unix socket; returns a socket that blocks up to the timeout, or -errno.
int waggle_connect_abstract(const char *name, int timeout_seconds);
// Queues the ICMP errors for datagrams that a socket sent; returns 0 or -errno.
int waggle_keep_errors(int socket);
// One queued error: the errno, and the datagram's destination as in `waggle_datagram`. `code` is 0
// when there is none.
typedef struct {
    int code;
    uint16_t family, port;
    uint64_t high, low;
} waggle_send_error;
waggle_send_error waggle_take_error(int socket);

// epoll(7), which the C library's Swift overlay lacks. Events are those of poll(2).
enum { WAGGLE_READ = 0x1, WAGGLE_PRIORITY = 0x2, WAGGLE_WRITE = 0x4, WAGGLE_FAILED = 0x18 };
typedef struct {
    uint64_t token;
    uint32_t ready;
} waggle_event;
int waggle_epoll_create(void);
// `change`: 1 add, 2 remove, 3 modify. Returns 0 or -errno.
int waggle_epoll_control(int poller, int change, int descriptor, uint64_t token, uint32_t events);
// Fills at most `capacity` (up to 64) events; returns their number or -errno.
int waggle_epoll_wait(int poller, waggle_event *events, int capacity, int milliseconds);
// eventfd(2), non-blocking; returns a descriptor or -errno.
int waggle_eventfd(void);
// accept4(2), non-blocking, closed on exec; returns a descriptor or -errno.
int waggle_accept(int listener, void *address, unsigned *length);
// pipe2(2), closed on exec: the reading end, then the writing end; returns 0 or -errno.
int waggle_pipe(int *ends);
// memfd_create(2): an empty file in memory, closed on exec; returns a descriptor or -errno.
int waggle_memory_file(void);
// Adds to a posix_spawn_file_actions_t that all descriptors above standard error are closed.
void waggle_spawn_close_others(void *actions);
// getrandom(2); returns bytes or -errno.
long waggle_random(void *buffer, size_t length);
// sendmsg(2) of one datagram without blocking; returns 0 or -errno.
int waggle_send(int socket, const void *bytes, size_t length, const void *address,
                unsigned address_length, const void *_Nullable control, unsigned control_length);
// Enables the loopback interface of the calling thread's namespace; returns 0 or -errno.
int waggle_raise_loopback(void);
// The MTU of the interface with an IPv4 address in host order; 0 if none has it, or -errno.
int waggle_mtu_of_address(uint32_t address);
// setns(2) for a network namespace; returns 0 or -errno.
int waggle_enter_network_namespace(int descriptor);

/// Moves the calling thread into an empty network namespace; returns 0 or -errno.
int waggle_enter_new_network_namespace(void);

/// A socket in a new network namespace, which belongs to a new user namespace if `remapped`; or -errno.
int waggle_socket_in_new_namespace(int remapped);
// Mounts `source` at `target`, in place of a socket that was deleted. `target` is relative to `root`
// in the mount namespace `namespace`, which the calling thread enters for good. Returns 0 or -errno.
int waggle_replace_socket_mount(const char *source, int namespace, int root, const char *target,
                                int is_read_only);
// ioctl SIOCGSKNS: the network namespace of a socket; returns a descriptor or -errno.
int waggle_namespace_of(int socket);
// pidfd_open(2); returns a descriptor or -errno.
int waggle_pidfd_open(int pid);
// openat2(2) of a path as if `root` were its root: no link and no `..` leads out of it. Returns a
// descriptor or -errno.
int waggle_open_in_root(int root, const char *path, int flags, unsigned mode);
// Reserves space for the first `length` bytes of a file without changing its size; returns 0, even
// if the file system does not support it, or -errno.
int waggle_reserve(int file, long length);
// Sends one state to systemd's notification socket, with a descriptor unless that is -1; returns 0
// or -errno. Blocks for at most a quarter of a second.
int waggle_notify(const char *path, const char *state, int attached);
// Sets the flag that closes a descriptor on exec; returns 0 or -errno.
int waggle_close_on_exec(int descriptor);
// Sets the calling thread's name, at most 15 bytes.
void waggle_thread_name(const char *name);

// Returns free heap memory to the system.
void waggle_heap_trim(void);

/// Lets all threads share this many arenas of the heap.
void waggle_heap_limit_arenas(int count);

#pragma clang assume_nonnull end

#endif
