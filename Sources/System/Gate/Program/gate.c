// The gate: the first process of a container, which waits until Waggle has connected the container
// to its networks and then executes the container's command.
//
//     gate -- COMMAND [ARGUMENT...]
//
// It listens on the abstract Unix socket "waggle-gate", which belongs to the container's network
// namespace. One byte opens the gate. The connection then closes, after a line of text if the
// command cannot be started. Containers outlive upgrades, so this protocol never changes.
//
// With INIT defined, it stays as the container's init process, like docker-init.
//
// It runs in any image, so it has no C library. `compile` beside this file builds it.

#include "linux.h"

// The exit codes of `docker run`.
enum { EXIT_OWN_FAULT = 125, EXIT_CANNOT_EXECUTE = 126, EXIT_NOT_FOUND = 127, EXIT_SIGNALLED = 128 };

enum { PATH_BYTES = 4096 };

static _Noreturn void leave(int code) {
    for (;;) call(EXIT_GROUP, code);
}

// MARK: Text

static long length(const char *text) {
    long count = 0;
    while (text[count]) count++;
    return count;
}

// Writes the texts of a list that ends with 0.
static void put(long file, const char *const *texts) {
    for (; *texts; texts++) call(WRITE, file, *texts, length(*texts));
}

#define PUT(file, ...) put(file, (const char *const[]){__VA_ARGS__, 0})

// The words that runc has for the result of a system call.
static const char *reason(long result) {
    switch (-result) {
    case EPERM: return "operation not permitted";
    case ENOENT: return "no such file or directory";
    case E2BIG: return "argument list too long";
    case ENOEXEC: return "exec format error";
    case EACCES: return "permission denied";
    case ENOTDIR: return "not a directory";
    case EADDRINUSE: return "address already in use";
    default: return "the system call failed";
    }
}

// The value of a variable; 0 if it is not set. `name` ends with "=".
static const char *variable(char **environment, const char *name) {
    for (; *environment; environment++) {
        long at = 0;
        while (name[at] && name[at] == (*environment)[at]) at++;
        if (!name[at]) return *environment + at;
    }
    return 0;
}

// MARK: Waiting

static void end_by_signal(int number) { leave(EXIT_SIGNALLED + number); }

// The kernel drops signals for which a first process has no handler, so `docker stop` would wait.
// execve resets the handlers.
static void handle_stop_signals(void) {
    const unsigned long harmless = SIGNAL(SIGPIPE) | SIGNAL(SIGCHLD) | SIGNAL(SIGCONT) | SIGNAL(SIGTSTP) |
                                   SIGNAL(SIGTTIN) | SIGNAL(SIGTTOU) | SIGNAL(SIGURG) | SIGNAL(SIGWINCH);
    // The handler never returns, but amd64 demands a restorer.
    const struct action stop = {.handler = end_by_signal, .flags = SA_RESTORER};
    for (int number = 1; number <= SIGNAL_MAX; number++) {
        struct action old = {0};
        call(RT_SIGACTION, number, 0, &old, sizeof old.mask);
        if (harmless & SIGNAL(number) || old.handler == SIG_IGN) continue;
        call(RT_SIGACTION, number, &stop, 0, sizeof stop.mask);
    }
}

static long checked(long result, const char *name) {
    if (result >= 0) return result;
    PUT(2, "waggle: cannot wait for the container's network: ", name, ": ", reason(result), "\n");
    leave(EXIT_OWN_FAULT);
}

// Whether the other end is outside of the container, where processes have no id in here, or root.
static int is_trusted(long connection) {
    struct peer peer = {-1, -1, -1};
    int size = sizeof peer;
    checked(call(GETSOCKOPT, connection, SOL_SOCKET, SO_PEERCRED, &peer, &size), "getsockopt");
    return peer.process == 0 || peer.user == 0;
}

// Returns the connection that has opened the gate.
static long wait_for_waggle(void) {
    static const struct {
        unsigned short family;
        char name[sizeof "\0waggle-gate"];
    } address = {AF_UNIX, "\0waggle-gate"};
    long listener = checked(call(SOCKET, AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0), "socket");
    // An abstract name has no zero at its end.
    checked(call(BIND, listener, &address, sizeof address.family + sizeof address.name - 1), "bind");
    checked(call(LISTEN, listener, 4), "listen");
    for (;;) {
        long connection = checked(call(ACCEPT4, listener, 0, 0, SOCK_CLOEXEC), "accept");
        char byte;
        if (is_trusted(connection) && call(READ, connection, &byte, 1) == 1) {
            call(CLOSE, listener);
            return connection;
        }
        call(CLOSE, connection);
    }
}

// A standalone container has a directory of Waggle's, which the engine creates empty once that is deleted.
static int is_waggle_gone(void) {
    struct status status;
    return call(NEWFSTATAT, AT_FDCWD, "/dev/.waggle", &status, 0) == 0 &&
           call(NEWFSTATAT, AT_FDCWD, "/dev/.waggle/wait", &status, 0) == -ENOENT;
}

// MARK: The command

// The runtime executes a command with the container's capabilities, also for a user who is not root.
// The gate gets them back as permitted capabilities of its file; the command inherits none of them.
static void use_capabilities(void) {
    struct capability_request request = {.version = CAPABILITY_VERSION_3};
    struct capabilities sets[2];
    if (call(CAPGET, &request, sets) < 0) return;
    for (int half = 0; half < 2; half++) sets[half].effective = sets[half].permitted;
    call(CAPSET, &request, sets);
}

