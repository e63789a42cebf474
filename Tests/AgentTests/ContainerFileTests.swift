import Agent
import InProcess
import JSONWire
import SimulatedEngine
import SwarmCore
import Testing

@Suite("Secrets and configs of a container")
struct ContainerFileTests {
    /// A secret `key`, and a config `page` that is a template.
    private static func files(_ template: String = "") throws -> TaskFiles {
        var key = SecretSpec()
        key.data = Array("hidden".utf8)
        var page = ConfigSpec()
        page.data = Array(template.utf8)
        page.templating = Driver(name: "golang")
        var files = TaskFiles()
        files.secrets = [
            Secret(id: try #require(SecretID("key1")), meta: Meta(), spec: key)
        ]
        files.configs = [
            Config(id: try #require(ConfigID("page1")), meta: Meta(), spec: page)
        ]
        return files
    }

    private static let task = SwarmTask.web { spec in
        spec.environment = ["PLACE={{.Node.Hostname}}"]
        spec.secrets = [SecretReference(id: "key1", name: "key", file: "key")]
        spec.secrets[0].file?.user = "7"
        spec.secrets[0].file?.mode = 0o400
        spec.configs = [ConfigReference(id: "page1", name: "page", file: "/www/page")]
    }

    @Test("podman gets a file whose path has a colon as a mount, and the others with a label")
    func colon() async throws {
        try await withAgent({ $0.podman = "4.3.1" }) { _, engine, managers in
            let task = SwarmTask.web { spec in
                spec.secrets = ["a:b", "c"].map {
                    SecretReference(id: "key1", name: "key", file: $0)
                }
            }
            managers.send(try Self.files())
            managers.add([task])
            try await managers.wait(task.id, .running)
            let host = engine.with { $0.find("web.1.task1")?.body["HostConfig"] }
            #expect(host?["Mounts"]?.arrayValue?.map { $0["Target"] } == ["/run/secrets/a:b"])
            #expect(host?["Binds"]?.arrayValue?.first == "/files/hidden:/run/secrets/c:ro,z")
        }
    }

    @Test("a task waits for its managers, then mounts its files read-only")
    func life() async throws {
        try await withAgent { _, engine, managers in
            let task = Self.task
            managers.add([task])
            let text = "waiting for managers to send the secret key"
            let isShown = try await Patience.wait { managers.status(task.id)?.error == text }
            #expect(isShown)
            managers.send(try Self.files("x"))
            try await managers.wait(task.id, .running)
            #expect(managers.status(task.id)?.error == "")
            let mounts = engine.with { $0.find("web.1.task1")?.body["HostConfig"]?["Mounts"] }
            #expect(
                mounts == [
                    [
                        "Type": "bind", "Target": "/run/secrets/key", "ReadOnly": true,
                        "Source": "/files/hidden",
                    ],
                    [
                        "Type": "bind", "Target": "/www/page", "ReadOnly": true,
                        "Source": "/files/x",
                    ],
                ]
            )
            managers.want(task.id, .shutdown)
            try await managers.wait(task.id, .shutdown)
            #expect(!managers.calls(task.id).contains("clear"))
            managers.delete(task.id)
            let isCleared = try await Patience.wait { managers.calls(task.id).last == "clear" }
            #expect(isCleared)
        }
    }

    @Test(
        "templates know the task, its environment and its other files",
        arguments: [
            ("{{.Service.Name}}-{{ .Task.Slot }}", "web-1"), ("{{env \"PLACE\"}}", "one"),
            ("{{env \"NONE\"}}.", "."), ("{{ secret \"key\" }}", "hidden"),
            ("{{index .Service.Labels \"tier\"}}", "front"),
        ]
    )
    func templates(template: String, result: String) throws {
        let all = try ContainerFile.all(
            of: Self.task,
            on: FakeManagers.node,
            from: try Self.files(template)
        )
        #expect(String(decoding: all[1].bytes, as: UTF8.self) == result)
        #expect(all[0].user == 7 && all[0].group == 0 && all[0].mode == 0o400)
    }

    @Test(
        "a mistake in a template is refused with the file's name",
        arguments: [
            ("{{if .Task.Slot}}", "{{if}} has no {{end}}"),
            ("{{secret \"other\"}}", "secret target other not found"),
            ("{{env \"A\" \"B\"}}", "wrong number of args for env: got 2"),
            ("{{env A}}", "function \"A\" not defined"),
        ]
    )
    func refusals(template: String, reason: String) throws {
        let error = #expect(throws: (any Error).self) {
            try ContainerFile.all(
                of: Self.task,
                on: FakeManagers.node,
                from: try Self.files(template)
            )
        }
        let text = "invalid template in page: \(reason)"
        #expect(error.map { "\($0)" } == text)
    }
}
