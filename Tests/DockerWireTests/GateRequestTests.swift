import DockerWire
import JSONWire
import SwarmCore
import Testing

@Suite("Containers that are created with the gate")
struct GateRequestTests {
    private static let image: JSONValue = ["Entrypoint": ["run"], "Cmd": ["fast"]]

    private func engine(_ change: (inout GateRequest.Engine) -> Void) -> GateRequest.Engine {
        var engine = GateRequest.Engine()
        change(&engine)
        return engine
    }

    private func gated(
        _ body: JSONValue,
        on engine: GateRequest.Engine = .init(),
        isTask: Bool = true
    ) throws -> JSONValue {
        try GateRequest(body, on: engine, isTask: isTask).body(
            gate: "/s/gate",
            folder: "/s/own",
            image: Self.image
        )
    }

    /// What `docker inspect` at Waggle's socket shows of a container with this body.
    private func inspected(_ body: JSONValue) -> JSONValue {
        let host = body["HostConfig"] ?? [:]
        let targets =
            (host["Mounts"]?.arrayValue ?? []).compactMap { $0["Target"]?.stringValue }
            + host["Binds"].texts.map { String($0.split(separator: ":")[1]) }
        let container: JSONValue = [
            "State": ["Status": "created"], "Config": body, "HostConfig": host,
            "Mounts": .array(targets.map { ["Destination": .string($0)] }),
        ]
        return LocalContainers().describe(inspected: container)
    }

    @Test("a task gets it as its init program, and its files instead of the engine's network")
    func task() throws {
        let body = try gated([
            "Cmd": ["serve"],
            "HostConfig": [
                "NetworkMode": "none", "Binds": ["/mine:/etc/hosts/:ro"], "ReadonlyRootfs": true,
            ],
        ])
        let mounts = body["HostConfig"]?["Mounts"]?.arrayValue ?? []
        #expect(
            mounts.map { $0["Target"] } == [
                "/sbin/docker-init", "/etc/hostname", "/etc/resolv.conf",
            ]
        )
        #expect(mounts.allSatisfy { $0["ReadOnly"] == true })
        #expect(
            body["Cmd"] == ["serve"] && body["NetworkDisabled"] == true
                && body["HostConfig"]?["Init"] == true
        )
    }

    @Test(
        "it becomes the entrypoint where the engine would run no init program",
        arguments: [
            (#"{}"#, ["run", "fast"]), (#"{"Cmd":["slow"]}"#, ["run", "slow"]),
            (#"{"Entrypoint":"own"}"#, ["own"]),
            (#"{"Entrypoint":[""],"Cmd":["sh"]}"#, ["sh"]), (#"{"Entrypoint":[]}"#, ["fast"]),
        ]
    )
    func entrypoint(text: String, command: [String]) throws {
        let hosts: [(GateRequest.Engine, JSONValue)] = [
            (.init(), ["PidMode": "host"]), (.init(), ["Binds": ["/a:/usr:ro"]]),
            (engine { $0.isPodman = true }, [:]), (engine { $0.hasInitProgram = false }, [:]),
        ]
        for (engine, host) in hosts {
            var body = try JSONValue(parsing: text)
            body["HostConfig"] = host
            body = try gated(body, on: engine, isTask: false)
            #expect(
                body["Entrypoint"] == ["/.waggle-gate"] && body["Cmd"] == .strings(["--"] + command)
            )
            let shown = inspected(body)
            #expect([shown["Path"]?.stringValue] + shown["Args"].texts == command)
        }
    }

    @Test("a container without a command is refused in Docker's words")
    func noCommand() {
        let fault = #expect(throws: DockerFault.self) {
            try gated(["Entrypoint": [""], "HostConfig": ["PidMode": "host"]])
        }
        #expect(fault?.message == "no command specified")
    }

    @Test("the file follows the container's settings, and else the engine's")
    func program() {
        func program(
            _ host: JSONValue,
            _ engine: GateRequest.Engine = .init()
        ) -> GateRequest.Program {
            GateRequest(["HostConfig": host], on: engine, isTask: false).program
        }
        let (withInit, limited) = (
            engine { $0.usesInit = true }, engine { $0.forbidsNewPrivileges = true }
        )
        #expect(
            [
                program([:]), program(["Init": false], withInit),
                program(["PidMode": "host"], withInit),
            ].allSatisfy { $0 == .usual }
        )
        #expect(program(["Init": true]) == .supervisor && program([:], withInit) == .supervisor)
        #expect(
            program(["SecurityOpt": ["no-new-privileges:true"]]) == .capable
                && program([:], limited) == .capable
        )
        #expect(program(["SecurityOpt": ["no-new-privileges=false"]], limited) == .usual)
        #expect(program(["Ulimits": [["Name": "stack"]]]) == .plain)
    }

    @Test("users see the settings that they have written", arguments: [false, true])
    func hidden(isPodman: Bool) throws {
        let host: JSONValue = [
            "NetworkMode": "shop", "Dns": ["192.0.2.53"], "Binds": ["/a:/b"],
            "Sysctls": [
                "net.ipv4.conf.eth0.log_martians": "1", "net.ipv4.conf.all.log_martians": "1",
            ],
        ]
        let engine = engine { ($0.isPodman, $0.relabels) = (isPodman, isPodman) }
        let body = try gated(["HostConfig": host, "Labels": ["a": "b"]], on: engine, isTask: false)
        #expect(body["HostConfig"]?["Sysctls"] == ["net.ipv4.conf.all.log_martians": "1"])
        #expect(body["HostConfig"]?["NetworkMode"] == "none" && body["NetworkDisabled"] == nil)
        let shown = inspected(body)
        #expect(Set(shown["HostConfig"]?.objectValue ?? []) == Set(host.objectValue ?? []))
        #expect(
            shown["Config"]?["Labels"] == ["a": "b"] && shown["Mounts"] == [["Destination": "/b"]]
        )
    }

    @Test("a label that an image has inherited changes nothing")
    func inherited() throws {
        let labels = try gated(["HostConfig": ["PidMode": "host"]], isTask: false)["Labels"] ?? [:]
        let shown = inspected([
            "Cmd": ["a", "b"], "Labels": labels, "HostConfig": ["NetworkMode": "bridge"],
        ])
        #expect(
            shown["Config"]?["Cmd"] == ["a", "b"]
                && shown["HostConfig"] == ["NetworkMode": "bridge"]
        )
    }
}
