import JSONWire
import Testing

@testable import Agent

@Suite("Where an engine keeps its images")
struct ImageRootTests {
    @Test(
        "the system's containerd has its own directory",
        arguments: [
            (
                "/run/containerd/containerd.sock", "#root = \"/a\"\n[plugins]\nroot = \"/b\"",
                "/var/lib/containerd"
            ),
            (
                "/run/containerd/containerd.sock", "version = 3\r\n root = '/big disk' # moved\r\n",
                "/big disk"
            ),
            (
                "/var/run/docker/containerd/containerd.sock", "root = \"/a\"",
                "/data/containerd/daemon"
            ),
        ]
    )
    func containerd(address: String, file: String, expected: String) {
        let info: JSONValue = [
            "DockerRootDir": "/data",
            "DriverStatus": [["driver-type", "io.containerd.snapshotter.v1"]],
            "Containerd": ["Address": .string(address)],
        ]
        var settings = EngineSettings(info: info, version: [:])
        settings.take(containerdFile: file)
        #expect(settings.imageRoot == expected)
    }
}
