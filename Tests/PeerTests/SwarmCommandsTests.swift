import Foundation
import Harness
import Testing

/// What the other suites leave out of the `docker` command: how it shows a swarm, and its logs.
@Suite(
    "Each group of docker's commands",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox"),
    .timeLimit(.minutes(2))
)
struct SwarmCommandsTests {
    private static let talk = "trap 'exit 0' TERM; while :; do echo tick; sleep 0.2; done"

    @Test("lists, pretty texts, formats and logs of two nodes are complete")
    func show() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let manager = cluster.nodes[0]
            try await cluster.join()
            let file = try manager.node.folder.write("file", "text")
            try await manager.done("secret create --label a=b key \(file)")
            try await manager.done("config create --label a=b conf \(file)")
            try await manager.done("network create -d overlay --label a=b shop")
            let create =
                "service create --no-resolve-image --name web --mode global --network shop "
                + "--update-monitor 100ms --label a=b --secret key --config conf --publish 8080:80"
            let made = try await manager.done(
                words(create) + ["box:1", "sh", "-c", Self.talk]
            )
            #expect(made.contains("converged"), "\(made)")
            try await pretty(manager)
            try await formats(manager)
            try await logs(manager)
            try await follow(cluster)
            try await mistakes(manager)
        }
    }

    private func pretty(_ manager: SwarmSession) async throws {
        try await manager.change("node update --label-add zone=east two")
        // Client 29 prints the network's id, also at dockerd's own swarm.
        let older = "/usr/bin/docker -H unix://\(manager.node.socket) service inspect --pretty web"
        #expect(try await require(older).text.contains("Networks: shop"))
        for (command, texts) in [
            ("service inspect --pretty web", ["Global", "PublishedPort = 8080"]),
            ("node inspect --pretty two", ["zone=east", "Ready", "192.0.2.2", "TLS Info"]),
            ("secret inspect --pretty key", ["a=b", "Created at"]),
            ("config inspect --pretty conf", ["a=b", "text"]),
            ("inspect web", ["ContainerSpec"]), ("inspect two", ["zone"]),
            ("info", ["Managers: 1", "Nodes: 2", "Is Manager: true"]),
            ("system df", ["Images", "Containers", "Local Volumes"]),
            ("system df -v", ["box", "web."]),
        ] {
            let shown = try await manager.done(command)
            for text in texts {
                #expect(shown.contains(text), "\(command): \(shown)")
            }
        }
    }

    /// Each list as JSON, by a template, as a table and with filters.
    private func formats(_ manager: SwarmSession) async throws {
        for (list, name, filter, count) in [
            ("node ls", "Hostname", "node.label=zone=east", 2),
            ("network ls", "Name", "label=a=b", 4),
            ("service ls", "Name", "label=a=b", 1), ("secret ls", "Name", "label=a=b", 1),
            ("config ls", "Name", "label=a=b", 1), ("service ps web", "Name", "node=two", 2),
            ("node ps two", "Name", "desired-state=running", 1),
        ] {
            let json = try await manager.done("\(list) --format json").split(separator: "\n")
            #expect(json.count == count, "\(list): \(json)")
            #expect(try JSON(String(json[0]))[name].text != "")
            let template = try await manager.done(words(list) + ["--format", "{{json .}}"])
            #expect(template.split(separator: "\n").count == count)
            let table = try await manager.done(words(list) + ["--format", "table {{.\(name)}}"])
            #expect(table.split(separator: "\n").count == count + 1, "\(table)")
            let found = try await manager.done("\(list) -q --filter \(filter)")
            #expect(found.split(separator: "\n").count == 1)
        }
        let types = try await manager.done("system df --format {{.Type}}:{{.TotalCount}}")
        #expect(types.contains("Images:1"), "\(types)")
        let info = try JSON(try await manager.done("info --format json"))
        #expect(info["Swarm"]["LocalNodeState"].text == "active")
        #expect(try await manager.done("version --format {{.Server.APIVersion}}") == "1.51")
    }

    private func logs(_ manager: SwarmSession) async throws {
        let details = try await manager.done("service logs --details -t --since 1m --tail 1 web")
        #expect(details.split(separator: "\n").count == 2, "\(details)")
        #expect(details.contains("Z web.") && details.contains("|  tick"), "\(details)")
        let short = try await manager.done("service logs --no-task-ids --tail 1 web")
        #expect(short.contains("@two ") && short.contains("| tick"), "\(short)")
        let task = try await manager.done("service ps -q --no-trunc --filter node=two web")
        #expect(try await manager.done("service logs --raw --tail 2 \(task)") == "tick\ntick")
    }

    /// A node dies while a client follows its log.
    private func follow(_ cluster: SwarmCluster) async throws {
        let (manager, second) = (cluster.nodes[0], cluster.nodes[1])
        let command = "docker -H unix://\(manager.node.socket) service logs --follow --tail 1 web"
        try await withBackground(words(command)) { logs in
            func count(_ node: String) -> Int {
                logs.output.split(separator: "\n").count { $0.contains("@\(node) ") }
            }
            #expect(await eventually { count("one") > 1 && count("two") > 1 })
            try await second.node.end(SIGKILL)
            let note = "Error grabbing logs: no log from node"
            #expect(await eventually { logs.error.contains(note) }, "\(logs.error)")
            let before = count("one")
            #expect(await eventually { count("one") > before + 2 })
        }
        try await second.node.up()
        #expect(await cluster.shows("two", "Ready"))
    }

    /// A compose file with a mistake: the command shows what to change.
    private func mistakes(_ manager: SwarmSession) async throws {
        let web = "image: box:1, command: sleep 100"
        let ports = "ports: ['8090:80']"
        for (text, reason) in [
            ("services:\n\tweb:\n", "line 2: found character that cannot start any token"),
            (
                "services: {a: {\(web), \(ports)}, b: {\(web), \(ports)}}",
                "port '8090' is already in use by service 'x_"
            ),
            ("services: {a: {\(web), networks: [lost]}}", "undefined network \"lost\""),
            (
                "{services: {a: {\(web), networks: [lost]}}, networks: {lost: {external: true}}}",
                "network \"lost\" is declared as external, but could not be found"
            ),
        ] {
            let file = try manager.node.folder.write("stack.yml", text)
            let outcome = try await manager.docker(
                "stack deploy --detach=true --resolve-image never -c \(file) x"
            )
            #expect(outcome.status != 0 && outcome.error.contains(reason), "\(outcome)")
        }
        try await stack(manager)
    }

    /// The last mistake is gone from the file.
    private func stack(_ manager: SwarmSession) async throws {
        let text = "services: {a: {image: 'box:1', command: sleep 100, stop_grace_period: 0s}}"
        let file = try manager.node.folder.write("stack.yml", text)
        try await manager.done(
            "stack deploy --prune --detach=true --resolve-image never -c \(file) x"
        )
        #expect(try await manager.done("stack services --format {{.Name}} x") == "x_a")
        #expect(try await manager.done("stack ps --filter name=x_a.1 x").contains("box:1"))
        #expect(try await manager.done("stack config -c \(file)").contains("image: box:1"))
        try await manager.done("stack rm x")
        #expect(try await manager.done("stack ls --format {{.Name}}") == "")
    }

    @Test(
        "docker-compose runs a project on a swarm's network",
        Requirement.tools("/usr/bin/docker-compose")
    )
    func compose() async throws {
        try await SwarmSession.run { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done("network create -d overlay --attachable shop")
            let file = try session.node.folder.write(
                "docker-compose.yml",
                """
                version: "3.8"
                services:
                  web:
                    image: box:1
                    command: sh -c "echo served > /page; busybox httpd -f -p 80 -h /"
                    stop_grace_period: 0s
                    networks: [shop]
                  user:
                    image: box:1
                    command: busybox wget -q -O - http://web/page
                    restart: on-failure
                    networks: [shop]
                networks: {shop: {external: true}}
                """
            )
            func compose(_ line: String) async throws -> Outcome {
                let command =
                    "/usr/bin/docker-compose -H unix://\(session.node.socket) -p p -f \(file)"
                return try await Harness.run(words("\(command) \(line)"))
            }
            let up = try await compose("up -d")
            #expect(up.status == 0, "\(up)")
            #expect(
                await eventually { (try? await compose("logs"))?.text.contains("served") == true }
            )
            let list = try await compose("ps")
            #expect(list.text.contains("p_web_1") && list.text.contains("Up"), "\(list)")
            let down = try await compose("down")
            #expect(down.status == 0, "\(down)")
            #expect(try await session.done("ps -aq") == "")
        }
    }
}
