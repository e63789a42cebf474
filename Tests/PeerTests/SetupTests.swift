import Foundation
import Harness
import Testing

/// `waggle setup` on a machine of empty directories whose `systemctl` is a script.
///
/// `make test-machine` runs it with the real systemd and Docker.
@Suite("waggle setup", Requirement.namespaces, .timeLimit(.minutes(5)))
struct SetupTests {
    /// Notes its commands, and fails for those that begin with `$FAIL`.
    private static let systemctl = #"""
        #!/bin/sh
        case "$*" in
            "show docker.socket")
                printf 'Listen=/run/docker.sock (Stream)\nListen=[::1]:2375 (Stream)\n'
                printf 'SocketUser=root\nSocketGroup=admins\nSocketMode=0660\n' ;;
            show*) printf 'LoadState=loaded\nActiveState=active\nExecStart=dockerd -H %s\n' "${HOST:-fd://}" ;;
            "${FAIL:-nothing}"*) cp -r /etc/systemd/system /run/seen; echo "it went wrong" >&2; exit 1 ;;
            *) echo "$*" >> /run/calls ;;
        esac
        """#

    /// Runs a script, then prints the files of units and the commands that systemd got.
    private func machine(_ script: String) async throws -> String {
        let folder = try Folder()
        defer { folder.remove() }
        try await require("chmod +x \(try folder.write("systemctl", Self.systemctl))")
        let whole = """
            mount -t tmpfs none /etc/systemd && mount -t tmpfs none /run || exit
            mkdir -p /etc/systemd/system /run/systemd/system; touch /run/calls; exec 2>&1
            waggle() { "\(Executable.path)" "$@"; }
            \(script)
            echo "status $?, files [$(ls /etc/systemd/system | xargs)], calls [$(paste -sd, /run/calls)]"
            """
        let path = ["PATH": "\(folder.path):\(Tool.searchPath)"]
        return try await run(["unshare", "--mount", "bash", "-c", whole], environment: path).text
    }

    @Test(
        "it prints its changes, and makes none without a yes",
        arguments: ["echo n", "echo", "true"]
    )
    func asks(answer: String) async throws {
        let text = try await machine("\(answer) | waggle setup")
        #expect(text.contains("dockerd moves to /run/dockerd.sock"), "\(text)")
        #expect(text.contains("dockerd restarts and stops all containers"))
        #expect(text.hasSuffix("status 1, files [], calls []"), "\(text)")
    }

    @Test(
        "whichever step fails, its files go and Docker is started again",
        arguments: ["enable", "restart waggle", "nothing, but the check"]
    )
    func rollsBack(step: String) async throws {
        let text = try await machine("FAIL='\(step)' waggle setup --yes")
        #expect(text.contains("nothing was changed"), "\(text)")
        #expect(
            text.contains("status 1, files [], ") && text.hasSuffix("start docker.service]"),
            "\(text)"
        )
    }

    @Test("the new socket has the users of Docker's, whose other addresses stay")
    func access() async throws {
        let text = try await machine(
            "FAIL=enable waggle setup -y; cat /run/seen/*.socket /run/seen/*/*"
        )
        #expect(text.contains("SocketUser=root\nSocketGroup=admins\nSocketMode=0660\n"), "\(text)")
        #expect(
            text.contains(
                "ListenStream=\nListenStream=/run/dockerd.sock\nListenStream=[::1]:2375\n"
            )
        )
    }

    @Test(
        "it changes nothing on a machine that it cannot set up",
        arguments: [
            ("HOST=unix:///run/docker.sock", "does not get /run/docker.sock from docker.socket"),
            ("rmdir /run/systemd/system;", "systemd does not run"),
        ]
    )
    func refuses(prefix: String, reason: String) async throws {
        let text = try await machine("\(prefix) waggle setup --yes")
        #expect(text.contains(reason) && text.hasSuffix("status 1, files [], calls []"), "\(text)")
    }

    @Test(
        "it reads the hosts of daemon.json, which must not be combined with -H",
        arguments: [
            (#"["fd://", "tcp://127.0.0.1:2375"]"#, "This will:"),
            (#"["unix:///var/run/docker.sock"]"#, #"put "fd://" in place of the unix:// entry"#),
        ]
    )
    func hosts(list: String, answer: String) async throws {
        let text = try await machine(
            """
            echo '{"hosts": \(list)}' > /run/daemon.json
            HOST='none --config-file=/run/daemon.json' waggle setup < /dev/null
            """
        )
        #expect(text.contains(answer) && text.hasSuffix("files [], calls []"), "\(text)")
    }

    @Test(
        "wrong flags and tokens change nothing, and no token is repeated",
        arguments: [
            ("--unpark", "--unpark needs --undo"), ("--import a", "--import needs --key-file"),
            ("--join SWMTKN-1-half", "a token and an address"),
            ("--join SWMTKN-1-half 127.0.0.1", "invalid join token"),
            ("--join WMTKN-1-half 127.0.0.1", "invalid join token"),
            ("--import /run/none --key-file /run/none", "/run/none"),
        ]
    )
    func wrongFlags(flags: String, reason: String) async throws {
        let text = try await machine("waggle setup --yes \(flags)")
        #expect(text.contains(reason) && !text.contains("half"), "\(text)")
        #expect(text.hasSuffix("files [], calls []"), "\(text)")
    }

    @Test("--undo removes an interrupted setup without a daemon, and then has nothing to do")
    func undo() async throws {
        let text = try await machine(
            """
            FAIL=enable waggle setup --yes; cp -r /run/seen/* /etc/systemd/system/
            waggle setup --yes; waggle setup --undo --yes; waggle setup --undo
            """
        )
        #expect(text.contains("an earlier setup is there"), "\(text)")
        #expect(text.contains("Nothing to undo.\nstatus 0, files [], "), "\(text)")
    }
}
