import Agent
import JSONWire
import Testing

@Suite("The engine's address for published ports")
struct PortAddressTests {
    @Test("it comes from daemon.json or from a flag, and only from the options of bridge networks")
    func sources() {
        let key = "com.docker.network.bridge.host_binding_ipv4"
        var settings = EngineSettings()
        settings.take(
            flags: [],
            file: ["default-network-opts": ["bridge": .object([JSONMember(key, "127.0.0.1")])]]
        )
        #expect(settings.portAddress == "127.0.0.1")
        settings.take(flags: ["--default-network-opt=bridge=\(key)=10.0.0.5"], file: [:])
        #expect(settings.portAddress == "10.0.0.5")
        settings.take(
            flags: ["--default-network-opt", "overlay=\(key)=10.0.0.5"],
            file: ["ip": "127.0.0.1"]
        )
        #expect(settings.portAddress == nil)
    }
}
