// What the gate needs of Linux on amd64 and arm64. A machine has the kernel's headers only for its own processor.

#if defined(__x86_64__)
enum {
    READ = 0, WRITE = 1, CLOSE = 3, RT_SIGACTION = 13, RT_SIGPROCMASK = 14, IOCTL = 16, GETPID = 39, SOCKET = 41,
    BIND = 49, LISTEN = 50, GETSOCKOPT = 55, CLONE = 56, EXECVE = 59, WAIT4 = 61, KILL = 62, SETPGID = 109,
    CAPGET = 125, CAPSET = 126, RT_SIGTIMEDWAIT = 128, EXIT_GROUP = 231, NEWFSTATAT = 262, ACCEPT4 = 288,
};

struct status {
    unsigned long device, inode, links;
    unsigned mode, rest[29];
};

__asm__(".globl _start\n_start: mov %rsp, %rdi\n call begin");

static inline long system_call(long number, long a, long b, long c, long d, long e) {
    register long r10 __asm__("r10") = d, r8 __asm__("r8") = e;
    __asm__ volatile("syscall" : "+a"(number) : "D"(a), "S"(b), "d"(c), "r"(r10), "r"(r8) : "rcx", "r11", "memory");
    return number;
}
#elif defined(__aarch64__)
enum {
    IOCTL = 29, CLOSE = 57, READ = 63, WRITE = 64, NEWFSTATAT = 79, CAPGET = 90, CAPSET = 91, EXIT_GROUP = 94,
    KILL = 129, RT_SIGACTION = 134, RT_SIGPROCMASK = 135, RT_SIGTIMEDWAIT = 137, SETPGID = 154, GETPID = 172,
    SOCKET = 198, BIND = 200, LISTEN = 201, GETSOCKOPT = 209, CLONE = 220, EXECVE = 221, ACCEPT4 = 242, WAIT4 = 260,
};

struct status {
    unsigned long device, inode;
    unsigned mode, rest[27];
};

__asm__(".globl _start\n_start: mov x0, sp\n bl begin");

static inline long system_call(long number, long a, long b, long c, long d, long e) {
    register long x8 __asm__("x8") = number, x0 __asm__("x0") = a, x1 __asm__("x1") = b, x2 __asm__("x2") = c;
    register long x3 __asm__("x3") = d, x4 __asm__("x4") = e;
    __asm__ volatile("svc 0" : "+r"(x0) : "r"(x8), "r"(x1), "r"(x2), "r"(x3), "r"(x4) : "memory");
    return x0;
}
#else
#error "the gate exists for amd64 and arm64 only"
#endif

// Makes a system call with up to five arguments; the result of one that fails is the negative error number.
#define call(...) call_with(__VA_ARGS__, 0, 0, 0, 0, 0, 0)
#define call_with(number, a, b, c, d, e, ...) system_call(number, (long)(a), (long)(b), (long)(c), (long)(d), (long)(e))

enum { EPERM = 1, ENOENT = 2, E2BIG = 7, ENOEXEC = 8, EACCES = 13, ENOTDIR = 20, EADDRINUSE = 98 };
enum { AT_FDCWD = -100, S_IFMT = 0170000, S_IFDIR = 0040000, TIOCSPGRP = 0x5410, WNOHANG = 1 };
enum { AF_UNIX = 1, SOCK_STREAM = 1, SOCK_CLOEXEC = 02000000, SOL_SOCKET = 1, SO_PEERCRED = 17 };
enum { SIGPIPE = 13, SIGCHLD = 17, SIGCONT, SIGTSTP = 20, SIGTTIN, SIGTTOU, SIGURG, SIGWINCH = 28, SIGNAL_MAX = 64 };
enum { SIG_SETMASK = 2, SA_RESTORER = 0x04000000, CAPABILITY_VERSION_3 = 0x20080522 };

// A signal's bit in a set.
#define SIGNAL(number) (1ul << ((number) - 1))
#define SIG_IGN ((void (*)(int))1)

struct action {
    void (*handler)(int);
    unsigned long flags, restorer, mask;
};

struct peer {
    int process, user, group;
};

struct capability_request {
    unsigned version, process;
};

struct capabilities {
    unsigned effective, permitted, inheritable;
};