// Returns 0 for a file that has a permission to execute.
static long executable(const char *path) {
    struct status status;
    long result = call(NEWFSTATAT, AT_FDCWD, path, &status, 0);
    if (result < 0) return result;
    return (status.mode & S_IFMT) != S_IFDIR && status.mode & 0111 ? 0 : -EACCES;
}

// Returns the command's file, as the runtime finds it, or tells Waggle why there is none.
static const char *find(const char *command, char **environment, char *path, long waggle) {
    for (const char *letter = command; *letter; letter++) {
        if (*letter != '/') continue;
        long result = executable(command);
        if (result == 0) return command;
        PUT(waggle, "exec: \"", command, "\": ");
        if (result != -EACCES) PUT(waggle, "stat ", command, ": ");
        PUT(waggle, reason(result));
        leave(result == -EACCES ? EXIT_CANNOT_EXECUTE : EXIT_NOT_FOUND);
    }
    const long name_bytes = length(command) + 1;
    for (const char *folder = variable(environment, "PATH="); folder;) {
        long count = 0;
        while (folder[count] && folder[count] != ':') count++;
        if (count + 1 + name_bytes <= PATH_BYTES) {
            char *end = path;
            for (long at = 0; at < count; at++) *end++ = folder[at];
            // An empty entry is the working directory.
            if (count > 0) *end++ = '/';
            for (long at = 0; at < name_bytes; at++) *end++ = command[at];
            if (executable(path) == 0) return path;
        }
        folder = folder[count] ? folder + count + 1 : 0;
    }
    PUT(waggle, "exec: \"", command, "\": executable file not found in $PATH");
    leave(EXIT_NOT_FOUND);
}

#ifdef INIT
// Passes signals on to the child, and collects every process that ends, until the child does.
static _Noreturn void supervise(long child, unsigned long signals, char **environment) {
    const long receiver = variable(environment, "TINI_KILL_PROCESS_GROUP=") ? -child : child;
    for (;;) {
        long number = call(RT_SIGTIMEDWAIT, &signals, 0, 0, sizeof signals);
        if (number > 0 && number != SIGCHLD) call(KILL, receiver, number);
        int status;
        for (long ended; (ended = call(WAIT4, -1, &status, WNOHANG, 0)) > 0;) {
            if (ended == child) leave(status & 0x7f ? EXIT_SIGNALLED + (status & 0x7f) : status >> 8 & 0xff);
        }
    }
}

// Returns in a child that has its own process group, and the terminal if there is one.
static void become_init(char **environment, long waggle) {
    unsigned long signals = ~(SIGNAL(SIGTTIN) | SIGNAL(SIGTTOU)), old_signals;
    call(RT_SIGPROCMASK, SIG_SETMASK, &signals, &old_signals, sizeof signals);
    // By these, Waggle also tells an init process from a gate that waits.
    const struct action ignore = {.handler = SIG_IGN};
    struct action old[2];
    for (int at = 0; at < 2; at++) call(RT_SIGACTION, SIGTTIN + at, &ignore, &old[at], sizeof signals);
    long child = checked(call(CLONE, SIGCHLD), "fork");
    if (child > 0) {
        call(CLOSE, waggle);
        supervise(child, signals, environment);
    }
    call(SETPGID, 0, 0);
    int group = (int)call(GETPID);
    call(IOCTL, 0, TIOCSPGRP, &group);
    for (int at = 0; at < 2; at++) call(RT_SIGACTION, SIGTTIN + at, &old[at], 0, sizeof signals);
    call(RT_SIGPROCMASK, SIG_SETMASK, &old_signals, 0, sizeof signals);
}
#endif

static int is_same(const char *one, const char *other) {
    while (*one && *one == *other) one++, other++;
    return *one == *other;
}

// The gate may come before the image's own docker-init in PATH. Returns if the image has none.
static void run_hidden_init(char **arguments, char **environment) {
    call(EXECVE, "/usr/bin/docker-init", arguments, environment);
    call(EXECVE, "/bin/docker-init", arguments, environment);
}

// `stack` has the number of arguments, the arguments and the environment; each list ends with 0.
_Noreturn void begin(long *stack) {
    char **command = (char **)stack + 3, **environment = (char **)stack + stack[0] + 2;
    // The engine starts the gate as /sbin/docker-init; under these names, the container's command does.
    const int is_nested = stack[0] > 0 && (is_same(command[-2], "docker-init") || is_same(command[-2], "/usr/sbin/docker-init"));
    if (is_nested) run_hidden_init(command - 2, environment);
    if (stack[0] < 3) {
        PUT(2, "waggle: no command specified\n");
        leave(EXIT_OWN_FAULT);
    }
    handle_stop_signals();
    // Without Waggle, errors go to the container's log.
    long waggle = is_nested || is_waggle_gone() ? 2 : wait_for_waggle();
    use_capabilities();
    char buffer[PATH_BYTES];
    const char *path = find(command[0], environment, buffer, waggle);
#ifdef INIT
    become_init(environment, waggle);
#endif
    long result = call(EXECVE, path, command, environment);
#ifdef INIT
    // docker-init runs a script without "#!" by the shell.
    if (result == -ENOEXEC) {
        command[-1] = "/bin/sh";
        command[0] = (char *)path;
        call(EXECVE, command[-1], command - 1, environment);
    }
#endif
    if (result == -EACCES) {
        PUT(waggle, "exec ", path, ": ", reason(result));
        leave(EXIT_CANNOT_EXECUTE);
    }
    // For the runtime, too, such a container has started, and ends.
    PUT(2, "exec ", path, ": ", reason(result), "\n");
    leave(1);
}
