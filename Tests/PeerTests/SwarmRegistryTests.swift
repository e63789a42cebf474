import Foundation
import Harness
import Testing

@Suite(
    "A swarm with a slow registry",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "docker-registry", Tool.python),
    .timeLimit(.minutes(5))
)
struct SwarmRegistryTests {
    /// Passes port 5001 on to the registry, with a delay for each part of a request.
    private static let relay = """
        import asyncio
        async def copy(source, sink, delay):
            while data := await source.read(65536):
                await asyncio.sleep(delay)
                sink.write(data)
            sink.close()
        async def serve(source, sink):
            answers, requests = await asyncio.open_connection("127.0.0.1", 5000)
            await asyncio.gather(copy(source, requests, 1.2), copy(answers, sink, 0))
        async def main():
            await (await asyncio.start_server(serve, "127.0.0.1", 5001)).serve_forever()
        asyncio.run(main())
        """

    @Test("tasks run the registry's image and not an older local one, or the log says why")
    func slow() async throws {
        try await SwarmSession.run { session in
            let folder = session.node.folder
            let settings = try folder.write(
                "registry.yml",
                """
                version: 0.1
                storage: {filesystem: {rootdirectory: \(folder.file("registry"))}}
                http: {addr: "127.0.0.1:5000"}
                """
            )
            let inside = ["nsenter", "--net=/run/netns/\(session.engine.space)"]
            let image = "127.0.0.1:5001/app"
            // Without it, the retagged image would be a local build.
            let pull = ["--label", "waggle.image=pull"]
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done("run --name source box:1 hostname")
            try await session.done(["commit", "-c", "ENV AGE=new", "source", "127.0.0.1:5000/app"])
            try await withBackground(inside + ["docker-registry", "serve", settings]) { _ in
                try await withBackground(inside + [Tool.python, "-c", Self.relay]) { _ in
                    let push = "push 127.0.0.1:5000/app"
                    #expect(try await eventually { try await session.docker(push).status == 0 })
                    try await session.done("tag box:1 \(image)")
                    try await session.create("pulled", pull, SwarmSession.server, image: image)
                    try await session.done("service create -d --name pinned \(image) sleep 99")
                    #expect(await session.runs("pinned", 1, image: "\(image):latest@sha256:"))
                    #expect(await session.runs("pulled", 1, image: image))
                    let task = try await session.container("pulled")
                    #expect(
                        try await session.done(["exec", task, "sh", "-c", "echo $AGE"]) == "new"
                    )
                }
            }
            try await session.create("local", pull, SwarmSession.server, image: image)
            #expect(await session.runs("local", 1, image: image))
            #expect(session.node.complaints.contains("using the local image"))
        }
    }
}
